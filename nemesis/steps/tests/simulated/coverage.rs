//! Which rounds count for the rules of Paxos.

use steps::{Coverage, Depth, Options, Search};

use crate::cluster::Cluster;
use crate::style;

/// The rules after a search without some of its parts.
fn coverage(left_out: &[&str], rounds: usize) -> Vec<Coverage> {
    let mut cluster = Cluster::new(style("roles-udp"), None, 1);
    let options = Options {
        left_out: left_out.iter().map(ToString::to_string).collect(),
        ..cluster.search_options(true)
    };
    let mut search = Search::new(options, 1);
    (0..rounds).for_each(|_| search.run_round(&mut cluster).unwrap());
    search.coverage()
}

fn race(rules: &[Coverage]) -> Depth {
    rules
        .iter()
        .find(|it| it.plan.as_deref() == Some("race"))
        .unwrap()
        .depth()
}

#[test]
fn a_rule_has_a_few_rounds_and_then_enough_with_or_without_its_plan() {
    assert_eq!(race(&coverage(&[], 6)), Depth::Few);
    assert_eq!(race(&coverage(&["plans"], 150)), Depth::Enough);
}

#[test]
fn a_search_exercises_every_rule_that_applies() {
    for rule in coverage(&[], 60) {
        assert!(
            matches!(rule.depth(), Depth::Enough | Depth::Few | Depth::NotApplicable),
            "{rule:?}"
        );
    }
}

#[test]
fn without_phases_overlapping_proposals_are_neither_exercised_nor_untested() {
    assert_eq!(race(&coverage(&["recognition"], 10)), Depth::Unchecked);
}

//! Which plans count as reached, and what the search says that it has not tested.

use steps::{Coverage, Options, Search};

use crate::cluster::Cluster;
use crate::raft::Raft;
use crate::run::{options, run};
use crate::styles::{STYLES, Setup};

fn search(setup: Setup, options: Options, rounds: usize) -> Search {
    let mut cluster = Cluster::<Raft>::new(setup, 1, i64::MAX);
    let mut search = Search::new(options, 1);
    (0..rounds).for_each(|_| search.run_round(&mut cluster).unwrap());
    search
}

/// The rules that a long search has not tested, except those that are ruled out.
fn untested(setup: Setup, options: Options) -> Vec<(String, String)> {
    let search = search(setup, options, 300);
    assert_eq!(search.report().few_plans(), None);
    let skipped = search.report().plans_skipped;
    let row = |it: Coverage| {
        Some((it.plan.unwrap_or(it.rule), it.gap?.reason)).filter(|row| !skipped.contains_key(&row.0))
    };
    search.coverage().into_iter().filter_map(row).collect()
}

#[test]
fn only_a_raft_with_snapshots_reaches_the_plans_for_snapshots() {
    let [with, without] = [STYLES[0], STYLES[1]];
    assert_eq!(untested(with, options(with)), []);
    let plans = [
        "needless-snapshot",
        "snapshot",
        "fresh-snapshot",
        "compacted-follower",
    ];
    assert_eq!(
        untested(without, options(without)),
        plans.map(|it| (it.to_owned(), "none was seen".to_owned()))
    );
}

#[test]
fn a_reached_rule_is_not_tested_before_its_sequences_are_played() {
    let search = search(STYLES[1], options(STYLES[1]), 30);
    assert!(
        search
            .report()
            .plans_reached
            .contains(&"shorter-request".to_owned())
    );
    let rule = search
        .coverage()
        .into_iter()
        .find(|it| it.plan.as_deref() == Some("shorter-request"));
    assert_eq!(rule.unwrap().gap.unwrap().remedy.unwrap(), "raise --time-limit");
}

#[test]
fn a_rule_does_not_count_as_tested_before_its_planted_bug_is_found() {
    for (bug, rule) in [
        ("figure-8", "figure-8"),
        ("commit-old-term", "figure-8"),
        ("vote-not-stored", "tie-with-restart"),
    ] {
        let rounds = run(STYLES[0].with(bug), 1, false).report.rounds;
        let rules = search(STYLES[0], options(STYLES[0]), rounds - 1).coverage();
        assert!(
            rules
                .iter()
                .any(|it| it.plan.as_deref() == Some(rule) && it.gap.is_some()),
            "{bug}"
        );
    }
}

#[test]
fn the_rule_of_a_script_needs_several_variants_and_gets_them_early() {
    let setup = crate::styles::OPERATED;
    let mut cluster = Cluster::<Raft>::new(setup, 1, i64::MAX);
    let mut search = Search::new(options(setup), 1);
    let name = "rival-removals".to_owned();
    let tested_after = (1..100).find(|_| {
        search.run_round(&mut cluster).unwrap();
        let is_tested = |it: &Coverage| it.plan.as_ref() == Some(&name) && it.gap.is_none();
        search.coverage().iter().any(is_tested)
    });
    // The script has its first turn within ten rounds.
    assert!(tested_after > Some(20), "{tested_after:?}");
}

#[test]
fn a_script_reaches_other_rules_than_its_own_but_orderly_elections_are_no_tie() {
    let left_out = ["sequence", "walk", "outcast", "interrupted-campaign"]
        .map(str::to_owned)
        .to_vec();
    let options = Options {
        left_out,
        ..options(STYLES[1])
    };
    let reached = search(STYLES[1], options, 12).report().plans_reached;
    assert!(
        reached.contains(&"overwritten".to_owned()) && !reached.contains(&"tie".to_owned()),
        "{reached:?}"
    );
}

#[test]
fn a_plan_that_runs_to_its_end_without_its_situation_is_missed() {
    let options = Options {
        readers: Vec::new(),
        ..options(STYLES[0])
    };
    let missed = search(STYLES[1], options, 200).report().plans_missed;
    assert!(missed.contains(&"deposed-leader".to_owned()), "{missed:?}");
}

#[test]
fn a_system_that_needs_every_node_has_no_test_of_its_failover() {
    let mut options = options(STYLES[0]);
    options.quorums.as_mut().unwrap().roles = vec![(vec![0, 1], 2), (vec![2], 1)];
    let gaps = Vec::from_iter(
        search(STYLES[0], options, 3)
            .coverage()
            .into_iter()
            .filter_map(|it| it.gap),
    );
    assert!(
        gaps.iter()
            .any(|gap| gap.reason.contains("each role needs every node")),
        "{gaps:?}"
    );
}

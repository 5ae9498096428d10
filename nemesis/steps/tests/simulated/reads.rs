//! The search of reads and learners.

use steps::{Depth, Search, Stepper};

use crate::cluster::Cluster;
use crate::reading::{self, READ_BUGS};
use crate::style::{Bug, Reading, Style};
use crate::{count_violations, find, style};

const ROUNDS: usize = 40;

fn reading(name: &str, reading: Reading) -> Style {
    Style {
        reading,
        ..style(name)
    }
}

#[test]
fn a_correct_way_to_read_never_violates() {
    let names = ["peers-tcp", "roles-udp", "peers-in-turn"];
    for (seed, style) in (0..).zip(reading::styles().filter(|it| names.contains(&it.name))) {
        assert_eq!(count_violations(style, None, seed, 32), 0, "{style:?}");
    }
}

#[test]
fn the_plans_find_wrong_reads_and_learners() {
    use {Bug::*, Reading::*};
    for (name, way, bug) in [
        ("roles-udp", Queries, MixedVotesAreNoValue),
        ("roles-in-turn", Queries, TimeoutEndsRead),
        ("roles-all", Queries, ReadsHighestVote),
        ("roles-udp", Queries, ReadsCommonValue),
        ("roles-udp", Queries, DuplicateReports),
        ("roles-udp", Queries, ReadsShareQuery),
        ("peers-tcp", Queries, StaleReports),
        ("peers-udp", Queries, ReadsHighestVote),
        ("peers-request", Prepares, NoWriteBack),
        ("roles-udp", Prepares, WriteBackNotAwaited),
        ("roles-udp", Polls, ReadsHighestVote),
        ("peers-tcp", Local, ReadsOwnVote),
    ] {
        assert!(
            find(reading(name, way), bug, 1, ROUNDS).is_some(),
            "{name} {way:?} {bug:?}"
        );
    }
}

#[test]
fn the_rules_about_reads_count_only_where_reads_ask_the_acceptors() {
    let depths = |way| {
        let mut cluster = Cluster::new(reading("peers-request", way), None, 1);
        let mut search = Search::new(cluster.search_options(false), 1);
        (0..ROUNDS).for_each(|_| search.run_round(&mut cluster).unwrap());
        let rules = search.coverage().into_iter();
        let about_reads = rules.filter(|it| it.plan.as_ref().is_some_and(|name| name.contains("read")));
        Vec::from_iter(about_reads.map(|it| it.depth()))
    };
    let asking = depths(Reading::Queries);
    assert!(
        asking.iter().all(|it| matches!(it, Depth::Few | Depth::Enough)),
        "{asking:?}"
    );
    assert_eq!(depths(Reading::Local), [Depth::NotApplicable; 7]);
}

#[test]
#[ignore = "needs minutes"]
fn soak_no_correct_way_to_read_violates_in_any_style() {
    for style in reading::styles() {
        let mut cluster = Cluster::new(style, None, 1);
        let mut search = Search::new(cluster.search_options(false), 1);
        for _ in 0..ROUNDS {
            search.run_round(&mut cluster).unwrap();
            assert!(!cluster.trace().is_violation, "{style:?}");
        }
    }
}

#[test]
#[ignore = "needs a minute"]
fn soak_most_runs_find_a_wrong_read_or_learner() {
    let (mut runs, mut misses) = (0, Vec::new());
    for bug in READ_BUGS {
        let styles = Vec::from_iter(reading::styles().filter(|it| reading::admits(it, bug)));
        for style in styles.iter().step_by(styles.len().div_ceil(8)) {
            runs += 1;
            if find(*style, bug, runs, ROUNDS).is_none() {
                misses.push((bug, style.name, style.reading));
            }
        }
    }
    println!("{} of {runs} runs missed their bug: {misses:?}", misses.len());
    assert!(100 * misses.len() as u64 <= 15 * runs);
}

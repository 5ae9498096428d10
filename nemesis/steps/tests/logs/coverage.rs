//! Which plans count as reached, and what the search says that it has not tested.

use steps::{Coverage, Options, Search};

use crate::cluster::Cluster;
use crate::raft::Raft;
use crate::run::{SEARCH_BUDGET, options};
use crate::styles::{STYLES, Setup};

/// The rules that a long search has not tested, except those that are ruled out.
fn untested(setup: Setup, options: Options) -> Vec<(String, String)> {
    let mut cluster = Cluster::<Raft>::new(setup, 1, 3 * SEARCH_BUDGET);
    let mut search = Search::new(options, 1);
    while search.run_round(&mut cluster).is_ok() {}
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
fn a_plan_that_runs_to_its_end_without_its_situation_is_missed() {
    let options = Options {
        readers: Vec::new(),
        ..options(STYLES[0])
    };
    assert!(
        untested(STYLES[0], options)
            .iter()
            .any(|(plan, _)| plan == "deposed-leader")
    );
}

#[test]
fn a_system_that_needs_every_node_has_no_test_of_its_failover() {
    let mut options = options(STYLES[0]);
    options.quorums.as_mut().unwrap().roles = vec![(vec![0, 1], 2), (vec![2], 1)];
    let gaps = untested(STYLES[0], options);
    assert!(
        gaps.iter()
            .any(|(_, reason)| reason.contains("each role needs every node")),
        "{gaps:?}"
    );
}

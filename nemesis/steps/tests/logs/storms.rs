//! Storms, and the check of convergence.

use steps::{Action, Finding, Search, StepFile, Stepper, Trace};

use crate::cluster::{Cluster, Replica};
use crate::multi_paxos::MultiPaxos;
use crate::raft::Raft;
use crate::styles::{CALLS_IN_TURN, HABITS, OPERATED, STYLES, Setup};

const OTHER_PLANS: &str = "sequence script crossing competing-calls rival-removals removed-voters \
    needless-snapshot compacted-follower";

fn cluster<R: Replica>(setup: Setup) -> Cluster<R> {
    let mut cluster = Cluster::new(setup, 1, i64::MAX);
    cluster.options.compares_replicas = true;
    cluster.options.left_out = OTHER_PLANS.split(' ').map(str::to_owned).collect();
    cluster
}

/// Returns the first finding of a search that has only storms.
fn first_finding<R: Replica>(cluster: &mut Cluster<R>, rounds: usize) -> Option<Finding> {
    let mut search = Search::new(cluster.options.clone(), 1);
    (0..rounds).find_map(|_| {
        search.run_round(cluster).unwrap();
        cluster.trace().finding()
    })
}

#[test]
fn storms_accuse_no_correct_system() {
    let operated = (2..=5).map(|nodes| Setup { nodes, ..OPERATED });
    for setup in STYLES.into_iter().chain(HABITS).chain(operated) {
        let finding = if setup.is_raft {
            first_finding(&mut cluster::<Raft>(setup), 20)
        } else {
            first_finding(&mut cluster::<MultiPaxos>(setup), 20)
        };
        assert_eq!(finding, None, "{} with {} nodes", setup.name, setup.nodes);
    }
    let mut blocking = cluster::<Raft>(CALLS_IN_TURN);
    blocking.options.quorums = None;
    assert_eq!(first_finding(&mut blocking, 20), None);
}

#[test]
fn storms_find_bugs_without_another_plan() {
    for setup in [STYLES[0].with("keep-conflicts"), OPERATED.with("second-snapshot")] {
        assert_eq!(
            first_finding(&mut cluster::<Raft>(setup), 100),
            Some(Finding::Violation),
            "{}",
            setup.bug
        );
    }
}

#[test]
fn only_nodes_that_may_be_killed_restart() {
    for crashable in [vec![], vec![1]] {
        let mut cluster = cluster::<Raft>(STYLES[0]);
        cluster.options.crashable.clone_from(&crashable);
        let (mut search, mut restarted) = (Search::new(cluster.options.clone(), 1), Vec::new());
        for _ in 0..15 {
            search.run_round(&mut cluster).unwrap();
            restarted.extend((0..3).filter(|&node| cluster.trace().has_restarted(node)));
        }
        restarted.dedup();
        assert_eq!(restarted, crashable);
    }
}

/// n3 misses some writes, so that it needs a snapshot. Then all nodes get a check.
fn after_snapshot(bug: &'static str, check: &str) -> (Cluster<Raft>, Trace) {
    let json = format!(
        r#"{{"steps": [{{"do": "wait", "node": "n1"}}, {{"do": "serve", "nodes": ["n1", "n2"]}},
        {{"do": "fill", "nodes": ["n1", "n2", "n3"], "key": 5, "count": 3}},
        {{"do": "fill", "nodes": ["n1", "n2"], "key": 10, "count": 30}}, {{"do": "drop", "from": "n1", "to": "n3"}},
        {{"do": "serve", "nodes": ["n1", "n3"]}}, {{"do": "fill", "nodes": ["n1", "n2", "n3"], "key": 30, "count": 2}},
        {{"do": "{check}", "nodes": ["n1", "n2", "n3"]}}]}}"#
    );
    let mut cluster = cluster::<Raft>(STYLES[0].with(bug));
    cluster.is_repeating = true;
    let replayed = steps::replay(&StepFile::from_json(&json).unwrap(), &mut cluster).unwrap();
    assert!(
        replayed.first_failure().is_none(),
        "{bug}: {}",
        replayed.comparison()
    );
    let trace = cluster.trace().clone();
    (cluster, trace)
}

#[test]
fn a_member_that_never_catches_up_is_a_stall_that_replays() {
    let (mut cluster, trace) = after_snapshot("install-stops-commits", "converge");
    let lag = trace.liveness_check.as_ref().unwrap().lag.clone().unwrap();
    assert!(lag.node == "n3" && lag.position < lag.others_position, "{lag:?}");
    let json = StepFile::from_trace(&trace).to_json();
    assert!(json.contains(r#""do":"converge""#), "{json}");
    steps::replay(&StepFile::from_json(&json).unwrap(), &mut cluster).unwrap();
    assert!(cluster.trace().repeats(&trace));
    assert_eq!(after_snapshot("install-stops-commits", "serve").1.finding(), None);
}

#[test]
fn missing_lines_are_no_lag_and_end_the_check_soon() {
    for habit in ["none", "only-leader-prints", "buffered-lines", "third-is-silent"] {
        let (_, trace) = after_snapshot(habit, "converge");
        let waits = trace
            .steps
            .iter()
            .filter(|it| matches!(it.action, Action::Wait { .. }));
        assert!(!trace.has_finding() && waits.count() < 100, "{habit}");
        assert_eq!(
            first_finding(&mut cluster::<Raft>(STYLES[0].with(habit)), 20),
            None,
            "{habit}"
        );
    }
}

#[test]
fn the_report_counts_checks_of_convergence_and_coverage_names_a_lag_without_proof() {
    for (habit, has_gap) in [
        ("none", false),
        ("only-leader-prints", true),
        ("third-is-silent", true),
    ] {
        let mut cluster = cluster::<Raft>(STYLES[0].with(habit));
        let mut search = Search::new(cluster.options.clone(), 1);
        (0..10).for_each(|_| search.run_round(&mut cluster).unwrap());
        let (summary, coverage) = (search.report().summary(), format!("{:?}", search.coverage()));
        assert!(summary.contains("of them for convergence"), "{summary}");
        assert_eq!(coverage.contains("every member catches up"), has_gap, "{habit}");
    }
}

#[test]
fn some_storms_write_more_entries_than_a_long_fill() {
    let mut cluster = cluster::<Raft>(STYLES[0]);
    let mut search = Search::new(cluster.options.clone(), 1);
    let is_large = |step: &steps::Step| matches!(step.action, Action::Fill { count: 120.., .. });
    let has_large_fill =
        |_| search.run_round(&mut cluster).is_ok() && cluster.trace().steps.iter().any(is_large);
    assert!((0..20).any(has_large_fill));
}

#[test]
fn the_search_finds_a_member_that_never_catches_up() {
    let mut cluster = cluster::<Raft>(STYLES[0].with("install-stops-commits"));
    assert_eq!(first_finding(&mut cluster, 40), Some(Finding::Stall));
    assert!(cluster.trace().liveness_check.as_ref().unwrap().lag.is_some());
}

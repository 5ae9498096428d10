//! Which rounds count for a rule, and what the search says that it has not tested.

use steps::{Coverage, Depth, Options, Search, Stepper};

use crate::cluster::Cluster;
use crate::raft::Raft;
use crate::run::options;
use crate::styles::{OPERATED, PRINTS, STYLES, Setup};

fn search(setup: Setup, options: Options, rounds: usize) -> Search {
    let mut cluster = Cluster::<Raft>::new(setup, 1, i64::MAX);
    cluster.options.readers.clone_from(&options.readers);
    let mut search = Search::new(options, 1);
    (0..rounds).for_each(|_| search.run_round(&mut cluster).unwrap());
    search
}

/// The rules that a long search has not tested, except those that are ruled out.
fn untested(setup: Setup, options: Options) -> Vec<(String, String)> {
    let search = search(setup, options, 300);
    assert_eq!(search.report().weakness(), None);
    let skipped = search.report().plans_skipped;
    let row = |it: Coverage| {
        Some((it.plan.unwrap_or(it.rule), it.gap?.reason)).filter(|row| !skipped.contains_key(&row.0))
    };
    search
        .coverage()
        .into_iter()
        .filter(|it| it.depth() != Depth::Few)
        .filter_map(row)
        .collect()
}

#[test]
fn only_a_raft_with_snapshots_reaches_the_plans_for_snapshots() {
    // Only its output shows when a follower compacts its log.
    let [with, without] = [PRINTS, STYLES[1]];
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

fn rule(search: &Search, name: &str) -> Coverage {
    search
        .coverage()
        .into_iter()
        .find(|it| it.plan.as_deref() == Some(name))
        .unwrap()
}

#[test]
fn a_rule_has_a_few_rounds_and_then_enough_with_or_without_the_list_of_sequences() {
    let depth = |left_out: &str, rounds| {
        let options = Options {
            left_out: vec![left_out.to_owned()],
            ..options(STYLES[1])
        };
        rule(&search(STYLES[1], options, rounds), "longer-log").depth()
    };
    assert_eq!(
        [depth("", 4), depth("", 120), depth("sequence", 80)],
        [Depth::Few, Depth::Enough, Depth::Enough]
    );
}

#[test]
fn no_rule_is_exercised_without_a_read() {
    let options = Options {
        readers: Vec::new(),
        ..options(STYLES[0])
    };
    let search = search(STYLES[0], options, 40);
    assert_eq!(search.report().rules.unwrap().exercised, 0);
    assert_eq!(rule(&search, "longer-log").depth(), Depth::Unchecked);
}

#[test]
fn writes_exercise_the_rules_of_a_store_without_reads_if_its_replicas_are_compared() {
    let options = Options {
        readers: Vec::new(),
        compares_replicas: true,
        ..options(STYLES[0])
    };
    let search = search(STYLES[0], options, 40);
    assert_eq!(search.report().weakness(), None);
    assert!(search.report().plans_skipped.contains_key("deposed-leader"));
}

#[test]
fn the_scripts_reach_the_rules_for_an_operator() {
    let reached = search(OPERATED, options(OPERATED), 60).report().plans_reached;
    for rule in [
        "transfer",
        "late-transfer",
        "abandoned-transfer",
        "replaced-member",
        "requested-snapshot",
    ] {
        assert!(reached.contains(&rule.to_owned()), "{rule}: {reached:?}");
    }
}

#[test]
fn a_write_that_a_compacted_follower_only_pretends_to_have_is_found_before_the_rule_has_enough_rounds() {
    let setup = PRINTS.with("skipped-entries-count");
    let others = "sequence storm crossing script competing-calls needless-snapshot";
    for seed in 1..=3 {
        let mut cluster = Cluster::<Raft>::new(setup, seed, i64::MAX);
        let mut search = Search::new(
            Options {
                left_out: others.split(' ').map(str::to_owned).collect(),
                ..options(setup)
            },
            seed,
        );
        let is_found =
            (0..60).any(|_| search.run_round(&mut cluster).is_ok() && cluster.trace().is_violation);
        assert!(is_found, "seed {seed}");
        assert_ne!(rule(&search, "compacted-follower").depth(), Depth::Enough);
    }
}

#[test]
fn a_script_reaches_other_rules_than_its_own_but_orderly_elections_are_no_tie() {
    let left_out = ["sequence", "storm", "crossing", "competing-calls"]
        .map(str::to_owned)
        .to_vec();
    let options = Options {
        left_out,
        // The elections of a liveness check are not orderly.
        quorums: None,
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
            .any(|gap| gap.reason.contains("these roles need every node")),
        "{gaps:?}"
    );
}

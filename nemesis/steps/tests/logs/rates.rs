//! How often the search finds each planted bug. `benchmark/measure.py` prints the whole table.

use steps::{Finding, Search, Stepper};

use crate::cluster::Cluster;
use crate::raft::Raft;
use crate::run::run;
use crate::styles::{DEADLINES, OPERATED, SERVES_LATE, SINGLE_PRE_VOTE, STYLES, Setup};

/// Each bug has to be found with five of at most seven seeds.
const FINDS: usize = 5;
const SEEDS: u64 = 7;

/// These bugs need an exact race, which depends on random timers. They get twenty seeds.
const RARE: [&str; 18] = [
    "apply-twice",
    "catch-up-sends-votes",
    "commit-old-term",
    "keep-old-ballot",
    "lease-forgotten",
    "no-snapshot-sync",
    "snapshot-clears-log",
    "snapshot-not-stored",
    "stale-accepted",
    "stale-append-response",
    "stale-match",
    "stale-promise",
    "stale-response",
    "stale-vote",
    "replay-keeps-conflicts",
    "leader-log-not-stored",
    "vote-not-stored",
    "vote-at-follower",
];
const RARE_SEEDS: u64 = 20;
/// The sequence for this bug comes in about round 55, when the budget of this style has run out. An earlier round finds the
/// bug with one seed of four.
const LATE: (&str, &str) = ("ticks", "vote-at-follower");
const LATE_SEEDS: u64 = 40;

/// The least rate of a deep bug.
const DEEP_FINDS: usize = 2;
const DEEP_SEEDS: u64 = 8;

/// Styles in which the search misses a bug.
const MISSES: [(&str, &str); 3] = [
    // These nodes need a wait after each input, and the budget allows too few rounds.
    ("polling", "commit-past-append"),
    ("polling", "stale-match"),
    // The power fails in the step of the delivery, but this node replies in a later wait.
    ("polling", "reply-before-sync"),
];

#[test]
#[ignore = "needs a long run"]
fn soak_each_bug_is_found_with_most_seeds() {
    let is_too_rare = |setup: &Setup| {
        let seeds = 1..=if (setup.name, setup.bug) == LATE {
            LATE_SEEDS
        } else if RARE.contains(&setup.bug) {
            RARE_SEEDS
        } else {
            SEEDS
        };
        seeds
            .filter(|&seed| run(*setup, seed, false).cost.is_some())
            .nth(FINDS - 1)
            .is_none()
    };
    let setups = STYLES
        .into_iter()
        .flat_map(Setup::with_bugs)
        .filter(|it| !MISSES.contains(&(it.name, it.bug)));
    let too_rare = Vec::from_iter(setups.filter(is_too_rare).map(|it| (it.name, it.bug)));
    assert!(too_rare.is_empty(), "{too_rare:?}");
}

#[test]
#[ignore = "needs a long run"]
fn soak_most_bugs_are_found_although_elections_are_hard_to_steer() {
    for (style, percent) in [(DEADLINES, 85), (SINGLE_PRE_VOTE, 75), (SERVES_LATE, 78)] {
        let correct = run(style, 1, false);
        assert!(
            correct.cost.is_none() && correct.stall.is_none(),
            "{}",
            style.name
        );
        let is_found = |setup| [1, 2, 3].map(|seed| run(setup, seed, false).cost.is_some());
        let runs = Vec::from_iter(style.with_bugs().flat_map(is_found));
        let finds = runs.iter().filter(|&&is_found| is_found).count();
        assert!(
            100 * finds >= percent * runs.len(),
            "{}: {finds} of {}",
            style.name,
            runs.len()
        );
    }
}

#[test]
#[ignore = "needs a long run"]
fn soak_each_deep_bug_is_found_with_some_seeds() {
    for setup in OPERATED.with_bugs() {
        let mut finds = (1..=DEEP_SEEDS).filter(|&seed| run(setup, seed, false).cost.is_some());
        assert!(finds.nth(DEEP_FINDS - 1).is_some(), "{}", setup.bug);
    }
}

#[test]
#[ignore = "needs a long run"]
fn an_operator_causes_no_finding_in_a_correct_raft() {
    for (nodes, seed) in [(3, 1), (3, 2), (3, 3), (4, 4), (5, 5)] {
        let run = run(Setup { nodes, ..OPERATED }, seed, false);
        assert_eq!(run.trace.finding(), None, "seed {seed}");
    }
}

#[test]
fn crossings_cause_no_finding_in_a_correct_raft_and_seldom_run_out_of_steps() {
    for nodes in 2..=5 {
        let setup = Setup { nodes, ..OPERATED };
        let mut cluster = Cluster::<Raft>::new(setup, 1, i64::MAX);
        cluster.options.left_out = ["sequence", "storm"].map(str::to_owned).to_vec();
        let mut search = Search::new(cluster.options.clone(), 1);
        let is_long = |_: &usize| {
            search.run_round(&mut cluster).unwrap();
            assert_eq!(cluster.trace().finding(), None, "{nodes} nodes");
            cluster.trace().steps.len() >= 900
        };
        let long_rounds = (0..100).filter(is_long).count();
        assert!(nodes != 3 || long_rounds < 10, "{long_rounds}");
    }
}

#[test]
fn a_cluster_that_needs_a_leaving_node_is_stalled_only_if_that_node_still_responds() {
    let result = |bug| {
        let mut cluster = Cluster::<Raft>::new(OPERATED.with(bug), 1, i64::MAX);
        cluster.options.left_out = ["sequence", "storm", "crossing"].map(str::to_owned).to_vec();
        let mut search = Search::new(cluster.options.clone(), 1);
        let finding = (0..50).find_map(|_| {
            search.run_round(&mut cluster).unwrap();
            cluster.trace().finding()
        });
        (finding, search.report().progress.unwrap().undecided > 0)
    };
    assert_eq!(result(""), (None, false));
    assert_eq!(result("retires-early"), (Some(Finding::Stall), false));
    assert_eq!(result("shuts-down-early"), (None, true));
}

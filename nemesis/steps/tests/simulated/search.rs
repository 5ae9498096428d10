//! The search: it finds planted bugs, leaves correct systems alone, and keeps to its options.

use steps::{Action, Options, Search, SearchReport, Shortfall, Stepper, Sufficiency};

use crate::cluster::Cluster;
use crate::style::{BUGS, Bug, Habit, STYLES, Style};
use crate::{count_violations, find, style};

/// The report of a search in a correct system.
fn report(style: Style, rounds: usize) -> SearchReport {
    let mut cluster = Cluster::new(style, None, 1);
    let mut search = Search::new(cluster.search_options(false), 1);
    (0..rounds).for_each(|_| search.run_round(&mut cluster).unwrap());
    search.report()
}

#[test]
fn a_correct_paxos_never_violates() {
    for (seed, style) in (0..).zip(STYLES) {
        assert_eq!(count_violations(style, None, seed, 20), 0, "{}", style.name);
    }
}

#[test]
fn the_plans_find_their_bugs_within_twenty_rounds() {
    let planned = BUGS.into_iter().take_while(|bug| *bug != Bug::PromiseFromVote);
    for (style, bug) in planned.flat_map(|bug| STYLES[..3].iter().map(move |style| (style, bug))) {
        assert!(
            !style.admits(bug) || find(*style, bug, 1, 20).is_some(),
            "{} {bug:?}",
            style.name
        );
    }
}

#[test]
fn walks_find_bugs_that_no_plan_foresees() {
    for bug in [
        Bug::PromiseFromVote,
        Bug::SecondVoteNotStored,
        Bug::BestBallotKept,
        Bug::LatePromiseAsksAgain,
    ] {
        assert!(find(style("roles-udp"), bug, 1, 100).is_some(), "{bug:?}");
    }
}

#[test]
fn the_phases_and_the_quorum_of_every_style_are_recognised() {
    let lines = STYLES.map(|style| {
        format!(
            "{:16} {}",
            style.name,
            report(style, 5).protocol.unwrap().summary()
        )
    });
    insta::assert_snapshot!(lines.join("\n"));
}

#[test]
fn a_plan_counts_only_if_its_moves_happen() {
    // This proposer never asks an acceptor for a vote without its promise.
    let report = report(style("roles-silent"), 22);
    assert!(
        !report.plans_reached.contains(&"unpromised-vote".to_owned()),
        "{report:?}"
    );
    assert!(report.plans_reached.contains(&"race".to_owned()), "{report:?}");
    assert_eq!((report.weakness(), report.plans_not_played.len()), (None, 0));
}

#[test]
fn a_search_with_few_rounds_has_a_caveat() {
    assert!(report(STYLES[0], 4).weakness().is_some());
    assert_eq!(report(STYLES[0], 20).weakness(), None);
}

#[test]
fn a_search_without_messages_says_so_and_takes_random_steps() {
    let report = report(
        Style {
            acceptors: 1,
            ..STYLES[0]
        },
        3,
    );
    assert_eq!(report.sufficiency(), Sufficiency::Futile(Shortfall::NoMessages));
    assert_eq!((report.protocol, report.unstructured_rounds), (None, 1));
}

#[test]
fn a_search_can_go_on_without_resets_and_crashes() {
    let mut cluster = Cluster::new(STYLES[0], None, 1);
    let mut search = Search::new(cluster.search_options(true), 1);
    search.avoid_broken_connections();
    for _ in 0..24 {
        search.run_round(&mut cluster).unwrap();
        let breaks = |action: &Action| {
            matches!(
                action,
                Action::Drop { .. } | Action::Crash { .. } | Action::DeliverAndCutPower { .. }
            )
        };
        assert!(!cluster.trace().steps.iter().any(|step| breaks(&step.action)));
    }
    assert!(search.report().plans_reached.len() > 5);
}

#[test]
fn stale_reads_under_a_lease_are_found() {
    let style = STYLES.into_iter().find(|style| style.has(Habit::Leases)).unwrap();
    assert!(find(style, Bug::LeaseStartsLate, 1, 16).is_some());
    assert!(find(style, Bug::LeaseNotStored, 1, 16).is_some());
}

#[test]
fn the_search_learns_which_proposer_has_the_higher_ballot() {
    let style = STYLES
        .into_iter()
        .find(|style| style.has(Habit::ReverseRanks))
        .unwrap();
    assert!(find(style, Bug::AcceptKeepsPromise, 1, 7).is_some());
}

#[test]
fn bugs_are_found_despite_the_habits_of_a_style() {
    for (name, bug, rounds) in [
        ("peers-named", Bug::AcceptKeepsPromise, 7),
        ("peers-heartbeat", Bug::AcceptKeepsPromise, 7),
        ("peers-heartbeat", Bug::PromiseNotStored, 7),
        ("roles-ping", Bug::FirstPromise, 7),
        ("peers-ping", Bug::AcceptKeepsPromise, 8),
        ("roles-look-up", Bug::AcceptKeepsPromise, 7),
        ("roles-opaque", Bug::FirstPromise, 7),
        ("peers-unanimous", Bug::RefusalsCounted, 7),
        ("peers-receipts", Bug::AcceptKeepsPromise, 7),
        ("peers-in-order", Bug::VotesKept, 100),
    ] {
        let style = style(name);
        for seed in 1..=3 {
            assert!(find(style, bug, seed, rounds).is_some(), "{name} {bug:?} {seed}");
        }
    }
}

#[test]
fn a_late_vote_is_found_among_three_peers_on_tcp() {
    for name in ["peers-tcp", "greeted-3", "peers-latest", "peers-heartbeat"] {
        // A short timeout passes while the nodes replace a connection.
        for (timeout_ms, seed) in [(style(name).timeout_ms, 1), (100, 2), (100, 3), (100, 4)] {
            let style = Style {
                timeout_ms,
                ..style(name)
            };
            assert!(find(style, Bug::StaleVotes, seed, 30).is_some(), "{name} {seed}");
        }
    }
}

#[test]
fn a_round_has_only_the_faults_that_the_options_allow() {
    let mut cluster = Cluster::new(STYLES[1], None, 1);
    let options = Options {
        crashable: vec![0],
        may_duplicate: false,
        ..cluster.search_options(false)
    };
    let (mut search, mut kills) = (Search::new(options, 1), 0);
    for _ in 0..40 {
        search.run_round(&mut cluster).unwrap();
        for step in &cluster.trace().steps {
            match step.action {
                Action::Crash {
                    node: 0,
                    kind: steps::Crash::Kill,
                } => kills += 1,
                Action::Crash { .. } | Action::DeliverAndCutPower { .. } | Action::Duplicate { .. } => {
                    panic!("{:?} is not allowed", step.action)
                }
                _ => {}
            }
        }
    }
    assert!(kills > 0);
}

#[test]
fn a_proposer_that_asks_everybody_in_turn_is_suspended_after_its_own_promise() {
    for seed in 1..=10 {
        assert!(
            find(style("peers-loop"), Bug::AcceptKeepsPromise, seed, 7).is_some(),
            "{seed}"
        );
    }
}

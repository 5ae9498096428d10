//! Steering by trial: the plans are reached in ordinary designs whose moves need help.

use steps::{Options, Search, SearchReport, Stepper};

use crate::cluster::Cluster;
use crate::parallel::sent;
use crate::style::{Bug, Encoding, Gathering, Habit, Style};
use crate::{find, style};

fn assert_all_reached(report: &SearchReport) {
    assert!(
        report.plans_missed.is_empty() && report.plans_not_played.is_empty(),
        "{report:?}"
    );
}

fn assert_steered(style: Style) {
    for seed in 1..=2 {
        let mut cluster = Cluster::new(style, None, seed);
        let mut search = Search::new(cluster.search_options(false), seed);
        // These rounds suffice only if the later plans inherit a remedy.
        (0..21).for_each(|_| search.run_round(&mut cluster).unwrap());
        assert_all_reached(&search.report());
        for bug in [Bug::AcceptKeepsPromise, Bug::PromiseBelowPromise] {
            assert!(find(style, bug, seed, 19).is_some(), "{bug:?}, seed {seed}");
        }
    }
}

#[test]
fn nodes_with_one_queue_for_each_peer_are_steered() {
    assert_steered(style("peers-queues"));
}

#[test]
fn acceptors_that_send_their_votes_to_all_nodes_are_steered() {
    assert_steered(style("peers-votes"));
}

#[test]
fn proposers_that_count_and_retry_on_a_timer_are_steered() {
    assert_steered(style("peers-timer"));
}

#[test]
fn proposers_that_only_print_and_never_retry_are_steered() {
    assert_steered(style("peers-printed"));
}

#[test]
fn separate_proposers_acceptors_and_learners_are_steered() {
    assert_steered(style("roles-learners"));
}

#[test]
fn nodes_that_sleep_before_each_message_are_steered() {
    assert_steered(style("peers-sleeps"));
}

#[test]
fn proposers_that_poll_for_their_responses_are_steered() {
    assert_steered(style("peers-polls"));
}

#[test]
fn nodes_that_tell_the_decision_instead_of_refusing_are_steered() {
    assert_steered(style("peers-telling"));
}

#[test]
fn nodes_that_open_each_connection_with_a_challenge_are_steered() {
    assert_steered(Style {
        gathering: Gathering::Quorum,
        ..style("peers-challenge")
    });
}

#[test]
fn nodes_that_use_tls_are_steered() {
    assert_steered(style("roles-tls"));
}

#[test]
fn a_plan_that_its_restart_spoils_is_played_without_the_restart() {
    // The crash of the pivot breaks the connection that the request for its vote needs.
    let style = Style {
        habits: &[Habit::NoticesResetsLate, Habit::GivesUp],
        encoding: Encoding::Text,
        ..style("roles-tls")
    };
    for seed in 1..=4 {
        let mut cluster = Cluster::new(style, None, seed);
        let mut search = Search::new(cluster.search_options(false), seed);
        (0..7).for_each(|_| search.run_round(&mut cluster).unwrap());
        let report = search.report();
        assert!(report.plans_reached.contains(&"race".to_owned()), "{report:?}");
        assert!(
            find(style, Bug::AcceptBelowPromise, seed, 7).is_some(),
            "seed {seed}"
        );
    }
}

#[test]
fn a_crash_at_the_end_of_the_survey_does_not_waste_the_survey() {
    let mut cluster = Cluster::new(
        Style {
            habits: &[Habit::ExitsOnReset],
            ..style("peers-tcp")
        },
        None,
        1,
    );
    let mut search = Search::new(cluster.search_options(false), 1);
    search.run_round(&mut cluster).unwrap();
    assert!(cluster.trace().exit.is_some());
    search.run_round(&mut cluster).unwrap();
    assert!(search.report().protocol.is_some());
}

#[test]
fn a_missed_plan_names_the_lack_of_a_second_ballot() {
    // Without a timeout, the proposer goes on to its next acceptor while further calls wait. That is no second ballot.
    for timeout_ms in [100, 10_000_000] {
        let style = Style {
            habits: &[Habit::GivesUp, Habit::ServesOneCall],
            proposers: 5,
            timeout_ms,
            deadline_ms: 20 * timeout_ms,
            ..style("roles-in-turn")
        };
        let mut cluster = Cluster::new(style, None, 1);
        let mut search = Search::new(
            Options {
                may_kill: false,
                quorums: None,
                ..cluster.search_options(false)
            },
            1,
        );
        (0..25).for_each(|_| search.run_round(&mut cluster).unwrap());
        let reason = |plan: &str| {
            let rule = search
                .coverage()
                .into_iter()
                .find(|it| it.plan.as_deref() == Some(plan));
            rule.unwrap().gap.map(|gap| gap.reason)
        };
        assert_eq!(
            reason("late-promises").unwrap(),
            "no proposer has tried a second ballot"
        );
        // A refused ballot needs no retry.
        assert!(search.report().plans_reached.contains(&"underbid".to_owned()));
    }
}

#[test]
fn plans_for_votes_without_a_promise_are_ruled_out_only_if_no_proposer_asks_for_one() {
    let report = |name, may_reset| {
        let mut cluster = Cluster::new(style(name), None, 1);
        let mut search = Search::new(
            Options {
                may_reset,
                ..cluster.search_options(false)
            },
            1,
        );
        (0..25).for_each(|_| search.run_round(&mut cluster).unwrap());
        search.report()
    };
    let (asks_promisers, asks_all) = (report("roles-silent", true), report("peers-tcp", false));
    assert_all_reached(&asks_promisers);
    assert!(asks_promisers.plans_skipped.contains_key("unpromised-vote"));
    assert!(asks_all.plans_missed.contains(&"unpromised-vote".to_owned()));
}

#[test]
fn a_stepper_may_fire_timers_in_a_step_before_each_input() {
    assert_steered(Style {
        habits: &[Habit::TimersFirst],
        ..style("roles-udp")
    });
}

#[test]
fn a_remedy_that_spoils_the_situation_does_not_reach_the_plan() {
    // Without a reset, a request for votes leaves its queue only after the request for promises has arrived.
    let mut cluster = Cluster::new(style("peers-queues"), None, 1);
    let mut search = Search::new(
        Options {
            may_reset: false,
            ..cluster.search_options(false)
        },
        1,
    );
    (0..10).for_each(|_| search.run_round(&mut cluster).unwrap());
    assert!(
        search
            .report()
            .plans_missed
            .contains(&"unpromised-vote".to_owned())
    );
}

#[test]
fn parallel_clusters_share_their_trials() {
    let mut cluster = Cluster::new(style("peers-queues"), None, 1);
    let mut search = Search::new(cluster.search_options(false), 1);
    (0..3).for_each(|_| search.run_round(&mut cluster).unwrap());
    for _ in 0..7 {
        for fork in [(); 3].map(|()| search.fork().unwrap()) {
            search.join(&fork, &sent(&sent(&fork).play(&mut cluster)));
        }
    }
    assert_all_reached(&search.report());
}

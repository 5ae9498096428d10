//! What the search finds, reports and shrinks.

use steps::{Call, Outcome, Search, Shortfall, StepFile, Stepper, Sufficiency};

use crate::cluster::Cluster;
use crate::raft::Raft;
use crate::run::{SEARCH_BUDGET, options, run};
use crate::styles::{CALLS_IN_TURN, EARLY_LEADER, HABITS, Habit, RANKED, SILENT_RIVALS, STYLES, Setup};

#[test]
fn correct_systems_have_no_violation_and_change_their_leader_often() {
    for style in STYLES {
        // These names plant no bug, but turn on leases and power failures.
        for (bug, nodes) in [("none", 3), ("none", 4), ("leases", 3), ("leases and syncs", 5)] {
            let run = run(Setup { bug, nodes, ..style }, 1, false);
            let (log, context) = (run.report.log.unwrap(), format!("{}, {bug}, {nodes}", style.name));
            assert_eq!(run.cost, None, "{context}");
            let progress = run.report.progress.unwrap_or_default();
            assert!(
                run.stall.is_none() && progress.passed >= 10 && progress.undecided == 0,
                "{context}: {progress:?}"
            );
            assert!(
                log.leader_changes >= 15 && log.writes_read_again >= 15,
                "{context}: {log:?}"
            );
            assert!(
                log.writes_read_again < log.acknowledged_writes,
                "{context}: {log:?}"
            );
        }
    }
}

#[test]
fn two_nodes_are_enough_for_the_search() {
    for style in STYLES {
        let run = run(Setup { nodes: 2, ..style }, 1, false);
        assert!(run.cost.is_none() && run.report.rounds > 0, "{}", style.name);
    }
}

#[test]
fn a_lost_write_shrinks_to_a_short_story_that_replays_and_names_its_leaders() {
    for style in STYLES.into_iter().filter(|style| style.name != "polling") {
        let run = run(
            style.with(if style.is_raft {
                "no-log-check"
            } else {
                "own-log-end"
            }),
            1,
            true,
        );
        let (trace, name) = (&run.trace, style.name);
        assert!(
            run.replays && trace.steps.len() <= 35,
            "{name}: {} steps",
            trace.steps.len()
        );
        let mut calls = trace
            .calls
            .iter()
            .filter(|call| call.key == trace.violated_key && call.is_ok());
        let (write, read) = (calls.next().unwrap(), calls.next_back().unwrap());
        assert_eq!(read.outcome, Outcome::Ok(().into()));
        let leader_at = |step| {
            steps::reigns(trace)
                .into_iter()
                .rfind(|reign| reign.is_exact() && Some(reign.step) < step)
                .unwrap()
        };
        let (first, second) = (leader_at(write.ended), leader_at(read.ended));
        assert_eq!((first.leader, second.leader), (write.node, read.node), "{name}");
        for reign in [first, second] {
            let vote = &trace.messages[trace.delivered(reign.step).unwrap()];
            let text = vote.text.as_ref().unwrap();
            assert!(
                text.contains("Vote { is_trial: false, ok: true }") || text.contains("Promise"),
                "{name}: {text}"
            );
            assert_eq!(reign.voters, [vote.from]);
        }
    }
}

#[test]
fn nodes_that_join_the_first_node_hide_no_bug_and_do_not_stall() {
    let joining = Setup {
        habit: Habit::Joins,
        ..STYLES[1]
    };
    for seed in 1..=3 {
        let found = run(joining.with("no-log-check"), seed, false);
        assert!(
            found.cost.is_some() && found.report.rounds <= 10,
            "seed {seed}: {}",
            found.report.rounds
        );
    }
    let correct = run(joining, 1, false);
    assert!(correct.cost.is_none() && correct.stall.is_none());
}

#[test]
fn figure_8_is_found_in_every_style_of_raft() {
    for style in STYLES.into_iter().filter(|style| style.is_raft) {
        assert!(
            run(style.with("figure-8"), 1, false).cost.is_some(),
            "{}",
            style.name
        );
    }
}

#[test]
fn bugs_that_need_a_shorter_request_or_a_fresh_snapshot_are_found_with_every_seed() {
    for bug in ["always-truncate", "snapshot-without-term"] {
        for seed in 1..=6 {
            assert!(
                run(STYLES[0].with(bug), seed, false).cost.is_some(),
                "{bug}, {seed}"
            );
        }
    }
}

#[test]
fn a_late_vote_at_a_follower_is_found() {
    for style in [STYLES[1], STYLES[2]] {
        assert!(
            run(style.with("vote-at-follower"), 1, false).cost.is_some(),
            "{}",
            style.name
        );
    }
}

#[test]
fn after_the_fix_a_step_file_ends_with_a_read_of_every_key() {
    for style in STYLES.into_iter().filter(|style| style.is_raft) {
        let file = StepFile::from_trace(&run(style.with("no-log-check"), 1, false).trace);
        let mut cluster = Cluster::<Raft>::new(style, 1, SEARCH_BUDGET);
        assert!(
            steps::replay(&file, &mut cluster)
                .unwrap()
                .first_difference()
                .is_some()
        );
        let replayed = cluster.trace().calls.len();
        steps::conclude(&mut cluster, &options(style)).unwrap();
        let trace = cluster.trace();
        assert!(!trace.is_violation);
        for call in &trace.calls[..replayed] {
            let mut reads = trace.calls[replayed..]
                .iter()
                .filter(|read| read.argument.is_none());
            assert!(
                reads.any(|read| read.key == call.key && read.is_ok()),
                "{}",
                style.name
            );
        }
    }
}

#[test]
fn a_search_that_reads_no_write_after_a_change_of_leader_says_so() {
    let setup = STYLES[0];
    let mut cluster = Cluster::<Raft>::new(setup, 1, SEARCH_BUDGET);
    // No node accepts reads.
    let mut options = options(setup);
    options.readers.clear();
    let mut search = Search::new(options, 1);
    for _ in 0..3 {
        assert!(search.report().sufficiency().needs_rounds());
        search.run_round(&mut cluster).unwrap();
    }
    assert_eq!(
        search.report().sufficiency(),
        Sufficiency::Futile(Shortfall::NoLeaderChange)
    );
}

#[test]
fn a_call_in_a_step_file_needs_a_function_and_a_key_of_its_round() {
    let error = |fields: &str| {
        let file = format!(r#"{{"steps": [{{"do": "call", "node": "n1"{fields}}}]}}"#);
        StepFile::from_json(&file).unwrap_err().to_string()
    };
    assert!(error("").starts_with(r#"step 1: a call needs "f""#));
    assert!(error(r#", "f": "read", "key": 100"#).contains("use a number below 100"));
    assert!(error(r#", "f": "write", "value": 7"#).contains(r#"has no field "value""#));
}

#[test]
fn slow_and_lazy_programs_reach_the_plans_that_need_an_exact_moment() {
    for style in HABITS {
        let correct = run(style, 1, false);
        assert!(
            correct.cost.is_none() && correct.stall.is_none(),
            "{}",
            style.name
        );
        let reached = &correct.report.plans_reached;
        assert!(
            reached.contains(&"tie".to_owned()) && correct.report.weakness().is_none(),
            "{}: {reached:?}",
            style.name
        );
        for bug in ["vote-twice", "longest-log"] {
            assert!(
                run(style.with(bug), 1, false).cost.is_some(),
                "{}: {bug}",
                style.name
            );
        }
    }
}

/// The first plan finds `longest-log` if an isolated leader appends the entries of its calls.
fn assert_first_plan_finds_longest_log(style: Setup) {
    for seed in 1..=6 {
        let run = run(style.with("longest-log"), seed, false);
        assert!(
            run.cost.is_some() && run.report.rounds <= 5,
            "{seed}: {}",
            run.report.rounds
        );
    }
}

#[test]
fn an_isolated_leader_that_queues_calls_gets_the_time_to_append_them() {
    let [.., queues_calls] = HABITS;
    assert_first_plan_finds_longest_log(queues_calls);
}

#[test]
fn a_heartbeat_that_coincides_with_a_call_does_not_hide_that_a_leader_queues_calls() {
    let [.., queues_calls] = HABITS;
    for seed in 1..=3 {
        assert!(
            run(queues_calls.with("stale-match"), seed, false).cost.is_some(),
            "{seed}"
        );
    }
}

#[test]
fn a_leader_that_is_blocked_on_a_peer_is_not_taken_for_one_that_queues_calls() {
    assert_eq!(run(CALLS_IN_TURN, 1, false).cost, None);
    assert_first_plan_finds_longest_log(CALLS_IN_TURN);
}

#[test]
fn most_rounds_have_a_successful_call_even_if_the_first_election_often_fails() {
    for (style, limit) in [(SILENT_RIVALS, 90), (EARLY_LEADER, 40), (RANKED, 70)] {
        let mut cluster = Cluster::<Raft>::new(style, 1, 10 * SEARCH_BUDGET);
        let mut search = Search::new(options(style), 1);
        search.end_liveness_checks();
        let mut without_success = 0;
        for _ in 0..200 {
            search.run_round(&mut cluster).unwrap();
            assert!(!cluster.trace().has_finding(), "{}", style.name);
            without_success += usize::from(!cluster.trace().calls.iter().any(Call::is_ok));
        }
        assert!(without_success <= limit, "{}: {without_success}", style.name);
    }
}

#[test]
fn the_report_has_the_pace_of_the_program() {
    let [slow, _, _, sleeps, _] = HABITS.map(|style| run(style, 1, false).report.log.unwrap());
    assert!(
        (20_000..=41_000).contains(&slow.election_timeout_ms) && slow.response_time_ms == 0,
        "{slow:?}"
    );
    assert!((400..=600).contains(&sleeps.response_time_ms), "{sleeps:?}");
}

#[test]
fn a_fill_is_one_step_whose_writes_and_messages_a_story_leaves_out() {
    let json = r#"{"steps": [{"do": "wait", "node": "n1"}, {"do": "serve", "nodes": ["n1", "n2"]},
        {"do": "fill", "nodes": ["n1", "n2"], "key": 5, "count": 110}, {"do": "call", "node": "n1", "f": "read", "key": 5}]}"#;
    let mut cluster = Cluster::<Raft>::new(STYLES[0], 1, SEARCH_BUDGET);
    cluster.is_repeating = true;
    steps::replay(&StepFile::from_json(json).unwrap(), &mut cluster).unwrap();
    let trace = cluster.trace().clone();
    let (fill, story) = (trace.steps.len() - 2, trace.sampled());
    assert!(trace.is_fill(fill));
    assert_eq!(
        trace
            .calls
            .iter()
            .filter(|call| call.ended == Some(fill) && call.is_ok())
            .count(),
        110
    );
    assert!((0..trace.messages.len()).any(|it| trace.is_ready(it) && trace.messages[it].to == 2));
    assert_eq!(
        (story.calls.len(), story.sent_in(fill).count()),
        (trace.calls.len() - 110, 0)
    );
    let file = StepFile::from_json(&StepFile::from_trace(&trace).to_json()).unwrap();
    steps::replay(&file, &mut cluster).unwrap();
    assert_eq!(*cluster.trace(), trace);
}

#[test]
fn a_search_that_its_first_rounds_have_misled_learns_the_elections_again() {
    // The first program has no pre-vote, so its sign of a victory is wrong for the second.
    let setup = STYLES[0].with("figure-8");
    for seed in 1..=3 {
        let mut search = Search::new(options(setup), seed);
        let mut first = Cluster::<Raft>::new(STYLES[1], seed, i64::MAX);
        (0..2).for_each(|_| search.run_round(&mut first).unwrap());
        let mut cluster = Cluster::<Raft>::new(setup, seed, i64::MAX);
        let is_found =
            (0..40).any(|_| search.run_round(&mut cluster).is_ok() && cluster.trace().is_violation);
        assert!(is_found, "seed {seed}");
    }
}

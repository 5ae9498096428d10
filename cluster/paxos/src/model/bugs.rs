//! Every planted bug of the core violates a property in some scenario, which proves that it is a
//! bug.
//!
//! `traces.txt` contains the shortest traces found. To update it, run
//! `PAXOS_TRACES=write cargo test -p paxos every_planted`.

use super::properties::{self, DECISION};
use super::scenario::{SCENARIOS, Scenario};
use super::system::Model;
use crate::bug::Bug;
use stateright::{Checker, HasDiscoveries, Model as _};
use std::fmt::Write;
use std::sync::Mutex;
use std::sync::atomic::{AtomicUsize, Ordering};

/// Bugs in the storage and in the wire format, which separate tests cover.
const OUTSIDE_THE_CORE: [Bug; 3] = [Bug::ReplaceNotAtomically, Bug::NoDirectorySync, Bug::RenamedField];

const TRACES: &str = include_str!("traces.txt");

/// The shortest trace to a violation in the first scenario that has one.
fn shortest_trace(bug: Bug) -> Option<String> {
    // The scenario of the stored trace comes first, to save time.
    let heading = format!("\n{} (", bug.name());
    let stored = TRACES
        .split_once(&heading)
        .and_then(|(_, trace)| trace.split('"').nth(1));
    let (likely, others): (Vec<&Scenario>, Vec<&Scenario>) = SCENARIOS
        .iter()
        .partition(|scenario| Some(scenario.name) == stored);
    likely.into_iter().chain(others).find_map(|scenario| match bug {
        Bug::NeedAllAcceptors => missing_decision(&scenario.with(bug)),
        _ => violation(&scenario.with(bug)),
    })
}

/// Describes the liveness violation if no client can get a decision while one of three nodes is isolated.
fn missing_decision(scenario: &Scenario) -> Option<String> {
    let scenario = Scenario {
        isolated: Some(2),
        ..scenario.clone()
    };
    let name = scenario.name;
    let checker = Model::new(scenario).checker().spawn_bfs().join();
    let states = checker.unique_state_count();
    checker.discovery(DECISION).is_none().then(|| {
        format!("scenario \"{name}\" with n3 isolated: no client gets a decision in any of {states} states\n")
    })
}

/// The shortest trace to the violation of a safety property.
fn violation(scenario: &Scenario) -> Option<String> {
    let checker = Model::new(scenario.clone())
        .checker()
        .finish_when(HasDiscoveries::AnyFailures)
        .target_state_count(20_000_000)
        .spawn_bfs()
        .join();
    let mut discoveries = checker.discoveries();
    discoveries.remove(DECISION);
    // Among equally short traces, the first property wins, so that the result is reproducible.
    let violations = properties::all().into_iter().filter_map(|property| {
        let path = discoveries.remove(property.name)?;
        Some((path.into_vec(), property.name))
    });
    let (steps, property) = violations.min_by_key(|(steps, _)| steps.len())?;
    let model = checker.model();
    let mut text = format!("scenario \"{}\" violates {property}\n", scenario.name);
    for (index, (state, action)) in steps.iter().enumerate() {
        let Some(action) = action else { continue };
        let mut line = model.describe_action(state, *action);
        if let Some((next, _)) = steps.get(index + 1) {
            for outcome in model.describe_outcomes(state, next) {
                line = format!("{line}; {outcome}");
            }
        }
        writeln!(text, "{:>3}  {line}", index + 1).unwrap();
    }
    Some(text)
}

/// Number of bugs that are checked in parallel.
const WORKERS: usize = 2;

/// Returns the [`shortest_trace`] of each bug. Each search uses a single thread, so that its result
/// is reproducible.
fn shortest_traces(bugs: &[Bug]) -> Vec<Option<String>> {
    let next = AtomicUsize::new(0);
    let traces = Mutex::new(vec![None; bugs.len()]);
    std::thread::scope(|scope| {
        for _ in 0..WORKERS {
            scope.spawn(|| {
                loop {
                    let index = next.fetch_add(1, Ordering::Relaxed);
                    let Some(bug) = bugs.get(index) else { break };
                    let trace = shortest_trace(*bug);
                    traces.lock().unwrap()[index] = trace;
                }
            });
        }
    });
    traces.into_inner().unwrap()
}

#[test]
fn every_planted_bug_of_the_core_violates_a_property() {
    let mut traces = String::new();
    let mut harmless = Vec::new();
    let bugs = Bug::ALL.into_iter().filter(|bug| !OUTSIDE_THE_CORE.contains(bug));
    let bugs: Vec<Bug> = bugs.collect();
    for (bug, trace) in bugs.iter().zip(shortest_traces(&bugs)) {
        let Some(trace) = trace else {
            harmless.push(bug.name());
            continue;
        };
        writeln!(
            traces,
            "\n{} ({}): the node {}\n{trace}",
            bug.name(),
            bug.question(),
            bug.sentence()
        )
        .unwrap();
    }
    assert_eq!(harmless, [""; 0], "these bugs violate no property");
    println!("{traces}");
    if std::env::var_os("PAXOS_TRACES").is_some_and(|mode| mode == "write") {
        std::fs::write(
            concat!(env!("CARGO_MANIFEST_DIR"), "/src/model/traces.txt"),
            traces,
        )
        .unwrap();
    } else {
        assert!(
            traces == TRACES,
            "traces.txt is outdated; update it with PAXOS_TRACES=write cargo test -p paxos every_planted"
        );
    }
}

#[test]
fn the_correct_core_decides_while_one_node_is_isolated() {
    assert_eq!(missing_decision(&SCENARIOS[0]), None);
}

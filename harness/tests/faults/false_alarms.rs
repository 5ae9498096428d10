//! One correct server is never INVALID, whatever the client, the fault, and the timing of its responses.
//!
//! Each workload of `false_alarms/system.toml` gets one fault of each kind, one after another. A new kind of
//! fault joins without a change here, and a new kind of client fails a test until it has a workload.
//! The module `stepped` does the same for the ways in which a program can tell the time in stepped rounds.
//! `FALSE_ALARM_RUNS=10` repeats the runs with other seeds and forms, and every second time with all faults at once.

use crate::place::Place;
use descriptor::{Operations, System};
use nemesis::package::KINDS;
use nemesis::{Kind, PlannedFault, Request, Schedule};
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::time::Duration;
use test_support::{FUSE, NAMESPACES, PYTHON, require};

const DIRECTORY: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/faults/false_alarms");
const DESCRIPTOR: &str = include_str!("false_alarms/system.toml");

/// These faults need a second node or a second version.
const IMPOSSIBLE_KINDS: [&str; 2] = ["member", "upgrade"];
/// These faults change data, which a server without checksums cannot notice.
const CORRUPTING_FORMS: [&str; 3] = ["corrupt-past-checksum", "flip-bits", "stale-blocks"];

const FAULT_MS: u64 = 120;
/// The time from the start of one fault to the start of the next.
const SLOT_MS: u64 = 250;

fn workloads() -> Vec<(String, Operations)> {
    let system = System::parse(DESCRIPTOR, "system.toml").unwrap();
    let with_operations = |name: &String| (name.clone(), system.operations(name).unwrap().unwrap());
    system.workloads.keys().map(with_operations).collect()
}

/// The match is exhaustive, so that a new kind of client has to be added here and to the descriptor.
fn client_kind(operations: &Operations) -> &'static str {
    match operations {
        Operations::Http(_) => "http",
        Operations::Resp(_) => "resp",
        Operations::Sql(..) => "sql",
        Operations::Program(_) => "program",
        Operations::Text(_) if operations.are_commands() => "command",
        Operations::Text(_) if operations.use_node_stdin() => "stdin",
        Operations::Text(_) if operations.use_udp() => "udp",
        Operations::Text(_) => "tcp",
        Operations::Mixed(requests, _) => client_kind(requests),
        Operations::Maelstrom(_) => unreachable!("Maelstrom nodes have no descriptor"),
    }
}

#[test]
fn every_kind_of_client_has_a_workload() {
    let schema = descriptor::schema();
    let transports = schema["$defs"]["Transport"]["oneOf"].as_array().unwrap();
    let transports = transports
        .iter()
        .map(|transport| transport["const"].as_str().unwrap());
    let expected = transports.chain(["http", "resp", "sql", "program", "command", "stdin"]);
    let tested = workloads().into_iter().map(|(_, it)| client_kind(&it));
    assert_eq!(BTreeSet::from_iter(tested), BTreeSet::from_iter(expected));
}

/// The first fault that a form generates for one node, if the form is possible there.
fn first_fault(kind: &str, form: &str, seed: u64) -> Option<history::Fault> {
    // With `disk`, kills are power failures.
    let power = if kind == "kill" && seed.is_multiple_of(2) {
        ",disk"
    } else {
        ""
    };
    let packages = nemesis::parse(&format!("{kind}:{form}{power}")).ok()?;
    if CORRUPTING_FORMS.contains(&form) || packages.iter().any(|package| package.names_primary()) {
        return None;
    }
    let schedule = Schedule::generate(&Request {
        packages: &packages,
        versions: &[],
        nodes: &["n1".to_owned()],
        interval: Duration::from_secs(1).into(),
        time_limit: Duration::from_secs(60),
        seed,
        outage: None,
        failover: None,
    });
    let mut faults = schedule.ok()?.faults.into_iter().map(|planned| planned.fault);
    faults.find(|fault| fault.kind() == kind)
}

/// A partition that lets requests through, but not their responses. Generated partitions need two nodes.
fn lost_responses() -> history::Fault {
    let fault = json!({"kind": "partition", "shape": "clients", "sides": [], "cut": [["n1", "client"]]});
    serde_json::from_value(fault).unwrap()
}

/// One fault of each kind. Consecutive seeds select consecutive forms.
fn one_fault_of_each_kind(seed: u64) -> Vec<PlannedFault> {
    let draw = |kind: &Kind| {
        if kind.name == "partition" {
            return lost_responses();
        }
        let forms = kind.forms().into_iter();
        let mut faults = Vec::from_iter(forms.filter_map(|(form, _)| first_fault(kind.name, &form, seed)));
        assert!(!faults.is_empty(), "{} is impossible on one node", kind.name);
        faults.swap_remove(seed as usize % faults.len())
    };
    let kinds = KINDS.iter().filter(|kind| !IMPOSSIBLE_KINDS.contains(&kind.name));
    let mut faults = Vec::from_iter(kinds.map(draw));
    // A slow restart makes the nemesis skip the next fault, so restarts come last, in either order.
    faults.sort_by_key(|fault| match fault.kind() {
        "kill" => 2,
        "terminate" => 1 + (seed & 2),
        _ => 0,
    });
    let in_slot = |(slot, fault)| PlannedFault {
        id: slot as u32,
        ..PlannedFault::new(slot * SLOT_MS, slot * SLOT_MS + FAULT_MS, fault)
    };
    (1..).zip(faults).map(in_slot).collect()
}

/// Runs one workload, and checks that nothing is held against the server. Returns the results.
fn run(workload: &str, seed: u64, is_sequential: bool, has_duplicates: bool) -> Value {
    let place = Place::new();
    // Each of these clients is a process.
    let concurrency = if ["register/command", "register/program"].contains(&workload) {
        4
    } else {
        12
    };
    let options = format!(
        "--workload {workload} --seed {seed} --set duplicates={has_duplicates} --client-timeout 400ms \
         --concurrency {concurrency} --key-count 2 --rate 200 --recovery-time 60s"
    );
    let path = format!("{DIRECTORY}/system.toml");
    let mut arguments = Vec::from_iter([&*path].into_iter().chain(options.split_whitespace()));
    let run = if is_sequential && workload != "decree" {
        let faults = one_fault_of_each_kind(seed);
        let time_limit = format!("--time-limit={}ms", (faults.len() as u64 + 1) * SLOT_MS);
        arguments.push(&time_limit);
        place.run_schedule(&json!(faults), &arguments)
    } else {
        let time_limit = if is_sequential { "2" } else { "10" };
        arguments.extend(["--nemesis", "all", "--time-limit", time_limit]);
        place.run(&arguments)
    };
    assert!(matches!(run.code, Some(0 | 2)), "{options}\n{}", run.text);
    run.assert_no_violation();
    assert!(run.results["ops"]["ok"].as_u64() > Some(0), "{}", run.text);
    run.results
}

#[test]
#[ignore = "needs namespaces, FUSE, Python"]
fn a_correct_server_is_never_invalid() {
    require(&[NAMESPACES, FUSE, PYTHON]);
    let runs = std::env::var("FALSE_ALARM_RUNS").map_or(1, |runs| runs.parse().unwrap());
    let workloads = workloads();
    let mut injected = BTreeSet::new();
    for repetition in 0..runs {
        std::thread::scope(|scope| {
            let threads = (0..).zip(&workloads).map(|(index, (workload, operations))| {
                // On a connection that is used again, one duplicate makes most outcomes unknown.
                let is_reused = ["http", "resp", "sql"].contains(&client_kind(operations));
                let has_duplicates = !is_reused || (index + repetition / 2) % 2 == 0;
                let seed = index + repetition / 2 + 1_000 * repetition;
                scope.spawn(move || run(workload, seed, repetition % 2 == 0, has_duplicates))
            });
            for thread in Vec::from_iter(threads) {
                let results = thread.join().unwrap();
                let faults = results["faults"].as_array().unwrap().iter();
                let started = faults.filter(|fault| fault["started_s"].is_number());
                injected.extend(started.map(|fault| fault["kind"].as_str().unwrap().to_owned()));
            }
        });
    }
    assert_eq!(
        injected.len(),
        KINDS.len() - IMPOSSIBLE_KINDS.len(),
        "{injected:?}"
    );
}

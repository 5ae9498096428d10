//! The summary names the cause when a gap in the descriptor, or a refused version, makes a run unknown.
//!
//! Read next: `followed` for advice that a test applies, `failover` for the advice of `harness doctor`.

mod failover;
mod followed;
mod store;

use crate::place::{Place, err, out};
use serde_json::{Value, json};
use std::fs;
use std::os::unix::fs::PermissionsExt;
use test_support::{FUSE, NAMESPACES, PYTHON};

const PAXOS: &str = include_str!("../../../../cluster/systems/paxos.toml");

/// Tests the built-in Paxos with a changed descriptor. Returns the summary of the unknown run, on one line.
fn unknown_summary(place: &Place, descriptor: &str, options: &str) -> String {
    let descriptor = place.write("mydb.toml", descriptor);
    let mut test = place.command(&[
        "test",
        &descriptor,
        "--node-count",
        "3",
        "--rate",
        "100",
        "--concurrency",
        "6",
    ]);
    let output = test.args(options.split(' ')).output().unwrap();
    assert_eq!(output.status.code(), Some(2), "{}{}", out(&output), err(&output));
    one_line(&out(&output))
}

fn one_line(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

/// Checks a stored run whose primary never changed and whose only fault, a partition, had no effect.
fn summary_of_idle_partition(nemesis: &str, observations: Value, evidence: &str) -> String {
    let place = Place::new();
    let header = json!({
        "schema": "harness.history/v1", "run": "r", "system": "mydb", "workload": "register",
        "model": "cas-register", "seed": 1, "nodes": ["n1", "n2", "n3"], "clients": 1, "nemesis": ["partition"],
        "client_timeout_ns": 1_000_000_000, "started_at": "2026-11-23T06:45:12Z",
    });
    let fault =
        json!({"kind": "partition", "shape": "one", "sides": [["n3"], ["n1", "n2"]], "cut": [["n3", "n1"]]});
    let note = |process: &str, f: &str, value: Value| json!({"process": process, "type": "info", "f": f, "value": value});
    let phase = |name: &str| note("harness", "phase", json!(name));
    let step = |step: &str| {
        let value = json!({"id": 1, "step": step, "fault": fault, "felt": false, "evidence": evidence});
        note("nemesis", "partition", value)
    };
    let write =
        |kind: &str| json!({"process": 0, "type": kind, "f": "write", "key": 1, "value": 1, "node": "n1"});
    let last_step = if evidence.is_empty() { "healed" } else { "failed" };
    let events = [
        phase("run"),
        note("cluster", "primary", json!({"nodes": ["n1"], "primary": "n1"})),
        step("requested"),
        step("installed"),
        write("invoke"),
        write("ok"),
        step("healing"),
        step(last_step),
        phase("tear-down"),
    ];
    let mut history = format!("{header}\n");
    for (index, mut event) in events.into_iter().enumerate() {
        event["index"] = index.into();
        event["time"] = (index * 1_000_000).into();
        history += &format!("{event}\n");
    }
    place.write("history.jsonl", &history);
    let options = json!({
        "id": "r", "system": "mydb", "workload": "register", "nemesis": ["partition"], "seed": 1, "argv": ["test"],
        "options": {"nemesis": nemesis, "time_limit_s": 1}, "started_at": "2026-11-23T06:45:12Z", "nodes": ["n1", "n2", "n3"],
        "clients": 1, "command": [], "observations": observations,
        "environment": {"harness": "0.1.0", "os": "Linux", "cpus": 1, "memory_bytes": 1, "network": "hosts", "load_max": 1},
    });
    place.write("options.json", &options.to_string());
    let output = place.run(&["check", place.directory.path().to_str().unwrap()]);
    assert_eq!(output.status.code(), Some(2), "{}{}", out(&output), err(&output));
    one_line(&out(&output))
}

#[test]
fn an_observed_cause_replaces_the_advice_to_run_longer() {
    let emfile = "Too many open files (os error 24)";
    for (observations, evidence, remedy) in [
        (json!({}), "", "--time-limit 5s"),
        (
            json!({"unlisted_ports": [2390]}),
            "",
            "adding port 2390 to `ports` of [node]",
        ),
        (json!({"unused_storage": "volumes"}), "", "--time-limit 5s"),
        (json!({}), emfile, "a higher limit on open files (`ulimit -n`)"),
    ] {
        let summary = summary_of_idle_partition("partition", observations, evidence);
        assert!(summary.contains(&format!("What helps: {remedy}")), "{summary}");
    }
}

#[test]
fn a_partition_of_the_primary_is_suggested_unless_the_run_had_it() {
    for (nemesis, is_suggested) in [("partition", true), ("partition:halves+primary", false)] {
        let summary = summary_of_idle_partition(nemesis, json!({}), "");
        assert!(summary.contains("failover was not exercised."), "{summary}");
        assert_eq!(
            summary.contains("use --nemesis partition:primary"),
            is_suggested,
            "{summary}"
        );
    }
}

#[test]
#[ignore = "needs namespaces"]
fn a_slow_primary_probe_is_reported_with_its_time_limit() {
    test_support::require(&[NAMESPACES]);
    let descriptor = format!("{PAXOS}\n[node.primary]\ncommand = [\"sleep\", \"5\"]\ntimeout_ms = 100\n");
    let summary = unknown_summary(
        &Place::new(),
        &descriptor,
        "--nemesis partition:primary --time-limit 2",
    );
    let sentence = "No node ever claimed to be the primary (no response within 100 ms); raise `timeout_ms`";
    assert!(summary.contains(sentence), "{summary}");
}

#[test]
#[ignore = "needs FUSE"]
fn nodes_that_keep_their_data_elsewhere_are_reported() {
    test_support::require(&[NAMESPACES, FUSE]);
    let place = Place::new();
    let fault = json!({"kind": "disk", "nodes": ["n1"], "effect": {"does": "full"}});
    let schedule = json!({"schema": "harness.schedule/v1", "faults": [{"end_ms": 500, "fault": fault}]});
    let options = format!(
        "--schedule {} --op-limit 100",
        place.write("full.json", &schedule.to_string())
    );
    let summary = unknown_summary(
        &place,
        &PAXOS.replace("\"{data}\"", "\"/tmp/elsewhere\""),
        &options,
    );
    assert!(summary.contains("The nodes wrote nothing to {data}"), "{summary}");
    let options: Vec<&str> = options.split(' ').collect();
    let (_, results) =
        place.run_test(&[&["test", "--node-count", "3", "--rate", "100"], &options[..]].concat());
    assert_eq!(
        results["run"]["observations"],
        Value::Null,
        "these nodes use their disks"
    );
}

/// Like etcd, this version listens before it reads its data.
const LISTENS_AND_EXITS: &str = r#"#!/usr/bin/env python3
import socket
import sys
import time

server = socket.create_server(("", 7000))
time.sleep(0.3)
sys.exit("cluster cannot be downgraded")
"#;

#[test]
#[ignore = "needs Python"]
fn a_version_that_exits_after_opening_its_port_is_refused_and_did_not_crash() {
    test_support::require(&[NAMESPACES, PYTHON]);
    let place = Place::new();
    let program = place.write("old", LISTENS_AND_EXITS);
    fs::set_permissions(&program, fs::Permissions::from_mode(0o755)).unwrap();
    let descriptor = PAXOS.replace("[node.ready]\n", "[node.ready]\nrestart_port = 7000\n");
    let fault = json!({"kind": "upgrade", "nodes": ["n1"], "to": "old"});
    let schedule = json!({"schema": "harness.schedule/v1", "faults": [{"end_ms": 100, "fault": fault}]});
    let schedule = place.write("upgrade.json", &schedule.to_string());
    let options = format!("--upgrade-to {program} --schedule {schedule} --op-limit 100");
    let summary = unknown_summary(&place, &descriptor, &options);
    let results = place.results();
    let sentence = results["reason"]["sentence"].as_str().unwrap();
    assert!(
        sentence.starts_with("n1 did not start with old: exit status 1"),
        "{summary}"
    );
    assert!(sentence.contains("cluster cannot be downgraded"), "{summary}");
    assert_eq!(results["crashes"], Value::Null);
    assert!(place.read("history.jsonl").contains("back with 1"));
}

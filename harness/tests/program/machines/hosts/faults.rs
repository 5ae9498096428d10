//! Delays, disks and clocks on other machines.

use super::lab::Lab;
use super::run_test;
use crate::place::{assert_valid_history, err};
use serde_json::{Value, json};
use std::collections::HashMap;
use std::fs;
use test_support::{FUSE, IPROUTE2, NAMESPACES, NFTABLES, ROOT_USER, SSHD, hunt, require};

/// Writes a schedule to the lab, and returns the option for it.
fn schedule(lab: &Lab, faults: &Value) -> &'static str {
    let schedule = json!({"schema": "harness.schedule/v1", "seed": 1, "faults": faults});
    fs::write(lab.path("faults.json"), schedule.to_string()).unwrap();
    "--schedule faults.json"
}

/// The fault with this number, from 1.
fn fault(results: &Value, id: u64) -> &Value {
    let mut faults = results["faults"].as_array().unwrap().iter();
    faults.find(|fault| fault["id"] == id).unwrap()
}

fn evidence(results: &Value, id: u64) -> String {
    let fault = fault(results, id);
    assert_eq!(fault["confirmed"], true, "{fault}");
    fault["evidence"].to_string()
}

/// The latencies, in milliseconds, of the successful operations through a node that ran entirely during a
/// fault.
fn latencies(lab: &Lab, node: &str, fault: &Value) -> Vec<f64> {
    let [begin, end] = ["started_s", "ended_s"].map(|key| fault[key].as_f64().unwrap());
    let history = fs::read_to_string(lab.path("store/latest/history.jsonl")).unwrap();
    let events = history
        .lines()
        .map(|line| serde_json::from_str::<Value>(line).unwrap());
    let (mut invoked, mut latencies) = (HashMap::new(), Vec::new());
    for event in events.filter(|event| event["node"] == node && event["process"].is_u64()) {
        let time = event["time"].as_f64().unwrap() / 1e9;
        let before = invoked.insert(event["process"].as_u64(), time);
        // The host heals the fault a little before the harness learns of it.
        if event["type"] == "ok" && before >= Some(begin) && time < begin + (end - begin) / 2.0 {
            latencies.push((time - before.unwrap()) * 1000.0);
        }
    }
    latencies
}

#[test]
#[ignore = "needs root, sshd, ip, nft"]
fn packets_arrive_late_in_both_directions_and_between_hosts() {
    require(&[ROOT_USER, SSHD, IPROUTE2, NFTABLES]);
    let lab = Lab::new(3);
    let packets = |links: Value, effect: Value| {
        json!({
            "end_ms": 60_000, "fault": {"kind": "packet", "links": links, "effect": effect},
        })
    };
    let delay = |ms: u64| json!({"does": "delay", "mean_ms": ms, "jitter_ms": 0, "distribution": "uniform"});
    let faults = json!([
        packets(json!([["client", "n1"]]), delay(120)),
        packets(json!([["n2", "client"]]), delay(150)),
        packets(json!([["n1", "n3"], ["n3", "n2"]]), delay(10)),
        packets(json!([["n3", "n2"]]), json!({"does": "duplicate", "percent": 50})),
    ]);
    let results = run_test(
        &lab,
        &format!("{} --op-limit 500 --rate 100", schedule(&lab, &faults)),
    );
    assert_valid_history(&results, &["propose", "read"]);
    for (id, node, delay_ms) in [(1, "n1", 120.0), (2, "n2", 150.0)] {
        let latencies = latencies(&lab, node, fault(&results, id));
        let are_late = latencies.iter().all(|latency| *latency >= delay_ms);
        assert!(are_late && !latencies.is_empty(), "{node}: {latencies:?}");
    }
    assert!(evidence(&results, 3).contains("packets delayed on 2 of 2 links"));
    assert!(evidence(&results, 4).contains("packets duplicated on 1 of 1 links"));
    assert_eq!(lab.left(), Vec::<String>::new());
}

#[test]
#[ignore = "needs namespaces, FUSE, root, sshd, ip, nft"]
fn soak_disk_and_clock_faults_affect_only_the_nodes() {
    require(&[NAMESPACES, FUSE, ROOT_USER, SSHD, IPROUTE2, NFTABLES]);
    let lab = Lab::new(3);
    let faults = json!([
        {"end_ms": 3000, "fault": {"kind": "clock", "nodes": ["n1"], "effect": {"does": "offset", "ms": 3_600_000}}},
        {"end_ms": 3000, "fault": {"kind": "disk", "nodes": ["n2"], "effect": {"does": "full"}}},
        // Paxos renames a file in each checkpoint.
        {"end_ms": 300, "when": {"directory-change": {"node": "n3", "held": true}}, "patience_ms": 7000,
         "fault": {"kind": "kill", "nodes": ["n3"], "power": true}},
    ]);
    let results = run_test(
        &lab,
        &format!("{} --time-limit 8 --rate 500", schedule(&lab, &faults)),
    );
    assert_valid_history(&results, &["propose", "read"]);
    let clock = evidence(&results, 1);
    assert!(
        clock.contains("n1: clock +359") || clock.contains("n1: clock +360"),
        "{clock}"
    );
    assert!(evidence(&results, 2).contains("requests failed with ENOSPC"));
    assert_eq!(fault(&results, 3)["beginning"], "power failure n3");
    assert!(evidence(&results, 3).contains("after a directory change of n3, held until now"));
    assert_eq!(lab.left(), Vec::<String>::new());
}

#[test]
#[ignore = "needs namespaces, FUSE, root, sshd, ip, nft, luck"]
fn soak_power_failures_find_a_missing_sync_on_other_machines() {
    require(&[NAMESPACES, FUSE, ROOT_USER, SSHD, IPROUTE2, NFTABLES]);
    let lab = Lab::new(3);
    // Plain kills cannot reveal this bug, because the kernel keeps the written data.
    let bug = "--bug answer-before-durable --nemesis kill:all,disk:slow --time-limit 15 --recovery-time 1 --fail-fast";
    let is_found = |seed| run_test(&lab, &format!("{bug} --seed {seed}"))["reason"]["kind"] == "violation";
    hunt(bug, 12, is_found);
    assert_eq!(lab.left(), Vec::<String>::new());
}

#[test]
#[ignore = "needs namespaces, FUSE, root, sshd, ip, nft"]
fn soak_crash_points_are_learned_and_hit_on_hosts() {
    require(&[NAMESPACES, FUSE, ROOT_USER, SSHD, IPROUTE2, NFTABLES]);
    let lab = Lab::new(3);
    let results = run_test(&lab, "--nemesis kill:crash-point --time-limit 6 --rate 100");
    assert_valid_history(&results, &["propose", "read"]);
    let sentence = results["crash_points"]["crashes"][0]["sentence"].as_str();
    assert!(
        sentence.is_some_and(|it| it.starts_with("power failed after ")),
        "{results}"
    );
    assert_eq!(lab.left(), Vec::<String>::new());
}

#[test]
#[ignore = "needs namespaces, root, sshd, ip, nft"]
fn an_ordinary_user_changes_the_monotonic_clock_on_a_host() {
    require(&[NAMESPACES, ROOT_USER, SSHD, IPROUTE2, NFTABLES]);
    let lab = Lab::new(1);
    // The project may be in a private directory, so the user gets a copy of the program.
    let public = std::os::unix::fs::PermissionsExt::from_mode(0o777);
    fs::set_permissions(lab.path("."), public).unwrap();
    fs::copy(crate::place::HARNESS, lab.path("harness")).unwrap();
    let hosts = fs::read_to_string(lab.hosts()).unwrap();
    let hosts = hosts.replace(
        "{host}",
        "{host} setpriv --reuid 65534 --regid 65534 --clear-groups",
    );
    fs::write(
        lab.hosts(),
        hosts.replace(crate::place::HARNESS, lab.path("harness").to_str().unwrap()),
    )
    .unwrap();
    let fault = json!({"kind": "clock", "nodes": ["n1"], "effect": {"does": "rate", "per_mille": 2000}});
    let faults = json!([{"end_ms": 60_000, "monotonic": true, "fault": fault}]);
    let results = run_test(
        &lab,
        &format!("{} --op-limit 100 --rate 50", schedule(&lab, &faults)),
    );
    assert!(evidence(&results, 1).contains("the monotonic clock has the same rate"));
    assert_eq!(lab.left(), Vec::<String>::new());
}

#[test]
#[ignore = "needs namespaces, root, sshd, ip, nft"]
fn faults_unsupported_on_hosts_are_refused_before_the_run() {
    require(&[NAMESPACES, ROOT_USER, SSHD, IPROUTE2, NFTABLES]);
    let lab = Lab::new(1);
    let waits = json!([{
        "end_ms": 9, "when": {"packet": {"from": "client", "to": "n1"}}, "fault": {"kind": "kill", "nodes": ["n1"]},
    }]);
    for (options, expected) in [
        (
            "--nemesis packet:corrupt-past-checksum",
            "corrupted data could stay on the hosts",
        ),
        (schedule(&lab, &waits), "do not pass through the harness"),
    ] {
        let refused = lab
            .harness(&format!("test {options} --hosts hosts.toml --yes"))
            .output()
            .unwrap();
        let output_text = err(&refused);
        assert!(output_text.contains(expected), "{options}: {output_text}");
        assert!(!lab.path("store").exists(), "{options}: {output_text}");
    }
    assert_eq!(lab.left(), Vec::<String>::new());
}

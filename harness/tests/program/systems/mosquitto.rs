//! Debian's Mosquitto through its built-in descriptor and client program: bridges deliver messages with
//! either QoS, and a killed broker loses messages that it has acknowledged.

use crate::place::{Place, ROOT, assert_valid_history};
use serde_json::{Value, json};
use std::fs;
use test_support::{MOSQUITTO, NAMESPACES, PYTHON, require};

/// Runs 150 operations, however long they take.
fn run_test(place: &Place, more: &[&str]) -> (Option<i32>, Value) {
    let load =
        "test --rate 150 --op-limit 150 --concurrency 3 --client-timeout 10s --seed 31 --progress none";
    place.run_test(&load.split(' ').chain(more.iter().copied()).collect::<Vec<_>>())
}

#[test]
#[ignore = "needs namespaces, Mosquitto, Python"]
fn soak_bridges_of_mosquitto_deliver_every_message_with_either_qos() {
    require(&[NAMESPACES, MOSQUITTO, PYTHON]);
    for workload in ["queue", "queue/qos1"] {
        // A bridge that connects late would exceed the default limit.
        let unlimited = "max_inflight_messages=0";
        let options = [
            "mosquitto",
            "--workload",
            workload,
            "--nemesis",
            "none",
            "--set",
            unlimited,
        ];
        let (_, results) = run_test(&Place::new(), &options);
        assert_valid_history(&results, &["enqueue", "dequeue"]);
        assert_eq!(results["elements"]["lost"]["count"], 0, "{results}");
    }
}

#[test]
#[ignore = "needs namespaces, Mosquitto, Python"]
fn soak_a_mosquitto_that_is_killed_loses_the_messages_that_wait_for_its_bridge() {
    require(&[NAMESPACES, MOSQUITTO, PYTHON]);
    let place = Place::new();
    // The built-in descriptor waits 20 seconds for missing messages.
    let systems = format!("{ROOT}/cluster/systems");
    let text = fs::read_to_string(format!("{systems}/mosquitto.toml")).unwrap();
    let text = text.replace("redelivery_ms = 20000", "redelivery_ms = 3000");
    let descriptor = place.write("mosquitto.toml", &text.replace("{dir}", &systems));
    let cut = json!({"kind": "partition", "shape": "one", "sides": [["n2"], ["n1", "n3"]],
                     "cut": [["n1", "n2"], ["n2", "n1"]]});
    let faults = json!({"faults": [
        {"end_ms": 60_000, "fault": cut},
        {"end_ms": 100, "when": {"operations": 75}, "fault": {"kind": "kill", "nodes": ["n2"]}},
    ]});
    let schedule = place.write("faults.json", &faults.to_string());
    let options = [&descriptor, "--workload", "queue/qos1", "--schedule", &schedule];
    let (code, results) = run_test(&place, &options);
    assert_eq!(code, Some(1), "{results}");
    assert_eq!(results["violations"][0]["code"], "total-queue.lost", "{results}");
}

//! Valkey with Sentinel and as a cluster: both are valid without faults, and return stale values when a
//! primary hands over its keys. Failure detection is slowed down, so that a busy machine causes no failover.

use crate::place::{Place, assert_valid_history, hunt_violation};
use serde_json::Value;
use test_support::{NAMESPACES, PYTHON, VALKEY, require};

const SENTINEL: &str = "valkey --set down-after-milliseconds=600000";
const CLUSTER: &str = "valkey-cluster --set cluster-node-timeout=60000";

/// After n1 has granted its slots to n2, no message reaches n1.
const UNHEARD_TAKEOVER: &str = r#"{"faults": [{
    "start_ms": 0, "end_ms": 60000,
    "when": {"packet": {"from": "n1", "to": "n2", "matching": {"payload": "FAILOVER-GRANTED"}, "held": true}},
    "fault": {"kind": "packet", "links": [["n2", "n1"], ["n3", "n1"]], "effect": {"does": "hold"}}
}]}"#;

fn run_test(place: &Place, system: &str, more: &str) -> (Option<i32>, Value) {
    let arguments = format!("test {system} --rate 100 --seed 31 --progress none {more}");
    place.run_test(&arguments.split(' ').collect::<Vec<_>>())
}

#[test]
#[ignore = "needs namespaces, Valkey, Python"]
fn soak_valkey_is_valid_without_faults() {
    require(&[NAMESPACES, VALKEY, PYTHON]);
    let place = Place::new();
    let more = "--workload cas-register --nemesis none --time-limit 2";
    let (_, results) = run_test(&place, SENTINEL, more);
    assert_valid_history(&results, &["read", "write"]);
    // The run began only after the sentinels were able to fail over.
    let log = place.read("nodes/n2/sentinel.stdout.log");
    assert!(log.contains("+slave slave 10.0.0.3:6379"), "{log}");
}

#[test]
#[ignore = "needs namespaces, Valkey, Python, luck"]
fn soak_a_forced_failover_leaves_valkey_with_two_primaries() {
    require(&[NAMESPACES, VALKEY, PYTHON]);
    let more = "--set switchover=forced --nemesis none --time-limit 120 --fail-fast";
    hunt_violation(4, more, |it| run_test(&Place::new(), SENTINEL, it));
}

#[test]
#[ignore = "needs namespaces, Valkey, Python"]
fn soak_a_valkey_cluster_is_valid_without_faults() {
    require(&[NAMESPACES, VALKEY, PYTHON]);
    let place = Place::new();
    let more = "--workload append --nemesis none --time-limit 2 --concurrency 1n";
    let (_, results) = run_test(&place, CLUSTER, more);
    assert_valid_history(&results, &["read", "append"]);
    let log = place.read("nodes/n6/stdout.log");
    assert!(log.contains("PRIMARY <-> REPLICA sync"), "{log}");
}

#[test]
#[ignore = "needs namespaces, Valkey, Python"]
fn soak_a_scenario_has_its_own_number_of_nodes_and_its_own_settings() {
    require(&[NAMESPACES, VALKEY, PYTHON]);
    let more = "--schedule valkey-unsynced-import-control --time-limit 1 --concurrency 1n";
    let place = Place::new();
    let (_, results) = run_test(&place, "valkey-cluster", more);
    assert_eq!(results["run"]["nodes"], serde_json::json!(["n1", "n2", "n3"]));
    let options = place.read("options.json");
    assert!(
        options.contains("\"admin=migrate\"") && options.contains("\"appendfsync=always\""),
        "{options}"
    );
}

#[test]
#[ignore = "needs namespaces, Valkey, Python, luck"]
fn soak_the_source_of_a_slot_migration_returns_stale_values() {
    require(&[NAMESPACES, VALKEY, PYTHON]);
    let place = Place::new();
    let schedule = place.write("schedule.json", UNHEARD_TAKEOVER);
    let more =
        format!("--node-count 3 --set admin=migrate --schedule {schedule} --time-limit 120 --fail-fast");
    let results = hunt_violation(4, &more, |it| run_test(&place, CLUSTER, it));
    assert_eq!(results["violations"][0]["shrink"]["verified"], true, "{results}");
}

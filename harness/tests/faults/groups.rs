//! Fault groups, and faults that end on an event.

use crate::place::{Place, Run};
use crate::primary::{descriptor, only};
use serde_json::{Value, json};
use test_support::{NAMESPACES, require};

const LOAD: [&str; 6] = ["--op-limit", "500", "--rate", "100", "--seed", "6"];

/// The request time of a fault, in seconds.
fn requested_s(run: &Run, id: u64) -> f64 {
    run.fault(id)["requested_s"].as_f64().unwrap()
}

#[test]
#[ignore = "needs namespaces"]
fn a_group_waits_for_its_first_fault_and_has_one_primary() {
    require(&[NAMESPACES]);
    let place = Place::new();
    let file = descriptor(&place, &only("n3"));
    let n4_is_back = json!({"log": {"node": "n4", "line": "^listening on"}});
    let nothing = json!({"log": {"node": "n1", "line": "no node prints this"}});
    let faults = json!([
        {"start_ms": 1000, "end_ms": 1200, "fault": {"kind": "kill", "nodes": ["n4"]}},
        // For group 7, `another` chooses among n1, n2, n4 and n5, and the rotation selects the last.
        {"group": 7, "start_ms": 100, "end_ms": 400, "when": n4_is_back,
         "fault": {"kind": "pause", "nodes": ["another"]}},
        {"group": 7, "start_ms": 500, "end_ms": 900,
         "fault": {"kind": "packet", "links": [["another", "primary"]], "effect": {"does": "hold"}}},
        // This fault gives up, so the next fault of its group is skipped too.
        {"group": 8, "start_ms": 100, "end_ms": 200, "when": nothing, "patience_ms": 300, "give_up": true,
         "fault": {"kind": "pause", "nodes": ["n1"]}},
        {"group": 8, "start_ms": 150, "end_ms": 200, "fault": {"kind": "pause", "nodes": ["n1"]}},
    ]);
    let run = place.run_schedule(&faults, &[&[file.as_str()], &LOAD[..]].concat());
    run.assert_no_violation();

    assert_eq!(run.fault(2)["beginning"], "pause n5");
    let evidence = Run::evidence(run.fault(2));
    assert!(evidence.contains("after n4 printed"), "{evidence}");
    assert!(evidence.contains("n3 claims to be the primary"), "{evidence}");
    assert_eq!(run.fault(3)["beginning"], "hold n5 → n3");
    let evidence = Run::evidence(run.fault(3));
    assert!(
        evidence.starts_with("n3 is the primary of the group"),
        "{evidence}"
    );
    // Outside a group, fault 3 would have begun before the kill.
    assert!(requested_s(&run, 1) < requested_s(&run, 2) && requested_s(&run, 2) < requested_s(&run, 3));
    let schedule: Value = serde_json::from_str(&run.read("schedule.json")).unwrap();
    let mut planned = schedule["faults"].as_array().unwrap().iter();
    let held = planned.find(|planned| planned["id"] == 3).unwrap();
    assert_eq!(held["fault"]["links"], json!([["another", "primary"]]));
    assert_eq!(held["was_primary"], "n3");
    assert_eq!(held["group"], 7, "a replay keeps the distances too");

    for (id, reason) in [
        (4, "trigger did not fire within 300 ms"),
        (5, "the rest of the group was skipped"),
    ] {
        let skipped = run.fault(id);
        assert!(skipped["started_s"].is_null(), "{skipped}");
        assert_eq!(Run::evidence(skipped), reason);
    }
}

#[test]
#[ignore = "needs namespaces"]
fn a_fault_ends_when_its_event_happens() {
    require(&[NAMESPACES]);
    let place = Place::new();
    // Without their events, both faults would last until the end of the run.
    let faults = json!([
        {"start_ms": 100, "end_ms": 60_000, "until": {"log": {"node": "n4", "line": "^listening on"}},
         "fault": {"kind": "packet", "links": [["n1", "n2"]], "effect": {"does": "hold"}}},
        {"start_ms": 500, "end_ms": 700, "fault": {"kind": "kill", "nodes": ["n4"]}},
        // The event is a packet that the fault itself drops.
        {"start_ms": 1000, "end_ms": 60_000, "until": {"packet": {"from": "n2", "to": "n5"}},
         "fault": {"kind": "packet", "links": [["n2", "n5"]], "effect": {"does": "drop"}}},
    ]);
    let run = place.run_schedule(&faults, &LOAD);
    run.assert_no_violation();
    for (id, event) in [
        (1, "ended after n4 printed \"listening on 10.0.0.4:7000\""),
        (3, "ended after a packet from n2 to n5"),
    ] {
        let fault = run.fault(id);
        assert!(Run::evidence(fault).contains(event), "{fault}");
        assert_eq!(fault["confirmed"], true, "{fault}");
    }
}

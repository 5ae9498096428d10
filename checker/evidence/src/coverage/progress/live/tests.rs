use super::*;
use history::{FaultNote, FaultStep};
use serde_json::{Value, json};

const MS: u64 = 1_000_000;

fn live(header_fields: &Value) -> Option<LiveProgress> {
    let mut header = json!({
        "schema": history::SCHEMA, "run": "r", "system": "s", "workload": "register", "model": "cas-register", "seed": 1,
        "nodes": ["n1", "n2", "n3"], "clients": 3, "nemesis": ["kill"], "client_timeout_ns": 1000 * MS, "started_at": "t",
    });
    header
        .as_object_mut()
        .unwrap()
        .extend(header_fields.as_object().unwrap().clone());
    LiveProgress::new(history::read_bytes(format!("{header}\n").as_bytes()).unwrap(), 0)
}

fn fault(json: Value) -> Fault {
    serde_json::from_value(json).unwrap()
}

/// Kills nodes at 1 s.
fn kill(live: &mut LiveProgress, nodes: &[&str]) {
    for step in [FaultStep::Requested, FaultStep::Installed] {
        let note = FaultNote {
            id: 1,
            step,
            fault: fault(json!({"kind": "kill", "nodes": nodes})),
            felt: None,
            evidence: None,
        };
        live.add_note(1_000 * MS, &Note::Fault(note));
    }
}

fn add(live: &mut LiveProgress, ms: u64, node: &str, f: &str, is_ok: bool) {
    let event = Event {
        index: 0,
        time: ms * MS,
        process: 0,
        kind: if is_ok { EventType::Ok } else { EventType::Fail },
        f: f.to_owned(),
        key: None,
        value: Value::Null,
        node: Some(node.to_owned()),
        error: None,
    };
    live.add_completion(&event, ms * MS, None);
}

/// The times in tenths of a second at which a run would wait. The `killed` nodes are down from 1 s on. `is_ok` takes the time
/// in milliseconds, the node and the function.
fn waits(killed: &[&str], is_ok: impl Fn(u64, &str, &str) -> bool) -> Vec<u64> {
    let mut live = live(&json!({})).unwrap();
    let mut waits = Vec::new();
    for ms in (0..6_000).step_by(100) {
        if ms == 1_000 {
            kill(&mut live, killed);
        }
        for node in ["n1", "n2", "n3"] {
            for f in ["read", "write"] {
                add(&mut live, ms, node, f, is_ok(ms, node, f));
            }
        }
        waits.extend(live.awaits_failover(ms * MS).then_some(ms / 100));
    }
    waits
}

#[test]
fn a_run_waits_from_shortly_before_a_doubt_until_the_majority_serves_every_function() {
    let until_4_s = Vec::from_iter(27..40);
    let is_down = |ms| (1_000..4_000).contains(&ms);
    assert_eq!(waits(&["n1"], |ms, _, _| !is_down(ms)), until_4_s);
    assert_eq!(waits(&["n1"], |ms, _, f| !is_down(ms) || f == "read"), until_4_s);
    assert_eq!(
        waits(&["n1"], |ms, node, _| !is_down(ms) || node == "n1"),
        until_4_s
    );
}

#[test]
fn a_function_that_begins_to_fail_during_a_wait_is_awaited_too() {
    let mut live = live(&json!({})).unwrap();
    add(&mut live, 0, "n2", "read", true);
    add(&mut live, 0, "n2", "write", true);
    kill(&mut live, &["n1"]);
    (0..FAILURES_MIN).for_each(|_| add(&mut live, 2_900, "n2", "read", false));
    assert!(live.awaits_failover(3_000 * MS));
    (0..FAILURES_MIN).for_each(|_| add(&mut live, 4_000, "n2", "write", false));
    add(&mut live, 5_000, "n2", "read", true);
    assert!(live.awaits_failover(5_000 * MS));
    add(&mut live, 5_100, "n2", "write", true);
    assert!(!live.awaits_failover(5_100 * MS));
}

#[test]
fn a_run_does_not_wait_for_a_quick_failover_a_minority_or_a_function_that_never_worked() {
    assert!(waits(&["n1"], |ms, _, _| !(1_000..2_500).contains(&ms)).is_empty());
    assert!(waits(&["n1", "n2"], |ms, _, _| ms < 1_000).is_empty());
    assert!(waits(&["n1"], |_, _, f| f == "read").is_empty());
}

#[test]
fn a_run_does_not_wait_for_a_system_that_declares_its_failover_time_or_needs_no_leader() {
    assert!(live(&json!({"failover_ns": 500 * MS})).is_none());
    assert!(live(&json!({"model": checker::Model::Decree.name()})).is_none());
}

#[test]
fn only_stopped_nodes_and_complete_partitions_are_kept() {
    let live = live(&json!({})).unwrap();
    let keeps = |links: &str| {
        let cut = Vec::from_iter(
            links
                .split(' ')
                .map(|it| [format!("n{}", &it[..1]), format!("n{}", &it[1..])]),
        );
        live.may_keep(&fault(
            json!({"kind": "partition", "shape": "s", "sides": [], "cut": cut}),
        ))
    };
    assert!(keeps("12 21 13 31") && !keeps("21 31") && !keeps("12 21"));
    assert!(live.may_keep(&fault(json!({"kind": "pause", "nodes": ["n1"]}))));
    let storm = json!({"kind": "kill", "nodes": ["n1"], "flap": {"cut_ms": 9, "whole_ms": 9}});
    assert!(!live.may_keep(&fault(storm)));
}

//! A fault excuses only what it can explain. For every model whose reads may lag, each story of a file is checked with every
//! irrelevant fault and every wording of its healing: no bug becomes valid, and no correct story is accused.

use crate::script::diagnosed;
use checker::{IsolationLevel, Model, Settings};
use results::{Outcome, Results};
use serde_json::{Value, json};

const MODELS: [&str; 6] = [
    "list-append",
    "rw-register",
    "g-set",
    "g-counter",
    "bank",
    "cas-register",
];

/// Events with their times in milliseconds.
type Events = Vec<(u64, Value)>;

fn operation(ms: u64, node: u64, (f, input, output): (&str, Value, Value)) -> Events {
    let event = |kind, value| json!({"process": node, "type": kind, "f": f, "value": value, "node": format!("n{node}")});
    vec![(ms, event("invoke", input)), (ms + 5, event("ok", output))]
}

/// The first or the second update, through n1.
fn update(model: &str, number: u64) -> Events {
    let (f, value) = match model {
        "list-append" => ("txn", json!([["append", "x", number]])),
        "rw-register" => ("txn", json!([["w", "x", number]])),
        "g-set" | "g-counter" => ("add", json!(number)),
        "bank" => ("transfer", json!({"from": 1, "to": 2, "amount": number})),
        _ => ("write", json!(number)),
    };
    operation(100 * number, 1, (f, value.clone(), value))
}

/// A read that shows so many updates.
fn read(model: &str, ms: u64, node: u64, updates: u64) -> Events {
    let (all, sum) = (Vec::from_iter(1..=updates), (1..=updates).sum::<u64>());
    let transaction = |value| ("txn", json!([["r", "x", null]]), json!([["r", "x", value]]));
    let call = match model {
        "list-append" => transaction(json!(all)),
        "rw-register" => transaction(json!(all.last())),
        "g-set" => ("read", Value::Null, json!(all)),
        "g-counter" => ("read", Value::Null, json!(sum)),
        "bank" => ("read", Value::Null, json!({"1": 10 - sum, "2": sum})),
        _ => ("read", Value::Null, json!(all.last())),
    };
    operation(ms + 10 * node, node, call)
}

/// n1 and n2 show these numbers of updates at once, and again after a minute.
fn story(model: &str, early: [u64; 2], last: [u64; 2]) -> Events {
    let mut events = [
        read(model, 0, 1, 0),
        read(model, 0, 3, 0),
        update(model, 1),
        update(model, 2),
    ]
    .concat();
    for (node, (early, last)) in (1..).zip(early.into_iter().zip(last)) {
        events.extend([read(model, 300, node, early), read(model, 60_000, node, last)].concat());
    }
    events
}

fn action(ms: u64, f: &str, value: Value) -> Events {
    let event = |value| json!({"process": "nemesis", "type": "info", "f": f, "value": value});
    vec![(ms, event(Value::Null)), (ms + 1, event(value))]
}

fn isolate(ms: u64, node: &str) -> Events {
    let others = Vec::from_iter(["n1", "n2", "n3"].into_iter().filter(|it| *it != node));
    action(ms, "start-partition", json!(["isolated", {node: others}]))
}

fn kill(ms: u64, node: &str) -> Events {
    action(ms, "kill", json!({node: "killed"}))
}

/// Faults that cannot explain anything about the last reads of n1 and n2.
fn irrelevant_faults(model: &str) -> Vec<Events> {
    let mut noises = vec![
        Vec::new(),
        kill(50, "n3"),
        kill(3_000, "n3"),
        kill(59_000, "n3"),
        isolate(3_000, "n3"),
        action(3_000, "pause", json!({"n3": "paused"})),
        action(3_000, "bump-clock", json!({"n2": 5})),
        [kill(3_000, "n3"), isolate(4_000, "n3")].concat(),
    ];
    if model != "cas-register" {
        // n3 lags for most of the run.
        let healing = action(50_000, "stop-partition", json!("network-healed"));
        noises.push(
            [
                isolate(50, "n3"),
                read(model, 49_000, 3, 0),
                healing,
                read(model, 51_000, 3, 2),
            ]
            .concat(),
        );
    }
    for (f, value) in [
        ("stop-partition", json!("healed")),
        ("stop-partition", Value::Null),
        ("heal", json!("ok")),
        ("heal-network", json!({"n1": "", "n2": ""})),
        ("partition-end", json!("done")),
    ] {
        noises.push([isolate(3_000, "n2"), action(5_000, f, value)].concat());
    }
    for (f, value) in [
        ("restart", json!("n2")),
        ("start", json!("done")),
        ("revive-node", json!(["n2"])),
    ] {
        noises.push([kill(3_000, "n2"), action(5_000, f, value)].concat());
    }
    noises
}

fn check(model: &str, mut events: Events) -> (Results, String) {
    events.sort_by_key(|(ms, _)| *ms);
    let line = |(ms, mut event): (u64, Value)| {
        event["time"] = json!(ms * 1_000_000);
        format!("{event}\n")
    };
    let text = String::from_iter(events.into_iter().map(line));
    let history = history::read_bytes(text.as_bytes()).unwrap();
    let settings = Settings {
        isolation: IsolationLevel::Serializable,
        ..Settings::default()
    };
    let results = diagnosed(&history, Model::from_name(model).unwrap(), &settings).0;
    let context = format!("{model}: {}\n{text}", results.reason.sentence);
    (results, context)
}

/// Weak evidence is normal for such small files.
fn is_accused(results: &Results) -> bool {
    results.verdict == Outcome::Invalid
}

#[test]
fn irrelevant_faults_change_no_verdict_and_raise_no_doubt() {
    for model in MODELS {
        for (early, last) in [
            ([2, 2], [2, 2]),
            ([2, 2], [1, 1]),
            ([2, 2], [2, 1]),
            ([2, 1], [2, 1]),
            ([1, 1], [1, 1]),
        ] {
            for noise in irrelevant_faults(model) {
                let (results, context) = check(model, [story(model, early, last), noise].concat());
                assert_eq!(is_accused(&results), last != [2, 2], "{context}");
                assert_eq!(results.conclusion.set_aside, [], "{context}");
            }
        }
    }
}

/// Faults that keep the second update from n2.
fn relevant_faults() -> [Events; 4] {
    [
        isolate(150, "n2"),
        isolate(250, "n1"),
        // n3 may be the leader, and still reaches n1.
        action(150, "start-partition", json!(["isolated", {"n2": ["n3"]}])),
        action(150, "start-partition", json!("somehow"))
            .into_iter()
            .chain(action(70_000, "stop-partition", Value::Null))
            .collect(),
    ]
}

#[test]
fn a_fault_excuses_a_node_that_it_keeps_from_an_update_and_that_is_shown() {
    for model in &MODELS[..5] {
        for fault in relevant_faults() {
            let (results, context) = check(model, [story(model, [2, 1], [2, 1]), fault].concat());
            assert!(!is_accused(&results), "{context}");
            assert_eq!(
                evidence::set_aside::doubts(&results.conclusion.set_aside),
                1,
                "{context}"
            );
        }
    }
}

#[test]
fn only_a_restart_excuses_a_node_that_forgets() {
    for model in &MODELS[..5] {
        for fault in relevant_faults() {
            let events = [story(model, [2, 2], [2, 1]), fault].concat();
            let (results, context) = check(model, events.clone());
            assert!(is_accused(&results), "{context}");
            for (node, is_excused) in [("n2", true), ("n3", false)] {
                let restart = [
                    kill(3_000, node),
                    action(4_000, "start", json!({node: "started"})),
                ]
                .concat();
                let (results, context) = check(model, [events.clone(), restart].concat());
                assert_eq!(is_accused(&results), !is_excused, "{context}");
            }
        }
    }
}

#[test]
fn a_queue_is_drained_although_another_node_is_down() {
    let enqueue = operation(100, 1, ("enqueue", json!(7), json!(7)));
    let dequeue = |ms, node| operation(ms, node, ("dequeue", Value::Null, Value::Null));
    let events = [dequeue(0, 2), enqueue, kill(3_000, "n3"), dequeue(60_000, 2)].concat();
    let (results, context) = check("total-queue", events);
    assert!(is_accused(&results), "{context}");
}

#[test]
fn a_read_of_a_conditional_write_is_not_said_to_precede_it() {
    let mut cas = operation(200, 2, ("cas", json!([2, 7]), json!([2, 7])));
    cas[1].1["type"] = json!("info");
    let read = operation(4_000, 1, ("read", Value::Null, json!(7)));
    let (results, context) = check("cas-register", [update("cas-register", 1), cas, read].concat());
    let sentence =
        "but only a compare-and-set from 2 could have written 7, and the object cannot have held 2.";
    assert!(results.reason.sentence.ends_with(sentence), "{context}");
}

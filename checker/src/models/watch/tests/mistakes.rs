//! Plants a bug for each event guarantee in an otherwise correct store.

use super::store::{Entry, Store};
use super::{check_lines, codes};
use serde_json::{Value, json};

/// Plants a bug once, if the messages allow it. Returns whether it did.
type Plant = fn(&mut Vec<Vec<Value>>, &[Entry]) -> bool;

fn is_change(event: &Value) -> bool {
    event["f"] == "write" || event["f"] == "delete"
}

/// The position of the first run of `count` consecutive messages that are changes.
fn changes_in_a_row(messages: &[Vec<Value>], count: usize) -> Option<usize> {
    messages
        .windows(count)
        .position(|window| window.iter().all(|message| is_change(&message[0])))
}

const MISTAKES: [(&str, &str, Plant); 9] = [
    ("missing event", "watch.missing-event", |messages, _| {
        let at = changes_in_a_row(messages, 3);
        at.map(|at| messages.remove(at + 1)).is_some()
    }),
    ("repeated event", "watch.repeated-event", |messages, _| {
        let at = changes_in_a_row(messages, 1);
        at.map(|at| messages.insert(at, messages[at].clone())).is_some()
    }),
    ("wrong order", "watch.event-order", |messages, _| {
        let at = changes_in_a_row(messages, 2);
        at.map(|at| messages.swap(at, at + 1)).is_some()
    }),
    ("early progress note", "watch.early-progress", |messages, _| {
        let at = changes_in_a_row(messages, 1);
        at.map(|at| {
            let note = json!({"process": messages[at][0]["process"], "type": "event", "f": "progress",
                              "revision": messages[at][0]["revision"]});
            messages.insert(at, vec![note]);
        })
        .is_some()
    }),
    ("split transaction", "watch.split-transaction", |messages, _| {
        let at = messages.iter().position(|message| message.len() == 2);
        at.map(|at| {
            let second = messages[at].remove(1);
            messages.insert(at + 1, vec![second]);
        })
        .is_some()
    }),
    ("unwritten value", "watch.unwritten", |messages, log| {
        let at = changes_in_a_row(messages, 1);
        at.map(|at| {
            let event = &mut messages[at][0];
            event["f"] = json!("write");
            event["value"] = json!(777);
            // A revision that appears nowhere else.
            event["revision"] = json!(log.last().unwrap().revision + 100);
            messages.truncate(at + 1);
        })
        .is_some()
    }),
    ("other value", "watch.different-events", |messages, _| {
        let at = messages.iter().position(|message| message[0]["f"] == "write");
        at.map(|at| messages[at][0]["value"] = json!(777)).is_some()
    }),
    ("other previous value", "watch.other-previous", |messages, _| {
        let at = changes_in_a_row(messages, 2).filter(|at| {
            let (one, two) = (&messages[*at][0], &messages[*at + 1][0]);
            one["key"] == two["key"] && one["value"].is_i64()
        });
        at.map(|at| messages[at + 1][0]["previous"] = json!(777))
            .is_some()
    }),
    ("other key", "watch.other-key", |messages, log| {
        let at = changes_in_a_row(messages, 1);
        let other = at.and_then(|at| log.iter().find(|entry| messages[at][0]["key"] != entry.key));
        at.zip(other)
            .map(|(at, other)| {
                let event = &mut messages[at][0];
                (event["key"], event["value"]) = (json!(other.key), other.value.clone());
                (event["revision"], event["previous"]) = (json!(other.revision), Value::Null);
                event["f"] = json!(if other.value.is_null() { "delete" } else { "write" });
            })
            .is_some()
    }),
];

/// The lines of a history with the named bug, chosen so that the checker detects it.
pub fn lines_with(name: &str) -> Vec<String> {
    let (_, code, plant) = MISTAKES.iter().find(|(known, ..)| *known == name).unwrap();
    let histories = (0..).map(|seed| with_mistake(seed, *plant));
    let mut found = histories
        .flatten()
        .filter(|lines| codes(&check_lines(lines)).contains(code));
    found.next().unwrap()
}

/// A history with the bug planted once; `None` if there was no opportunity.
fn with_mistake(seed: u64, plant: Plant) -> Option<Vec<String>> {
    let mut is_planted = false;
    let lines = Store::run(seed, 90, &mut |messages, log| {
        is_planted = is_planted || plant(messages, log);
    });
    is_planted.then_some(lines)
}

#[test]
fn each_mistake_is_found() {
    for (name, code, plant) in MISTAKES {
        let histories: Vec<Vec<String>> = (0..100).filter_map(|seed| with_mistake(seed, plant)).collect();
        let is_found = |lines: &&Vec<String>| codes(&check_lines(lines)).contains(code);
        let found = histories.iter().filter(is_found).count();
        assert!(histories.len() > 5, "{name}: planted {} times", histories.len());
        // A dropped event leaves no gap if it was the last event, or if its revision appears nowhere else.
        assert!(
            found * 3 > histories.len(),
            "{name}: {found} of {}",
            histories.len()
        );
    }
}

#[test]
fn a_lost_event_is_named_with_its_client_key_and_revision() {
    let analysis = check_lines(&lines_with("missing event"));
    let violation = &analysis.violations[0];
    let sentence = &violation.sentence;
    assert!(
        sentence.starts_with("Client ") && sentence.contains(" watched "),
        "{sentence}"
    );
    assert!(
        sentence.contains(" and never received ") && sentence.contains(" in revision "),
        "{sentence}"
    );
    let stream = violation.stream.as_ref().unwrap();
    let lost: Vec<_> = stream.rows.iter().filter(|row| row.is_problem).collect();
    assert!(lost.len() == 1 && lost[0].received_ns.is_empty(), "{stream:?}");
    assert!(
        stream.rows.iter().any(|row| !row.received_ns.is_empty()),
        "{stream:?}"
    );
}

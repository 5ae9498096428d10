//! Last reads that miss updates during a fault, in a file that does not name its nodes.

use crate::place::Place;
use serde_json::{Value, json};

const VALID: i32 = 0;
const INVALID: i32 = 1;
const UNKNOWN: i32 = 2;

const KILL: (&str, &str) = ("kill", r#"{"n3":"killed"}"#);

/// Client 0 adds 1 and 2. Clients 2 and 3 read `before`, a fault begins, and a minute later they read `after`.
fn history(is_set: bool, fault: Option<(&str, &str)>, before: [&[u8]; 2], after: [&[u8]; 2]) -> String {
    let mut text = String::new();
    let operation = |text: &mut String, second: u64, process: u64, f: &str, values: [Value; 2]| {
        for ((kind, value), ms) in ["invoke", "ok"].into_iter().zip(values).zip(0..) {
            let (f, value) = match (is_set, f) {
                (true, _) => (f, value),
                (false, "add") => ("txn", json!([["append", 0, value]])),
                (false, _) => ("txn", json!([["r", 0, value]])),
            };
            let time = 1000 * second + 10 * process + ms;
            let event = json!({"time_ms": time, "process": process, "type": kind, "f": f, "value": value});
            *text += &format!("{event}\n");
        }
    };
    for element in [1, 2] {
        operation(&mut text, element, 0, "add", [json!(element), json!(element)]);
    }
    for (process, elements) in (0..).zip(before) {
        operation(&mut text, 2, process + 2, "read", [Value::Null, json!(elements)]);
    }
    if let Some((f, value)) = fault {
        for time in [5000, 5001] {
            text += &format!(
                r#"{{"time_ms":{time},"process":"nemesis","type":"info","f":"{f}","value":{value}}}"#
            );
            text += "\n";
        }
    }
    for (process, elements) in (0..).zip(after) {
        operation(&mut text, 70, process + 2, "read", [Value::Null, json!(elements)]);
    }
    text
}

fn check(code: i32, is_set: bool, history: &str) -> String {
    let place = Place::new();
    let model = if is_set {
        "g-set"
    } else {
        "list-append --isolation serializable"
    };
    let file = place.write("history.jsonl", history);
    place.expect_words(code, &format!("check {file} --model {model}"))
}

const ALL: &[u8] = &[1, 2];
const FIRST: &[u8] = &[1];

#[test]
fn an_update_that_no_client_finds_or_that_a_client_forgets_is_no_isolated_doubt() {
    for is_set in [false, true] {
        for (before, after) in [
            ([ALL, ALL], [FIRST, FIRST]),
            ([FIRST, FIRST], [FIRST, FIRST]),
            ([ALL, ALL], [ALL, FIRST]),
        ] {
            check(INVALID, is_set, &history(is_set, None, before, after));
            let text = check(UNKNOWN, is_set, &history(is_set, Some(KILL), before, after));
            assert!(!text.contains("final read succeeded"), "{text}");
        }
    }
}

#[test]
fn a_client_that_never_had_an_update_may_be_cut_off() {
    for is_set in [false, true] {
        let history = history(is_set, Some(KILL), [ALL, FIRST], [ALL, FIRST]);
        let text = check(VALID, is_set, &history);
        assert!(text.contains("a fault may have delayed an update"), "{text}");
    }
}

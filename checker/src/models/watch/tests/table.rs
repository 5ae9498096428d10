//! Small subscriptions with their expected anomalies, in a short notation.
//!
//! The tables cover every situation that etcd tests in `TestValidateWatch` and that a history can express. A
//! history has no flag for the creation of a key, and no revision of a previous value. `ranges` tests
//! subscriptions to a prefix.
//!
//! | text | meaning |
//! |---|---|
//! | `x=1@2`, `x=-@2` | a write of 1 to x in revision 2, and a deletion |
//! | `x=1,y=2@2` | a transaction, or its events in one message |
//! | `x=1`, `x=1?`, `x=1!` | a write without a revision, with unknown outcome, and one that failed |
//! | `x:`, `*@3:` | a subscription to x, and one to all keys from revision 3; `;` separates subscriptions |
//! | `x=2<1@3` | an event with the previous value 1 |
//! | `@4` | a progress note |
//! | `a+b`, `broken` | two events in one message, and the end of a subscription by an error |

use super::{codes, read};
use crate::{Analysis, Model, Settings, Verdict};
use history::EventPromise::{self, Bookmarkable, Delivered, Ordered, Reliable, Unique};
use serde_json::{Value, json};
use std::time::Duration;

/// Writes, subscriptions, and a kind of anomaly that must be found. An empty kind means that the history is
/// valid.
type Row<'a> = (&'a str, &'a str, &'a str);

const THREE: &str = "x=1@2 y=2@3 z=3@4";
const ONE_KEY: &str = "x=1@2 x=2@3 x=-@4 x=4@5";

fn split_revision(text: &str) -> (&str, Option<u64>) {
    match text.split_once('@') {
        Some((rest, revision)) => (rest, Some(revision.parse().unwrap())),
        None => (text, None),
    }
}

/// The fields of `x=1`, `x=-` or `x=2<1`.
fn change(text: &str) -> Value {
    let (key, value) = text.split_once('=').unwrap();
    let (value, previous) = value.split_once('<').unwrap_or((value, "-"));
    let [value, previous] = [value, previous].map(|number| number.parse::<u64>().ok());
    let f = if value.is_some() { "write" } else { "delete" };
    json!({"f": f, "key": key, "value": value, "previous": previous})
}

fn operation_lines(process: usize, text: &str) -> [Value; 2] {
    let outcome = match text.chars().last() {
        Some('?') => "info",
        Some('!') => "fail",
        _ => "ok",
    };
    let (changes, revision) = split_revision(text.trim_end_matches(['?', '!']));
    let changes: Vec<Value> = changes.split(',').map(change).collect();
    let (f, value) = match changes.as_slice() {
        [only] => (only["f"].clone(), only["value"].clone()),
        _ => (
            json!("txn"),
            changes
                .iter()
                .map(|it| json!(["w", it["key"], it["value"]]))
                .collect(),
        ),
    };
    let line =
        |kind| json!({"process": process, "type": kind, "f": f, "key": changes[0]["key"], "value": value});
    let mut completion = line(outcome);
    if let Some(revision) = revision {
        completion["revision"] = json!(revision);
    }
    [line("invoke"), completion]
}

fn message_lines(process: usize, text: &str) -> Vec<Value> {
    let mut events = Vec::new();
    for (changes, revision) in text.split('+').map(split_revision) {
        for text in changes.split(',') {
            let mut event = if text.is_empty() {
                json!({"f": "progress"})
            } else {
                change(text)
            };
            (event["process"], event["type"], event["revision"]) =
                (json!(process), json!("event"), json!(revision));
            events.push(event);
        }
    }
    events
        .iter_mut()
        .rev()
        .skip(1)
        .for_each(|event| event["more"] = json!(true));
    events
}

fn lines(writes: &str, subscriptions: &str) -> Vec<String> {
    let mut lines = Vec::new();
    for (process, write) in writes.split_whitespace().enumerate() {
        lines.extend(operation_lines(100_000 + process, write));
    }
    for (process, subscription) in subscriptions.split(';').enumerate() {
        let (head, messages) = subscription.trim().split_once(':').unwrap();
        let (key, from) = split_revision(head);
        let (key, from) = (
            (key != "*").then_some(key),
            from.map(|from| json!({"from": from})),
        );
        lines.push(json!({"process": process, "type": "invoke", "f": "watch", "key": key, "value": from}));
        let (messages, end) = messages
            .strip_suffix("broken")
            .map_or((messages, "ok"), |rest| (rest, "info"));
        lines.extend(
            messages
                .split_whitespace()
                .flat_map(|message| message_lines(process, message)),
        );
        lines.push(json!({"process": process, "type": end, "f": "watch", "key": key}));
    }
    lines.iter().map(Value::to_string).collect()
}

fn check(writes: &str, subscriptions: &str, promises: &[EventPromise]) -> Analysis {
    let mut settings = Settings::default();
    settings.promises.events = Some(promises.to_vec());
    Model::Watch
        .check(&read(&lines(writes, subscriptions)), &settings)
        .unwrap()
}

#[track_caller]
fn expect(promises: &[EventPromise], rows: &[Row<'_>]) {
    for (writes, subscriptions, kind) in rows {
        let found = codes(&check(writes, subscriptions, promises));
        let is_expected = match *kind {
            "" => found.is_empty(),
            kind => found.contains(format!("watch.{kind}").as_str()),
        };
        assert!(
            is_expected,
            "{writes} | {subscriptions}: expected `{kind}`, found {found:?}"
        );
    }
}

#[test]
fn events_are_ordered_and_unique_within_a_subscription() {
    expect(
        &EventPromise::USUAL,
        &[
            (THREE, "*: x=1@2+y=2@3", ""),
            (THREE, "*: x=1@2 y=2@3", ""),
            (THREE, "*: y=2@3+x=1@2", "event-order"),
            (THREE, "*: y=2@3 x=1@2", "event-order"),
            (THREE, "y: y=2@3; x: x=1@2", ""),
            (THREE, "x: x=1@2; x: x=1@2", ""),
            (THREE, "x: x=1@2 x=1@2", "repeated-event"),
            (THREE, "x: x=1@2+x=2@2", "repeated-event"),
            (THREE, "x: x=1@2 x=2@2", "repeated-event"),
            (THREE, "x: x=1@2+y=2@3", "other-key"),
            ("x=1,y=2@2", "*: x=1,y=2@2", ""),
            ("x=1,y=2@2", "*: x=1@2 y=2@2", "split-transaction"),
            ("x=1!", "x:", ""),
            ("x=1!", "x: x=1@2", "unwritten"),
        ],
    );
}

#[test]
fn no_event_is_missing_between_the_start_and_the_last_event_or_note() {
    expect(
        &EventPromise::USUAL,
        &[
            (THREE, "*: x=1@2+y=2@3+z=3@4", ""),
            (THREE, "*: x=1@2+y=2@3+z=3@4 broken", ""),
            (THREE, "*: x=1@2", ""),
            (THREE, "*: y=2@3+z=3@4", ""),
            (THREE, "*: x=1@2+z=3@4", "missing-event"),
            ("x=1@2 y=2@3 x=3@4", "x: x=1@2+x=3@4", ""),
            (THREE, "*@2:", ""),
            (THREE, "*@2: x=1@2", ""),
            (THREE, "*@3: y=2@3+z=3@4", ""),
            (THREE, "y@2: y=2@3", ""),
            (THREE, "*@3: z=3@4", "resume-gap"),
            ("x=1@2 y=2@3 y=3@4", "y@2: y=3@4", "resume-gap"),
            (THREE, "*@2: x=1@2+y=2@3+z=3@4 @4", ""),
            (THREE, "*: @1 x=1@2+y=2@3+z=3@4 @4", ""),
            (THREE, "*: x=1@2 @2", ""),
            (THREE, "*: @4", ""),
            (THREE, "*@2: @2", "early-progress"),
            (THREE, "*@2: @4", "early-progress"),
            (THREE, "*: @1 @4", "early-progress"),
            (THREE, "*: x=1@2+y=2@3 @4", "early-progress"),
            (THREE, "*: x=1@2+y=2@3 @4 z=3@4", "early-progress"),
            ("x=1@2 x=2@3 z=3@4", "x: x=1@2 @4", "early-progress"),
        ],
    );
}

#[test]
fn progress_notes_never_go_back() {
    expect(
        &EventPromise::USUAL,
        &[
            (THREE, "*: @1 x=1@2 @2 y=2@3 @3 @3 z=3@4 @4", ""),
            (THREE, "w: @2 @3 @3 @4", ""),
            (THREE, "w@2: @2 @3 @3 @4", ""),
            (THREE, "*@3: @2", ""),
            ("x=1!", "*: @1 @1", ""),
            ("x=1!", "*: @2 @1", "progress-went-back"),
            (THREE, "*: x=1@2+y=2@3+z=3@4 @3", "progress-went-back"),
        ],
    );
    expect(
        &[Ordered, Bookmarkable],
        &[
            (THREE, "*: x=1@2 y=2@3 @2", ""),
            (THREE, "w: @3 @2", "progress-went-back"),
        ],
    );
    expect(&[Ordered, Unique], &[(THREE, "*: x=1@2 y=2@3 @3 @2", "")]);
}

#[test]
fn a_write_has_one_revision() {
    expect(
        &EventPromise::USUAL,
        &[
            (THREE, "*: x=1,y=2@2", "different-events"),
            (THREE, "*: x=1@2 y=2@2", "different-events"),
            (THREE, "z: z=3@9", "different-events"),
            ("x=1 y=2", "*: x=1,y=2@2", "revision-order"),
            ("x=1@2 x=2@2", "x:", "revision-order"),
            ("x=1,y=2@2", "y: y=2@3", "different-events"),
            ("x=1?", "x: x=1@2; x: x=1@2", ""),
            ("x=1?", "x: x=1@2; x: x=1@3", "different-events"),
            ("x=1@2 x=1?", "x: x=1@2 x=1@3", ""),
            ("x=1@2 x=1@3", "x: x=1@4", "different-events"),
            ("x=1@2 x=-@4", "x: x=-@3", "different-events"),
            ("x=1@2 x=-? x=-@4", "x: x=-@3", ""),
            ("x=1@2 x=-! x=-@4", "x: x=-@3", "different-events"),
        ],
    );
    // A producer that retries may append one message twice.
    expect(
        &[Ordered, Reliable, Delivered],
        &[("x=1@3", "x: x=1@2 x=1@3", "")],
    );
}

#[test]
fn the_previous_value_must_match_the_preceding_revision() {
    expect(
        &EventPromise::USUAL,
        &[
            (ONE_KEY, "x: x=1@2+x=2@3+x=-@4+x=4@5", ""),
            (ONE_KEY, "x: x=1@2+x=2<1@3+x=-<2@4+x=4@5", ""),
            (ONE_KEY, "x: x=1@2+x=2<2@3", "other-previous"),
            (ONE_KEY, "x: x=1@2+x=2<1@3+x=-<1@4", "other-previous"),
            (ONE_KEY, "x: x=-<2@4", ""),
            (ONE_KEY, "x: x=-<1@4", "other-previous"),
            (ONE_KEY, "x: x=2<4@3", "other-previous"),
            (ONE_KEY, "x: x=2<2@3", "other-previous"),
            (ONE_KEY, "x: x=2<9@3", "other-previous"),
            (ONE_KEY, "x: x=1<9@2", ""),
            ("x=1@2 x=2? x=3@4", "x: x=3<2@4", ""),
            ("x=1@2 x=2! x=3@4", "x: x=3<2@4", "other-previous"),
        ],
    );
}

#[test]
fn sentences_name_both_revisions() {
    let sentence = |writes, subscriptions| {
        check(writes, subscriptions, &EventPromise::USUAL)
            .violations
            .remove(0)
            .sentence
    };
    assert_eq!(
        sentence("x=1@7 y=2@8", "*@1: x=1,y=2@7"),
        "Client 0 received the change of y to 2 in revision 7, but that write was acknowledged as revision 8."
    );
    assert_eq!(
        sentence("x=1?", "x: x=1@2; x: x=1@3"),
        "Client 1 received the change of x to 1 in revision 3, but client 0 received that write in revision 2."
    );
    assert_eq!(
        sentence("x=1@5 x=2@6", "x: x=1@5 x=2@6 @5"),
        "Client 0 watched x and received a progress note of revision 5 after an event of revision 6."
    );
}

/// `count` writes, and `count` subscriptions from revision 1 that each receive `events`.
fn many(count: u64, events: &str) -> (String, String) {
    let writes: Vec<String> = (1..=count).map(|number| format!("x={number}@{number}")).collect();
    (
        writes.join(" "),
        vec![format!("*@1: {events}"); count as usize].join(";"),
    )
}

#[test]
fn missing_events_are_counted_exactly_beyond_the_storage_limit() {
    for (events, code, count) in [
        ("x=100@100", "watch.resume-gap", "9,899"),
        ("x=100@100 x=7@7", "watch.resume-gap", "9,799"),
        ("x=1@1 x=100@100", "watch.missing-event", "9,799"),
        ("@100", "watch.early-progress", "9,999"),
    ] {
        let (writes, subscriptions) = many(100, events);
        let violation = check(&writes, &subscriptions, &EventPromise::USUAL)
            .violations
            .remove(0);
        let others = format!("There are {count} more anomalies like it.");
        assert_eq!((violation.code, &violation.detail[0]), (code, &others));
    }
}

#[test]
fn the_check_ends_at_the_time_limit() {
    let mut settings = Settings::default();
    settings.limits.time = Some(Duration::ZERO);
    let analysis = Model::Watch
        .check(&read(&lines(THREE, "*@2: z=3@4")), &settings)
        .unwrap();
    assert_eq!((analysis.verdict, analysis.keys.unknown), (Verdict::Unknown, 3));
    assert!(analysis.reached_time_limit());
}

//! A story does not contradict itself or its trace, and stays short.

use super::round::{Round, Wire};
use super::{documents, documents_of_file};
use results::Redaction;
use steps::{Action, Fate, Trace};

#[test]
fn a_message_on_a_closed_connection_does_not_arrive() {
    let mut trace = Round::decided_twice(Wire::Text);
    let (step, message) = (0..trace.steps.len())
        .find_map(|step| Some((step, trace.delivered(step)?)))
        .unwrap();
    let count = |trace: &Trace| documents(trace).block.matches(" gets ").count();
    let before = count(&trace);
    trace.messages[message].fate = Fate::Lost(step);
    assert_eq!(count(&trace), before - 1);
    assert!(
        documents(&trace)
            .block
            .contains("has closed its connection, and misses")
    );
}

#[test]
fn base64_is_decoded_unless_it_hides_a_secret_and_only_keys_are_renamed() {
    let mut trace = Round::decided_twice(Wire::Text);
    (trace.key, trace.steps[0].action, trace.calls[0].key) = (1_000_000, Action::Call { node: 1 }, 1);
    trace.messages[0].text = Some(
        r#"{"key":1000001,"id":1000001,"size":1000050,"value":"aHVudGVyMg==","word":"Rejected"}"#.to_owned(),
    );
    let block = documents(&trace).block;
    assert!(
        block.contains("key=k1 id=1000001 size=1000050 value=base64(hunter2) word=Rejected"),
        "{block}"
    );
    let redacted = documents_of_file(
        &serde_json::to_string(&trace).unwrap(),
        Redaction::requested(Some("hunter2")),
    );
    assert!(!redacted.page.contains("hunter2") && !redacted.page.contains("aHVudGVyMg"));
}

#[test]
fn a_long_story_has_sixty_rows_and_says_why_it_is_long() {
    for (replays_differed, reason) in [
        (false, "ran out of time"),
        (true, "Replays of these steps differed"),
    ] {
        let trace = Trace {
            is_violation: true,
            is_partly_shrunk: true,
            replays_differed,
            ..Round::random(5, 400, Wire::Text, 3)
        };
        let documents = documents(&trace);
        assert!((30..=60).contains(&documents.page.matches("class=\"step-number").count()));
        assert!(
            documents.block.contains(" steps of n") && documents.block.contains(reason),
            "{}",
            documents.block
        );
    }
}

//! Tests a client program's responses to the messages of the harness.

#![expect(clippy::unwrap_used, reason = "a test may panic")]

use harness_client::{Client, Event, EventKind, Events, Operation, Outcome, ServeError, Start, serve_on};
use serde_json::{Value, json};

const START: &str =
    r#"{"protocol":1,"node":"n2","ip":"10.0.0.2","client":3,"workload":"register","deadline_ms":1500}"#;

/// A register in memory.
struct Register(Value);

impl Client for Register {
    fn invoke(&mut self, operation: &Operation) -> Outcome {
        match operation.f.as_str() {
            "read" => Outcome::Ok(Some(self.0.clone())),
            "write" => {
                self.0 = operation.value.clone();
                Outcome::Ok(None)
            }
            "hang" => Outcome::Info("no answer".to_owned()),
            f => Outcome::Fail(format!("unknown function {f}\n")),
        }
    }
}

/// Serves these lines. Returns the result and the output.
fn serve_lines(lines: &[&str]) -> (Result<(), ServeError>, String) {
    let mut output = Vec::new();
    let open = |start: &Start| match start.node.as_str() {
        "n2" => Ok(Register(Value::Null)),
        other => Err(format!("{other} refuses")),
    };
    let result = serve_on(lines.join("\n").as_bytes(), &mut output, open);
    (result, String::from_utf8(output).unwrap())
}

#[test]
fn each_operation_gets_one_response_line() {
    let (result, output) = serve_lines(&[
        START,
        r#"{"id":1,"f":"read","key":7,"value":null}"#,
        r#"{"id":2,"f":"write","key":7,"value":5}"#,
        r#"{"id":3,"f":"read","key":7,"value":null}"#,
        r#"{"id":4,"f":"hang","key":7,"value":null}"#,
        r#"{"id":5,"f":"pop","key":7,"value":null}"#,
    ]);
    result.unwrap();
    let lines: Vec<Value> = output
        .lines()
        .map(|line| serde_json::from_str(line).unwrap())
        .collect();
    assert_eq!(
        lines,
        [
            json!({"ready": true}),
            // A null result differs from no result.
            json!({"id": 1, "type": "ok", "value": null}),
            json!({"id": 2, "type": "ok"}),
            json!({"id": 3, "type": "ok", "value": 5}),
            json!({"id": 4, "type": "info", "error": "no answer"}),
            json!({"id": 5, "type": "fail", "error": "unknown function pop\n"}),
        ]
    );
}

#[test]
fn messages_outside_the_protocol_are_refused() {
    let (result, output) = serve_lines(&[&START.replace("\"protocol\":1", "\"protocol\":2")]);
    assert!(matches!(result, Err(ServeError::Version(2))));
    assert_eq!(output, "");
    let (result, output) = serve_lines(&[&START.replace("n2", "n9")]);
    assert_eq!(
        result.unwrap_err().to_string(),
        "cannot create the client: n9 refuses"
    );
    assert_eq!(output, "");
    assert!(matches!(serve_lines(&["hello"]).0, Err(ServeError::Protocol(_))));
    assert!(matches!(
        serve_lines(&[START, "{}"]).0,
        Err(ServeError::Protocol(_))
    ));
    assert!(serve_lines(&[]).0.is_ok());
}

/// A queue that keeps redelivering its only message, and a lock that always expires.
#[derive(Default)]
struct Broker(Vec<String>);

impl Client for Broker {
    fn invoke(&mut self, operation: &Operation) -> Outcome {
        match operation.f.as_str() {
            "dequeue" => Outcome::Ok(Some(json!(self.0.clone()))),
            _ => Outcome::Fail("too late".to_owned()),
        }
    }

    fn enter(&mut self, phase: &str) {
        self.0.push(phase.to_owned());
    }

    fn was_redelivered(&self) -> bool {
        true
    }

    fn was_expired(&self) -> bool {
        true
    }
}

#[test]
fn a_client_receives_phases_and_reports_redelivery_and_expiry() {
    let lines = [
        START,
        r#"{"id":1,"f":"dequeue","key":7,"value":null,"phase":"run"}"#,
        r#"{"id":2,"f":"release","key":7,"value":"a","phase":"run"}"#,
        r#"{"id":3,"f":"dequeue","key":7,"value":null,"phase":"final"}"#,
    ];
    let mut output = Vec::new();
    serve_on(lines.join("\n").as_bytes(), &mut output, |_: &Start| {
        Ok::<_, String>(Broker::default())
    })
    .unwrap();
    let output = String::from_utf8(output).unwrap();
    let answers: Vec<Value> = output
        .lines()
        .skip(1)
        .map(|line| serde_json::from_str(line).unwrap())
        .collect();
    assert_eq!(
        answers,
        [
            json!({"id": 1, "type": "ok", "value": ["run"], "redelivered": true}),
            json!({"id": 2, "type": "expired", "error": "too late"}),
            json!({"id": 3, "type": "ok", "value": ["run", "final"], "redelivered": true}),
        ]
    );
}

/// A client with a subscription that sends two events and then fails.
struct Subscriber;

impl Client for Subscriber {
    fn invoke(&mut self, operation: &Operation) -> Outcome {
        Outcome::Ok(Some(operation.value.clone()))
    }

    fn revision(&self) -> Option<u64> {
        Some(41)
    }

    fn watch(&mut self, key: Option<&Value>, from: u64, events: &mut Events<'_>) -> Outcome {
        assert_eq!((key, from), (None, 41));
        let write = Event {
            key: Some(json!(3)),
            value: Some(json!(9)),
            more: true,
            ..Event::new(EventKind::Write, 57)
        };
        for event in [write, Event::new(EventKind::Progress, 60)] {
            events.send(&event).unwrap();
        }
        Outcome::Fail("compacted".to_owned())
    }
}

#[test]
fn a_client_can_subscribe() {
    let lines = [
        START,
        r#"{"id":1,"f":"write","key":7,"value":5,"phase":"run"}"#,
        r#"{"id":2,"f":"watch","key":null,"value":{"from":41},"phase":"run"}"#,
    ];
    let mut output = Vec::new();
    serve_on(lines.join("\n").as_bytes(), &mut output, |_: &Start| {
        Ok::<_, String>(Subscriber)
    })
    .unwrap();
    let output = String::from_utf8(output).unwrap();
    let lines: Vec<Value> = output
        .lines()
        .skip(1)
        .map(|line| serde_json::from_str(line).unwrap())
        .collect();
    assert_eq!(
        lines,
        [
            json!({"id": 1, "type": "ok", "value": 5, "revision": 41}),
            json!({"id": 2, "type": "event", "f": "write", "key": 3, "value": 9, "revision": 57, "more": true}),
            json!({"id": 2, "type": "event", "f": "progress", "revision": 60}),
            json!({"id": 2, "type": "fail", "error": "compacted"}),
        ]
    );
}

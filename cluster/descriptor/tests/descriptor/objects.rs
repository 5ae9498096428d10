//! Descriptors for objects other than registers: the requests for lists, locks and transactions, and how
//! their responses are read.

use crate::{ETCD, requests};
use descriptor::{HttpOperation, NodeInfo, RequestVariables, System};
use protocols::CompletionKind;
use serde_json::{Value, json};

fn etcd(workload: &str, f: &str) -> HttpOperation {
    http(ETCD, workload, f)
}

/// An operation of a descriptor.
fn http(descriptor: &str, workload: &str, f: &str) -> HttpOperation {
    let system = System::parse(descriptor, "system.toml").unwrap();
    requests(&system, workload).remove(f).unwrap()
}

/// The request body of an etcd operation on key 7.
fn request_body(operation: &HttpOperation, value: &Value) -> Value {
    let request = operation.request(&RequestVariables {
        addresses: &Default::default(),
        node: &NodeInfo::new("n1", 1),
        has_bare_strings: false,
        ip: "10.0.0.1",
        client: 12,
        request: 345,
        key: "7",
        value,
    });
    serde_json::from_str(&request.body.unwrap()).unwrap()
}

fn outcome(operation: &HttpOperation, argument: &Value, body: Value) -> (CompletionKind, Option<Value>) {
    let judged = operation.judge_with_argument(200, body.to_string().as_bytes(), argument);
    (judged.kind, judged.value)
}

/// Base64 of "7/", "7/a" and "7/b", from Python's base64.b64encode.
const B64_7_SLASH: &str = "Ny8=";
const B64_7_A: &str = "Ny9h";
const B64_7_B: &str = "Ny9i";

#[test]
fn key_ranges_are_built_and_base64_encoded() {
    let body = request_body(&etcd("set", "read"), &Value::Null);
    assert_eq!(body, json!({"key": B64_7_SLASH, "range_end": "NzA="}));
    let body = request_body(&etcd("set", "add"), &json!(12));
    assert_eq!(body, json!({"key": "Ny8xMg==", "value": "MTI="}));
}

#[test]
fn lists_are_decoded_per_element_and_bad_elements_are_info() {
    let read = etcd("append", "read");
    let list = |values: Value| outcome(&read, &Value::Null, json!({ "kvs": values }));
    let element = |text: &str| json!({ "value": text });
    assert_eq!(
        list(json!([element("MTI="), element("Nw==")])),
        (CompletionKind::Ok, Some(json!([12, 7])))
    );
    assert_eq!(
        outcome(&read, &Value::Null, json!({})),
        (CompletionKind::Ok, Some(json!([])))
    );
    assert_eq!(list(json!([element("?")])), (CompletionKind::Info, None));
    assert_eq!(list(json!([{"key": "MTI="}])), (CompletionKind::Info, None));
    assert_eq!(list(json!("MTI=")), (CompletionKind::Info, None));
    assert_eq!(read.judge(200, b"<html>").kind, CompletionKind::Info);
}

#[test]
fn numbers_can_be_strings_and_missing_can_mean_zero() {
    let read = etcd("counter", "read");
    let of = |version: Value| outcome(&read, &Value::Null, json!({"kvs": [{ "version": version }]}));
    assert_eq!(of(json!("12")), (CompletionKind::Ok, Some(json!(12))));
    assert_eq!(of(json!(12)), (CompletionKind::Info, None));
    assert_eq!(
        outcome(&read, &Value::Null, json!({})),
        (CompletionKind::Ok, Some(json!(0)))
    );
    let acquire = etcd("fenced-lock", "acquire");
    let granted = json!({"succeeded": true, "header": {"revision": "31"}});
    assert_eq!(
        outcome(&acquire, &json!("0-1"), granted),
        (CompletionKind::Ok, Some(json!(31)))
    );
    assert_eq!(
        outcome(&acquire, &json!("0-1"), json!({"succeeded": true})),
        (CompletionKind::Info, None)
    );
    assert_eq!(
        outcome(&acquire, &json!("0-1"), json!({})),
        (CompletionKind::Fail, None)
    );
}

#[test]
fn transaction_steps_are_expanded_and_reads_are_filled_in() {
    let txn = etcd("multi-key", "txn");
    let steps = json!([["read", "a", null], ["write", "b", 9]]);
    let read = json!({"requestRange": {"key": B64_7_A}});
    let write = json!({"requestPut": {"key": B64_7_B, "value": "OQ=="}});
    assert_eq!(request_body(&txn, &steps), json!({"success": [read, write]}));
    let answer = |first: Value| {
        outcome(
            &txn,
            &steps,
            json!({"succeeded": true, "responses": [first, {"response_put": {}}]}),
        )
    };
    let range = |kvs: Value| json!({"response_range": {"kvs": kvs}});
    assert_eq!(
        answer(range(json!([{"value": "NQ=="}]))),
        (
            CompletionKind::Ok,
            Some(json!([["read", "a", 5], ["write", "b", 9]]))
        )
    );
    assert_eq!(
        answer(range(json!([]))),
        (CompletionKind::Ok, Some(steps.clone()))
    );
    assert_eq!(answer(range(json!([{"value": 5}]))), (CompletionKind::Info, None));
    // If the argument is not a transaction, the outcome is unknown.
    assert_eq!(
        outcome(&txn, &Value::Null, json!({})),
        (CompletionKind::Info, None)
    );
}

const QUEUE: &str = r#"name = "queue"
description = "A queue"
node = { command = ["queue"], ready = { url = "http://{ip}/ready" } }

[workload.queue.dequeue]
method = "POST"
url = "http://{ip}/{key}/dequeue"
answers = [
  { status = 200, outcome = "ok", value = "/element" },
  { status = 404, outcome = "ok", empty = true },
]
"#;

#[test]
fn an_empty_rule_yields_null() {
    let dequeue = http(QUEUE, "queue", "dequeue");
    let judged = dequeue.judge(404, b"not JSON");
    assert_eq!(
        (judged.kind, judged.value),
        (CompletionKind::Ok, Some(Value::Null))
    );
    assert_eq!(dequeue.judge(200, b"not JSON").kind, CompletionKind::Info);
    assert!(dequeue.returns_value());
    let silent = QUEUE.replace(", empty = true", "");
    assert!(!http(&silent, "queue", "dequeue").returns_value());
}

#[test]
fn invalid_rules_and_steps_are_rejected() {
    for (from, to, why) in [
        (
            r#"value = "/element""#,
            r#"value = { at = "/element", missing = "zero" }"#,
            r#"expected "null", a number or []"#,
        ),
        (
            r#"value = "/element""#,
            r#"value = { at = "/element", missing = [1] }"#,
            r#"expected "null", a number or []"#,
        ),
        (
            r#"value = "/element""#,
            r#"value = "/element", empty = true"#,
            "`value` and `empty` exclude each other",
        ),
        (
            r#"outcome = "ok", empty"#,
            r#"outcome = "fail", empty"#,
            "`value` and `empty` need outcome \"ok\"",
        ),
        ("/dequeue\"", "/dequeue\"\nbody = '[{steps}]'", "{steps} is used"),
        (
            "/dequeue\"",
            "/dequeue\"\nbody = '{base64({old_key})}'",
            "unknown variable {old_key}",
        ),
        (
            "/dequeue\"",
            "/dequeue\"\nsteps = { read = '{node}', write = '' }",
            "unknown variable {node}; expected one of {key} {register} {value}",
        ),
        (
            "/dequeue\"",
            "/dequeue\"\nsteps = { read = '{key}' }",
            "`steps` has no template for updates; add `write`, or `append` for lists",
        ),
    ] {
        assert_eq!(QUEUE.matches(from).count(), 1, "{from}");
        let outcome = System::parse(&QUEUE.replace(from, to), "queue.toml")
            .unwrap_err()
            .to_string();
        assert!(
            outcome.contains("workload.queue.dequeue") && outcome.contains(why),
            "{outcome}"
        );
    }
}

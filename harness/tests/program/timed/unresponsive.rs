//! Systems that stop responding: their runs are not valid, and report the time of the last response.

use crate::place::Place;
use serde_json::Value;
use std::fs;
use std::os::unix::fs::PermissionsExt;
use test_support::{PYTHON, require};

/// How a node treats the other requests: it ignores or refuses them.
const IS_SILENT: &str = "continue";
const REFUSES: &str = r#"kind, answer = "", {"type": "error", "code": 11, "in_reply_to": body["msg_id"]}"#;

/// A Maelstrom register. It serves a request if the Python expression `answers` is true for the request's
/// number.
fn node(place: &Place, answers: &str, otherwise: &str) -> String {
    let text = format!(
        r#"#!/usr/bin/env python3
import json, sys
values, request = {{}}, 0
for line in sys.stdin:
    message = json.loads(line)
    body = message["body"]
    kind, key = body["type"], body.get("key")
    answer = {{"type": kind + "_ok", "in_reply_to": body["msg_id"]}}
    if kind == "init":
        me = body["node_id"]
    else:
        request += 1
        if not ({answers}):
            {otherwise}
    if kind == "write":
        values[key] = body["value"]
    elif kind in ("read", "cas") and key not in values:
        answer.update(type="error", code=20)
    elif kind == "read":
        answer["value"] = values[key]
    elif kind == "cas" and values[key] != body["from"]:
        answer.update(type="error", code=22)
    elif kind == "cas":
        values[key] = body["to"]
    print(json.dumps({{"src": me, "dest": message["src"], "body": answer}}), flush=True)
"#
    );
    let path = place.write("node.py", &text);
    fs::set_permissions(&path, fs::Permissions::from_mode(0o755)).unwrap();
    path
}

/// Tests one such node with `op_limit` operations. Returns the exit code and the results.
fn test(answers: &str, otherwise: &str, op_limit: &str) -> (Option<i32>, Value) {
    let place = Place::new();
    let node = node(&place, answers, otherwise);
    let options = "--node-count 1 --seed 1 --client-timeout 300ms --recovery-time 1s --key-count 10 \
                   --ops-per-key 1000 --progress none";
    let mut arguments = vec!["test", "-w", "lin-kv", "--bin", &node, "--op-limit", op_limit];
    arguments.extend(options.split_whitespace());
    place.run_test(&arguments)
}

#[test]
#[ignore = "needs Python"]
fn a_node_that_dies_halfway_is_not_valid() {
    require(&[PYTHON]);
    let (code, results) = test("request < 60", IS_SILENT, "70");
    assert_eq!(code, Some(2), "{results}");
    let sentence = results["reason"]["sentence"].as_str().unwrap();
    assert!(
        sentence.starts_with("None of the ")
            && sentence.contains(" final reads succeeded; the last result came at "),
        "{sentence}"
    );
}

#[test]
#[ignore = "needs Python"]
fn final_reads_without_a_response_are_retried() {
    require(&[PYTHON]);
    for otherwise in [IS_SILENT, REFUSES] {
        let (_, results) = test("request % 7", otherwise, "90");
        let mut checks = results["checks"].as_array().unwrap().iter();
        let check = checks.find(|check| check["name"] == "run finished").unwrap();
        assert_eq!(check["verdict"], "valid", "{results}");
        // All ten registers are read, some of them twice.
        let answered = check["result"].as_str().unwrap();
        assert!(answered.starts_with("10 of 1"), "{otherwise}: {answered}");
    }
}

//! Every workload against a server that has all objects, with and without a bug.

use crate::place::{Place, ROOT, err, out, two_at_a_time};
use serde_json::Value;
use std::process::Output;
use test_support::{NAMESPACES, PYTHON, hunt, require};

/// Each workload with its object on the server, its functions without a result, and its functions with a
/// result.
const OBJECTS: [(&str, &str, &[&str], &[&str]); 11] = [
    ("register", "register", &["write"], &["read"]),
    ("cas-register", "register", &["write"], &["read"]),
    ("multi-key", "multi-key", &[], &["txn"]),
    ("guarded", "register", &["write"], &["read"]),
    ("set", "set", &["add"], &["remove", "contains", "read"]),
    ("append", "append", &["append"], &["read"]),
    ("queue", "queue", &["enqueue"], &["dequeue"]),
    ("counter", "counter", &["add"], &["read"]),
    ("lock", "lock", &["acquire", "release"], &[]),
    ("fenced-lock", "lock", &["release"], &["acquire"]),
    ("unique-ids", "unique-ids", &[], &["generate"]),
];

/// The descriptor of the server with this bug. With an empty `bug`, the server is correct.
pub fn descriptor(bug: &str) -> String {
    let mut text = format!(
        r#"
name = "objects"
description = "all objects, in memory"
[node]
command = ["python3", "{ROOT}/harness/tests/program/descriptors/objects/server.py", "{{ip}}:7000", "{bug}"]
[node.ready]
url = "http://{{ip}}:7000/health"
timeout_ms = 60000
try_timeout_ms = 1000
"#
    );
    let mut operation = |workload: &str, object: &str, f: &str, returns_value: bool| {
        let body = if f == "cas" { "[{old}, {new}]" } else { "{value}" };
        let value = if returns_value {
            r#", value = "/value""#
        } else {
            ""
        };
        text += &format!(
            r#"
[workload.{workload}.{f}]
method = "POST"
url = "http://{{ip}}:7000/{object}/{f}/{{key}}"
body = '{body}'
answers = [
  {{ status = 200, outcome = "ok"{value} }},
  {{ status = 404, outcome = "ok", empty = true }},
  {{ status = 409, outcome = "fail" }},
]
"#
        );
    };
    for (workload, object, without_result, with_result) in OBJECTS {
        without_result
            .iter()
            .for_each(|f| operation(workload, object, f, false));
        with_result
            .iter()
            .for_each(|f| operation(workload, object, f, true));
    }
    operation("cas-register", "register", "cas", false);
    text
}

fn run(place: &Place, workload: &str, bug: &str) -> Output {
    let system = place.write("objects.toml", &descriptor(bug));
    let what = "--node-count 1 --nemesis none --rate 600 --op-limit 600 --seed 5 --progress none";
    let mut arguments = vec!["test", &system, "--workload", workload];
    arguments.extend(what.split(' '));
    place.run(&arguments)
}

#[test]
#[ignore = "needs namespaces, Python"]
fn every_workload_accepts_a_correct_server() {
    require(&[NAMESPACES, PYTHON]);
    two_at_a_time(OBJECTS, |(workload, _, without_result, with_result)| {
        let place = Place::new();
        let output = run(&place, workload, "");
        let text = format!("{workload}: {}{}", out(&output), err(&output));
        assert_eq!(output.status.code(), Some(0), "{text}");
        let by_f = &place.results()["ops"]["by_f"];
        for f in without_result.iter().chain(with_result) {
            assert!(by_f[f]["ok"].as_u64() > Some(5), "{f} {text}");
        }
    });
}

#[test]
#[ignore = "needs namespaces, Python, luck"]
fn soak_every_workload_finds_the_bugs_of_a_server() {
    require(&[NAMESPACES, PYTHON]);
    let wrong = [
        ("register", "lost", ""),
        ("register", "stale", ""),
        ("cas-register", "lost", ""),
        ("guarded", "lost", ""),
        ("multi-key", "lost", ""),
        ("multi-key", "stale", ""),
        ("set", "lost", " lost ("),
        ("set", "stale", ""),
        ("set", "duplicated", " duplicated ("),
        ("append", "lost", " lost ("),
        ("append", "duplicated", " duplicated ("),
        ("append", "stale", " stale for a while ("),
        ("queue", "lost", " lost ("),
        ("queue", "duplicated", " duplicated ("),
        ("counter", "lost", " lost ("),
        ("counter", "duplicated", " duplicated ("),
        ("counter", "stale", ""),
        ("lock", "double-grant", ""),
        ("fenced-lock", "double-grant", ""),
        ("fenced-lock", "token-repeated", ""),
        ("unique-ids", "repeated", ""),
    ];
    two_at_a_time(wrong, |(workload, bug, counted)| {
        let (place, mut last) = (Place::new(), None);
        hunt(&format!("{workload} {bug}"), 5, |_| {
            last.insert(run(&place, workload, bug)).status.code() == Some(1)
        });
        let output = last.unwrap();
        let text = format!("{workload} {bug}: {}{}", out(&output), err(&output));
        assert_eq!(output.status.code(), Some(1), "{text}");
        let results = place.results();
        assert_eq!(results["violations"][0]["shrink"]["verified"], true, "{text}");
        let remarks: Vec<&str> = results["remarks"]
            .as_array()
            .unwrap()
            .iter()
            .filter_map(Value::as_str)
            .collect();
        assert!(counted.is_empty() || remarks.concat().contains(counted), "{text}");
        assert!(counted.is_empty() || out(&output).contains(counted), "{text}");
    });
}

#[test]
fn a_descriptor_without_a_required_result_is_refused() {
    let place = Place::new();
    let text = descriptor("").replace(r#"outcome = "ok", value = "/value""#, r#"outcome = "ok""#);
    let system = place.write("silent.toml", &text);
    for (workload, f) in [
        ("queue", "dequeue"),
        ("unique-ids", "generate"),
        ("fenced-lock", "acquire"),
    ] {
        let output = place.run(&["test", &system, "--workload", workload]);
        assert_eq!(output.status.code(), Some(254), "{}", err(&output));
        assert!(
            err(&output).contains(&format!("[workload.{workload}.{f}]")),
            "{}",
            err(&output)
        );
    }
}

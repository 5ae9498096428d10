//! The search of stepped rounds on real nodes: what it recognises, and what it says when it has tested nothing.
//!
//! The simulator in `nemesis/steps/tests` has many more styles of Paxos.

use crate::place::{Place, ROOT, err, out, two_at_a_time};
use serde_json::{Value, json};
use test_support::{NAMESPACES, PYTHON};

const ON_STDIN: &str = r#"propose.stdin = "{value}\n""#;
const AS_ARGUMENT: &str = r#"propose.args = ["{value}"]"#;

/// Writes a descriptor for a style of `search/memory.py`, and returns its path.
fn descriptor(place: &Place, style: &str, propose: &str) -> String {
    let text = format!(
        r#"
name = "memory"
description = "Paxos in memory"
nodes = 3
[node]
command = ["python3", "-S", "{ROOT}/harness/tests/program/stepped/search/memory.py", "{{index}}", "{style}", "{{dir}}"]
localhost = true
ports = ["600{{index}}"]
ready = {{ log = "listening" }}
[workload.decree]
{propose}
read.log = 'decided (\d+)'
"#
    );
    place.write("memory.toml", &text)
}

/// The output without its line breaks.
fn unwrapped(text: &str) -> String {
    Vec::from_iter(text.split_whitespace()).join(" ")
}

#[test]
#[ignore = "needs namespaces, Python"]
fn soak_bugs_are_found_behind_an_extra_phase_and_a_unanimous_quorum() {
    test_support::require(&[NAMESPACES, PYTHON]);
    let cases = [
        ("chatty", ON_STDIN, 2),
        ("chatty", AS_ARGUMENT, 2),
        ("unanimous", ON_STDIN, 3),
    ];
    two_at_a_time(cases, |(style, propose, quorum)| {
        let place = Place::new();
        let system = descriptor(&place, style, propose);
        // A list of faults has stepped rounds too.
        let text = place.expect(
            1,
            &format!("test {system} --nemesis partition --time-limit 3m --no-shrink --seed 1"),
        );
        assert!(unwrapped(&text).contains("phases prepare, accept"), "{text}");
        let results = place.results();
        assert!(place.schema("results").is_valid(&results));
        assert_eq!(results["search"]["protocol"]["quorum"], quorum, "{text}");
        assert!(results["stepped_rounds"].as_u64().unwrap() < 20, "{text}");
        assert!(place.read("report.html").contains("phases prepare, accept"));
    });
}

#[test]
#[ignore = "needs namespaces, Python"]
fn soak_a_restart_without_stored_data_is_named_with_the_command_without_kills() {
    test_support::require(&[NAMESPACES, PYTHON]);
    let place = Place::new();
    let system = descriptor(&place, "plain", ON_STDIN);
    let text = unwrapped(&place.expect(1, &format!("test {system} --time-limit 3m --no-shrink --seed 1")));
    assert!(text.contains("which had stored nothing"), "{text}");
    assert!(text.contains("--nemesis partition,pause,packet"), "{text}");
    let text = unwrapped(&out(&place.run(&["doctor", &system])));
    assert!(
        text.contains("the search can aim: 3 acceptors; phases prepare, accept"),
        "{text}"
    );
}

#[test]
#[ignore = "needs namespaces, Python"]
fn soak_a_search_that_holds_no_message_gives_up_its_time() {
    test_support::require(&[NAMESPACES, PYTHON]);
    let place = Place::new();
    let system = descriptor(&place, "unix", ON_STDIN);
    let text = place.expect(
        2,
        &format!("test {system} --nemesis partition --steps only --time-limit 3m"),
    );
    assert!(
        unwrapped(&text)
            .to_lowercase()
            .contains("no message between the nodes was seen"),
        "{text}"
    );
    let output = place.run(&[
        "test",
        &system,
        "--nemesis",
        "pause",
        "--steps",
        "on",
        "--time-limit",
        "10m",
        "--op-limit",
        "60",
    ]);
    let notes = unwrapped(&err(&output));
    assert!(
        notes.contains("continues with timed faults, because no message"),
        "{notes}"
    );
    assert_eq!(place.results()["stepped_rounds"], 3);
}

#[test]
fn the_verdict_of_stepped_rounds_depends_on_what_the_search_reports() {
    let place = Place::new();
    let header = json!({
        "schema": "harness.history/v1", "run": "r", "system": "s", "workload": "decree", "model": "decree",
        "seed": 1, "nodes": ["n1"], "clients": 1, "nemesis": [], "client_timeout_ns": 1,
        "started_at": "2026-01-01T00:00:00Z", "setup": {"rounds": true, "first_stepped_key": 11}
    });
    let event = |kind: &str| json!({"process": 1, "type": kind, "f": "propose", "key": 11, "value": 1});
    for (with_messages, compared, code, expected) in [
        (8, 2, 0, "the phases of Paxos were not recognised"),
        (8, 1, 2, "stepped round"),
        (0, 8, 2, "message between the nodes was seen"),
    ] {
        let report = json!({"rounds": 8, "rounds_with_messages": with_messages, "rounds_compared": compared});
        let note = json!({"process": "harness", "type": "info", "f": "search", "value": report});
        let lines = [
            header.clone(),
            event("invoke"),
            event("ok"),
            event("invoke"),
            event("ok"),
            note,
        ];
        let text = lines.each_ref().map(Value::to_string).join("\n") + "\n";
        let output = place.expect(code, &format!("check {}", place.write("history.jsonl", &text)));
        assert!(unwrapped(&output).contains(expected), "{output}");
    }
}

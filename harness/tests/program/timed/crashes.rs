//! Crashed nodes are reported first, and are not restarted.

use crate::place::{Place, err, out};
use std::process::Output;
use test_support::{PYTHON, require};

/// A node that issues IDs. n1 exits after its 20th ID or on restart, with the exit code or signal in its
/// argument.
const NODE: &str = r#"
import json, os, signal, sys
when, how = sys.argv[1:]
def end():
    print("the table of <b>numbers</b> is full", file=sys.stderr, flush=True)
    if how.startswith("SIG"):
        os.kill(os.getpid(), getattr(signal, how))
    os._exit(int(how))
count = 0
is_restart = os.path.exists("started")
open("started", "w").close()
for line in sys.stdin:
    message = json.loads(line)
    body = message["body"]
    me = message["dest"]
    answer = {"type": body["type"] + "_ok", "in_reply_to": body["msg_id"]}
    if me == "n1" and when == "restarted" and is_restart:
        end()
    if body["type"] == "generate":
        count += 1
        if me == "n1" and when == "full" and count > 20:
            end()
        answer["id"] = me + "-" + str(os.getpid()) + "-" + str(count)
    print(json.dumps({"src": me, "dest": message["src"], "body": answer}), flush=True)
"#;

/// Runs three nodes with `ending` as their arguments.
fn run(place: &Place, options: &str, ending: &str) -> Output {
    let node = place.write("node.py", NODE);
    let load = "--node-count 3 --op-limit 300 --rate 150 --client-timeout 1s --recovery-time 2s";
    let mut command = place.command(&["test", "--progress", "none"]);
    command.args("-w unique-ids --bin python3".split(' '));
    command.args(load.split(' ')).args(options.split(' '));
    command.args(["--", &node]).args(ending.split(' '));
    command.output().unwrap()
}

/// The number of times that a node was started.
fn starts(place: &Place, node: &str) -> usize {
    let log = place.read(&format!("nodes/{node}/stderr.log"));
    log.matches("[harness] started").count()
}

#[test]
#[ignore = "needs Python"]
fn a_node_that_stops_on_purpose_is_the_reason_of_an_unknown_run() {
    require(&[PYTHON]);
    let place = Place::new();
    let output = run(&place, "--evidence strict", "full 3");
    let text = format!("{}{}", out(&output), err(&output));
    assert_eq!(output.status.code(), Some(2), "{text}");
    let results = place.results();
    assert!(place.schema("results").is_valid(&results), "{results:#}");
    let crash = &results["crashes"][0];
    assert_eq!(
        (
            &crash["node"],
            &crash["status"],
            &crash["signal"],
            &crash["times"]
        ),
        (&"n1".into(), &3.into(), &serde_json::Value::Null, &1.into())
    );
    assert_eq!(crash["log"][0], "the table of <b>numbers</b> is full");
    let sentence = crash["sentence"].as_str().unwrap();
    assert!(
        sentence.starts_with("n1 crashed ") && sentence.ends_with(" s after the start: exit status 3."),
        "{sentence}"
    );
    assert_eq!(results["reason"]["sentence"], sentence);
    let first = format!(" CRASH  {sentence}\n\n   | the table of <b>numbers</b> is full\n");
    assert!(text.contains(&first), "{text}");
    assert!(text.contains("The final reads left out n1."), "{text}");
    assert_eq!((starts(&place, "n1"), starts(&place, "n0")), (1, 1));
    for file in ["junit.xml", "summary.md", "report.html"] {
        let document = place.read(file);
        assert!(
            document.contains(sentence.trim_end_matches('.')),
            "{file}: {document}"
        );
    }
    let report = place.read("report.html");
    assert!(report.contains("the table of &#60;b&#62;numbers&#60;/b&#62; is full"));
    assert!(report.contains("n1 crashed: exit status 3"), "the lane shows it");
}

#[test]
#[ignore = "needs Python"]
fn a_segmentation_fault_is_a_violation() {
    require(&[PYTHON]);
    let place = Place::new();
    let output = run(&place, "--evidence off", "full SIGSEGV");
    let text = format!("{}{}", out(&output), err(&output));
    assert_eq!(output.status.code(), Some(1), "{text}");
    assert!(
        text.contains("killed by signal 11, segmentation fault."),
        "{text}"
    );
    let results = place.results();
    assert_eq!(
        (&results["reason"]["code"], &results["crashes"][0]["signal"]),
        (&"crash".into(), &"SIGSEGV".into())
    );
    assert!(place.read("junit.xml").contains("type=\"crash\""));
    assert_eq!(place.run(&["check", "latest"]).status.code(), Some(1));
}

#[test]
#[ignore = "needs Python"]
fn a_node_that_dies_when_it_starts_again_has_crashed() {
    require(&[PYTHON]);
    let place = Place::new();
    let schedule = place.write(
        "kill.json",
        r#"{"faults": [{"start_ms": 300, "end_ms": 500, "fault": {"kind": "kill", "nodes": ["n1"]}}]}"#,
    );
    let options = format!("--schedule {schedule}");
    let output = run(&place, &options, "restarted SIGBUS");
    let text = format!("{}{}", out(&output), err(&output));
    assert_eq!(output.status.code(), Some(1), "{text}");
    assert!(text.contains("killed by signal 7, bus error."), "{text}");
    assert_eq!(starts(&place, "n1"), 2, "it is not started a third time");
}

#[test]
#[ignore = "needs Python"]
fn crashes_of_several_runs_are_counted_by_their_cause() {
    require(&[PYTHON]);
    let place = Place::new();
    let output = run(&place, "--test-count 2", "full 3");
    let text = format!("{}{}", out(&output), err(&output));
    assert!(text.contains(" crash in 2 of 2: n1 crashed "), "{text}");
    assert!(
        text.contains("cause: exit status 3 · the table of <b>numbers</b> is full\n"),
        "{text}"
    );
}

//! `--consistency`: a weaker consistency model sets the verdict of a history file or a run.

use crate::place::{CERTAIN_BUG, Place, err};
use serde_json::{Value, json};

/// A history of operations that follow each other: process, function, key, and the written or read value.
fn history(place: &Place, operations: &[(u32, &str, &str, Value)]) -> String {
    let mut lines = String::new();
    for (process, f, key, value) in operations {
        let input = if *f == "read" { &Value::Null } else { value };
        for (kind, value) in [("invoke", input), ("ok", value)] {
            lines += &format!(
                "{}\n",
                json!({"process": process, "type": kind, "f": f, "key": key, "value": value})
            );
        }
    }
    place.write("history.jsonl", &lines)
}

#[test]
fn each_consistency_model_sets_the_verdict_and_names_itself() {
    let place = Place::new();
    let stale = [(0, "write", "x", json!(1)), (1, "read", "x", Value::Null)];
    let file = history(&place, &stale);
    for (consistency, code, words) in [
        ("linearizable", 1, "the only register is not"),
        (
            "sequential",
            0,
            "Both operations on 1 register are sequentially consistent",
        ),
        ("ordered-sequential", 0, "are ordered sequentially consistent"),
        ("regular", 1, "each read returns a current or concurrent state"),
    ] {
        let output = place.expect(
            code,
            &format!("check {file} --model register --consistency {consistency}"),
        );
        assert!(output.contains(words), "{output}");
    }
}

#[test]
fn a_counterexample_on_several_keys_names_the_keys_in_every_format() {
    let place = Place::new();
    let operations = [
        (0, "write", "x", json!(1)),
        (1, "write", "y", json!(2)),
        (0, "read", "y", Value::Null),
        (1, "read", "x", Value::Null),
    ];
    let options = format!(
        "{} --model register --consistency sequential",
        history(&place, &operations)
    );
    place.expect(0, &format!("check {options} --key x"));
    let output = place.expect(1, &format!("check {options}"));
    assert!(output.contains(r#"write(2) on "y""#), "{output}");
    let results: Value =
        serde_json::from_str(&place.expect(1, &format!("check {options} --format json"))).unwrap();
    assert!(place.schema("results").is_valid(&results));
    assert_eq!(results["consistency"], "sequential");
    assert_eq!(results["checks"][0]["name"], "sequentially consistent");
    assert_eq!(results["violations"][0]["core"][1]["key"], "y");
    let drawing = place.expect(0, &format!("export svg {options}"));
    assert!(
        drawing.contains(": write(2) → 2") && drawing.contains("write(2) on y"),
        "{drawing}"
    );
}

#[test]
fn a_run_remembers_its_consistency_model() {
    let place = Place::new();
    let run = format!(
        "test --bug {CERTAIN_BUG} --nemesis none --time-limit 20 --rate 100 --fail-fast --consistency sequential"
    );
    place.expect(1, &run);
    let assert_stored = || {
        let results = place.results();
        assert_eq!(results["consistency"], "sequential");
        assert_eq!(results["reason"]["code"], "consistency.not-sequential");
    };
    assert_stored();
    assert!(place.read("report.html").contains(">SEQUENTIALLY CONSISTENT<"));
    assert!(!place.expect(1, "check latest").contains("stored verdict"));
    assert!(
        place
            .expect(1, "check latest --consistency linearizable")
            .contains("stored verdict")
    );
    assert_stored();
    let counterexample = place.latest().join("counterexample.jsonl");
    place.expect(
        1,
        &format!("check {} --consistency sequential", counterexample.display()),
    );
}

#[test]
fn a_consistency_model_is_refused_where_it_is_not_defined() {
    let place = Place::new();
    let file = history(&place, &[(0, "enqueue", "q", json!(1))]);
    let descriptor = |workload: &str, consistency: &str| {
        let workload =
            format!("[workload.{workload}]\nclient = [\"true\"]\nconsistency = \"{consistency}\"\n");
        let node = "name = \"weak\"\ndescription = \"weak\"\n[node]\ncommand = [\"true\"]\nready = { port = 7000 }\n";
        place.write(&format!("{consistency}.toml"), &format!("{node}{workload}"))
    };
    for (arguments, words) in [
        (
            format!("check {file} --model queue --consistency regular"),
            "`regular` is not defined for the model queue",
        ),
        (
            format!("check {file} --consistency sequencial"),
            "did you mean `sequential`?",
        ),
        (
            format!(
                "test {} --consistency sequential",
                descriptor("txn", "linearizable")
            ),
            "for transactions, use --isolation",
        ),
        (
            format!("test {}", descriptor("queue", "regular")),
            "[workload.queue]: consistency `regular` is not defined",
        ),
        (
            format!("test {}", descriptor("queue", "regulr")),
            "did you mean `regular`?",
        ),
    ] {
        let output = place.run(&arguments.split(' ').collect::<Vec<_>>());
        assert!(!matches!(output.status.code(), Some(0..=2)), "{arguments}");
        assert!(err(&output).contains(words), "{arguments}: {}", err(&output));
    }
}

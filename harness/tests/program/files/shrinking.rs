//! The options that limit how much `harness check` shrinks counterexamples.

use crate::place::{Place, err, out};
use serde_json::Value;

/// Writes and reads of a register with three values. The last read returns a stale value.
fn history() -> String {
    let mut lines = Vec::new();
    let mut index = 0;
    let mut event = |kind: &str, process: usize, f: &str, value: &str| {
        let line = format!(
            r#"{{"index":{index},"time":{},"type":"{kind}","process":{process},"f":"{f}","value":{value}}}"#,
            index * 1000
        );
        index += 1;
        lines.push(line);
    };
    for number in 0..40 {
        let value = (number % 3).to_string();
        event("invoke", 0, "write", &value);
        event("ok", 0, "write", &value);
        event("invoke", 1, "read", "null");
        event("ok", 1, "read", &value);
    }
    // The last write wrote 0.
    event("invoke", 1, "read", "null");
    event("ok", 1, "read", "1");
    lines.join("\n") + "\n"
}

/// Runs `harness check`. Returns its output and the first violation.
fn checked(more: &[&str]) -> (String, Value) {
    let place = Place::new();
    let file = place.write("wrong.jsonl", &history());
    let arguments = |format: &'static str| {
        let mut all = vec!["check", &file, "--model", "cas-register", "--format", format];
        all.extend(more);
        place.run(&all)
    };
    let text = arguments("human");
    assert_eq!(text.status.code(), Some(1), "{}{}", out(&text), err(&text));
    let results: Value = serde_json::from_slice(&arguments("json").stdout).unwrap();
    (out(&text), results["violations"][0].clone())
}

const CAVEAT: &str = "It may not be the smallest counterexample.";

#[test]
fn with_repeated_values_a_counterexample_begins_with_the_possible_states() {
    // This also holds without time to shrink.
    for more in [&[][..], &["--algorithm", "search", "--shrink-budget", "0.000001"]] {
        let (text, violation) = checked(more);
        assert_eq!(violation["core"].as_array().unwrap().len(), 1, "{text}");
        assert_eq!(violation["possible_states"]["states"], serde_json::json!(["0"]));
        assert_eq!(violation["shrink"]["verified"], true);
        assert!(
            text.contains("was certainly 0") && !text.contains(CAVEAT),
            "{text}"
        );
    }
}

#[test]
fn without_shrinking_a_counterexample_stays_large() {
    let (text, violation) = checked(&["--algorithm", "search", "--no-shrink"]);
    assert_eq!(violation["shrink"]["ended_early"], "not-wanted");
    assert_eq!(violation["shrink"]["minimal"], false);
    assert!(violation["core"].as_array().unwrap().len() > 26, "{text}");
    assert!(text.contains(CAVEAT) && text.contains("(--no-shrink)"), "{text}");
    assert!(
        text.lines().count() < 60,
        "all of a large one is not for a terminal: {text}"
    );
}

#[test]
fn the_general_search_gives_the_same_verdict_as_the_default_algorithm() {
    let place = Place::new();
    let file = place.write("wrong.jsonl", &history());
    let algorithm = |name: &str| {
        let arguments = [
            "check",
            &file,
            "--model",
            "cas-register",
            "--algorithm",
            name,
            "--format",
            "json",
        ];
        let results: Value = serde_json::from_slice(&place.run(&arguments).stdout).unwrap();
        assert_eq!(results["verdict"], "invalid");
        results["checks"][0]["stats"]["algorithm"].clone()
    };
    assert_eq!(algorithm("search"), "frontier search");
    assert_ne!(algorithm("auto"), "frontier search");
}

#[test]
fn no_shrink_and_shrink_budget_exclude_each_other() {
    let place = Place::new();
    let both = place.run(&["test", "--no-shrink", "--shrink-budget", "5s"]);
    assert_eq!(both.status.code(), Some(254), "{}", err(&both));
    assert!(err(&both).contains("--no-shrink"), "{}", err(&both));
    let nothing = place.run(&["test", "--shrink-budget", "0"]);
    assert_eq!(nothing.status.code(), Some(254), "{}", err(&nothing));
    let config = place.write("harness.toml", "[test]\nshrink-budget = \"7s\"\n");
    let shown = place.run(&["test", "--config", &config, "--print-config"]);
    let shown = out(&shown);
    let is_said = |line: &str| line.starts_with("shrink-budget ") && line.contains("= \"7s\"");
    assert!(shown.lines().any(is_said), "{shown}");
}

//! `harness test --fail-fast`: a run ends at the first violation.

use crate::place::{CERTAIN_BUG, HARNESS, LIGHT};
use serde_json::Value;
use std::path::Path;
use std::process::{Command, Output, Stdio};

fn test(store: &Path, arguments: &[&str]) -> (Output, Value) {
    let output = Command::new(HARNESS)
        .args(["test", "--fail-fast", "--format", "json", "--store"])
        .arg(store)
        .args(arguments)
        .stdin(Stdio::null())
        .output()
        .unwrap();
    let results = serde_json::from_slice(&output.stdout)
        .unwrap_or_else(|error| panic!("{error}: {}", String::from_utf8_lossy(&output.stderr)));
    (output, results)
}

fn phases(results: &Value) -> Vec<&str> {
    let phases = results["phases"].as_array().unwrap();
    phases
        .iter()
        .map(|phase| phase["name"].as_str().unwrap())
        .collect()
}

#[test]
fn a_run_stops_at_the_first_violation_with_the_usual_verdict_and_report() {
    let store = tempfile::tempdir().unwrap();
    let bug = [
        "--bug",
        CERTAIN_BUG,
        "--rate",
        LIGHT,
        "--time-limit",
        "30",
        "--steps",
        "off",
        "--seed",
        "5",
    ];
    let (output, results) = test(store.path(), &bug);
    let words = String::from_utf8_lossy(&output.stderr);
    assert_eq!(output.status.code(), Some(1), "{words}");
    assert_eq!(results["verdict"], "invalid");
    assert_eq!(results["stopped"], "violation");
    assert_eq!(phases(&results), ["set up", "run", "heal", "tear down"]);
    assert!(
        words.contains("stopping early after") && words.contains("(--fail-fast): Decree"),
        "{words}"
    );
    let run = &results["run"];
    assert_eq!(run["options"]["fail_fast"], true);
    let argv = run["argv"].as_array().unwrap();
    assert!(argv.contains(&Value::from("--fail-fast")), "{argv:?}");
    // A check of the stored history has the same verdict.
    let again = Command::new(HARNESS)
        .args(["check", "latest", "--store"])
        .arg(store.path())
        .output()
        .unwrap();
    assert_eq!(again.status.code(), Some(1));
}

#[test]
fn a_run_without_a_violation_is_not_stopped() {
    let store = tempfile::tempdir().unwrap();
    let options = [
        "--nemesis",
        "none",
        "--time-limit",
        "2",
        "--rate",
        LIGHT,
        "--evidence=off",
    ];
    let (output, results) = test(store.path(), &options);
    let words = String::from_utf8_lossy(&output.stderr);
    assert_eq!(output.status.code(), Some(0), "{words}");
    assert!(results["duration_s"].as_f64().unwrap() >= 2.0);
    assert!(
        phases(&results).ends_with(&["recover", "final", "tear down"]),
        "{words}"
    );
    assert!(!words.contains("fail-fast"), "{words}");
}

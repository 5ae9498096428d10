//! Explanations claim only what the history shows.

use crate::place::{Place, out};

/// JSON Lines without times for consecutive operations: process, function, argument and result.
fn history(operations: &[(u32, &str, &str, &str)]) -> String {
    let mut text = String::new();
    for (process, f, argument, result) in operations {
        for (kind, value) in [("invoke", argument), ("ok", result)] {
            text +=
                &format!("{{\"process\":{process},\"type\":\"{kind}\",\"f\":\"{f}\",\"value\":{value}}}\n");
        }
    }
    text
}

#[test]
fn a_history_without_times_has_no_durations() {
    let place = Place::new();
    let operations = [
        (0, "inc", "null", "1"),
        (1, "inc", "null", "2"),
        (0, "read", "null", "1"),
    ];
    let file = place.write("history.jsonl", &history(&operations));
    let text = out(&place.run(&["check", &file]));
    assert!(text.contains("returned 2 and, later, 1."), "{text}");
    assert!(
        text.contains("at most 1 update behind") && !text.contains("0.00"),
        "{text}"
    );
    let table = out(&place.run(&["export", "csv", &file]));
    assert!(table.ends_with("ok,1,,,,,\n"), "{table}");
    let json = out(&place.run(&["check", &file, "--format", "json"]));
    let results: serde_json::Value = serde_json::from_str(&json).unwrap();
    assert!(results["ops"]["latency_ms"].is_null(), "{json}");
    let edges = results["violations"][0]["edges"].as_array().unwrap();
    assert!(edges.iter().all(|edge| edge["gap_ms"].is_null()), "{json}");
}

#[test]
fn an_old_value_comes_back_only_in_the_key_that_shows_it() {
    let check = |transactions: &[(u32, &str, &str)]| {
        let place = Place::new();
        let operations = transactions
            .iter()
            .map(|(process, argument, result)| (*process, "txn", *argument, *result));
        let file = place.write("history.jsonl", &history(&operations.collect::<Vec<_>>()));
        let level = "strong-session-snapshot-isolation";
        let output = place.run(&["check", &file, "--model", "rw-register", "--isolation", level]);
        assert_eq!(output.status.code(), Some(1));
        out(&output)
    };
    let (read, one) = (r#"[["r","u",null]]"#, r#"[["r","u",1]]"#);
    let (first, second) = (r#"[["w","u",1]]"#, r#"[["w","u",2]]"#);
    let text = check(&[
        (0, first, first),
        (3, read, one),
        (
            2,
            r#"[["r","u",null],["w","w",3]]"#,
            r#"[["r","u",2],["w","w",3]]"#,
        ),
        (
            0,
            r#"[["r","u",null],["r","w",null]]"#,
            r#"[["r","u",1],["r","w",3]]"#,
        ),
        (3, second, second),
    ]);
    assert!(!text.contains("came back"), "{text}");
}

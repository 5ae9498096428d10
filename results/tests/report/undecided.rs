//! A run that the checker could not decide: its progress and the suggested remedies, in reports and in
//! `results.json`.

use crate::script::{Script, render, render_within, worked};
use checker::{Limits, Model};
use history::History;
use results::{Outcome, Results};
use serde_json::{Value, json};

/// Compare-and-sets between a few values that never complete, and reads that see all the values. Each
/// compare-and-set may take effect at any later time, so the search has many states.
pub fn hard(value: &Value) -> History {
    read(&hard_lines(value))
}

fn hard_lines(value: &Value) -> Vec<Value> {
    let mut lines = vec![json!({
        "schema": "harness.history/v1", "run": "20261123T064512Z-7", "system": "db", "workload": "cas-register",
        "model": "cas-register", "seed": 7, "nodes": ["n1", "n2", "n3"], "clients": 24,
        "nemesis": [], "client_timeout_ns": 1_000_000_000, "started_at": "2026-11-23T06:45:12Z",
    })];
    let mut event = |process: u64, time_ms: u64, kind: &str, f: &str, value: Value| {
        lines.push(json!({
            "process": process, "time": time_ms * 1_000_000, "type": kind, "f": f, "key": "x",
            "value": value, "node": format!("n{}", process % 3 + 1),
        }));
    };
    let state = |number: u64| match number % 6 {
        0 => value.clone(),
        other => json!(other),
    };
    event(0, 5, "invoke", "write", state(0));
    event(0, 8, "ok", "write", state(0));
    // Every value may have changed to every other value.
    for client in 0..30 {
        let (from, to) = (client / 5, client % 5);
        let swap = json!([state(from), state(if to < from { to } else { to + 1 })]);
        event(client + 1, 10 + client, "invoke", "cas", swap);
    }
    for round in 0..10 {
        event(40 + round % 4, 100 + round * 10, "invoke", "read", Value::Null);
        event(40 + round % 4, 105 + round * 10, "ok", "read", state(round * 5));
    }
    lines
}

fn read(lines: &[Value]) -> History {
    let lines = lines.iter().enumerate().map(|(place, line)| {
        let mut line = line.clone();
        if place > 0 {
            line["index"] = (place - 1).into();
        }
        line.to_string() + "\n"
    });
    history::read_bytes(lines.collect::<String>().as_bytes()).unwrap()
}

/// The documents for the hard history, checked with the largest memory limit that is still too small.
pub fn narrow(value: &Value) -> (Results, String, String) {
    render_undecided(&hard(value))
}

fn render_undecided(history: &History) -> (Results, String, String) {
    let attempts = (6..=20).rev().map(|power| {
        let limits = Limits {
            time: None,
            memory_bytes: Some(1 << power),
        };
        render_within(history, Model::CasRegister, &limits)
    });
    let mut undecided = attempts.filter(|(results, ..)| results.unknown.is_some());
    undecided.next().expect("64 bytes are too few")
}

#[test]
fn an_undecided_run_reports_search_progress_and_remedies() {
    let (results, block, page) = narrow(&json!(0));
    // Remove the spans that keep the words of a command from wrapping.
    let page = page.replace("</span> <span class=\"word\">", " ");
    assert_eq!(results.verdict, Outcome::Unknown, "{block}");
    let unknown = results.unknown.as_ref().unwrap();
    assert_eq!((unknown.limit.as_str(), unknown.undecided), ("memory", 1));
    let object = &unknown.objects[0];
    assert_eq!(object.key, json!("x"));
    assert!(object.placed < object.of && object.width > 0, "{object:?}");
    assert!(object.widened_at_s.unwrap() > 0.0);
    // The progress samples extend to the moment when the limit was reached.
    let last = object.course.last().unwrap();
    let limit = results.checks[0].limits.as_ref().unwrap().memory_bytes.unwrap();
    assert!(
        last.held_bytes > limit && last.placed == object.placed,
        "{object:?}"
    );
    assert_eq!(page.matches("<svg class=\"course-plot\"").count(), 3);
    for words in ["limit: ", "States, visited by this search: ", "all: 11"] {
        assert!(page.contains(words), "{words}");
    }
    // Operations with an unknown outcome come first, because they make the search hard.
    assert_eq!(object.suspects[0].kind, "info");
    assert_eq!(object.suspects[0].f, "cas");
    assert!(
        unknown
            .ways
            .iter()
            .any(|way| way.contains("--checker-memory 4GiB"))
    );
    assert!(unknown.ways.iter().any(|way| way.contains("--client-timeout 5s")));
    for words in [object.sentence(), "--checker-memory 4GiB".to_owned()] {
        assert!(block.contains(&words), "{words}: {block}");
        assert!(page.contains(&words), "{words}");
        assert!(results::markdown(&results, None).contains(&words), "{words}");
    }
    assert!(page.contains("How far the checker got") && page.contains("unknown outcome"));
    // No document claims that the history is linearizable.
    assert_eq!(results.checks[0].result, "not decided");
    assert!(page.contains("1 not decided") && !page.contains("all linearizable"));
}

#[test]
fn checking_a_single_undecided_object_alone_is_suggested() {
    let mut lines = hard_lines(&json!(0));
    for (kind, value) in [("invoke", json!(null)), ("ok", json!(3))] {
        lines.push(json!({
            "process": 50, "time": 900_000_000, "type": kind, "f": "read", "key": "y z", "value": value, "node": "n1",
        }));
    }
    lines.insert(1, json!({"process": 50, "time": 1, "type": "invoke", "f": "write", "key": "y z", "value": 3, "node": "n1"}));
    lines.insert(
        2,
        json!({"process": 50, "time": 2, "type": "ok", "f": "write", "key": "y z", "value": 3, "node": "n1"}),
    );
    let (results, block, _) = render_undecided(&read(&lines));
    let unknown = results.unknown.as_ref().unwrap();
    assert_eq!(unknown.undecided, 1, "{block}");
    let alone = |ways: &[String]| ways.iter().filter(|way| way.contains("--key")).count();
    assert_eq!(alone(&unknown.ways), 1, "{block}");
    assert!(
        block.contains(
            "Only this object (the verdict is printed but not saved): --key '\"x\"' --checker-memory 4GiB"
        ),
        "{block}"
    );
    let limits = results.checks[0].limits.as_ref().unwrap();
    assert_eq!(limits.hit.as_deref(), Some("memory"));
    assert!(limits.memory_bytes.is_some() && limits.time_s.is_none());
    // With a single object, checking it alone would not help.
    let (results, ..) = narrow(&json!(0));
    assert_eq!(alone(&results.unknown.unwrap().ways), 0);
}

#[test]
fn a_decided_run_has_no_undecided_section() {
    let mut script = Script::new(&["kill"]);
    let (results, _, page) = render(&worked(&mut script).history());
    assert_ne!(results.reason.kind, "checker-limit");
    assert_eq!(results.unknown, None);
    assert!(!page.contains("How far the checker got"));
}

#[test]
fn the_number_of_progress_samples_is_bounded() {
    let history = hard(&json!(0));
    let limits = Limits {
        time: None,
        memory_bytes: Some(1 << 20),
    };
    let analysis = Model::CasRegister
        .check(
            &history,
            &checker::Settings {
                limits,
                ..checker::Settings::default()
            },
        )
        .unwrap();
    for undecided in &analysis.undecided {
        assert!((1..=checker::SAMPLES_MAX).contains(&undecided.course.len()));
        assert!(
            undecided
                .course
                .is_sorted_by_key(|moment| (moment.at, moment.states))
        );
        assert!(undecided.course.last().unwrap().held_bytes > 1 << 20);
    }
    assert_eq!(analysis.undecided.len(), analysis.keys.unknown);
}

#[test]
fn hostile_values_are_escaped_in_the_undecided_section() {
    let hostile = json!("</script><img src=x onerror=alert(1)>\u{1b}[31m\u{202e}");
    let (_, block, page) = narrow(&hostile);
    assert!(!page.contains("<img src=x"), "it is no markup");
    assert!(page.contains("How far the checker got"));
    assert!(!block.contains(['\u{1b}', '\u{202e}']), "{block}");
}

#[test]
fn an_object_without_a_key_is_named_by_its_noun() {
    let mut lines = hard_lines(&json!(0));
    for line in &mut lines {
        line.as_object_mut().unwrap().remove("key");
    }
    let (_, block, page) = render_undecided(&read(&lines));
    assert!(block.contains("   The register: "), "{block}");
    assert!(page.contains("The register</"), "{page}");
    assert!(
        !block.contains("null: ") && !page.contains("Register null"),
        "{block}"
    );
}

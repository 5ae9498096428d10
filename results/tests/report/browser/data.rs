//! The embedded data round-trips: the details panel and the table show the right values, times and clients.

use super::chrome::{Chrome, chrome};
use super::runs::{busy, page};
use crate::script::{Script, render, render_within};
use checker::{Limits, Model};
use history::{History, Outcome};
use serde_json::json;

/// The details panel's (name, value) pairs for an operation.
fn panel(chrome: &mut Chrome, event: u32) -> Vec<(String, String)> {
    chrome.evaluate(&format!("location.hash = '#op={event}'"));
    chrome.settle();
    let pairs = chrome.evaluate(
        "[...document.querySelectorAll('#pinned dl div')].map((pair) => [...pair.children].map((it) => \
         it.textContent))",
    );
    serde_json::from_value(pairs).unwrap()
}

/// The (name, value) pairs that the panel should show.
fn expected_panel(history: &History, number: u32) -> Vec<(String, String)> {
    let operation = &history.operations[number as usize];
    let value = |value: history::Value| {
        if value.is_null() {
            "undecided".to_owned()
        } else {
            results::text::visible(&history.values.json(value), 160)
        }
    };
    let argument = if operation.input.is_null() {
        String::new()
    } else {
        format!("({})", value(operation.input))
    };
    let (answer, outcome) = match operation.outcome {
        Outcome::Ok => (format!(" → {}", value(operation.output)), "ok"),
        Outcome::Fail => (" failed".to_owned(), "failed"),
        Outcome::Info => (" → ?".to_owned(), "unknown"),
    };
    let mut expected = vec![
        (
            "Began",
            format!("{:.6} s", (operation.start_ns / 1000) as f64 / 1e6),
        ),
        ("Client", history.client(operation).to_string()),
        ("Node", history.node_name(operation).unwrap_or("").to_owned()),
        ("Key", history.key_name(operation.key)),
        (
            "Operation",
            format!("{}{argument}{answer}", history.function_name(operation)),
        ),
        ("Outcome", outcome.to_owned()),
        (
            "Error",
            history
                .errors
                .get(&number)
                .map(ToString::to_string)
                .unwrap_or_default(),
        ),
        ("Process", operation.process.to_string()),
        ("Event", operation.invoke.to_string()),
    ];
    expected.retain(|(_, value)| !value.is_empty() && value != "null");
    expected
        .into_iter()
        .map(|(name, value)| (name.to_owned(), value))
        .collect()
}

fn assert_panels_match(chrome: &mut Chrome, history: &History) {
    let step = history.operations.len().div_ceil(25);
    for number in (0..history.operations.len()).step_by(step) {
        let mut said = panel(chrome, history.operations[number].invoke);
        let took = said.iter().position(|(name, _)| name == "Took").unwrap();
        let took = said.remove(took).1;
        assert_eq!(said, expected_panel(history, number as u32));
        assert_eq!(
            took == "never answered",
            history.operations[number].end_ns == u64::MAX,
            "{took}"
        );
    }
}

#[test]
#[ignore = "needs Chromium"]
fn the_panel_shows_operations_as_recorded() {
    let mut chrome = chrome();
    let history = busy(5_000);
    chrome.open(&page(&history), "");
    assert_eq!(chrome.text("#found"), "5,000 operations");
    assert_panels_match(&mut chrome, &history);
}

#[test]
#[ignore = "needs Chromium"]
fn the_dates_of_a_file_are_shown_as_times_of_day() {
    let mut chrome = chrome();
    let line = r#"{"client":1,"op":"propose","value":6,"start":"2026-01-02T03:04:05.1Z","end":"2026-01-02T03:04:05.2Z"}"#;
    let history = history::read_bytes(line.as_bytes()).unwrap();
    chrome.open(&page(&history), "");
    let shown = panel(&mut chrome, history.operations[0].invoke);
    assert_eq!(shown[0], ("Began".to_owned(), "03:04:05.100000".to_owned()));
}

#[test]
#[ignore = "needs Chromium"]
fn the_panel_shows_values_of_every_json_type() {
    let mut chrome = chrome();
    let mut script = Script::new(&[]);
    script.phase(0, "run");
    let values = [
        json!(-5),
        json!(0),
        json!(i64::MAX),
        json!(i64::MIN),
        json!(0.5),
        json!("a \"b\" c"),
        json!({"a": [1, null]}),
        json!(true),
    ];
    for (number, value) in (0..).zip(&values) {
        script.op(number, "propose", value, value, 10 + number, 20 + number);
    }
    // Edge cases: an operation without a response, one without a node, and one from a client that continued
    // as a new process.
    script.line(
        40,
        json!({"process": 3, "type": "invoke", "f": "propose", "key": 1, "value": 1, "node": "n4"}),
    );
    script.line(
        41,
        json!({"process": 4, "type": "invoke", "f": "read", "key": "k", "value": null}),
    );
    script.line(42, json!({"process": 4, "type": "info", "f": "read", "key": "k", "value": null, "error": "no <b>answer</b>"}));
    script.line(
        43,
        json!({"process": 14, "type": "invoke", "f": "read", "key": "k", "value": null, "node": "n5"}),
    );
    script.line(
        44,
        json!({"process": 14, "type": "ok", "f": "read", "key": "k", "value": -7, "node": "n5"}),
    );
    let history = script.history();
    let (_, _, page) = render(&history);
    chrome.open(&page, "#q=");
    assert_panels_match(&mut chrome, &history);
}

#[test]
#[ignore = "needs Chromium"]
fn an_acquire_shows_how_long_its_lock_was_held() {
    let mut chrome = chrome();
    let mut script = Script::new(&[]);
    script.header("model", json!("lock")).phase(0, "run");
    script.op(0, "acquire", &json!("a"), &json!("a"), 10, 20);
    script.op(0, "release", &json!("a"), &json!("a"), 70, 80);
    let history = script.history();
    let (_, _, page) = render_within(&history, Model::OwnedMutex, &Limits::default());
    chrome.open(&page, "");
    let mut held = |number: usize| {
        let panel = panel(&mut chrome, history.operations[number].invoke);
        panel.into_iter().find(|(name, _)| name == "Lock held")
    };
    assert_eq!(held(0), Some(("Lock held".to_owned(), "50.0 ms".to_owned())));
    assert_eq!(held(1), None);
}

#[test]
#[ignore = "needs Chromium"]
fn the_table_lists_a_thousand_and_counts_the_rest() {
    let mut chrome = chrome();
    let history = busy(3_000);
    chrome.open(&page(&history), "");
    chrome.evaluate("document.querySelector('#as-table').click()");
    let rows = "document.querySelectorAll('#table tbody tr').length";
    assert_eq!(chrome.evaluate(rows), 1000);
    assert!(
        chrome
            .text("#table caption")
            .ends_with("; 2,000 more are in view and not listed.")
    );
    chrome.evaluate("location.hash = '#q=type:failed'");
    chrome.settle();
    let failed = history
        .operations
        .iter()
        .filter(|it| it.outcome == Outcome::Fail)
        .count();
    assert_eq!(chrome.evaluate(rows), failed);
    let first: Vec<String> = serde_json::from_value(
        chrome
            .evaluate("[...document.querySelector('#table tbody tr').children].map((it) => it.textContent)"),
    )
    .unwrap();
    assert_eq!(first[6..], ["failed", "no quorum"]);
}

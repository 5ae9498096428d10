//! The terminal, Markdown, the bug report and the HTML report show the same counterexample.

use crate::script::{Script, render_with};
use checker::{Model, Settings};
use evidence::coverage::Coverage;
use regex::Regex;
use results::Redaction;
use results::export::{Repetition, Run, issue};
use serde_json::{Value, json};

/// The calls, the reasons and the fault events that a reader finds in an output, in order.
type Shown = [Vec<String>; 3];

/// The first group of each match.
fn all(pattern: &str, text: &str) -> Vec<String> {
    let pattern = Regex::new(&format!("(?m){pattern}")).unwrap();
    pattern.captures_iter(text).map(|it| it[1].to_owned()).collect()
}

fn in_terminal(text: &str) -> Shown {
    let patterns = [
        "^   [A-Z ]  client .* s   (.*)$",
        "^   [0-9]  (.*)$",
        "^ +[+−][0-9,]+ ms (.*)$",
    ];
    patterns.map(|pattern| all(pattern, text))
}

fn in_markdown(text: &str) -> Shown {
    let patterns = [
        r"^\| [A-Z]? \| [0-9] \|.* s \| (.*) \|$",
        r"^[0-9]\. (.*)$",
        "^- [+−][0-9,]+ ms (.*)$",
    ];
    patterns.map(|pattern| all(pattern, &text.replace('`', "")))
}

/// The bug report explains faults to a reader who does not know the harness.
fn in_issue(text: &str) -> Shown {
    let mut text = text.replace('`', "");
    for node in ["n1", "n2", "n3", "n4"] {
        text = text.replace(&format!("{node} is killed (kill -9)"), &format!("kill {node}"));
        text = text.replace(&format!("{node} is restarted"), &format!("start {node}"));
    }
    let patterns = [
        r"^\| .* \| client [^:]*: (.*) \|$",
        r"^[0-9]\. (.*)$",
        r"^\| [0-9.]+ s \| \| (.*) \|$",
    ];
    patterns.map(|pattern| all(pattern, &text))
}

fn in_report(page: &str) -> Shown {
    let part = |from: &str, to: &str| page.split(from).nth(1).unwrap().split(to).next().unwrap();
    // The tooltips of other operations have a unit after each time.
    let mut bars = all(
        "<title>client [0-9]: ([^<]*, [0-9.]+ – [0-9.]+) s</title>",
        part("<svg class=\"timeline\"", "</svg>"),
    );
    bars.sort_by_key(|bar| bar.rsplit_once(", ").unwrap().1.to_owned());
    let calls = bars.iter().map(|bar| bar.rsplit_once(", ").unwrap().0.to_owned());
    let reasons = all(
        "<li><span[^>]*>.</span>(.*?)</li>",
        part("<ol class=\"reasons\">", "</ol>"),
    );
    let reasons = reasons
        .iter()
        .map(|reason| all("(?:^|>)([^<]*)", reason).concat());
    let faults = all("</i>([^<]*)", part("<table class=\"between\">", "</table>"));
    [calls.collect(), reasons.collect(), faults]
}

/// Adds the same faults to a history whose violation lasts from about 2 to 3 s, and compares all outputs.
#[track_caller]
fn assert_shown(mut script: Script, model: Model, code: &str, calls: &[&str]) {
    script.header("model", json!(model.name()));
    script.kill(1, "n1", 100, 200).kill(2, "n2", 1_500, 2_005);
    script.kill(3, "n3", 2_007, 4_000).kill(4, "n4", 5_000, 6_000);
    let history = script.history();
    let (results, terminal, page) = render_with(&history, model, &Settings::default());
    let page = page.replace("&#39;", "'");
    let violation = &results.violations[0];
    assert_eq!(violation.code, code);
    let run = Run {
        history: &history,
        coverage: &Coverage::new(&history),
        analysis: None,
        directory: None,
        redaction: &Redaction::default(),
    };
    let issue = issue(&run, &results, &Repetition::default()).unwrap();
    let markdown = results::markdown(&results, None);

    let owned = |texts: &[&str]| Vec::from_iter(texts.iter().map(ToString::to_string));
    let reasons = Vec::from_iter(violation.edges.iter().map(|edge| edge.sentence.clone()));
    assert!(!reasons.is_empty());
    let mut expected = [owned(calls), reasons, owned(&["kill n2", "start n2", "kill n3"])];
    assert_eq!(in_terminal(&terminal), expected, "{terminal}");
    assert_eq!(in_markdown(&markdown), expected, "{markdown}");
    assert_eq!(in_report(&page), expected);
    // Only the bug report has rows for the earlier fault. The other outputs have a sentence.
    expected[2] = [owned(&["kill n1", "start n1"]), expected[2].clone()].concat();
    assert_eq!(in_issue(&issue), expected, "{issue}");
    for text in [&terminal, &markdown, &page] {
        assert_eq!(
            text.matches("An earlier fault may have left damage: kill n1 (")
                .count(),
            1
        );
    }
    let rule = all("Expected: [A-Za-z](.*)$", &terminal);
    for text in [&markdown, &issue, &page] {
        assert!(text.contains(&rule[0]), "{rule:?}");
    }
}

#[test]
fn all_outputs_show_the_same_operations_reasons_and_faults() {
    let null = &Value::Null;
    let new = || Script::new(&["kill"]);

    let mut script = new();
    script.op(0, "propose", &json!(17), &json!(17), 2_000, 2_010);
    script.op(1, "propose", &json!(42), &json!(42), 3_000, 3_010);
    let calls = ["propose(17) → 17", "propose(42) → 42"];
    assert_shown(script, Model::Decree, "decree.two-decisions", &calls);

    // The proof needs only the reads. The proposals are listed as the sources of their values.
    let mut script = new();
    script.op(0, "propose", &json!(17), &json!(17), 1_000, 7_000);
    script.op(1, "propose", &json!(42), &json!(17), 1_100, 7_100);
    script.op(2, "read", null, &json!(17), 2_000, 2_010);
    script.op(3, "read", null, &json!(42), 3_000, 3_010);
    let calls = ["propose(17) → 17", "propose(42) → 17", "read → 17", "read → 42"];
    assert_shown(script, Model::Decree, "decree.two-decisions", &calls);

    let mut script = new();
    script.op(0, "write", &json!(1), null, 2_000, 2_010);
    script.op(1, "write", &json!(2), null, 2_500, 2_510);
    script.op(2, "read", null, &json!(1), 3_000, 3_010);
    let calls = ["write(1)", "write(2)", "read → 1"];
    assert_shown(script, Model::CasRegister, "register.missed-update", &calls);

    let mut script = new();
    let append = json!([["append", 1, 5]]);
    script.op(0, "txn", &append, &append, 2_000, 2_010);
    script.op(
        1,
        "txn",
        &json!([["r", 1, null]]),
        &json!([["r", 1, []]]),
        3_000,
        3_010,
    );
    let calls = ["append 1 5", "r 1 []"];
    assert_shown(
        script,
        Model::ListAppend,
        "transactions.G-single-realtime",
        &calls,
    );
}

#[test]
fn an_operation_without_a_node_is_drawn_too() {
    let mut script = Script::decided_twice();
    for line in &mut script.lines[1..] {
        *line = line
            .replace("\"node\":\"n2\",", "")
            .replace(",\"node\":\"n2\"", "");
    }
    let (_, _, page) = render_with(&script.history(), Model::Decree, &Settings::default());
    assert_eq!(in_report(&page)[0], ["propose(17) → 17", "propose(42) → 42"]);
    assert!(page.contains(">clients</text>"));
}

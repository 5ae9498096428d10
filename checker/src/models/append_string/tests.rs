//! Verdicts and sentences of fixed histories.

use crate::{Model, Verdict, check};

fn analysis(lines: &[&str]) -> crate::Analysis {
    let bytes = lines.join("\n");
    check(
        &history::read_bytes(bytes.as_bytes()).unwrap(),
        Model::AppendString,
    )
    .unwrap()
}

fn event(process: u32, kind: &str, f: &str, value: &str) -> String {
    format!(r#"{{"process":{process},"type":"{kind}","f":"{f}","value":{value},"time":1}}"#)
}

/// The verdict, sentence and code for sequential calls, each given as function, argument and response.
fn judge_calls(calls: &[(&str, &str, &str)]) -> (Verdict, String, &'static str) {
    let mut lines = Vec::new();
    for (f, argument, response) in calls {
        lines.push(event(1, "invoke", f, argument));
        lines.push(event(1, "ok", f, response));
    }
    let lines: Vec<&str> = lines.iter().map(String::as_str).collect();
    let analysis = analysis(&lines);
    let (sentence, code) = analysis
        .violations
        .first()
        .map_or((String::new(), ""), |violation| {
            (violation.sentence.clone(), violation.code)
        });
    (analysis.verdict, sentence, code)
}

#[test]
fn texts_with_one_decomposition_are_decided_by_zones() {
    let lines = [
        event(1, "invoke", "append", r#""a""#),
        event(2, "invoke", "append", r#""b""#),
        event(1, "ok", "append", r#""a""#),
        event(2, "ok", "append", r#""b""#),
        event(1, "invoke", "get", "null"),
        event(1, "ok", "get", r#""ba""#),
        event(1, "invoke", "put", r#""c""#),
        event(2, "invoke", "get", "null"),
        event(2, "ok", "get", r#""c""#),
    ];
    let lines: Vec<&str> = lines.iter().map(String::as_str).collect();
    let analysis = analysis(&lines);
    assert_eq!(analysis.verdict, Verdict::Valid);
    assert_eq!(analysis.stats.algorithm, "zones");
}

#[test]
fn a_text_that_no_updates_produce_is_a_violation() {
    let (verdict, sentence, code) =
        judge_calls(&[("append", r#""a""#, r#""a""#), ("get", "null", r#""ac""#)]);
    assert_eq!((verdict, code), (Verdict::Invalid, "append-string.from-nowhere"));
    assert_eq!(
        sentence,
        "Client 1 got \"ac\" from the object, which no puts and appends produce."
    );
}

#[test]
fn an_update_that_a_later_get_misses_is_named() {
    let (_, sentence, code) = judge_calls(&[("append", r#""a""#, r#""a""#), ("get", "null", r#""""#)]);
    assert_eq!(code, "append-string.missed-update");
    assert_eq!(
        sentence,
        "Client 1 got a text from the object that lacks \"a\", which was appended earlier."
    );
}

#[test]
fn texts_that_order_appends_differently_are_a_violation() {
    let calls = [
        (1, "append", r#""a""#, r#""a""#),
        (1, "append", r#""b""#, r#""b""#),
        (1, "get", "null", r#""ab""#),
        (2, "get", "null", r#""ba""#),
    ];
    let lines = calls.map(|(client, f, argument, response)| {
        event(client, "invoke", f, argument) + "\n" + &event(client, "ok", f, response)
    });
    let text = lines.join("\n");
    let violation = &analysis(&text.lines().collect::<Vec<_>>()).violations[0];
    assert_eq!(violation.code, "append-string.two-orders");
    assert_eq!(
        violation.sentence,
        "Two gets of the object returned \"ab\" and \"ba\"; neither is a prefix of the other."
    );
}

#[test]
fn a_non_string_argument_is_rejected() {
    let line = event(1, "invoke", "append", "7");
    let history = history::read_bytes(line.as_bytes()).unwrap();
    let problem = check(&history, Model::AppendString).unwrap_err().to_string();
    assert!(
        problem.ends_with("the argument of put and append must be a string"),
        "{problem}"
    );
}

#[test]
fn a_lost_append_among_thousands_has_a_verified_counterexample() {
    let quoted = Vec::from_iter((0..2000).map(|number| format!("\"<{number}>\"")));
    let text = String::from_iter((0..2000).filter(|it| *it != 77).map(|it| format!("<{it}>")));
    let mut lines = Vec::new();
    for more in &quoted {
        lines.extend([event(1, "invoke", "append", more), event(1, "ok", "append", more)]);
    }
    lines.extend([
        event(1, "invoke", "get", "null"),
        event(1, "ok", "get", &format!("\"{text}\"")),
    ]);
    let analysis = analysis(&Vec::from_iter(lines.iter().map(String::as_str)));
    let violation = &analysis.violations[0];
    assert!(
        violation.sentence.contains("<77>") && violation.shrink.verified,
        "{violation:?}"
    );
}

//! Every kind of violation of a counter, with its sentence.

use crate::tests::script::{Line, assert_violation, history, is_legal};
use crate::{Model, Verdict, check};

const COUNTER: Model = Model::Counter;

fn assert_explained(script: &[Line], code: &str, sentence: &str) {
    assert_violation(COUNTER, script, code, sentence);
}

#[test]
fn an_acknowledged_addition_is_not_lost() {
    assert_explained(
        &[
            (0, "invoke", "add", "1"),
            (0, "ok", "add", "1"),
            (0, "invoke", "add", "4"),
            (0, "ok", "add", "4"),
            (0, "invoke", "read", "null"),
            (0, "ok", "read", "0"),
        ],
        "counter.missed-update",
        "At least 4 had been added to x when it returned 0.",
    );
    assert_explained(
        &[
            (0, "invoke", "add", "1"),
            (0, "ok", "add", "1"),
            (0, "invoke", "add", "2"),
            (0, "ok", "add", "2"),
            (0, "invoke", "read", "null"),
            (0, "ok", "read", "2"),
        ],
        "counter.impossible",
        "x returned 2 after 1 had been added, and no other additions make up the difference.",
    );
}

#[test]
fn an_addition_since_the_last_read_is_not_lost() {
    assert_explained(
        &[
            (0, "invoke", "inc", "null"),
            (0, "ok", "inc", "null"),
            (0, "invoke", "read", "null"),
            (0, "ok", "read", "1"),
            (1, "invoke", "inc", "null"),
            (1, "ok", "inc", "null"),
            (0, "invoke", "read", "null"),
            (0, "ok", "read", "1"),
        ],
        "counter.missed-update",
        "x was 1 and 1 was added, but then it returned 1.",
    );
}

#[test]
fn a_counter_never_exceeds_the_sum_of_its_additions() {
    assert_explained(
        &[
            (0, "invoke", "inc", "1"),
            (1, "invoke", "read", "null"),
            (1, "ok", "read", "2"),
            (2, "invoke", "inc", "1"),
        ],
        "counter.too-much",
        "A read of x returned 2, but at most 1 can have been added by then.",
    );
}

#[test]
fn a_counter_that_only_grows_never_goes_back() {
    assert_explained(
        &[
            (0, "invoke", "inc", "1"),
            (1, "invoke", "read", "null"),
            (1, "ok", "read", "1"),
            (1, "invoke", "read", "null"),
            (1, "ok", "read", "0"),
        ],
        "counter.going-back",
        "x returned 1 and, 1 ms later, 0.",
    );
}

#[test]
fn two_additions_never_return_the_same_value() {
    assert_explained(
        &[
            (0, "invoke", "inc", "1"),
            (1, "invoke", "inc", "1"),
            (0, "ok", "inc", "1"),
            (1, "ok", "inc", "1"),
        ],
        "counter.duplicate",
        "Two additions to x both returned 1.",
    );
}

#[test]
fn an_add_that_returns_its_argument_says_nothing_about_the_value() {
    let echo = [
        (0, "invoke", "add", "1"),
        (0, "ok", "add", "1"),
        (0, "invoke", "add", "1"),
        (0, "ok", "add", "1"),
    ];
    assert!(is_legal(COUNTER, &echo));
    let with_value = [(0, "invoke", "add", "2"), (0, "ok", "add", "4")];
    let all: Vec<Line> = echo.into_iter().chain(with_value).collect();
    assert!(
        !is_legal(COUNTER, &all),
        "one returns something else, so all responses are values"
    );
}

#[test]
fn a_value_that_no_additions_add_up_to_is_impossible() {
    assert_explained(
        &[
            (0, "invoke", "add", "2"),
            (1, "invoke", "add", "4"),
            (2, "invoke", "read", "null"),
            (2, "ok", "read", "3"),
        ],
        "counter.impossible",
        "A read of x returned 3, which no choice of the additions adds up to.",
    );
}

#[test]
fn a_long_counterexample_needs_no_search() {
    let mut text = String::new();
    for _ in 0..5_000 {
        text += r#"{"process":0,"type":"invoke","f":"inc","value":null}
{"process":0,"type":"ok","f":"inc","value":null}
"#;
    }
    text += r#"{"process":0,"type":"invoke","f":"read","value":null}
{"process":0,"type":"ok","f":"read","value":4998}
"#;
    let history = history::read_bytes(text.as_bytes()).unwrap();
    let analysis = check(&history, COUNTER).unwrap();
    assert_eq!(analysis.verdict, Verdict::Invalid);
    let violation = &analysis.violations[0];
    assert_eq!(
        (violation.core.len(), violation.shrink.minimal),
        (5_000, true),
        "4,999 additions and the read"
    );
    assert_eq!(
        violation.sentence,
        "At least 4999 had been added to the object when it returned 4998."
    );
}

#[test]
fn only_integers_can_be_added() {
    let script = [(0, "invoke", "add", "\"1\"")];
    let error = check(&history(&script), COUNTER).unwrap_err();
    assert!(error.to_string().contains("must be an integer"), "{error}");
}

#[test]
fn a_counter_that_does_not_exist_yet_is_0() {
    let script = [
        (0, "invoke", "read", "null"),
        (0, "ok", "read", "null"),
        (0, "invoke", "add", "6"),
        (0, "ok", "add", "6"),
        (0, "invoke", "read", "null"),
        (0, "ok", "read", "6"),
    ];
    assert!(is_legal(COUNTER, &script));
    let mut lost = script;
    lost[5].3 = "null";
    assert_explained(
        &lost,
        "counter.missed-update",
        "At least 6 had been added to x when it returned 0.",
    );
}

#[test]
fn a_non_numeric_response_is_rejected_at_its_completion_event() {
    let script = [(0, "invoke", "read", "null"), (0, "ok", "read", "\"six\"")];
    let error = check(&history(&script), COUNTER).unwrap_err();
    assert!(
        error
            .to_string()
            .starts_with("event 1: the response of a counter"),
        "{error}"
    );
    let script = [(0, "invoke", "add", "\"six\""), (0, "ok", "add", "null")];
    let error = check(&history(&script), COUNTER).unwrap_err();
    assert!(error.to_string().starts_with("event 0: the argument"), "{error}");
}

#[test]
fn a_lagging_counter_with_different_amounts_needs_no_search() {
    // An addition of unknown outcome hides the lag from the bounds that count from zero.
    let mut lines = vec![(9, "invoke", "add", 50)];
    let mut sum = 50;
    for number in 0..185 {
        let amount = number % 5 + 1;
        let read = if number < 100 { sum + amount } else { sum };
        sum += amount;
        lines.extend([
            (0, "invoke", "add", amount),
            (0, "ok", "add", amount),
            (1, "invoke", "read", read),
            (1, "ok", "read", read),
        ]);
    }
    let line = |(process, kind, f, value)| {
        format!(r#"{{"process":{process},"type":"{kind}","f":"{f}","value":{value}}}"#)
    };
    let text = Vec::from_iter(lines.into_iter().map(line)).join("\n");
    let analysis = check(&history::read_bytes(text.as_bytes()).unwrap(), COUNTER).unwrap();
    let violation = &analysis.violations[0];
    assert_eq!((analysis.stats.states, violation.shrink.verified), (0, true));
    assert_eq!(
        violation.reasons[1].sentence,
        "C must come before B: C returned 350, but A returned 350, and then B added 1."
    );
}

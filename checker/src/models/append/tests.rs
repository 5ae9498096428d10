//! Every kind of violation of an append list, with its sentence.

use crate::tests::script::{Line, assert_violation, history, is_legal, violation};
use crate::{CheckError, Model, check};

const APPEND: Model = Model::Append;

fn assert_explained(script: &[Line], code: &str, sentence: &str) {
    assert_violation(APPEND, script, code, sentence);
}

#[test]
fn two_reads_diverge_if_neither_list_is_a_prefix_of_the_other() {
    assert_explained(
        &[
            (0, "invoke", "append", "1"),
            (1, "invoke", "append", "2"),
            (2, "invoke", "read", "null"),
            (2, "ok", "read", "[1]"),
            (2, "invoke", "read", "null"),
            (2, "ok", "read", "[2,1]"),
        ],
        "append.diverging",
        "Two reads of x disagree on element 1: one returned 1, the other 2.",
    );
}

#[test]
fn an_element_that_was_never_appended_is_unexpected() {
    assert_explained(
        &[(0, "invoke", "read", "null"), (0, "ok", "read", "[7]")],
        "append.unexpected",
        "A read of x returned 7, which had not been appended.",
    );
}

#[test]
fn a_failed_append_is_never_read() {
    assert_explained(
        &[
            (0, "invoke", "append", "7"),
            (0, "fail", "append", "7"),
            (0, "invoke", "read", "null"),
            (0, "ok", "read", "[7]"),
        ],
        "append.aborted",
        "A read of x returned 7, whose append failed.",
    );
}

#[test]
fn an_element_that_was_appended_once_is_read_once() {
    assert_explained(
        &[
            (0, "invoke", "append", "7"),
            (0, "ok", "append", "7"),
            (0, "invoke", "read", "null"),
            (0, "ok", "read", "[7,7]"),
        ],
        "append.duplicated",
        "A read of x returned 7 twice, but it was appended once.",
    );
}

#[test]
fn a_read_that_misses_an_append_is_stale_only_if_a_later_read_returns_it() {
    let lost: Vec<Line> = vec![
        (0, "invoke", "append", "7"),
        (0, "ok", "append", "7"),
        (1, "invoke", "read", "null"),
        (1, "ok", "read", "null"),
    ];
    assert_explained(
        &lost,
        "append.missed-update",
        "The append of 7 to x was acknowledged, but no read returned it.",
    );
    let mut late = lost;
    late.extend([(1, "invoke", "read", "null"), (1, "ok", "read", "[7]")]);
    assert_explained(
        &late,
        "append.stale-read",
        "A read of x missed 7, whose append had completed 1 ms earlier.",
    );
}

#[test]
fn a_list_never_shrinks() {
    let script = [
        (0, "invoke", "append", "7"),
        (1, "invoke", "read", "null"),
        (1, "ok", "read", "[7]"),
        (1, "invoke", "read", "null"),
        (1, "ok", "read", "[]"),
    ];
    assert_explained(
        &script,
        "append.going-back",
        "A read of x returned 1 element; another, 1 ms later, only 0.",
    );
    let violation = violation(APPEND, &script);
    let [_, reason] = violation.reasons.as_slice() else {
        panic!("{violation:#?}");
    };
    assert!(
        reason.sentence.ends_with("B's list is a prefix of A's."),
        "{reason:?}"
    );
}

#[test]
fn elements_keep_the_order_of_their_appends() {
    assert_explained(
        &[
            (0, "invoke", "append", "1"),
            (0, "ok", "append", "1"),
            (0, "invoke", "append", "2"),
            (1, "invoke", "read", "null"),
            (0, "ok", "append", "2"),
            (1, "ok", "read", "[2,1]"),
        ],
        "append.order",
        "In x, 2 comes before 1, which was appended 1 ms earlier.",
    );
}

#[test]
#[ignore = "needs a long run"]
fn soak_thousands_of_unknown_outcomes_and_a_long_list_are_checked_quickly() {
    let mut text = String::new();
    let mut line = |process: u64, kind: &str, f: &str, value: &str| {
        text += &format!(r#"{{"process":{process},"type":"{kind}","f":"{f}","value":{value}}}"#);
        text.push('\n');
    };
    let all: Vec<String> = (0..1_500).map(|number| number.to_string()).collect();
    for number in 0..3_000 {
        line(10 + number, "invoke", "append", &number.to_string());
    }
    line(0, "invoke", "read", "null");
    line(0, "ok", "read", &format!("[{}]", all.join(",")));
    line(0, "invoke", "read", "null");
    line(0, "ok", "read", &format!("[{}]", all[..1_400].join(",")));
    let history = history::read_bytes(text.as_bytes()).unwrap();
    let analysis = check(&history, APPEND).unwrap();
    let violation = &analysis.violations[0];
    assert_eq!((violation.code, violation.core.len()), ("append.going-back", 2));
    assert!(violation.shrink.verified && violation.shrink.minimal);
    assert_eq!(analysis.census.unwrap().recovered.count, 1_500);
}

#[test]
fn appends_without_reads_are_legal_in_any_order() {
    assert!(is_legal(
        APPEND,
        &[
            (0, "invoke", "append", "1"),
            (1, "invoke", "append", "\"a\""),
            (0, "ok", "append", "1"),
            (1, "ok", "append", "null"),
        ]
    ));
}

#[test]
fn a_non_list_response_is_rejected_with_its_event() {
    let script = [(0, "invoke", "read", "null"), (0, "ok", "read", "5")];
    let error = check(&history(&script), APPEND).unwrap_err();
    assert!(matches!(error, CheckError::Malformed { event: 1, .. }));
    assert!(error.to_string().contains("array of its elements"), "{error}");
}

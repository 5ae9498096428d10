//! Every kind of violation of a set, with its sentence; legal histories that are hard to order; and
//! limits.

use crate::objects::check;
use crate::tests::script::{Line, assert_violation, history, is_legal, violation};
use crate::{Budget, CheckError, Limits, Model, Settings, Verdict, check};

const SET: Model = Model::Set;

fn assert_explained(script: &[Line], code: &str, sentence: &str) {
    assert_violation(SET, script, code, sentence);
}

#[test]
fn a_read_that_misses_an_add_is_stale_only_if_the_add_is_observed_later() {
    let lost: Vec<Line> = vec![
        (0, "invoke", "add", "7"),
        (0, "ok", "add", "7"),
        (1, "invoke", "read", "null"),
        (1, "ok", "read", "[]"),
    ];
    assert_explained(
        &lost,
        "set.missed-update",
        "The add of 7 to x was acknowledged, but no client ever saw it.",
    );
    let mut late = lost;
    late.extend([(1, "invoke", "contains", "7"), (1, "ok", "contains", "[7,true]")]);
    assert_explained(
        &late,
        "set.stale-read",
        "7 was added to x, but 1 ms later it was missing.",
    );
}

#[test]
fn a_removed_element_is_gone() {
    assert_explained(
        &[
            (0, "invoke", "add", "7"),
            (0, "ok", "add", "[7,true]"),
            (0, "invoke", "remove", "7"),
            (0, "ok", "remove", "[7,true]"),
            (1, "invoke", "contains", "7"),
            (1, "ok", "contains", "[7,true]"),
        ],
        "set.missed-update",
        "7 was removed from x, but 1 ms later it was still there.",
    );
}

#[test]
fn elements_without_a_successful_add_are_never_present() {
    let read = [(0, "invoke", "read", "null"), (0, "ok", "read", "[7]")];
    assert_explained(&read, "set.unexpected", "7 was in x but had not been added.");
    let failed: Vec<Line> = [(1, "invoke", "add", "7"), (1, "fail", "add", "7")]
        .into_iter()
        .chain(read)
        .collect();
    assert_explained(&failed, "set.aborted", "7 was in x although its add failed.");
    assert_explained(
        &[(0, "invoke", "contains", "7"), (0, "ok", "contains", "[7,true]")],
        "set.unexpected",
        "7 was in x but had not been added.",
    );
}

#[test]
fn a_read_returns_each_element_once() {
    assert_explained(
        &[
            (0, "invoke", "add", "7"),
            (0, "ok", "add", "7"),
            (0, "invoke", "read", "null"),
            (0, "ok", "read", "[7,7]"),
        ],
        "set.duplicated",
        "A read of x returned 7 twice.",
    );
}

#[test]
fn reads_of_a_growing_set_are_subsets_of_each_other() {
    let adds = [(0, "invoke", "add", "1"), (1, "invoke", "add", "2")];
    let one = [(2, "invoke", "read", "null"), (3, "invoke", "read", "null")];
    let both: Vec<Line> = adds
        .into_iter()
        .chain(one)
        .chain([(2, "ok", "read", "[1]"), (3, "ok", "read", "[2]")])
        .collect();
    assert_explained(
        &both,
        "set.diverging",
        "One read of x returned 1 but not 2, another 2 but not 1.",
    );
    let back: Vec<Line> = adds
        .into_iter()
        .chain([
            (2, "invoke", "read", "null"),
            (2, "ok", "read", "[2,1]"),
            (2, "invoke", "read", "null"),
            (2, "ok", "read", "[1]"),
        ])
        .collect();
    assert_explained(&back, "set.going-back", "2 was in x, but 1 ms later it was not.");
    let reasons = violation(SET, &back).reasons;
    assert!(reasons[1].sentence.ends_with("B did not find 2."), "{reasons:?}");
}

#[test]
fn a_read_may_fall_between_a_remove_and_a_concurrent_add() {
    // 1 is removed and 2 is added at the same time. One read returns neither, another both.
    let begin = [
        (0, "invoke", "add", "1"),
        (0, "ok", "add", "[1,true]"),
        (0, "invoke", "remove", "1"),
        (1, "invoke", "add", "2"),
        (2, "invoke", "read", "null"),
        (3, "invoke", "read", "null"),
    ];
    let end = [(0, "ok", "remove", "[1,true]"), (1, "ok", "add", "[2,true]")];
    let with = |one: &'static str, other: &'static str| -> Vec<Line> {
        let reads = [(2, "ok", "read", one), (3, "ok", "read", other)];
        begin.into_iter().chain(reads).chain(end).collect()
    };
    assert!(is_legal(SET, &with("[1]", "[]")));
    assert!(is_legal(SET, &with("[1,2]", "[2]")));
    assert!(!is_legal(SET, &with("[]", "[1,2]")));
}

#[test]
fn a_read_may_depend_on_an_element_that_another_read_needed() {
    // The read that returns only 2 comes before 3 is added; then the other read lacks only 1.
    let adds: [Line; 5] = [
        (0, "invoke", "add", "1"),
        (1, "invoke", "add", "2"),
        (2, "invoke", "add", "3"),
        (3, "invoke", "read", "null"),
        (4, "invoke", "read", "null"),
    ];
    let reads: [Line; 2] = [(3, "ok", "read", "[1,2,3]"), (4, "ok", "read", "[2]")];
    let done: [Line; 3] = [
        (0, "ok", "add", "1"),
        (1, "ok", "add", "2"),
        (2, "ok", "add", "3"),
    ];
    let wrong: [Line; 2] = [reads[0], (4, "ok", "read", "[2,4]")];
    assert!(is_legal(SET, &[&adds[..], &reads, &done].concat()));
    assert!(!is_legal(SET, &[&adds[..], &wrong, &done].concat()));
}

#[test]
fn a_repeated_add_may_bring_an_element_back_after_an_unknown_remove() {
    // The remove has an unknown outcome. A call observed the element as absent, and only the last add
    // explains its return.
    let of = |f: &'static str, out: &'static str, and_in: &'static str| {
        let argument = if f == "read" { "null" } else { "1" };
        let script: [Line<'static>; 9] = [
            (0, "invoke", "add", "1"),
            (0, "ok", "add", "1"),
            (1, "invoke", "remove", "1"),
            (2, "invoke", f, argument),
            (0, "invoke", "add", "1"),
            (0, "ok", "add", "1"),
            (2, "ok", f, out),
            (2, "invoke", f, argument),
            (2, "ok", f, and_in),
        ];
        script
    };
    assert!(is_legal(SET, &of("contains", "[1,false]", "[1,true]")));
    assert!(is_legal(SET, &of("read", "[]", "[1]")));
    let mut unseen = of("contains", "[1,false]", "[1,true]");
    unseen[2].2 = "contains";
    assert!(!is_legal(SET, &unseen));
}

#[test]
fn thousands_of_unknown_outcomes_are_checked_quickly() {
    let mut text = String::new();
    let mut line = |process: u64, kind: &str, f: &str, value: &str| {
        text += &format!(r#"{{"process":{process},"type":"{kind}","f":"{f}","value":{value}}}"#);
        text.push('\n');
    };
    for number in 0..1_000 {
        line(10 + 2 * number, "invoke", "add", &number.to_string());
        line(11 + 2 * number, "invoke", "remove", &number.to_string());
    }
    for size in [500, 800, 300] {
        let all: Vec<String> = (0..size).map(|number| number.to_string()).collect();
        line(0, "invoke", "read", "null");
        line(0, "ok", "read", &format!("[{}]", all.join(",")));
    }
    line(0, "invoke", "contains", "999");
    line(0, "ok", "contains", "[999,true]");
    let history = history::read_bytes(text.as_bytes()).unwrap();
    assert_eq!(check(&history, SET).unwrap().verdict, Verdict::Valid);
    // Each element is removed at most once, so one that came back is a contradiction.
    text += r#"{"process":0,"type":"invoke","f":"contains","value":400}
{"process":0,"type":"ok","f":"contains","value":[400,true]}
"#;
    let history = history::read_bytes(text.as_bytes()).unwrap();
    let analysis = check(&history, SET).unwrap();
    let violation = &analysis.violations[0];
    assert!(
        violation.shrink.verified && violation.shrink.minimal,
        "{violation:#?}"
    );
    assert_eq!(violation.core.len(), 3, "present, absent and present again");
}

#[test]
fn the_memory_limit_holds_on_a_large_set() {
    let mut text = String::new();
    for number in 0..20_000 {
        text += &format!(r#"{{"process":0,"type":"invoke","f":"add","value":{number}}}"#);
        text.push('\n');
        text += &format!(r#"{{"process":0,"type":"ok","f":"add","value":{number}}}"#);
        text.push('\n');
    }
    text += r#"{"process":0,"type":"invoke","f":"read","value":null}
{"process":0,"type":"ok","f":"read","value":[]}
"#;
    let history = history::read_bytes(text.as_bytes()).unwrap();
    let options = Settings {
        limits: Limits {
            time: None,
            memory_bytes: Some(100_000),
        },
        ..Settings::default()
    };
    let analysis = SET.check(&history, &options).unwrap();
    assert_eq!(analysis.verdict, Verdict::Unknown);
    assert!(analysis.stats.peak_bytes > 100_000);
}

#[test]
fn malformed_responses_are_rejected() {
    let script = [(0, "invoke", "contains", "7"), (0, "ok", "contains", "true")];
    let error = check(&history(&script), SET).unwrap_err();
    assert!(matches!(error, CheckError::Malformed { event: 1, .. }));
    let script = [(0, "invoke", "add", "7"), (0, "ok", "add", "[8,true]")];
    assert!(check(&history(&script), SET).is_err());
}

/// A history of `count` calls that are all pending at one time, and took effect in a random order.
fn concurrent_history(count: u64) -> history::History {
    use rand::{RngExt, SeedableRng, seq::SliceRandom};
    let mut rng = rand_chacha::ChaCha8Rng::seed_from_u64(5);
    let functions = ["add", "add", "remove", "contains", "read"];
    let ops = (0..count).map(|process| {
        let f = functions[rng.random_range(0..functions.len())];
        (process, f, rng.random_range(0..5))
    });
    let mut ops: Vec<(u64, &str, u64)> = ops.collect();
    let event = |kind: &str, (process, f, _): (u64, &str, u64), value: serde_json::Value| {
        serde_json::json!({"process": process, "type": kind, "f": f, "value": value}).to_string()
    };
    let argument = |(_, f, element): (u64, &str, u64)| match f {
        "read" => serde_json::Value::Null,
        _ => element.into(),
    };
    let mut lines: Vec<String> = ops.iter().map(|op| event("invoke", *op, argument(*op))).collect();
    ops.shuffle(&mut rng);
    let mut elements = std::collections::BTreeSet::new();
    let responses = ops.iter().map(|op| {
        let response = match op.1 {
            "add" | "remove" => {
                match op.1 {
                    "add" => elements.insert(op.2),
                    _ => elements.remove(&op.2),
                };
                op.2.into()
            }
            "contains" => serde_json::json!([op.2, elements.contains(&op.2)]),
            _ => serde_json::json!(elements),
        };
        event("ok", *op, response)
    });
    let mut responses: Vec<String> = responses.collect();
    responses.shuffle(&mut rng);
    lines.extend(responses);
    history::read_bytes(lines.join("\n").as_bytes()).unwrap()
}

#[test]
#[ignore = "needs a long run"]
fn soak_the_memory_limit_holds_while_many_pending_calls_are_tried() {
    const MEMORY_BYTES: usize = 8 << 20;
    let limits = Limits {
        time: None,
        memory_bytes: Some(MEMORY_BYTES),
    };
    // The search takes exponential time.
    let budget = Budget::new(&limits).with_step_limit(500_000);
    let history = concurrent_history(100);
    let check = check::boxed(&history, super::Set::new(&history, &Settings::default()).unwrap());
    let operations: Vec<u32> = (0..100).collect();
    assert_eq!(check.legal_order(&operations, &budget), Ok(None));
    let peak = budget.peak_bytes();
    assert!(peak < MEMORY_BYTES * 5 / 4, "{peak}");
}

#[test]
fn a_lost_element_is_named_among_thousands_of_adds() {
    let event = |process: u32, kind: &str, f: &str, value: &str| {
        format!("{{\"process\":{process},\"type\":\"{kind}\",\"f\":\"{f}\",\"value\":{value}}}\n")
    };
    let mut lines = String::new();
    for element in 0..3000 {
        let (outcome, value) = (
            if element % 100 == 0 { "info" } else { "ok" },
            element.to_string(),
        );
        lines += &(event(element, "invoke", "add", &value) + &event(element, outcome, "add", &value));
    }
    let all = format!("{:?}", Vec::from_iter((0..3000).filter(|element| *element != 77)));
    lines += &(event(1, "invoke", "read", "null") + &event(1, "ok", "read", &all));
    let history = history::read_bytes(lines.as_bytes()).unwrap();
    for model in [SET, Model::EventualSet] {
        let analysis = model.check(&history, &Settings::default()).unwrap();
        let violation = &analysis.violations[0];
        assert!(
            violation.sentence.contains("add of 77 "),
            "{}",
            violation.sentence
        );
        assert!(
            violation.core.len() == 2 && violation.shrink.checks < 10,
            "{:?}",
            violation.shrink
        );
    }
}

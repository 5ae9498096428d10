//! Marks are removed from every text of a violation.

use super::*;
use crate::{Model, Violation, check};

#[test]
fn a_value_is_marked_but_an_equal_client_number_is_not() {
    let marked = format!(
        "Client 9 read {} from x, so {} is old.",
        value("9"),
        operation(Label::new(1))
    );
    let (sentence, spans) = split(&marked);
    assert_eq!(sentence, "Client 9 read 9 from x, so B is old.");
    let parts: Vec<(&str, SpanKind)> = spans.iter().map(|span| (span.text.as_str(), span.kind)).collect();
    assert_eq!(
        parts,
        [
            ("Client 9 read ", SpanKind::Text),
            ("9", SpanKind::Value),
            (" from x, so ", SpanKind::Text),
            ("B", SpanKind::Operation),
            (" is old.", SpanKind::Text),
        ]
    );
}

#[test]
fn a_sentence_without_marks_is_one_part() {
    let (sentence, spans) = split("Nothing was lost.");
    assert_eq!((sentence.as_str(), spans.len()), ("Nothing was lost.", 1));
    assert!(split("").1.is_empty());
}

#[test]
fn words_are_not_marked_as_values() {
    for words in ["ok", "no token"] {
        assert_eq!(response(words), words);
    }
    for shown in ["4", "null", "\"ok\""] {
        assert_eq!(response(shown), value(shown));
        assert_eq!(response(&value(shown)), value(shown));
    }
}

/// Illegal histories of most models: the operations `function input output`, one after the other.
/// Some values contain control characters.
const ILLEGAL: [(Model, &[&str]); 20] = [
    (Model::Decree, &["propose 1 1", "propose 2 2"]),
    (
        Model::CasRegister,
        &[r#"write "\u0002" "\u0002""#, "write 2 2", r#"read null "\u0002""#],
    ),
    (
        Model::MultiRegister,
        &[
            r#"txn [["write","x",1]] [["write","x",1]]"#,
            r#"txn [["read","x",null]] [["read","x",null]]"#,
        ],
    ),
    (
        Model::AppendString,
        &[r#"put "\u0003" "\u0003""#, r#"get null """#],
    ),
    (Model::Append, &["append 1 1", "read null []"]),
    (Model::Set, &["add 1 1", "read null []"]),
    (Model::Counter, &["add 1 1", "read null 0"]),
    (Model::UniqueIds, &["generate null 1", "generate null 1"]),
    (Model::EventualSet, &["add 1 1", "read null []"]),
    (Model::EventualCounter, &["add 1 1", "read null 0"]),
    (Model::Queue, &["enqueue 1 1", "dequeue null null"]),
    (Model::PriorityQueue, &["insert 1 1", "delete-min null null"]),
    (Model::Stack, &["push 1 1", "pop null null"]),
    (Model::Mutex, &["acquire null null", "acquire null null"]),
    (Model::Echo, &[r#"echo "\u0005" "\u0002""#]),
    (
        Model::Kafka,
        &[
            r#"send [["send","x",5]] [["send","x",[0,5]]]"#,
            r#"poll [["poll"]] [["poll",{}]]"#,
        ],
    ),
    (Model::TotalQueue, &["dequeue null 1"]),
    (Model::ReadCommitted, &[r#"txn [["r","x",null]] [["r","x",1]]"#]),
    (
        Model::ListAppend,
        &[
            r#"txn [["append","\u0002","\u0003"]] [["append","\u0002","\u0003"]]"#,
            r#"txn [["r","\u0002",null]] [["r","\u0002",[]]]"#,
        ],
    ),
    (
        Model::Bank,
        &[r#"read null {"\u0002":5}"#, r#"read null {"\u0002":4}"#],
    ),
];

/// The violations of an illegal history.
fn violations(model: Model, operations: &[&str]) -> Vec<Violation> {
    let mut lines = String::new();
    for operation in operations {
        let words: Vec<&str> = operation.split(' ').collect();
        let [f, input, output] = words.as_slice() else {
            panic!("{operation}");
        };
        for (kind, value) in [("invoke", input), ("ok", output)] {
            lines += &format!(r#"{{"process":0,"type":"{kind}","f":"{f}","value":{value}}}"#);
            lines.push('\n');
        }
    }
    let history = history::read_bytes(lines.as_bytes()).unwrap();
    check(&history, model).unwrap().violations
}

/// Every text of a violation.
fn texts(violation: &Violation) -> Vec<&str> {
    let frontier = violation.frontier.iter();
    let states = frontier
        .clone()
        .flat_map(|frontier| frontier.states.iter().flatten());
    let next = frontier.flat_map(|frontier| &frontier.next);
    let orders = violation.orders.iter().chain(next);
    let order_texts =
        orders.flat_map(|order| [Some(&order.sentence), order.must.as_ref(), order.was.as_ref()]);
    let reason_texts = violation
        .reasons
        .iter()
        .flat_map(|reason| [&reason.sentence, &reason.short]);
    [&violation.sentence]
        .into_iter()
        .chain(&violation.detail)
        .chain(&violation.rule)
        .chain(states)
        .chain(order_texts.flatten())
        .chain(reason_texts)
        .map(String::as_str)
        .collect()
}

#[test]
fn no_text_of_a_violation_contains_a_control_character() {
    for (model, operations) in ILLEGAL {
        let violations = violations(model, operations);
        assert!(!violations.is_empty(), "{model:?}");
        for violation in &violations {
            for text in texts(violation) {
                assert!(!text.contains(char::is_control), "{model:?}: {text:?}");
            }
        }
    }
}

#[test]
fn the_spans_of_a_violation_are_its_sentences() {
    let joined = |spans: &[Span]| -> String { spans.iter().map(|span| span.text.as_str()).collect() };
    for (model, operations) in ILLEGAL {
        for violation in violations(model, operations) {
            assert_eq!(joined(&violation.spans), violation.sentence, "{model:?}");
            for reason in &violation.reasons {
                assert_eq!(joined(&reason.spans), reason.sentence, "{model:?}");
            }
            for order in &violation.orders {
                assert_eq!(joined(&order.spans), order.sentence, "{model:?}");
            }
        }
    }
}

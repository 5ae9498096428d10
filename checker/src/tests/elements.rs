//! Element summaries of fixed histories.

use crate::{Model, check};
use history::{History, read_bytes};

/// A history of events `process type f value`, a millisecond apart.
fn history(script: &[(u64, &str, &str, &str)]) -> History {
    let mut text = String::new();
    for (time, (process, kind, f, value)) in script.iter().enumerate() {
        let time = time * 1_000_000;
        text +=
            &format!(r#"{{"process":{process},"type":"{kind}","f":"{f}","value":{value},"time":{time}}}"#);
        text.push('\n');
    }
    read_bytes(text.as_bytes()).unwrap()
}

fn names(named: &crate::elements::Named) -> Vec<&str> {
    assert_eq!(named.count, named.some.len());
    named
        .some
        .iter()
        .map(|element| element.element.as_str())
        .collect()
}

#[test]
fn set_elements_are_classified_and_counted() {
    let history = history(&[
        (0, "invoke", "add", "1"),
        (0, "ok", "add", "1"),
        (0, "invoke", "add", "2"),
        (0, "ok", "add", "2"),
        (0, "invoke", "add", "3"),
        (0, "fail", "add", "3"),
        (1, "invoke", "add", "4"),
        (1, "info", "add", "4"),
        (2, "invoke", "add", "5"),
        (2, "info", "add", "5"),
        (0, "invoke", "read", "null"),
        (0, "ok", "read", "[2]"),
        (0, "invoke", "add", "6"),
        (0, "ok", "add", "6"),
        (0, "invoke", "read", "null"),
        (0, "ok", "read", "[1,3,4,6,9,9]"),
        (0, "invoke", "add", "7"),
        (0, "ok", "add", "7"),
    ]);
    let analysis = check(&history, Model::Set).unwrap();
    let summary = analysis.census.unwrap();
    assert_eq!(
        (
            summary.attempts,
            summary.acknowledged,
            summary.failed,
            summary.unknown
        ),
        (7, 4, 1, 2)
    );
    assert_eq!(names(&summary.lost), ["2"]);
    assert_eq!(names(&summary.stale), ["1"]);
    assert_eq!(names(&summary.unexpected), ["3", "9"]);
    assert_eq!(names(&summary.recovered), ["4"]);
    assert_eq!(names(&summary.never_read), ["7"]);
    assert_eq!(summary.stable, 3, "1, 4 and 6");
    assert_eq!(
        summary.stale_for.unwrap().max_ns,
        9_000_000,
        "from 1 ms until the read at 10 ms"
    );
    assert_eq!(
        summary.lost_after.unwrap().max_ns,
        7_000_000,
        "from 3 ms until the read at 10 ms"
    );
    assert_eq!(
        summary.sentence(),
        "Of 4 acknowledged elements: 1 lost (2), 2 unexpected (3, 9), 1 stale for a while (1), 1 never read (7)."
    );
}

#[test]
fn a_removed_element_is_not_lost() {
    let history = history(&[
        (0, "invoke", "add", "1"),
        (0, "ok", "add", "[1,true]"),
        (0, "invoke", "remove", "1"),
        (0, "ok", "remove", "[1,true]"),
        (0, "invoke", "contains", "1"),
        (0, "ok", "contains", "[1,false]"),
    ]);
    let analysis = check(&history, Model::Set).unwrap();
    assert_eq!(analysis.verdict, crate::Verdict::Valid);
    let summary = analysis.census.unwrap();
    assert_eq!((summary.lost.count, summary.removed, summary.stable), (0, 1, 0));
    assert_eq!(
        summary.sentence(),
        "Of 1 acknowledged elements none was lost, duplicated, stale or unexpected."
    );
}

#[test]
fn a_list_reports_duplicates() {
    let history = history(&[
        (0, "invoke", "append", "1"),
        (0, "ok", "append", "1"),
        (0, "invoke", "append", "2"),
        (0, "ok", "append", "2"),
        (0, "invoke", "read", "null"),
        (0, "ok", "read", "[1,1]"),
    ]);
    let summary = check(&history, Model::Append).unwrap().census.unwrap();
    assert_eq!(names(&summary.duplicated), ["1"]);
    assert_eq!(names(&summary.lost), ["2"]);
}

#[test]
fn a_register_has_no_summary() {
    let history = history(&[(0, "invoke", "write", "1"), (0, "ok", "write", "1")]);
    assert_eq!(check(&history, Model::CasRegister).unwrap().census, None);
}

#[test]
fn an_element_is_lost_if_the_queue_is_found_empty_later() {
    let lines = [
        (0, "invoke", "enqueue", "1"),
        (0, "ok", "enqueue", "1"),
        (0, "invoke", "enqueue", "2"),
        (0, "ok", "enqueue", "2"),
        (0, "invoke", "enqueue", "3"),
        (0, "ok", "enqueue", "3"),
        (0, "invoke", "dequeue", "null"),
        (0, "ok", "dequeue", "2"),
        (0, "invoke", "dequeue", "null"),
        (0, "ok", "dequeue", "2"),
        (0, "invoke", "dequeue", "null"),
        (0, "ok", "dequeue", "9"),
        (0, "invoke", "dequeue", "null"),
        (0, "ok", "dequeue", "null"),
        (0, "invoke", "enqueue", "4"),
        (0, "ok", "enqueue", "4"),
    ];
    let summary = check(&history(&lines), Model::Queue).unwrap().census.unwrap();
    assert_eq!(names(&summary.lost), ["1", "3"]);
    assert_eq!(names(&summary.duplicated), ["2"]);
    assert_eq!(names(&summary.unexpected), ["9"]);
    assert_eq!(names(&summary.never_read), ["4"]);
    assert_eq!((summary.stable, summary.stale.count), (1, 0));
    assert_eq!(
        summary.sentence(),
        "Of 4 acknowledged elements: 2 lost (1, 3), 1 duplicated (2), 1 unexpected (9), 1 never read (4)."
    );
    assert_eq!((summary.unaccounted.count, summary.unknown_removals), (0, 0));
    // A removal with unknown outcome may have taken one of them, but not more.
    let unknown = [(1, "invoke", "dequeue", "null"), (1, "info", "dequeue", "null")];
    let lines: Vec<_> = unknown.into_iter().chain(lines).collect();
    let summary = check(&history(&lines), Model::Queue).unwrap().census.unwrap();
    assert_eq!((summary.lost.count, summary.removed), (1, 1));
    assert_eq!(
        (names(&summary.unaccounted), summary.unknown_removals),
        (vec!["1"], 1)
    );
}

#[test]
fn an_element_is_unaccounted_only_if_the_queue_was_found_empty() {
    let summary = |end: &[(u64, &str, &str, &str)]| {
        let lines = [
            (0, "invoke", "enqueue", "1"),
            (0, "ok", "enqueue", "1"),
            (1, "invoke", "dequeue", "null"),
            (1, "info", "dequeue", "null"),
        ];
        let history = history(&[&lines[..], end].concat());
        check(&history, Model::Queue).unwrap().census.unwrap()
    };
    let open = summary(&[]);
    assert_eq!((names(&open.never_read), open.removed), (vec!["1"], 0));
    let empty = summary(&[(2, "invoke", "dequeue", "null"), (2, "ok", "dequeue", "null")]);
    assert_eq!((names(&empty.unaccounted), empty.removed), (vec!["1"], 1));
}

#[test]
fn an_element_that_may_have_been_removed_is_counted() {
    let history = history(&[
        (0, "invoke", "add", "1"),
        (0, "ok", "add", "1"),
        (1, "invoke", "remove", "1"),
        (1, "info", "remove", "1"),
        (0, "invoke", "read", "null"),
        (0, "ok", "read", "[]"),
    ]);
    let analysis = check(&history, Model::Set).unwrap();
    assert_eq!(analysis.verdict, crate::Verdict::Valid);
    let summary = analysis.census.unwrap();
    assert_eq!((names(&summary.unaccounted), summary.lost.count), (vec!["1"], 0));
    assert_eq!(
        summary.sentence(),
        "Of 1 acknowledged elements: 1 gone, perhaps by a removal of unknown outcome (1)."
    );
}

#[test]
fn additions_to_a_counter_are_counted() {
    let lines = |last: &'static str| {
        [
            (0, "invoke", "add", "1"),
            (0, "ok", "add", "1"),
            (0, "invoke", "add", "1"),
            (0, "ok", "add", "1"),
            (1, "invoke", "add", "1"),
            (1, "info", "add", "1"),
            (0, "invoke", "read", "null"),
            (0, "ok", "read", "1"),
            (0, "invoke", "read", "null"),
            (0, "ok", "read", last),
        ]
    };
    let summary = |last| {
        check(&history(&lines(last)), Model::Counter)
            .unwrap()
            .census
            .unwrap()
    };
    assert_eq!((summary("3").stale.count, summary("3").lost.count), (1, 0));
    assert_eq!((summary("0").lost.count, summary("0").stale.count), (2, 0));
    assert_eq!(summary("5").duplicated.count, 2);
    assert_eq!((summary("3").duplicated.count, summary("3").unknown), (0, 1));
    assert_eq!((summary("2").hidden, summary("3").hidden), (1, 0));
    assert!(
        summary("1").sentence().contains("1 lost (the counter: 1 of 2)"),
        "{}",
        summary("1").sentence()
    );
}

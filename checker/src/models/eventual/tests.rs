//! Tests of the final-read checks for eventually consistent sets and counters.

use crate::{Model, Verdict, check};
use history::History;

/// One event per line: `process type f value`. The time is the line's number.
fn history(lines: &[&str]) -> History {
    let events = lines.iter().enumerate().map(|(time, line)| {
        let parts: Vec<&str> = line.splitn(4, ' ').collect();
        let [process, kind, f, value] = parts.as_slice() else {
            panic!("{line}");
        };
        format!(r#"{{"index":{time},"time":{time},"process":{process},"type":"{kind}","f":"{f}","key":1,"value":{value}}}"#)
    });
    let text = events.collect::<Vec<_>>().join("\n");
    history::read_bytes(text.as_bytes()).unwrap()
}

fn verdict(model: Model, lines: &[&str]) -> Verdict {
    check(&history(lines), model).unwrap().verdict
}

const ADDED: [&str; 6] = [
    "0 invoke add 1",
    "0 ok add 1",
    "1 invoke add 2",
    "1 info add null",
    "2 invoke add 4",
    "2 fail add null",
];

fn with_reads(reads: &[&str]) -> Vec<String> {
    let reads = reads
        .iter()
        .flat_map(|value| ["5 invoke read null".to_owned(), format!("5 ok read {value}")]);
    ADDED.iter().map(|line| (*line).to_owned()).chain(reads).collect()
}

fn verdict_with_reads(model: Model, reads: &[&str]) -> Verdict {
    let lines = with_reads(reads);
    verdict(model, &lines.iter().map(String::as_str).collect::<Vec<_>>())
}

#[test]
fn a_final_read_of_a_set_returns_all_acknowledged_elements() {
    for reads in [&["[1]"][..], &["[2,1]"], &["[1,2]", "[1]"]] {
        assert_eq!(
            verdict_with_reads(Model::EventualSet, reads),
            Verdict::Valid,
            "{reads:?}"
        );
    }
    for lost in ["[]", "[2]"] {
        assert_eq!(
            verdict_with_reads(Model::EventualSet, &["[1]", lost]),
            Verdict::Invalid,
            "{lost}"
        );
    }
}

#[test]
fn a_missing_element_is_explained_by_the_final_read() {
    let lines = with_reads(&["[1]", "[2]"]);
    let history = history(&lines.iter().map(String::as_str).collect::<Vec<_>>());
    let analysis = check(&history, Model::EventualSet).unwrap();
    let found: Vec<(&str, &str)> = analysis
        .violations
        .iter()
        .map(|violation| (violation.code, violation.sentence.as_str()))
        .collect();
    let sentence = "The add of 1 was acknowledged, but at the end a read did not return it.";
    assert_eq!(found, [("eventual-set.missing", sentence)]);
}

#[test]
fn a_final_read_of_a_set_returns_no_unexpected_elements_or_duplicates() {
    for unexpected in ["[1,4]", "[1,9]", "[1,1]"] {
        assert_eq!(
            verdict_with_reads(Model::EventualSet, &[unexpected]),
            Verdict::Invalid,
            "{unexpected}"
        );
    }
}

#[test]
fn reads_before_the_end_do_not_matter() {
    let lines = ["3 invoke read null", "3 ok read []"].into_iter();
    let early: Vec<&str> = ADDED[..2]
        .iter()
        .copied()
        .chain(lines)
        .chain(ADDED[2..].iter().copied())
        .collect();
    assert_eq!(verdict(Model::EventualSet, &early), Verdict::Valid);
    assert_eq!(
        verdict(Model::Set, &early),
        Verdict::Invalid,
        "they matter for a linearizable set"
    );
}

#[test]
fn an_unfinished_run_has_no_final_reads() {
    let run = r#"{"index":0,"time":0,"process":"harness","type":"info","f":"phase","value":"run"}"#;
    let text = |phase: &str| {
        let mut lines = vec![run.replace("run", phase)];
        lines.push(
            r#"{"index":1,"time":1,"process":0,"type":"invoke","f":"read","key":1,"value":null}"#.to_owned(),
        );
        lines
            .push(r#"{"index":2,"time":2,"process":0,"type":"ok","f":"read","key":1,"value":[]}"#.to_owned());
        lines.join("\n")
    };
    let finals = |phase| super::final_reads(&history::read_bytes(text(phase).as_bytes()).unwrap()).len();
    assert_eq!((finals("run"), finals("final")), (0, 1));
}

#[test]
fn a_final_read_of_a_counter_is_a_possible_sum() {
    for reads in [&["1"][..], &["3"], &["3", "1"]] {
        assert_eq!(
            verdict_with_reads(Model::EventualCounter, reads),
            Verdict::Valid,
            "{reads:?}"
        );
    }
    for wrong in ["0", "2", "4", "5", "-1"] {
        assert_eq!(
            verdict_with_reads(Model::EventualCounter, &[wrong]),
            Verdict::Invalid,
            "{wrong}"
        );
    }
}

#[test]
fn a_violation_names_the_read_and_is_verified() {
    let lines = with_reads(&["[1]", "[2]"]);
    let history = history(&lines.iter().map(String::as_str).collect::<Vec<_>>());
    let analysis = check(&history, Model::EventualSet).unwrap();
    let violation = &analysis.violations[0];
    assert!(violation.shrink.verified, "{violation:?}");
    let numbers: Vec<u32> = violation.core.iter().map(|member| member.operation).collect();
    assert_eq!(numbers, [0, 4], "the addition, and the read that misses it");
    assert!(violation.still.promises.is_empty());
    assert_eq!(analysis.census.unwrap().acknowledged, 1);
}

#[test]
fn an_impossible_sum_is_reported_with_its_bounds() {
    let lines = with_reads(&["1", "0"]);
    let history = history(&lines.iter().map(String::as_str).collect::<Vec<_>>());
    let analysis = check(&history, Model::EventualCounter).unwrap();
    let violation = &analysis.violations[0];
    assert_eq!(
        violation.sentence,
        "At the end the counter was 0, but had to be 1 to 3."
    );
    assert_eq!(violation.core[0].operation, 4, "the second read");
    assert_eq!((analysis.keys.invalid, analysis.keys.total), (1, 1));
    let proof =
        Model::EventualCounter.counterexample_events(&history, &crate::Settings::default(), violation);
    assert!(proof.is_ok_and(|events| !events.is_empty()));
}

/// A history without phases, with events as (time in nanoseconds, line).
fn at(lines: &[(u64, &str)]) -> History {
    let events = lines.iter().map(|(time, line)| {
        let parts: Vec<&str> = line.splitn(4, ' ').collect();
        let [process, kind, f, value] = parts.as_slice() else {
            panic!("{line}");
        };
        format!(r#"{{"time":{time},"process":{process},"type":"{kind}","f":"{f}","value":{value}}}"#)
    });
    history::read_bytes(events.collect::<Vec<_>>().join("\n").as_bytes()).unwrap()
}

const SECOND: u64 = 1_000_000_000;

#[test]
fn reads_before_the_pause_are_not_final() {
    let lines = |pause: u64| {
        [
            (SECOND, "0 invoke add 3"),
            (SECOND + 1, "0 ok add 3"),
            (SECOND + 2, "1 invoke read null"),
            (SECOND + 3, "1 ok read 0"),
            (SECOND + 4 + pause, "2 invoke read null"),
            (SECOND + 5 + pause, "2 ok read 3"),
        ]
    };
    let verdict = |pause| check(&at(&lines(pause)), Model::EventualCounter).unwrap().verdict;
    assert_eq!(verdict(10 * SECOND), Verdict::Valid);
    assert_eq!(
        verdict(0),
        Verdict::Invalid,
        "without a pause, the last read of each process counts"
    );
}

#[test]
fn without_times_the_order_of_events_determines_the_final_reads() {
    let lines = |last: &'static str| {
        [
            (0, "0 invoke add 3"),
            (0, "0 ok add 3"),
            (0, "1 invoke read null"),
            (0, "1 ok read 0"),
            (0, "0 invoke add 2"),
            (0, "0 ok add 2"),
            (0, "1 invoke read null"),
            (0, last),
        ]
    };
    let verdict = |last| check(&at(&lines(last)), Model::EventualCounter).unwrap().verdict;
    assert_eq!(verdict("1 ok read 5"), Verdict::Valid);
    assert_eq!(verdict("1 ok read 3"), Verdict::Invalid);
}

#[test]
fn only_the_last_read_of_a_process_counts() {
    let mut lines = vec![
        (1, "0 invoke add 3"),
        (2, "0 ok add 3"),
        (3, "1 invoke read null"),
        (4, "1 ok read []"),
    ];
    assert_eq!(
        check(&at(&lines), Model::EventualSet).unwrap().verdict,
        Verdict::Invalid
    );
    lines.extend([(5, "1 invoke read null"), (6, "1 ok read [3]")]);
    assert_eq!(
        check(&at(&lines), Model::EventualSet).unwrap().verdict,
        Verdict::Valid
    );
}

#[test]
fn a_broadcast_adds_to_the_set() {
    let history = |last: &'static str| {
        at(&[
            (1, "0 invoke broadcast 7"),
            (2, "0 ok broadcast null"),
            (3, "0 invoke add 8"),
            (4, "0 ok add 8"),
            (5, "1 invoke read null"),
            (6, last),
        ])
    };
    let analysis = |last| check(&history(last), Model::EventualSet).unwrap();
    assert_eq!(analysis("1 ok read [7,8]").verdict, Verdict::Valid);
    let lost = analysis("1 ok read [8]");
    assert_eq!(
        lost.violations[0].sentence,
        "The broadcast of 7 was acknowledged, but at the end a read did not return it."
    );
    assert_eq!(lost.census.unwrap().acknowledged, 2);
}

#[test]
fn nodes_agree_on_an_update_of_unknown_outcome_in_the_end() {
    let lines = |f: &str, reads: [&str; 2], last: u64| {
        let mut lines = String::new();
        let mut event = |time: u64, process: u64, kind: &str, f: &str, value: &str, node: &str| {
            let time = time * SECOND;
            lines += &format!(
                r#"{{"time":{time},"process":{process},"type":"{kind}","f":"{f}","value":{value},"node":"{node}"}}"#
            );
            lines.push('\n');
        };
        event(1, 0, "invoke", f, "7", "n2");
        event(2, 0, "info", f, "7", "n2");
        for (process, (node, read)) in (1..).zip([("n2", reads[0]), ("n1", reads[1])]) {
            event(last + process, process, "invoke", "read", "null", node);
            event(last + process, process, "ok", "read", read, node);
        }
        history::read_bytes(lines.as_bytes()).unwrap()
    };
    let sentence = |model, f, reads, last| {
        let analysis = check(&lines(f, reads, last), model).unwrap();
        assert_eq!(
            analysis.verdict == Verdict::Invalid,
            analysis.violations.len() == 1
        );
        let violation = analysis.violations.into_iter().next();
        violation.map(|violation| violation.sentence)
    };
    let disagree = |nodes: [&str; 2]| {
        let [one, other] = nodes;
        Some(format!(
            "The final reads disagree: {one} returned 7, but {other} did not."
        ))
    };
    let set = |reads, last| sentence(Model::EventualSet, "broadcast", reads, last);
    assert_eq!(set(["[7]", "[7]"], 30), None);
    assert_eq!(set(["[]", "[]"], 30), None);
    assert_eq!(set(["[7]", "[]"], 30), disagree(["n2", "n1"]));
    assert_eq!(set(["[]", "[7]"], 30), disagree(["n1", "n2"]));
    assert_eq!(
        set(["[]", "[7]"], 3),
        None,
        "it may have taken effect between the reads"
    );
    let counter = |reads, last| sentence(Model::EventualCounter, "add", reads, last);
    assert_eq!(counter(["7", "7"], 30), None);
    let differing = "Nodes diverged permanently: in the end, n2 returned 7, and n1 returned 0.";
    assert_eq!(counter(["7", "0"], 30).as_deref(), Some(differing));
    assert_eq!(counter(["0", "7"], 3), None);
    assert_eq!(counter(["null", "0"], 30), None, "null counts as 0");
}

#[test]
fn dec_subtracts_and_the_default_amount_is_1() {
    let lines = |last: &'static str| {
        [
            (1, "0 invoke inc 20"),
            (2, "0 ok inc 20"),
            (3, "0 invoke dec 8"),
            (4, "0 ok dec 8"),
            (5, "0 invoke inc null"),
            (6, "0 ok inc null"),
            (7, "1 invoke read null"),
            (8, last),
        ]
    };
    let verdict = |last| check(&at(&lines(last)), Model::EventualCounter).unwrap().verdict;
    assert_eq!(verdict("1 ok read 13"), Verdict::Valid);
    for wrong in ["1 ok read 29", "1 ok read 12"] {
        assert_eq!(verdict(wrong), Verdict::Invalid, "{wrong}");
    }
}

#[test]
fn amounts_and_sums_have_64_bits() {
    let (large, add) = (i64::MAX.to_string(), format!("0 invoke add {}", i64::MAX));
    let verdict_with_read = |sum: &str| {
        let read = format!("1 ok read {sum}");
        let lines = [add.as_str(), "0 ok add null", "1 invoke read null", read.as_str()];
        verdict(Model::EventualCounter, &lines)
    };
    assert_eq!(verdict_with_read(&large), Verdict::Valid);
    assert_eq!(verdict_with_read("1"), Verdict::Invalid);
}

#[test]
fn a_final_read_of_null_does_not_hide_an_impossible_read() {
    let verdict_with_read = |read| {
        let lines = ["0 invoke read null", "0 ok read null", "1 invoke read null", read];
        verdict(Model::EventualSet, &lines)
    };
    assert_eq!(verdict_with_read("1 ok read []"), Verdict::Valid);
    assert_eq!(verdict_with_read("1 ok read [9]"), Verdict::Invalid);
}

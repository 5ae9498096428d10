//! Tests of the detection of lost data, which is independent of the isolation level.

use crate::{DataType, Level, Verdict, check};

/// A transaction: start time in seconds, node, outcome and steps.
type Line<'a> = (u64, &'a str, &'a str, &'a str);

/// The loss messages for sequential transactions, each run by a separate process.
fn sentences(data: DataType, lines: &[Line<'_>]) -> Vec<String> {
    let mut text = String::new();
    for (process, (second, node, outcome, steps)) in lines.iter().enumerate() {
        for (kind, ms) in [("invoke", 0), (*outcome, 10)] {
            let time = second * 1_000_000_000 + (process as u64 * 20 + ms) * 1_000_000;
            text += &format!(
                r#"{{"time":{time},"process":{process},"type":"{kind}","f":"txn","value":{steps},"node":"{node}"}}"#
            );
            text.push('\n');
        }
    }
    let history = history::read_bytes(text.as_bytes()).unwrap();
    let report = check(&history, data, Level::Serializable).unwrap();
    assert_eq!(
        report.verdict,
        Verdict::Holds,
        "the level alone allows the loss: {lines:?}"
    );
    let losses = report.losses.iter();
    losses
        .map(|loss| loss.sentence.to_text(|_| String::new()))
        .collect()
}

const APPENDED: [Line<'_>; 3] = [
    (0, "n1", "ok", r#"[["append","y",3]]"#),
    (0, "n1", "ok", r#"[["append","x",1]]"#),
    (0, "n1", "ok", r#"[["append","x",2]]"#),
];

#[test]
fn an_acknowledged_append_that_no_node_shows_in_the_end_is_lost() {
    let with = |last: Line<'static>| sentences(DataType::Lists, &[&APPENDED[..], &[last]].concat());
    let right = (9, "n1", "ok", r#"[["r","x",[1,2]],["r","y",[3]]]"#);
    assert!(with(right).is_empty());
    let lost = (9, "n1", "ok", r#"[["r","x",[1]],["r","y",[3]]]"#);
    assert_eq!(
        with(lost),
        ["x lost 1 acknowledged append: in the end, it did not have 2."]
    );
    let empty = (9, "n1", "ok", r#"[["r","x",[]],["r","y",null]]"#);
    assert_eq!(
        with(empty),
        ["2 lists lost 3 acknowledged appends: in the end, y did not have 3, for example."]
    );
    // Without a pause, the read may show an old state.
    let at_once = (0, "n1", "ok", r#"[["r","x",[1]],["r","y",[3]]]"#);
    assert!(with(at_once).is_empty());
}

#[test]
fn an_append_missing_on_one_node_is_a_divergence() {
    let reads = [
        (9, "n2", "ok", r#"[["r","x",[1,2]]]"#),
        (9, "n1", "ok", r#"[["r","x",[1]]]"#),
    ];
    let differing = ["Nodes diverged: in the end, n2 had 2 in x, and n1 did not."];
    let lines = |outcome: &'static str, [one, other]: [Line<'static>; 2]| {
        let second = (0, "n1", outcome, r#"[["append","x",2]]"#);
        [APPENDED[1], second, one, other]
    };
    assert_eq!(sentences(DataType::Lists, &lines("ok", reads)), differing);
    assert_eq!(sentences(DataType::Lists, &lines("info", reads)), differing);
    let [one, other] = reads;
    // An append of unknown outcome may take effect between the two reads.
    assert!(sentences(DataType::Lists, &lines("info", [other, one])).is_empty());
    // Through the same node, the later read counts.
    let same_node = [(9, "n2", "ok", r#"[["r","x",[1]]]"#), one];
    assert!(sentences(DataType::Lists, &lines("ok", same_node)).is_empty());
}

#[test]
fn a_register_keeps_its_last_write() {
    let with = |reads: &[Line<'static>]| {
        let writes = [
            (0, "n1", "ok", r#"[["w","x",1]]"#),
            (0, "n1", "ok", r#"[["w","x",2]]"#),
            (0, "n1", "info", r#"[["w","x",3]]"#),
        ];
        sentences(DataType::Registers, &[&writes, reads].concat())
    };
    let read = |node: &'static str, steps: &'static str| (9, node, "ok", steps);
    for right in [r#"[["r","x",2]]"#, r#"[["r","x",3]]"#] {
        assert!(
            with(&[read("n1", right), read("n2", right)]).is_empty(),
            "{right}"
        );
    }
    let old = read("n1", r#"[["r","x",1]]"#);
    assert_eq!(
        with(&[old]),
        ["x lost 1 acknowledged write: in the end, it held 1 and not 2."]
    );
    assert_eq!(
        with(&[read("n1", r#"[["r","x",null]]"#)]),
        ["x lost 1 acknowledged write: in the end, it held null and not 2."]
    );
    let current = read("n2", r#"[["r","x",2]]"#);
    assert_eq!(
        with(&[old, current]),
        ["Nodes diverged: in the end, n2 had 2 in x, and n1 did not."]
    );
    // The write of unknown outcome took effect between the reads, but cannot vanish again.
    let late = read("n1", r#"[["r","x",3]]"#);
    assert!(with(&[current, late]).is_empty());
    assert_eq!(
        with(&[late, current]),
        ["Nodes diverged: in the end, n1 had 3 in x, and n2 did not."]
    );
}

#[test]
fn without_a_pause_only_an_emptied_store_has_lost_its_data() {
    let append = |steps: &'static str| (0, "n1", "ok", steps);
    let writes = [
        append(r#"[["append","x",1]]"#),
        append(r#"[["append","y",2]]"#),
        append(r#"[["append","z",3]]"#),
    ];
    let full = (0, "n1", "ok", r#"[["r","x",[1]],["r","y",[2]],["r","z",[3]]]"#);
    let with = |last: Line<'static>| sentences(DataType::Lists, &[&writes[..], &[full, last]].concat());
    let emptied = (0, "n1", "ok", r#"[["r","x",[]],["r","y",[]],["r","z",[]]]"#);
    assert_eq!(
        with(emptied),
        ["3 lists lost 3 acknowledged appends: in the end, x did not have 1, for example."]
    );
    assert!(with((0, "n1", "ok", r#"[["r","x",[]],["r","y",[]],["r","z",[3]]]"#)).is_empty());
}

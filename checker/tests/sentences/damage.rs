//! The worst finding comes first, and a sentence about lost data appears only if data was lost.

use checker::{Analysis, Model, check};
use history::read_bytes;

/// Checks registers. Each line has a client, its node, a key, then `write` or `read` with the value.
/// No operation overlaps another, and all reads count as final.
fn analysis(script: &str) -> Analysis {
    let mut events = String::new();
    for (number, line) in (1u64..).zip(script.lines().map(str::trim)) {
        let [client, node, key, f, value] = line.split(' ').collect::<Vec<_>>()[..] else {
            panic!("{line}");
        };
        for (kind, time) in [("invoke", number * 10), ("ok", number * 10 + 5)] {
            let value = if f == "read" && kind == "invoke" {
                "null"
            } else {
                value
            };
            events += &format!(
                r#"{{"process":{client},"node":"{node}","type":"{kind}","f":"{f}","key":"{key}","value":{value},"time":{time}000000,"final?":true}}"#
            );
            events.push('\n');
        }
    }
    check(&read_bytes(events.as_bytes()).unwrap(), Model::CasRegister).unwrap()
}

fn sentences(analysis: &Analysis) -> Vec<(&str, &str)> {
    let violations = analysis.violations.iter();
    violations
        .map(|violation| (violation.code, violation.sentence.as_str()))
        .collect()
}

#[test]
fn lost_data_is_reported_before_a_stale_read() {
    let found = analysis(
        "0 n1 x write 1
        0 n1 x write 2
        1 n2 x read 1
        1 n2 x read 2
        0 n1 y write 1
        0 n1 y write 2
        1 n2 y read 1",
    );
    assert_eq!(
        sentences(&found),
        [
            (
                "register.lost-write",
                "The write of 2 to y was acknowledged, but no later read returned it."
            ),
            (
                "register.stale-read",
                "Client 1 read 1 from x, 5 ms after the write of 2 had completed."
            ),
        ]
    );
    let descriptions: Vec<&str> = found.findings.iter().map(|finding| finding.description).collect();
    assert_eq!(descriptions, ["lost acknowledged writes", "had stale reads"]);
}

#[test]
fn the_worst_damage_to_a_key_is_reported() {
    // First a read is stale for a moment. Then the last write is lost.
    let found = analysis(
        "0 n1 x write 1
        0 n1 x write 2
        1 n2 x read 1
        0 n1 x write 3
        0 n1 x write 4
        1 n2 x read 3",
    );
    assert_eq!(
        sentences(&found),
        [(
            "register.lost-write",
            "The write of 4 to x was acknowledged, but no later read returned it."
        )]
    );
}

#[test]
fn a_value_that_was_replaced_is_not_called_lost() {
    let found = analysis(
        "0 n1 x write 1
        0 n1 x write 2
        1 n2 x read 1
        0 n1 x write 3
        1 n2 x read 3",
    );
    assert_eq!(
        sentences(&found),
        [(
            "register.missed-update",
            "Client 1 read 1 from x, 5 ms after the write of 2 had completed."
        )]
    );
}

#[test]
fn the_earliest_contradiction_is_reported() {
    // n2 lags behind for a moment, and again at the end, before it has the latest value.
    let found = analysis(
        "0 n1 x write 1
        0 n1 x write 2
        1 n2 x read 1
        2 n1 x read 2
        2 n1 x read 2
        1 n2 x read 1
        1 n2 x read 2",
    );
    assert_eq!(
        sentences(&found),
        [(
            "register.stale-read",
            "Client 1 read 1 from x, 5 ms after the write of 2 had completed."
        )]
    );
    let core: Vec<u32> = found.violations[0]
        .core
        .iter()
        .map(|member| member.operation)
        .collect();
    assert_eq!(core, [0, 1, 2]);
    // The counts cover all operations, not only the first three.
    let violation = &found.violations[0];
    assert_eq!((violation.shrink.from, violation.weakened.dropped_reads), (7, 4));
}

#[test]
fn nodes_that_differ_in_the_end_are_named() {
    let found = analysis(
        "0 n1 x write 1
        0 n1 x write 2
        1 n2 x read 1
        0 n1 x read 2",
    );
    assert_eq!(
        sentences(&found),
        [(
            "register.diverged",
            "In the end n2 returned 1 from x, but n1 returned 2."
        )]
    );
}

#[test]
fn a_value_under_the_wrong_key_names_the_key_and_the_node() {
    let found = analysis(
        "0 n1 x write 1
        0 n2 y write 7
        1 n3 x read 7",
    );
    assert_eq!(
        sentences(&found),
        [(
            "register.read-from-nowhere",
            "Client 1 read 7 from x, but 7 had only been written to y through n2."
        )]
    );
}

#[test]
fn a_newer_value_is_not_called_old() {
    // 3 was read, and later 2 again. That does not make 3 older than 2.
    let found = analysis(
        "0 n1 x write 1
        0 n1 x write 2
        0 n1 x write 3
        1 n2 x read 2
        2 n3 x read 3
        1 n2 x read 2",
    );
    for violation in &found.violations {
        assert!(!violation.sentence.contains("read 3 from x"), "{violation:#?}");
    }
}

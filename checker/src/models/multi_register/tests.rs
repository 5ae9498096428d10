//! Verdicts on fixed histories.

use crate::{Analysis, Model, Verdict, check};

fn analysis(calls: &[(&str, &str)]) -> Analysis {
    let mut lines = String::new();
    for (op, response) in calls {
        for (kind, value) in [("invoke", op), ("ok", response)] {
            lines += &format!(
                "{{\"process\":1,\"type\":\"{kind}\",\"f\":\"txn\",\"value\":{value},\"time\":1}}\n"
            );
        }
    }
    check(
        &history::read_bytes(lines.as_bytes()).unwrap(),
        Model::MultiRegister,
    )
    .unwrap()
}

const WRITE: (&str, &str) = (
    r#"[["write","x",1],["write","y",1]]"#,
    r#"[["write","x",1],["write","y",1]]"#,
);

#[test]
fn a_transaction_takes_effect_at_one_point() {
    let torn = (
        r#"[["read","x",null],["read","y",null]]"#,
        r#"[["read","x",1],["read","y",null]]"#,
    );
    assert_eq!(
        analysis(&[torn]).verdict,
        Verdict::Valid,
        "these are the initial values"
    );
    let violation = analysis(&[(torn.0, r#"[["read","x",null],["read","y",null]]"#), WRITE, torn]);
    assert_eq!(violation.verdict, Verdict::Invalid);
    assert_eq!(violation.stats.algorithm, "registers one by one");
    assert!(violation.violations[0].shrink.verified);
}

#[test]
fn a_transaction_reads_its_own_writes() {
    let own = r#"[["write","x",2],["r","x",null]]"#;
    assert_eq!(
        analysis(&[(own, r#"[["write","x",2],["r","x",2]]"#)]).verdict,
        Verdict::Valid
    );
    assert_eq!(
        analysis(&[(own, r#"[["write","x",2],["r","x",1]]"#)]).verdict,
        Verdict::Invalid
    );
}

#[test]
fn the_first_read_of_a_register_shows_its_initial_value() {
    let read = |value| (r#"[["r","x",null]]"#, value);
    let (one, two) = (read(r#"[["r","x",1]]"#), read(r#"[["r","x",2]]"#));
    assert_eq!(analysis(&[one, one, WRITE, one]).verdict, Verdict::Valid);
    assert_eq!(analysis(&[one, two]).verdict, Verdict::Invalid);
}

#[test]
fn a_transaction_may_write_the_value_it_read_or_another() {
    let put = |value| (r#"[["w","x",1]]"#, value);
    let first = put(r#"[["w","x",1]]"#);
    let change = (r#"[["r","x",null],["w","x",2]]"#, r#"[["r","x",1],["w","x",2]]"#);
    let same = (r#"[["r","x",null],["w","x",2]]"#, r#"[["r","x",2],["w","x",2]]"#);
    let read = |response| (r#"[["r","x",null]]"#, response);
    let (one, two) = (read(r#"[["r","x",1]]"#), read(r#"[["r","x",2]]"#));
    let verdict = |calls: &[(&str, &str)]| analysis(calls).verdict;
    assert_eq!(verdict(&[first, one, change, two, same, two]), Verdict::Valid);
    assert_eq!(verdict(&[first, change, one]), Verdict::Invalid);
    assert_eq!(verdict(&[first, same, two]), Verdict::Invalid);
}

#[test]
fn a_malformed_transaction_is_rejected() {
    let lines = r#"{"process":1,"type":"invoke","f":"txn","value":[["swap","x",1]],"time":1}"#;
    let history = history::read_bytes(lines.as_bytes()).unwrap();
    let problem = check(&history, Model::MultiRegister).unwrap_err().to_string();
    assert!(problem.contains("must be a transaction [["), "{problem}");
}

/// A read of all registers, followed by `count` concurrent transactions. Each transaction reads the write of
/// the next, so only one order is legal.
fn overlapping(count: usize) -> String {
    let value = |number: usize, read: Option<usize>| {
        let read = read.map_or("null".to_owned(), |read| read.to_string());
        format!(
            r#"[["r",{},{read}],["w",{number},{number}]]"#,
            (number + 1) % count
        )
    };
    let event = |number: usize, kind: &str, value: String| {
        format!("{{\"process\":{number},\"type\":\"{kind}\",\"f\":\"txn\",\"value\":{value}}}\n")
    };
    let invocations = (0..count).map(|number| event(number, "invoke", value(number, None)));
    let first = |number: usize| (number + 1 < count).then_some(number + 1);
    let completions = (0..count).map(|number| event(number, "ok", value(number, first(number))));
    let reads: Vec<String> = (0..count)
        .map(|register| format!("[\"r\",{register},null]"))
        .collect();
    let initial = ["invoke", "ok"].map(|kind| event(count, kind, format!("[{}]", reads.join(","))));
    initial
        .into_iter()
        .chain(invocations)
        .chain(completions)
        .collect()
}

#[test]
#[ignore = "needs a long run"]
fn soak_many_overlapping_transactions_are_decided_by_their_dependencies() {
    let lines = overlapping(40);
    let analysis = |lines: &str| {
        check(
            &history::read_bytes(lines.as_bytes()).unwrap(),
            Model::MultiRegister,
        )
        .unwrap()
    };
    let valid = analysis(&lines);
    assert_eq!(
        (valid.verdict, valid.stats.algorithm.as_str()),
        (Verdict::Valid, "dependency graph")
    );
    // The last transaction now reads the write of the first, which closes a cycle.
    let invalid = analysis(&lines.replace(r#"["r",0,null],["w",39,39]]}"#, r#"["r",0,0],["w",39,39]]}"#));
    assert_eq!(invalid.verdict, Verdict::Invalid);
}

#[test]
fn the_writes_to_another_store_do_not_change_an_explanation() {
    let steps = [
        ("a", "w", 1),
        ("a", "w", 2),
        ("a", "r", 2),
        ("a", "r", 1),
        ("b", "w", 1),
    ];
    let mut lines = String::new();
    for (key, action, value) in steps {
        // The second write has an unknown outcome, so the core needs the read of its value.
        let end = if (action, value) == ("w", 2) { "info" } else { "ok" };
        let process = u32::from(end == "info");
        for kind in ["invoke", end] {
            let value = serde_json::json!([[action, "x", value]]);
            let event =
                serde_json::json!({"process": process, "type": kind, "f": "txn", "key": key, "value": value});
            lines += &format!("{event}\n");
        }
    }
    let history = history::read_bytes(lines.as_bytes()).unwrap();
    let analysis = check(&history, Model::MultiRegister).unwrap();
    assert_eq!(analysis.violations[0].code, "multi-register.going-back");
}

#[test]
fn a_stale_read_needs_no_search_if_the_initial_value_is_unknown() {
    let write = r#"[["write","x",2]]"#;
    let analysis = analysis(&[
        WRITE,
        (write, write),
        (r#"[["read","x",null]]"#, r#"[["read","x",1]]"#),
    ]);
    assert_eq!(analysis.verdict, Verdict::Invalid);
    assert_eq!(analysis.stats.algorithm, "registers one by one");
}

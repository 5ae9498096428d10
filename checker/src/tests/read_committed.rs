//! The models `read-uncommitted` and `read-committed`.

use crate::{Model, Verdict, check};

/// Checks concurrent transactions, given as outcome, input and output, and returns the codes of
/// the violations.
fn violation_codes(model: Model, transactions: &[(&str, &str, &str)]) -> Vec<&'static str> {
    let mut lines = String::new();
    for (process, (_, input, _)) in transactions.iter().enumerate() {
        lines += &format!(r#"{{"process":{process},"type":"invoke","f":"txn","value":{input}}}"#);
        lines.push('\n');
    }
    for (process, (outcome, _, output)) in transactions.iter().enumerate() {
        lines += &format!(r#"{{"process":{process},"type":"{outcome}","f":"txn","value":{output}}}"#);
        lines.push('\n');
    }
    let history = history::read_bytes(lines.as_bytes()).unwrap();
    let analysis = check(&history, model).unwrap();
    assert_eq!(analysis.verdict == Verdict::Valid, analysis.violations.is_empty());
    analysis
        .violations
        .iter()
        .map(|violation| violation.code)
        .collect()
}

const WRITE: (&str, &str, &str) = ("ok", r#"[["w","x",1]]"#, r#"[["w","x",1]]"#);

fn read(output: &'static str) -> (&'static str, &'static str, &'static str) {
    ("ok", r#"[["r","x",null]]"#, output)
}

#[test]
fn each_anomaly_is_found_at_its_level() {
    use Model::{ReadCommitted, ReadUncommitted};
    let failed = ("fail", r#"[["w","x",1]]"#, "null");
    let twice = (
        "ok",
        r#"[["w","x",1],["w","x",2]]"#,
        r#"[["w","x",1],["w","x",2]]"#,
    );
    let one = (
        "ok",
        r#"[["w","x",1],["r","y",null]]"#,
        r#"[["w","x",1],["r","y",1]]"#,
    );
    let other = (
        "ok",
        r#"[["w","y",1],["r","x",null]]"#,
        r#"[["w","y",1],["r","x",1]]"#,
    );
    let early = (
        "ok",
        r#"[["r","x",null],["w","x",1]]"#,
        r#"[["r","x",1],["w","x",1]]"#,
    );
    for (transactions, code) in [
        (vec![failed, read(r#"[["r","x",1]]"#)], "transactions.G1a"),
        (vec![twice, read(r#"[["r","x",1]]"#)], "transactions.G1b"),
        (vec![one, other], "transactions.G1c"),
        (vec![early], "transactions.future-read"),
    ] {
        assert_eq!(violation_codes(ReadCommitted, &transactions), [code]);
        assert!(
            violation_codes(ReadUncommitted, &transactions).is_empty(),
            "{code}"
        );
    }
    let unwritten = [WRITE, read(r#"[["r","x",2]]"#)];
    assert_eq!(
        violation_codes(ReadCommitted, &unwritten),
        ["transactions.unwritten-read"]
    );
    assert_eq!(
        violation_codes(ReadUncommitted, &unwritten),
        ["transactions.unwritten-read"]
    );
}

#[test]
fn both_levels_allow_other_stale_reads() {
    let unknown = ("info", r#"[["w","x",1],["w","y",1]]"#, "null");
    let half = (
        "ok",
        r#"[["r","x",null],["r","y",null]]"#,
        r#"[["r","x",1],["r","y",null]]"#,
    );
    let own = (
        "ok",
        r#"[["w","z",1],["r","z",null]]"#,
        r#"[["w","z",1],["r","z",null]]"#,
    );
    for model in [Model::ReadUncommitted, Model::ReadCommitted] {
        // A stale read, a read of half a transaction, and a read that misses its transaction's own write.
        assert!(violation_codes(model, &[WRITE, read(r#"[["r","x",null]]"#)]).is_empty());
        assert!(violation_codes(model, &[unknown, half, own]).is_empty());
    }
}

#[test]
fn keys_and_values_may_have_any_type() {
    for value in ["1.5", "true", "[1]", r#"{"a":"b"}"#] {
        let (write, seen) = (
            format!(r#"[["w",[7],{value}]]"#),
            format!(r#"[["r",[7],{value}]]"#),
        );
        for (outcome, codes) in [("ok", &[][..]), ("fail", &["transactions.G1a"])] {
            let transactions = [(outcome, &*write, &*write), ("ok", r#"[["r",[7],null]]"#, &*seen)];
            assert_eq!(
                violation_codes(Model::ReadCommitted, &transactions),
                codes,
                "{value}"
            );
        }
    }
}

//! Helpers for tests: histories written as a few lines, and assertions about their violations.

use crate::{Model, Verdict, Violation, check};
use history::{History, read_bytes};

/// An event: process, type, function and JSON value. Events are 1 ms apart.
pub(crate) type Line<'a> = (u64, &'a str, &'a str, &'a str);

/// A history of the key `x`.
pub(crate) fn history(script: &[Line]) -> History {
    let mut text = String::new();
    for (index, (process, kind, f, value)) in script.iter().enumerate() {
        let time = index * 1_000_000;
        text += &format!(
            r#"{{"process":{process},"type":"{kind}","f":"{f}","key":"x","value":{value},"time":{time}}}"#
        );
        text.push('\n');
    }
    read_bytes(text.as_bytes()).unwrap()
}

/// Whether the checker finds a legal order. Panics if it does not decide.
pub(crate) fn is_legal(model: Model, script: &[Line]) -> bool {
    match check(&history(script), model).unwrap().verdict {
        Verdict::Valid => true,
        Verdict::Invalid => false,
        Verdict::Unknown => panic!("no verdict without limits"),
    }
}

/// The violation of an illegal history. Asserts that its counterexample is verified and minimal.
pub(crate) fn violation(model: Model, script: &[Line]) -> Violation {
    let mut analysis = check(&history(script), model).unwrap();
    assert_eq!(analysis.verdict, Verdict::Invalid);
    let violation = analysis.violations.remove(0);
    assert!(
        violation.shrink.verified && violation.shrink.minimal,
        "{violation:#?}"
    );
    assert!(
        crate::proof::argument::is_cycle(&violation.reasons),
        "{violation:#?}"
    );
    violation
}

/// Compares the code and the sentence of a history's violation.
pub(crate) fn assert_violation(model: Model, script: &[Line], code: &str, sentence: &str) {
    let violation = violation(model, script);
    assert_eq!((violation.code, violation.sentence.as_str()), (code, sentence));
}

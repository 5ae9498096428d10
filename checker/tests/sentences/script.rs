//! A compact notation for histories. Each line has the process, the type (invoke, ok, fail or info), the
//! function, and the value as JSON (null if omitted). `1 dequeue -> 31` is short for an operation that
//! completes immediately; without an arrow, it returns its argument. Events are ten milliseconds apart.

use checker::{Analysis, Model, Settings, Verdict, Violation};
use history::{History, read_bytes};

/// Parses a script.
pub fn history(script: &str) -> History {
    let lines = script.lines().map(str::trim).filter(|line| !line.is_empty());
    let events = lines.flat_map(events).enumerate().map(|(number, event)| {
        let [process, kind, f, value] = event;
        let time = (number as u64 + 1) * 10_000_000;
        format!(r#"{{"process":{process},"type":"{kind}","f":"{f}","value":{value},"time":{time}}}"#) + "\n"
    });
    read_bytes(events.collect::<String>().as_bytes()).unwrap()
}

/// The events of a line: process, type, function and value.
fn events(line: &str) -> Vec<[&str; 4]> {
    let (process, rest) = line.split_once(' ').unwrap();
    let split = |text| str::split_once(text, ' ').unwrap_or((text, "null"));
    if let (kind @ ("invoke" | "ok" | "fail" | "info"), call) = split(rest) {
        let (f, value) = split(call);
        return vec![[process, kind, f, value]];
    }
    let (call, result) = rest.split_once(" -> ").unwrap_or((rest, split(rest).1));
    let (f, argument) = split(call);
    vec![[process, "invoke", f, argument], [process, "ok", f, result]]
}

/// Checks a script.
pub fn analysis(model: Model, script: &str, strict_fail: bool) -> Analysis {
    let options = Settings {
        strict_fail,
        ..Settings::default()
    };
    model.check(&history(script), &options).unwrap()
}

/// The violation of a script, which must be verified and minimal.
pub fn violation(model: Model, script: &str) -> Violation {
    proven(analysis(model, script, false))
}

/// The first violation, which must be verified and minimal.
pub fn proven(mut analysis: Analysis) -> Violation {
    assert_eq!(analysis.verdict, Verdict::Invalid);
    let violation = analysis.violations.remove(0);
    assert!(
        violation.shrink.verified && violation.shrink.minimal,
        "{violation:#?}"
    );
    violation
}

pub fn assert_valid(model: Model, script: &str) {
    assert_eq!(analysis(model, script, false).verdict, Verdict::Valid);
}

/// Asserts the code, the sentence and the core size of a violation, and that the sentence is short.
pub fn assert_explained(violation: &Violation, code: &str, sentence: &str, core: usize) {
    let actual = (violation.code, violation.sentence.as_str(), violation.core.len());
    assert_eq!(actual, (code, sentence, core), "{violation:#?}");
    assert!(sentence.len() <= 110);
}

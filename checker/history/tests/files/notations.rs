//! Writes random histories in each notation that other tools use, and reads them back. Also reads
//! random bytes. The seed is fixed.

use history::{History, Outcome, ReadError, read_bytes};
use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use serde_json::Value as Json;

fn config() -> ProptestConfig {
    ProptestConfig {
        cases: 128,
        rng_seed: RngSeed::Fixed(0x4a65_7073_656e),
        failure_persistence: None,
        ..ProptestConfig::default()
    }
}

/// Any value that a system could return.
fn value() -> impl Strategy<Value = Json> {
    let leaf = prop_oneof![
        Just(Json::Null),
        any::<i64>().prop_map(Into::into),
        any::<u64>().prop_map(Into::into),
        proptest::num::f64::NORMAL.prop_map(Into::into),
        "[\"\\\\\n\t\r\u{8}\u{c}\u{1b}\u{0}a ;\\[{}()#,ä\u{1f600}]{0,8}".prop_map(Json::String),
    ];
    leaf.prop_recursive(2, 8, 3, |inner| {
        proptest::collection::vec(inner, 0..3).prop_map(Json::Array)
    })
}

/// The value as Clojure prints it, with the escapes of `pr-str`.
fn edn(value: &Json) -> String {
    match value {
        Json::Null => "nil".to_owned(),
        Json::String(text) => {
            let escaped = text.chars().map(|c| match c {
                '"' => "\\\"".to_owned(),
                '\\' => "\\\\".to_owned(),
                '\n' => "\\n".to_owned(),
                '\t' => "\\t".to_owned(),
                '\r' => "\\r".to_owned(),
                '\u{8}' => "\\b".to_owned(),
                '\u{c}' => "\\f".to_owned(),
                c => c.to_string(),
            });
            format!("\"{}\"", escaped.collect::<String>())
        }
        Json::Array(items) => format!("[{}]", items.iter().map(edn).collect::<Vec<_>>().join(" ")),
        Json::Number(number) => match number.as_u64() {
            Some(large) if large > i64::MAX as u64 => format!("{large}N"),
            _ => number.to_string(),
        },
        other => other.to_string(),
    }
}

/// Argument, result, and the index of the outcome in [`OUTCOMES`]; a larger index means no completion.
type Operation = (Json, Json, usize);
const OUTCOMES: [&str; 3] = ["ok", "fail", "info"];

fn operations() -> impl Strategy<Value = Vec<Operation>> {
    proptest::collection::vec((value(), value(), 0..4usize), 1..6)
}

/// Writes a history. `event` formats an event from its process, type and value.
fn write_history(operations: &[Operation], event: impl Fn(usize, &str, &str) -> String) -> String {
    let mut lines = String::new();
    for (process, (input, output, end)) in operations.iter().enumerate() {
        lines += &event(process, "invoke", &edn(input));
        if let Some(kind) = OUTCOMES.get(*end) {
            lines += &event(process, kind, &edn(output));
        }
    }
    lines
}

/// JSON in the normal form of a history.
fn normal(json: &Json) -> String {
    let mut values = history::Values::default();
    let value = values.intern(json);
    values.json(value).into_owned()
}

fn check_operations(history: &History, operations: &[Operation]) -> Result<(), TestCaseError> {
    prop_assert_eq!(history.operations.len(), operations.len());
    for (operation, (input, output, end)) in history.operations.iter().zip(operations) {
        let key = history.key_name(operation.key);
        let argument = match &*key {
            "null" => history.values.json(operation.input).into_owned(),
            _ => format!("[{key},{}]", history.values.json(operation.input)),
        };
        prop_assert_eq!(argument, normal(input));
        let outcome = [Outcome::Ok, Outcome::Fail, Outcome::Info, Outcome::Info][*end];
        prop_assert_eq!(operation.outcome, outcome);
        if outcome == Outcome::Ok && key == "null" {
            prop_assert_eq!(history.values.json(operation.output), normal(output));
        }
    }
    Ok(())
}

/// An error must name an existing line, and contain no control characters.
fn check_error(result: &Result<History, ReadError>, text: &[u8]) -> Result<(), TestCaseError> {
    if let Err(error) = result {
        let ReadError::Line { line, problem } = error else {
            return Err(TestCaseError::fail(format!("{error}")));
        };
        let lines = text.split(|byte| *byte == b'\n').count();
        prop_assert!((1..=lines).contains(line), "line {line} of {lines}: {problem}");
        prop_assert!(!problem.chars().any(char::is_control), "{problem:?}");
    }
    Ok(())
}

/// Formats a Unix time, given in milliseconds, in one of the forms that recorders write.
fn timestamp(time_ms: u64, form: usize) -> String {
    match form {
        0 => (time_ms * 1_000_000).to_string(),
        1 => time_ms.to_string(),
        // Some libraries write whole seconds without a fraction.
        2 => format!("{}.{:03}", time_ms / 1000, time_ms % 1000)
            .trim_end_matches('0')
            .trim_end_matches('.')
            .to_owned(),
        3 => format!("{:E}", time_ms as f64),
        _ => {
            let date = jiff::Timestamp::from_millisecond(time_ms as i64).expect("the date exists");
            format!("\"{date}\"")
        }
    }
}

proptest! {
    #![proptest_config(config())]

    #[test]
    fn times_are_the_same_in_every_form(
        start_ms in 1_300_000_000_000..2_200_000_000_000u64,
        steps_ms in proptest::collection::vec(1..2000u64, 1..20),
        form in 0..5usize,
    ) {
        let times_ms = steps_ms.iter().scan(start_ms, |time_ms, step_ms| {
            *time_ms += step_ms;
            Some(*time_ms)
        });
        let times_ms: Vec<u64> = std::iter::once(start_ms).chain(times_ms).collect();
        // At least one decimal is needed to reveal the unit.
        prop_assume!(form != 2 || times_ms.iter().any(|time_ms| time_ms % 1000 != 0));
        let (mut json, mut edn) = (String::new(), String::new());
        for (process, time_ms) in times_ms.iter().enumerate() {
            let time = timestamp(*time_ms, form);
            json += &format!("{{\"process\":{process},\"type\":\"invoke\",\"f\":\"read\",\"time\":{time}}}\n");
            edn += &format!("{{:process {process}, :type :invoke, :f :read, :time {time}}}\n");
        }
        for text in [json, edn] {
            let history = read_bytes(text.as_bytes());
            prop_assert!(history.is_ok(), "{text}\n{:?}", history.err());
            let history = history.unwrap();
            let read: Vec<u64> = history.operations.iter().map(|operation| operation.start_ns).collect();
            let expected: Vec<u64> = times_ms.iter().map(|time_ms| time_ms * 1_000_000).collect();
            prop_assert_eq!(read, expected, "{}", text);
            prop_assert_eq!(&history.backwards, &[]);
        }
    }

    #[test]
    fn histories_are_the_same_in_every_notation(operations in operations(), notation in 0..5usize) {
        // Pairs would count as [key value], which other tests cover.
        let plain = |value: &Json| value.as_array().is_none_or(|parts| parts.len() != 2);
        prop_assume!(plain(&operations[0].0));
        let text = write_history(&operations, |process, kind, value| match notation {
            0 => format!("{{:process {process}, :type :{kind}, :f :go, :value {value}}}\n"),
            1 => format!("#jepsen.history.Op{{:index 7, :time -1, :type :{kind}, :process {process}, :f :go, :value {value}}}\n"),
            2 => format!("{process}\t:{kind}\t:go\t{value}\n"),
            3 => format!("{process}   :{kind}  :go   {value}\n"),
            _ => format!(
                "2026-01-02 03:04:05,678{{GMT}}\tINFO\t[jepsen worker 3] jepsen.util: \
                 {process}\t:{kind}\t:go\t{value}\n"),
        });
        let history = read_bytes(text.as_bytes());
        prop_assert!(history.is_ok(), "{text}\n{:?}", history.err());
        check_operations(&history.unwrap(), &operations)?;
    }

    #[test]
    fn numbers_are_never_rounded(number in "-?[1-9][0-9]{0,40}", fraction in "(\\.[0-9]{1,30})?(E-?[1-9][0-9]?)?") {
        let read = |number: &str| {
            let text = format!("{{:process 0 :type :invoke :f :write :value {number}}}");
            let history = read_bytes(text.as_bytes()).unwrap();
            history.values.json(history.operations[0].input).into_owned()
        };
        let integer = read(&number);
        prop_assert_eq!(integer.trim_matches(['"', 'N']), &number);
        // Numbers that differ only in the last digit are different, however long they are.
        let with_digit = |digit: char| {
            let at = fraction.find('E').unwrap_or(fraction.len());
            let point = if fraction.starts_with('.') { "" } else { "." };
            format!("{number}{}{point}{digit}{}", &fraction[..at], &fraction[at..])
        };
        prop_assert_ne!(read(&with_digit('1')), read(&with_digit('2')));
    }

    #[test]
    fn anything_after_the_beginning_of_a_history_is_read_or_refused_with_its_line(
        begins in prop_oneof![
            Just("{:process 0, :type :invoke, :f :read, :value "), Just("[{:process 0 "), Just("0\t:invoke\t:read\t"),
            Just("0 :info :read "), Just("INFO jepsen.util - 0 :invoke :read "), Just("{\"logger_name\":\"jepsen.util\",\"message\":\""),
            Just("#a{:process :a :type :invoke :f :drain}"), Just(""),
        ],
        bytes in prop_oneof![
            proptest::collection::vec(any::<u8>(), 0..60),
            "[\\[\\]{}()#_<>:\"\\\\;,^ \t\n\u{1b}0-9a-fNM./+-]{0,60}".prop_map(String::into_bytes),
            "( ?(:process|:type|:ok|:invoke|:f|:value|:drain|nil|#_|#\\{|\\{|\\}|0|1|\"|\\[|\\]|\n\
             |\t)){0,30}".prop_map(String::into_bytes),
        ],
    ) {
        let text = [begins.as_bytes(), &bytes].concat();
        check_error(&read_bytes(&text), &text)?;
    }
}

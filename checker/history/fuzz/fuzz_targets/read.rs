//! Reads arbitrary bytes, which must quickly give a history or an error. A history must stay the same when it
//! is written and read again.

#![no_main]

use history::{History, Outcome, read_bytes};
use libfuzzer_sys::fuzz_target;

fuzz_target!(|bytes: &[u8]| {
    let Ok(history) = read_bytes(bytes) else { return };
    // Sorting may fail, but must not panic.
    let _ = history::import::sorted_by_time(&history);
    let text = to_json_lines(&history);
    let reread = read_bytes(text.as_bytes()).unwrap_or_else(|error| panic!("{error} in {text}"));
    assert_eq!(rows(&history), rows(&reread), "{text}");
});

/// Writes the operations as JSON Lines, without overlap.
fn to_json_lines(history: &History) -> String {
    let mut text = String::new();
    for (index, operation) in history.operations.iter().enumerate() {
        let json = |value| {
            serde_json::from_str::<Box<serde_json::value::RawValue>>(&history.values.json(value)).unwrap()
        };
        let mut line = |kind: &str, value| {
            let f = serde_json::to_string(history.function_name(operation)).unwrap();
            let key = json(history.keys[operation.key as usize]);
            text += &format!(
                "{{\"process\":{index},\"type\":\"{kind}\",\"f\":{f},\"key\":{key},\"value\":{}}}\n",
                json(value)
            );
        };
        line("invoke", operation.input);
        match operation.outcome {
            Outcome::Ok => line("ok", operation.output),
            Outcome::Fail => line("fail", operation.input),
            Outcome::Info => {}
        }
    }
    // An empty file is rejected, but an empty array is not.
    if text.is_empty() {
        text = "[]".to_owned();
    }
    text
}

/// Function, key, input, output and outcome of each operation.
fn rows(history: &History) -> Vec<[String; 5]> {
    let json = |value| history.values.json(value).into_owned();
    let row = |operation: &history::Operation| {
        [
            history.function_name(operation).to_owned(),
            history.key_name(operation.key),
            json(operation.input),
            json(operation.output),
            format!("{:?}", operation.outcome),
        ]
    };
    history.operations.iter().map(row).collect()
}

//! A history as a list of calls, which tests can edit.

use history::{History, NEVER, Outcome};
use serde_json::{Value, json};

#[derive(Clone, Debug)]
pub struct Call {
    pub client: u32,
    pub key: Value,
    pub f: String,
    pub argument: Value,
    pub result: Value,
    pub outcome: Outcome,
    pub error: Option<String>,
    pub start_ms: u64,
    pub end_ms: u64,
    pub is_final: bool,
}

impl Call {
    pub fn is_read(&self) -> bool {
        match (self.f.as_str(), self.argument.as_array()) {
            ("txn", Some(steps)) => steps.iter().all(history::transaction::is_read),
            (f, _) => history::functions::is_read(f),
        }
    }

    pub fn is_ok(&self) -> bool {
        self.outcome == Outcome::Ok
    }
}

/// The calls of a recorded history, with a tenth of a second between events.
pub fn of(history: &History) -> Vec<Call> {
    let call = |(number, it): (u32, &history::Operation)| Call {
        client: it.process,
        key: history.values.to_json(history.keys[it.key as usize]),
        f: history.function_name(it).to_owned(),
        argument: history.values.to_json(it.input),
        result: history.values.to_json(it.output),
        outcome: it.outcome,
        error: history.errors.get(&number).map(ToString::to_string),
        start_ms: 100 * u64::from(it.invoke),
        end_ms: 100
            * u64::from(if it.complete == NEVER {
                it.invoke
            } else {
                it.complete
            })
            + 1,
        is_final: false,
    };
    (0..).zip(&history.operations).map(call).collect()
}

pub fn history(calls: &[Call]) -> History {
    let mut events = Vec::new();
    for call in calls {
        let result = if call.is_ok() {
            &call.result
        } else {
            &call.argument
        };
        for (time_ms, kind, value, error) in [
            (call.start_ms, "invoke", &call.argument, &None),
            (call.end_ms, call.outcome.name(), result, &call.error),
        ] {
            let event = json!({
                "process": call.client, "type": kind, "f": call.f, "key": call.key, "value": value,
                "time": time_ms * 1_000_000, "error": error, "final?": call.is_final,
            });
            events.push((time_ms, format!("{event}\n")));
        }
    }
    events.sort_by_key(|(time_ms, _)| *time_ms);
    history::read_bytes(String::from_iter(events.into_iter().map(|it| it.1)).as_bytes()).unwrap()
}

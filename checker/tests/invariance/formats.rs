//! Writes operations in each format that the importer reads.

use crate::store::Operation;
use serde_json::{Value, json};

#[derive(Clone, Copy, Debug)]
pub enum Format {
    JsonLines,
    JsonArray,
    CsvEvents,
    JsonRecords,
    CsvRecords,
    Edn,
    JepsenLog,
}

impl Format {
    pub const ALL: [Format; 7] = [
        Format::JsonLines,
        Format::JsonArray,
        Format::CsvEvents,
        Format::JsonRecords,
        Format::CsvRecords,
        Format::Edn,
        Format::JepsenLog,
    ];

    pub fn has_subscriptions(self) -> bool {
        matches!(self, Format::JsonLines | Format::JsonArray | Format::CsvEvents)
    }

    pub fn write(self, operations: &[Operation]) -> String {
        let lines =
            |rows: Vec<Value>, line: fn(&Value) -> String| rows.iter().map(|row| line(row) + "\n").collect();
        match self {
            Format::JsonLines => lines(events(operations), Value::to_string),
            Format::JsonArray => format!("{:#}", Value::from(events(operations))),
            Format::CsvEvents => csv(
                &["time", "process", "type", "f", "key", "value", "revision"],
                &events(operations),
            ),
            Format::JsonRecords => lines(records(operations), Value::to_string),
            Format::CsvRecords => csv(
                &["client", "op", "key", "input", "output", "status", "start", "end"],
                &records(operations),
            ),
            Format::Edn => lines(events(operations), |event| {
                let (time, process, [kind, f, value]) = (&event["time"], &event["process"], jepsen(event));
                format!("{{:time {time}, :process {process}, :type {kind}, :f {f}, :value {value}}}")
            }),
            Format::JepsenLog => lines(events(operations), |event| {
                format!("{}\t{}", event["process"], jepsen(event).join("\t"))
            }),
        }
    }
}

pub fn events(operations: &[Operation]) -> Vec<Value> {
    const SUBSCRIBER: u64 = 99;
    let mut events = Vec::new();
    if operations.iter().any(|operation| operation.revision.is_some()) {
        events.push(
            json!({"time": 1, "process": SUBSCRIBER, "type": "invoke", "f": "watch", "value": {"from": 1}}),
        );
    }
    for it in operations {
        for (time, kind, value) in [
            (it.times.0, "invoke", &it.input),
            (it.times.1, it.outcome, &it.output),
        ] {
            events.push(json!({"time": time, "process": it.process, "type": kind, "f": it.f, "key": it.key, "value": value}));
        }
        if let (Some(revision), Some(completion)) = (it.revision, events.last_mut()) {
            completion["revision"] = revision.into();
            events.extend(it.event.iter().map(|(key, value)| {
                let time = 100_000 + revision;
                json!({
                    "time": time, "process": SUBSCRIBER, "type": "event", "f": "write", "key": key,
                    "value": value, "revision": revision,
                })
            }));
        }
    }
    events.sort_by_key(|event| event["time"].as_u64());
    events
}

/// The last operation comes first, because the order of records must not matter.
pub fn records(operations: &[Operation]) -> Vec<Value> {
    let record = |it: &Operation| {
        json!({
            "client": it.process, "op": it.f, "key": it.key, "input": it.input, "output": it.output,
            "status": it.outcome, "start": it.times.0, "end": it.times.1,
        })
    };
    operations.iter().rev().map(record).collect()
}

pub fn csv(columns: &[&str], rows: &[Value]) -> String {
    let cell = |value: &Value| match value {
        Value::Null => String::new(),
        Value::String(word) if word.starts_with(char::is_alphabetic) => word.clone(),
        other => format!("\"{}\"", other.to_string().replace('"', "\"\"")),
    };
    let row = |row: &Value| {
        columns
            .iter()
            .map(|name| cell(&row[name]))
            .collect::<Vec<_>>()
            .join(",")
            + "\n"
    };
    columns.join(",") + "\n" + &rows.iter().map(row).collect::<String>()
}

/// The type, the function and the value of an event. The value is `[key value]` if there is a key.
fn jepsen(event: &Value) -> [String; 3] {
    let keyword = |name: &str| format!(":{}", event[name].as_str().unwrap());
    let value = match &event["key"] {
        Value::Null => edn(&event["value"]),
        key => edn(&json!([key, event["value"]])),
    };
    [keyword("type"), keyword("f"), value]
}

fn edn(value: &Value) -> String {
    match value {
        Value::Null => "nil".to_owned(),
        Value::String(word) if word.chars().all(char::is_alphabetic) && !word.is_empty() => {
            format!(":{word}")
        }
        Value::Array(elements) => format!("[{}]", elements.iter().map(edn).collect::<Vec<_>>().join(" ")),
        Value::Object(fields) => {
            let field = |(name, value): (&String, &Value)| format!("{} {}", edn(&json!(name)), edn(value));
            format!("{{{}}}", fields.iter().map(field).collect::<Vec<_>>().join(", "))
        }
        scalar => scalar.to_string(),
    }
}

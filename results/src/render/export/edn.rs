//! EDN in the format of Jepsen's `history.edn`, for Jepsen's checkers, Knossos and Elle: one map per event,
//! one per line.
//!
//! `{:type :invoke, :f :propose, :value [147 17], :time 31362000000, :process 0, :index 0, :node "n1"}`
//!
//! * An operation on a key has the value `[key value]`, as in `jepsen.independent`. If a reader could confuse
//!   such a pair with a plain value, the first operation has `:independent?`.
//! * Reads in the final phase have `:final? true`, as in Maelstrom.
//! * Steps of a transaction begin with keywords, as Elle expects: `[:append 3 1]`.
//! * A `:fail` or `:info` has the value of its invocation, as in Jepsen. So has the `:ok` of an update without a
//!   result, because Knossos takes the argument from the `:ok`.
//! * An operation that overlaps another operation of its process gets a new process.
//! * Indices are dense from 0, as `jepsen.history` expects. That library also pairs consecutive nemesis
//!   `:info` events, so each fault has two pairs: one for its start, and one for its end.
//!
//! The export omits phases, node exits, primary changes, fault requests and subscriptions, which Jepsen's
//! tools do not support.

use super::escape_hidden;
use super::events::{HistoryEvent, events};
use history::functions::Returns;
use history::import::is_applied;
use history::{
    EventType, Fault, FaultNote, FaultStep, History, Independent, NEVER, Note, Operation, Outcome, Phase,
};
use serde_json::Value;
use serde_json::value::RawValue;
use std::collections::BTreeMap;
use std::io::{self, Write};

/// Writes a history as EDN.
pub fn write_edn(history: &History, out: &mut impl Write) -> io::Result<()> {
    let mut index = 0u64;
    let layout = Layout::new(history);
    for event in events(history) {
        match event {
            HistoryEvent::Operation(number, kind) => {
                writeln!(out, "{}", operation(history, &layout, number, kind, index))?;
                index += 1;
            }
            HistoryEvent::Note(time_ns, Note::Fault(note)) => {
                for line in nemesis_pair(note, time_ns, index).into_iter().flatten() {
                    writeln!(out, "{line}")?;
                    index += 1;
                }
            }
            HistoryEvent::Note(..) => {}
        }
    }
    Ok(())
}

/// How the operations of a history are written.
struct Layout {
    /// Whether values are `[key value]`.
    has_keys: bool,
    /// Whether the first operation needs an explicit `:independent?`, because its value would be detected
    /// wrongly.
    is_ambiguous: bool,
    /// Start of the final phase.
    final_ns: Option<u64>,
    /// For each function, whether its results only acknowledge an update.
    only_acknowledges: Vec<bool>,
    /// The process of each operation.
    processes: Vec<u64>,
}

impl Layout {
    fn new(history: &History) -> Layout {
        let has_keys = history.keys.iter().any(|key| !key.is_null());
        let json =
            |value| serde_json::from_str(&history.values.json(value)).expect("values of a history are JSON");
        let is_ambiguous = history.operations.first().is_some_and(|first| {
            let mut argument = json(first.input);
            if has_keys {
                argument = Value::Array(vec![json(history.keys[first.key as usize]), argument]);
            }
            Independent::detect(history.function_name(first), &argument) != has_keys
        });
        Layout {
            has_keys,
            is_ambiguous,
            final_ns: history::timeline::phase_start_ns(history, Phase::Final),
            only_acknowledges: history
                .functions
                .iter()
                .map(|f| only_acknowledges(history, f))
                .collect(),
            processes: processes(history),
        }
    }
}

fn only_acknowledges(history: &History, f: &str) -> bool {
    let successes = history
        .operations
        .iter()
        .filter(|it| it.outcome == Outcome::Ok && history.function_name(it) == f);
    let mut others = successes
        .clone()
        .filter(|it| !it.output.is_null() && it.output != it.input);
    let has_status = |code: i64| successes.clone().all(|it| it.output.as_integer() == Some(code));
    match history::functions::returns(f) {
        _ if history.has_own_model => false,
        Returns::Nothing => {
            [1, 200].into_iter().any(has_status)
                || others.all(|it| is_applied(&history.values.to_json(it.output)) == Some(true))
        }
        Returns::Argument => others.next().is_none(),
        _ => false,
    }
}

/// The records of one client overlap if their times are equal, which Jepsen's tools do not allow within a process.
fn processes(history: &History) -> Vec<u64> {
    let mut last = history
        .operations
        .iter()
        .map(|it| u64::from(it.process))
        .max()
        .unwrap_or(0);
    let mut busy_until: BTreeMap<u32, u32> = BTreeMap::new();
    let process = |operation: &Operation| {
        let until = busy_until.entry(operation.process).or_default();
        if operation.invoke < *until {
            last += 1;
            return last;
        }
        if operation.complete != NEVER {
            *until = operation.complete;
        }
        operation.process.into()
    };
    history.operations.iter().map(process).collect()
}

fn operation(history: &History, layout: &Layout, number: usize, kind: EventType, index: u64) -> String {
    let operation = &history.operations[number];
    let (type_name, time_ns, value) = match kind {
        EventType::Invoke => ("invoke", operation.start_ns, operation.input),
        EventType::Ok if layout.only_acknowledges[usize::from(operation.f)] => {
            ("ok", operation.end_ns, operation.input)
        }
        EventType::Ok => ("ok", operation.end_ns, operation.output),
        EventType::Fail => ("fail", operation.end_ns, operation.input),
        EventType::Info => ("info", operation.end_ns, operation.input),
    };
    let f = history.function_name(operation);
    let json = history.values.json(value);
    let value = match f {
        "txn" => transaction(&json),
        _ => edn(&json),
    };
    let value = if layout.has_keys {
        let key = history.keys[operation.key as usize];
        format!("[{} {value}]", edn(&history.values.json(key)))
    } else {
        value
    };
    let mut line = format!(
        "{{:type :{type_name}, :f {}, :value {value}, :time {}, :process {}, :index {index}",
        keyword(f),
        integer(time_ns),
        layout.processes[number]
    );
    if let Some(node) = history.node_name(operation) {
        line += &format!(", :node {}", string(node));
    }
    if f == "read" && layout.final_ns.is_some_and(|from| operation.start_ns >= from) {
        line += ", :final? true";
    }
    if layout.is_ambiguous && number == 0 && kind == EventType::Invoke {
        line += &format!(", :independent? {}", layout.has_keys);
    }
    let error = history.errors.get(&(number as u32));
    if let (Some(error), EventType::Fail | EventType::Info) = (error, kind) {
        line += &format!(", :error {}", string(error));
    }
    line + "}"
}

/// Formats the start or end of a fault as two nemesis operations: the action, and the observed evidence.
/// Returns `None` for other steps.
fn nemesis_pair(note: &FaultNote, time_ns: u64, index: u64) -> Option<[String; 2]> {
    let [start, end] = functions(&note.fault);
    let is_end = if note.fault.lasts_until_healed() {
        note.step == FaultStep::Healed
    } else {
        note.step == FaultStep::Healing
    };
    let f = match note.step {
        FaultStep::Installed | FaultStep::Skipped | FaultStep::Failed => start,
        FaultStep::Healing | FaultStep::Healed if is_end => end,
        _ => return None,
    };
    let fault = serde_json::to_value(&note.fault).unwrap_or_default();
    let evidence = note.evidence.as_deref().map_or("nil".to_owned(), string);
    let line = |index: u64, value: &str, error: &str| {
        format!(
            "{{:type :info, :f :{f}, :value {value}, :time {}, :process :nemesis, :index {index}{error}}}",
            integer(time_ns)
        )
    };
    let error = match note.step {
        FaultStep::Skipped => ", :error :skipped",
        FaultStep::Failed => ", :error :failed",
        _ => "",
    };
    let action = format!("{{:id {}, :fault {}}}", note.id, edn(&fault.to_string()));
    Some([line(index, &action, ""), line(index + 1, &evidence, error)])
}

/// The function names that Jepsen's nemeses use to start and end such a fault.
fn functions(fault: &Fault) -> [String; 2] {
    let names = match fault.kind() {
        "kill" => ["kill", "start"],
        "terminate" => ["terminate", "start"],
        "member" => ["leave", "join"],
        "pause" => ["pause", "resume"],
        "clock" => ["bump-clock", "reset-clock"],
        "client-pause" => ["pause-client", "resume-client"],
        "client-kill" => ["kill-client", "start-client"],
        other => return ["start", "stop"].map(|verb| format!("{verb}-{other}")),
    };
    names.map(str::to_owned)
}

/// Writes a transaction: a list of steps, each starting with a function name.
fn transaction(json: &str) -> String {
    let step = |step: &RawValue| {
        let parts: Vec<&RawValue> = serde_json::from_str(step.get()).ok()?;
        let f: String = serde_json::from_str(parts.first()?.get()).ok()?;
        let arguments = parts[1..].iter().map(|part| edn(part.get()));
        let parts: Vec<String> = std::iter::once(keyword(&f)).chain(arguments).collect();
        Some(format!("[{}]", parts.join(" ")))
    };
    let steps = serde_json::from_str::<Vec<&RawValue>>(json).unwrap_or_default();
    let steps: Option<Vec<String>> = steps.into_iter().map(step).collect();
    match steps {
        Some(steps) if json.starts_with('[') => format!("[{}]", steps.join(" ")),
        _ => edn(json),
    }
}

/// Converts JSON to EDN. Objects become maps with strings as keys, and numbers keep all digits.
fn edn(json: &str) -> String {
    const JSON: &str = "values of a history are JSON";
    let json = json.trim();
    match json.as_bytes().first() {
        Some(b'"') => {
            let text: String = serde_json::from_str(json).expect(JSON);
            if is_long_integer(&text) {
                text
            } else {
                string(&text)
            }
        }
        Some(b'[') => {
            let items: Vec<&RawValue> = serde_json::from_str(json).expect(JSON);
            let items: Vec<String> = items.iter().map(|item| edn(item.get())).collect();
            format!("[{}]", items.join(" "))
        }
        Some(b'{') => {
            let fields: BTreeMap<String, &RawValue> = serde_json::from_str(json).expect(JSON);
            let field =
                |(name, value): (&String, &&RawValue)| format!("{} {}", string(name), edn(value.get()));
            let fields: Vec<String> = fields.iter().map(field).collect();
            format!("{{{}}}", fields.join(", "))
        }
        Some(b'n') => "nil".to_owned(),
        // `N` marks an integer that does not fit into an `i64`.
        Some(b'-' | b'0'..=b'9') if !json.contains(['.', 'e', 'E']) && json.parse::<i64>().is_err() => {
            format!("{json}N")
        }
        _ => json.to_owned(),
    }
}

/// Whether a string is the history's encoding of an integer wider than 64 bits: `18446744073709551616N`.
fn is_long_integer(text: &str) -> bool {
    let digits = text
        .strip_suffix('N')
        .map(|text| text.strip_prefix('-').unwrap_or(text));
    digits.is_some_and(|digits| {
        digits.len() > 18 && !digits.starts_with('0') && digits.bytes().all(|digit| digit.is_ascii_digit())
    })
}

/// Writes an integer, with the suffix `N` if it does not fit into an `i64`.
fn integer(number: u64) -> String {
    match i64::try_from(number) {
        Ok(number) => number.to_string(),
        Err(_) => format!("{number}N"),
    }
}

/// Writes a name as a keyword, or as a string if it is not a valid keyword.
fn keyword(text: &str) -> String {
    let is_start = |c: char| c.is_ascii_alphabetic() || "*!_?$&=<>".contains(c);
    let is_part = |c: char| is_start(c) || c.is_ascii_digit() || "+-.".contains(c);
    if text.starts_with(is_start) && text.chars().all(is_part) {
        format!(":{text}")
    } else {
        string(text)
    }
}

fn string(text: &str) -> String {
    let text = text.replace('\\', r"\\").replace('"', "\\\"");
    let text = text
        .replace('\n', r"\n")
        .replace('\r', r"\r")
        .replace('\t', r"\t");
    format!("\"{}\"", escape_hidden(&text))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_json_value_can_be_converted() {
        let json = r#"{"a":[1,-2,1.5,true,null,"x\"\\\n\u001b\u202e"],"b":18446744073709551615}"#;
        assert_eq!(
            edn(json),
            r#"{"a" [1 -2 1.5 true nil "x\"\\\n\u001b\u202e"], "b" 18446744073709551615N}"#
        );
        assert_eq!(string("\u{e0041}"), r#""\udb40\udc41""#);
    }

    #[test]
    fn a_name_that_cannot_be_a_keyword_is_a_string() {
        assert_eq!(keyword("propose"), ":propose");
        assert_eq!(keyword("cas-2"), ":cas-2");
        for odd in ["", "2nd", "a b", "a/b", "x}", ":x", "\u{1b}"] {
            assert!(keyword(odd).starts_with('"'), "{odd}");
        }
    }
}

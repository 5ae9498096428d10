//! Updates with an unknown outcome, and how many of them took effect.

use super::violation::sources::swapped_in;
use crate::text::count;
use checker::{Analysis, Capability, Model};
use history::{History, Operation, Outcome, Value, functions};
use rustc_hash::{FxHashMap, FxHashSet};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Updates with an unknown outcome.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct UnknownUpdatesRow {
    /// Number of these updates.
    pub count: usize,
    /// Number of these updates that are known to have taken effect, because another operation returned their
    /// value. Others may have taken effect and been overwritten unseen.
    pub took_effect: usize,
}

impl UnknownUpdatesRow {
    /// Returns `None` if there are no such updates, or if the model's results cannot show which of them took
    /// effect.
    pub(super) fn new(history: &History, analysis: &Analysis) -> Option<UnknownUpdatesRow> {
        let row = match &analysis.census {
            Some(summary) => UnknownUpdatesRow {
                count: summary.unknown,
                took_effect: summary.recovered.count,
            },
            None if analysis.model.has(Capability::PlainValues) => in_registers(history),
            None => return None,
        };
        (row.count > 0).then_some(row)
    }

    /// `At least 23 of 87 updates with an unknown outcome took effect.`
    ///
    /// `None` if none is known to have taken effect.
    pub fn sentence(&self) -> Option<String> {
        let (known, all) = (count(self.took_effect), count(self.count));
        match (self.took_effect, self.count) {
            (0, _) => None,
            (1, 1) => Some("The only update with an unknown outcome took effect.".to_owned()),
            _ => Some(format!(
                "At least {known} of {all} updates with an unknown outcome took effect."
            )),
        }
    }
}

fn in_registers(history: &History) -> UnknownUpdatesRow {
    let updates = unknown_updates(history);
    UnknownUpdatesRow {
        count: updates.len(),
        took_effect: updates.iter().filter(|(_, is_returned)| *is_returned).count(),
    }
}

/// The numbers of the updates of unknown outcome that are known to have taken effect. Empty for models other
/// than registers and decrees.
pub(super) fn observed_updates(history: &History, model: &str) -> FxHashSet<usize> {
    let has_values = Model::from_name(model).is_some_and(|model| model.has(Capability::PlainValues));
    let updates = has_values.then(|| unknown_updates(history)).into_iter().flatten();
    updates
        .filter_map(|(number, is_returned)| is_returned.then_some(number))
        .collect()
}

/// The numbers of the unknown updates, each with whether its value was returned for its object. An object's
/// initial value proves nothing, and neither does a value that another update may also have written.
fn unknown_updates(history: &History) -> Vec<(usize, bool)> {
    let is_read = |operation: &&Operation| functions::is_read(history.function_name(operation));
    let operations = history.operations.iter().enumerate();
    let unknown: Vec<(usize, &Operation)> = operations
        .filter(|(_, operation)| operation.outcome == Outcome::Info && !is_read(operation))
        .collect();
    let keys: FxHashSet<u32> = unknown.iter().map(|(_, operation)| operation.key).collect();
    let returned: FxHashSet<(u32, Value)> = history
        .operations
        .iter()
        .filter(|operation| operation.outcome == Outcome::Ok && keys.contains(&operation.key))
        .map(|operation| (operation.key, operation.output))
        .collect();
    let mut writers: FxHashMap<(u32, Option<Value>), usize> = FxHashMap::default();
    for operation in &history.operations {
        let may_write = operation.outcome != Outcome::Fail && !is_read(&operation);
        if may_write && keys.contains(&operation.key) {
            let written = written(history, operation);
            *writers.entry((operation.key, written)).or_default() += 1;
        }
    }
    let first = history.values.initial().unwrap_or(Value::NULL);
    let is_returned = |operation: &Operation| {
        let (key, value) = (operation.key, written(history, operation));
        value.is_some_and(|value| value != first && !value.is_null() && returned.contains(&(key, value)))
            && writers[&(key, value)] == 1
            // The value written by a compare-and-set of strings is not known here.
            && !writers.contains_key(&(key, None))
    };
    let unknown = unknown.into_iter();
    unknown
        .map(|(number, operation)| (number, is_returned(operation)))
        .collect()
}

/// The value that an update writes. For a compare-and-set, this is `new` in `[old, new]`.
fn written(history: &History, operation: &Operation) -> Option<Value> {
    match swapped_in(history, operation) {
        Some(new) => new.as_i64().and_then(Value::integer),
        None => Some(operation.input),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_value_with_two_possible_writers_confirms_neither() {
        let operations = [
            ("write", 3, "info"),
            ("write", 4, "info"),
            ("write", 4, "ok"),
            ("read", 3, "ok"),
            ("read", 4, "ok"),
        ];
        let lines = (0..).zip(operations).map(|(process, (f, value, kind))| {
            let event =
                |kind: &str| format!(r#"{{"process":{process},"type":"{kind}","f":"{f}","value":{value}}}"#);
            format!("{}\n{}\n", event("invoke"), event(kind))
        });
        let history = history::read_bytes(lines.collect::<String>().as_bytes()).unwrap();
        let row = in_registers(&history);
        assert_eq!((row.count, row.took_effect), (2, 1));
    }
}

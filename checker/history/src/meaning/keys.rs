//! Splits values of the form `[key, value]`, as Jepsen's tests of independent keys write them.
//!
//! This handles histories in JSON; `events/jepsen/keys.rs` does the same for Jepsen's own formats.

use crate::{History, Operation, Outcome, ReadError, Value};
use indexmap::IndexSet;
use rustc_hash::FxBuildHasher;

/// Moves the keys out of the values.
///
/// # Errors
/// When a value is not a `[key, value]` pair, or the key of a completion differs from its invocation's.
pub fn split(history: &mut History) -> Result<(), ReadError> {
    let has_key = |operation: &&Operation| !history.keys[operation.key as usize].is_null();
    if let Some(operation) = history.operations.iter().find(has_key) {
        let problem = "the event has a field `key`, and --independent yes takes another key from its value; omit that \
                       option, or pass --map key=none";
        return Err(ReadError::at(operation.invoke as usize + 1, problem));
    }
    let values = &mut history.values;
    let mut keys: IndexSet<Value, FxBuildHasher> = IndexSet::default();
    for operation in &mut history.operations {
        let mut split_pair = |value: Value, event: u32| match values.elements(value).as_deref() {
            Some([key, value]) => Ok((*key, *value)),
            _ => {
                let value = crate::error::printable(&values.json(value));
                let problem =
                    format!("the value {value} is not a [key, value] pair, which --independent yes requires");
                Err(ReadError::at(event as usize + 1, problem))
            }
        };
        let (key, input) = split_pair(operation.input, operation.invoke)?;
        operation.input = input;
        if operation.outcome == Outcome::Ok {
            let (completed_key, output) = split_pair(operation.output, operation.complete)?;
            if completed_key != key {
                let problem = "the completion has a different key from its invocation";
                return Err(ReadError::at(operation.complete as usize + 1, problem));
            }
            operation.output = output;
        }
        operation.key = keys.insert_full(key).0 as u32;
    }
    history.keys = keys.into_iter().collect();
    Ok(())
}

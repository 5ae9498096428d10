//! Refuses histories in which the meaning of `delete` is unclear.

use crate::CheckError;
use history::{History, Operation, Outcome, Value};

const HAS_ARGUMENT: &str = "a `delete` has no argument; record the deleted key as `key`, and a conditional deletion as a cas \
                            to null; --map delete.argument=none ignores the argument";
macro_rules! empty_text {
    ($f:literal) => {
        concat!(
            "this `",
            $f,
            "` returned \"\", which no operation wrote; pass --map '",
            $f,
            ".absent=\"\"' if it means that the key is absent, or --initial null if it is a wrong value",
        )
    };
}

pub(super) fn validate(history: &History) -> Result<(), CheckError> {
    let Some(delete) = history.function("delete") else {
        return Ok(());
    };
    // Recorders in Go fill unused fields with the empty string.
    let empty = history.values.find(&"".into());
    let has_argument = |it: &&Operation| it.f == delete && !it.input.is_null() && Some(it.input) != empty;
    match history.operations.iter().find(has_argument) {
        Some(operation) => Err(CheckError::malformed(operation.invoke, HAS_ARGUMENT)),
        None => empty.map_or(Ok(()), |empty| refuse_empty_text(history, empty)),
    }
}

/// Rejects reads of `""` if that may be how the store reports an absent key.
fn refuse_empty_text(history: &History, empty: Value) -> Result<(), CheckError> {
    let operations = || history.operations.iter();
    let read_of = |value: Value| {
        operations().find(|it| {
            it.outcome == Outcome::Ok
                && it.output == value
                && history::functions::is_read(history.function_name(it))
        })
    };
    let writes_empty = |operation: &Operation| match history.function_name(operation) {
        "write" | "put" | "get-and-put" => operation.input == empty,
        "cas" => history.values.json(operation.input).ends_with(",\"\"]"),
        _ => false,
    };
    let is_clear = history.values.initial().is_some_and(|initial| initial != empty)
        || read_of(Value::NULL).is_some()
        || operations().any(writes_empty);
    match read_of(empty).filter(|_| !is_clear) {
        Some(read) if history.function_name(read) == "get" => {
            Err(CheckError::malformed(read.complete, empty_text!("get")))
        }
        Some(read) => Err(CheckError::malformed(read.complete, empty_text!("read"))),
        None => Ok(()),
    }
}

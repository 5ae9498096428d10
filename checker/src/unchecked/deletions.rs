//! Refuses histories in which the meaning of `delete` is unclear.

use crate::{CheckError, Model};
use history::{History, Operation, Outcome, Value};

const HAS_ARGUMENT: &str = "a `delete` has no argument; record the deleted key as `key`, and a conditional deletion as a cas \
                            to null; --map delete.argument=none ignores the argument";
const HAS_OPTIONS: &str = "a `delete` removes only its `key`; record the deletion of several keys as a `txn` that writes \
                           null to each; --map delete.argument=none ignores the argument";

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

pub(super) fn validate(history: &History, model: Model) -> Result<(), CheckError> {
    match (model, history.function("delete")) {
        (Model::CasRegister, Some(delete)) => validate_register(history, delete),
        (Model::Watch, Some(delete)) => refuse_options(history, delete),
        _ => Ok(()),
    }
}

/// Rejects an argument such as `{"prefix": true}`, which could explain the events of other keys.
fn refuse_options(history: &History, delete: u8) -> Result<(), CheckError> {
    let has_options = |it: &&Operation| it.f == delete && history.values.json(it.input).starts_with("{\"");
    let first = history.operations.iter().find(has_options);
    first.map_or(Ok(()), |operation| {
        Err(CheckError::malformed(operation.invoke, HAS_OPTIONS))
    })
}

fn validate_register(history: &History, delete: u8) -> Result<(), CheckError> {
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
                && matches!(history.function_name(it), "read" | "get")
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

//! How to read the results of updates that may return the previous value of their object.

use crate::model::results::{ALWAYS, Results};
use history::{History, Operation, Value, functions};

pub(crate) const WRITE: Results = Results {
    may_be_data: is_stored,
    ..ALWAYS
};

pub(crate) const DELETE: Results = Results {
    // With subscriptions, the result cannot be mapped to the deleted value.
    may_be_data: |history, result| history.subscriptions.is_empty() && is_stored(history, result),
    ..ALWAYS
};

/// A successful compare-and-set may return the old value or the new value.
pub(crate) const CAS: Results = Results {
    is_success: |pair, result| *result == pair[0] || *result == pair[1],
    ..WRITE
};

/// Whether some operation writes or reads this value.
fn is_stored(history: &History, value: Value) -> bool {
    let pair_end = format!(",{}]", history.values.json(value));
    let has_value = |operation: &Operation| match history.function_name(operation) {
        f if functions::is_read(f) => operation.output == value,
        "cas" => history.values.json(operation.input).ends_with(&pair_end),
        _ => operation.input == value,
    };
    history.operations.iter().any(has_value)
}

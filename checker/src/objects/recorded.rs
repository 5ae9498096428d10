//! Looks up the history operations that correspond to the calls of a core, for explanations.

use crate::Call;
use crate::proof::format::gap;
use history::{History, Operation, Outcome};

pub(crate) fn operation<'h, I, O>(history: &'h History, call: &Call<I, O>) -> &'h Operation {
    &history.operations[call.number as usize]
}

pub(crate) fn client<I, O>(history: &History, call: &Call<I, O>) -> u64 {
    history.client(operation(history, call))
}

/// All operations on the object of a call, failed ones included.
pub(crate) fn on_same_object<'h, I, O>(
    history: &'h History,
    call: &Call<I, O>,
) -> impl Iterator<Item = &'h Operation> + use<'h, I, O> {
    let key = operation(history, call).key;
    let operations = history.operations.iter();
    operations.filter(move |operation| operation.key == key)
}

/// The operations on the object of a call that ended `ok`.
pub(crate) fn acknowledged<'h, I, O>(history: &'h History, call: &Call<I, O>) -> Vec<&'h Operation> {
    let is_ok = |operation: &&Operation| operation.outcome == Outcome::Ok;
    on_same_object(history, call).filter(is_ok).collect()
}

/// The [`gap`] between two calls.
pub(crate) fn wait<I, O>(history: &History, first: &Call<I, O>, second: &Call<I, O>) -> String {
    let [first, second] = [first, second].map(|call| operation(history, call));
    gap(first, second)
}

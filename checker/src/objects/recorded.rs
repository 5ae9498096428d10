//! Looks up the history operations that correspond to the calls of a core, for explanations.

use super::object::Object;
use crate::proof::format::gap;
use crate::{Call, CallOf};
use history::replicas::Replica;
use history::{History, Operation, Outcome};

pub(crate) fn operation<'h, I, O>(history: &'h History, call: &Call<I, O>) -> &'h Operation {
    &history.operations[call.number as usize]
}

pub(crate) fn client<I, O>(history: &History, call: &Call<I, O>) -> String {
    history.client_name(operation(history, call))
}

pub(crate) fn replica<I, O>(history: &History, call: &Call<I, O>) -> Replica {
    Replica::of(history, operation(history, call))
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

/// The calls on the object of a call that took effect or may have taken effect, as the history records them.
pub(crate) fn calls<'h, M: Object<'h>>(model: &M, history: &History, call: &CallOf<M>) -> Vec<CallOf<M>> {
    let key = operation(history, call).key;
    let numbered = history
        .operations
        .iter()
        .zip(0u32..)
        .filter(|(it, _)| it.key == key);
    // The check has already rejected malformed operations.
    numbered
        .filter_map(|(operation, number)| self::call(model, operation, number))
        .collect()
}

/// `None` for an operation that had no effect, or is malformed.
pub(crate) fn call<'h, M: Object<'h>>(model: &M, operation: &Operation, number: u32) -> Option<CallOf<M>> {
    let (input, output) = model.parse(operation).ok()??;
    Some(Call {
        input,
        output,
        invoke: operation.invoke,
        complete: operation.complete,
        number,
    })
}

/// The [`gap`] between two calls.
pub(crate) fn wait<I, O>(history: &History, first: &Call<I, O>, second: &Call<I, O>) -> String {
    let [first, second] = [first, second].map(|call| operation(history, call));
    gap(first, second)
}

/// The input of an operation, even if the operation failed.
pub(crate) fn input_of<'h, M: Object<'h>>(model: &M, operation: &Operation) -> Option<M::Input> {
    let unknown = Operation {
        outcome: Outcome::Info,
        ..*operation
    };
    Some(model.parse(&unknown).ok()??.0)
}

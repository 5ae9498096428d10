//! The updates that wrote the values of a counterexample.
//!
//! A minimal counterexample omits such an update if the proof does not need it. A reader still wants to know where
//! a value came from, above all if the update was reported as failed.

use super::operation::{CoreRow, core_operations, operation_row};
use super::state;
use crate::text::visible;
use checker::{Capability, Diagnoses, Fate, Model, Violation};
use history::{History, Operation, Outcome, Value};

/// Maximum number of updates that are listed for one violation.
const SOURCES_MAX: usize = 4;

/// The operations that are listed without a letter.
pub(super) fn sources(
    history: &History,
    model: Model,
    violation: &Violation,
    diagnoses: &Diagnoses,
) -> Vec<CoreRow> {
    let mut numbers = writers(history, violation);
    // The counterexample of a user's model has the last changes of its state as members.
    let starts_from_states = violation.possible.is_some() && violation.frontier.is_none();
    let is_alone =
        violation.core.len() == 1 && numbers.is_empty() && model.has(Capability::WeakerConsistency);
    if starts_from_states || is_alone {
        numbers = state::operations(history, violation);
    }
    // The headline may name these operations.
    let failed = diagnoses
        .failed_updates(violation.key)
        .filter(|it| !it.is_unlikely);
    numbers.extend(failed.and_then(|it| it.example(history, violation)));
    if let Some(evidence) = diagnoses
        .evidence(violation.key)
        .filter(|it| matches!(it.fate, Fate::Lost | Fate::Diverged))
    {
        numbers.extend(
            [evidence.update, Some(evidence.read), evidence.witness]
                .into_iter()
                .flatten(),
        );
    }
    numbers.retain(|number| violation.core.iter().all(|it| it.operation != *number));
    numbers.sort_unstable();
    numbers.dedup();
    numbers
        .into_iter()
        .map(|number| operation_row(history, number))
        .collect()
}

/// Finds the updates outside a counterexample that wrote a value which one of its operations returned.
fn writers(history: &History, violation: &Violation) -> Vec<u32> {
    let core: Vec<&Operation> = core_operations(history, violation).collect();
    let results = core
        .iter()
        .filter(|member| member.outcome == Outcome::Ok && member.key == violation.key);
    let mut values: Vec<Value> = results.map(|member| member.output).collect();
    values.sort_unstable();
    values.dedup();
    let lacks_source =
        |value: &Value| *value != Value::NULL && !core.iter().any(|member| writes(history, member, *value));
    let last_completion = core.iter().map(|member| member.complete).max().unwrap_or(0);
    let mut numbers = Vec::new();
    for value in values.into_iter().filter(lacks_source).take(SOURCES_MAX) {
        let candidates = (0..).zip(&history.operations);
        let candidates = candidates.take_while(|(_, operation)| operation.invoke < last_completion);
        let writers = candidates
            .filter(|(_, operation)| operation.key == violation.key && writes(history, operation, value));
        let writers: Vec<u32> = writers.map(|(number, _)| number).take(SOURCES_MAX + 1).collect();
        let has_failed = |number: &u32| history.operations[*number as usize].outcome == Outcome::Fail;
        // A value that is written again and again has no single source.
        if numbers.len() + writers.len() <= SOURCES_MAX {
            let have_all_failed = writers.iter().all(has_failed);
            numbers.extend(
                writers
                    .into_iter()
                    .filter(|it| have_all_failed || !has_failed(it)),
            );
        }
    }
    numbers
}

/// Whether an operation tries to store a value: as its argument, or as the new value of a compare-and-set.
fn writes(history: &History, operation: &Operation, value: Value) -> bool {
    swapped_in(history, operation).map_or(operation.input == value, |new| {
        new == history.values.to_json(value)
    })
}

/// The value `new` of a compare-and-set with the argument `[old, new]`. `None` for other operations.
pub fn swapped_in(history: &History, operation: &Operation) -> Option<serde_json::Value> {
    let is_swap = history.function_name(operation) == "cas";
    is_swap.then(|| history.values.to_json(operation.input)[1].clone())
}

/// The reason for a violation that consists of one operation which saw the effect of a failed update.
pub(super) fn failed_source_reason(
    history: &History,
    violation: &Violation,
    core: &[CoreRow],
) -> Option<String> {
    let [reader] = core else { return None };
    let sources = Vec::from_iter(
        writers(history, violation)
            .into_iter()
            .map(|it| operation_row(history, it)),
    );
    let (first, others) = sources.split_first()?;
    if sources.iter().any(|source| source.kind != "fail") {
        return None;
    }
    let (label, value) = (&reader.label, visible(&reader.output.to_string(), 40));
    let update = format!("the {} of client {}", visible(&first.f, 20), first.client_text());
    Some(if others.is_empty() {
        format!("{label} returned {value}, which only {update} could have written, but that failed.")
    } else {
        format!("{label} returned {value}, but all updates that could have written it failed.")
    })
}

//! The failed updates that may have taken effect.
//!
//! Most compare-and-sets of a test with few values fail. If each could take effect at any later time, they would explain
//! nearly every stale read. So a refusal by the system is a weaker candidate than a request without a clear response.

use crate::model::loss::is_read_only;
use history::functions::{self, Effect};
use history::{Cause, History, NEVER, Operation, Outcome};
use std::collections::BTreeSet;

/// Parts of the errors that clients record if no response came.
const TIMEOUTS: [&str; 5] = ["timeout", "timed-out", "timed out", "timed_out", "deadline"];
/// Parts of the errors with which systems report that the condition of an update did not hold.
const REFUSALS: [&str; 10] = [
    "precondition",
    "mismatch",
    "conflict",
    "not-found",
    "not found",
    "not-exist",
    "not exist",
    "insufficient",
    "empty",
    "exhausted",
];

/// Operation numbers, ascending.
#[derive(Default)]
pub(super) struct Candidates {
    pub refused: Vec<u32>,
    pub doubtful: Vec<u32>,
}

impl Candidates {
    pub fn new(history: &History, numbers: &[u32]) -> Candidates {
        let mut candidates = Candidates::default();
        // An acknowledgement cannot be made up for a function that returns a version or a token.
        let operations = numbers.iter().map(|it| &history.operations[*it as usize]);
        let with_result = operations.filter(|it| {
            it.output != it.input
                && (it.output.as_integer().is_some() || history.values.json(it.output).starts_with('{'))
        });
        let versioned = BTreeSet::from_iter(
            with_result
                .filter(|it| effect(history, it) == Some(Effect::Conditional))
                .map(|it| it.f),
        );
        for &number in numbers.iter().filter(|it| is_candidate(history, **it)) {
            if is_refused(history, number) && !versioned.contains(&history.operations[number as usize].f) {
                candidates.refused.push(number);
            } else {
                candidates.doubtful.push(number);
            }
        }
        candidates
    }
}

fn is_candidate(history: &History, number: u32) -> bool {
    let operation = &history.operations[number as usize];
    operation.outcome == Outcome::Fail
        && !is_read_only(history, operation)
        && effect(history, operation) != Some(Effect::Control)
        // A failure with these causes has not reached the system.
        && !matches!(history.cause(number), Some(Cause::NotSent | Cause::NoConnection))
}

fn is_refused(history: &History, number: u32) -> bool {
    let error = history.errors.get(&number).map(|it| it.to_lowercase());
    let mentions = |words: &[&str]| {
        error
            .as_ref()
            .is_some_and(|error| words.iter().any(|it| error.contains(it)))
    };
    let is_conditional = effect(history, &history.operations[number as usize]) == Some(Effect::Conditional);
    // The clients of a run record a failure only if a rule or a client program declares the error as definite.
    !mentions(&TIMEOUTS)
        && (history.header.is_some() || mentions(&REFUSALS) || is_conditional && error.is_none())
}

fn effect(history: &History, operation: &Operation) -> Option<Effect> {
    if history.has_own_model {
        return None;
    }
    functions::effect(history.function_name(operation))
}

/// The change that lets a failed update take effect at any later time, or never.
pub(super) fn unknown(history: &History, number: u32) -> (u32, Operation) {
    let failed = history.operations[number as usize];
    (
        number,
        Operation {
            outcome: Outcome::Info,
            complete: NEVER,
            ..failed
        },
    )
}

/// The change that makes a failed update take effect before its response.
pub(super) fn acknowledged(history: &History, number: u32) -> (u32, Operation) {
    let failed = history.operations[number as usize];
    (
        number,
        Operation {
            outcome: Outcome::Ok,
            output: failed.input,
            ..failed
        },
    )
}

pub(super) fn all_unknown(history: &History) -> Vec<(u32, Operation)> {
    let numbers = (0..history.operations.len() as u32).filter(|it| is_candidate(history, *it));
    numbers.map(|number| unknown(history, number)).collect()
}

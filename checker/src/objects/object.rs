//! The adapter from histories to specifications: converts the operations in a file to calls, and selects the
//! fastest algorithm for them.

pub(crate) use crate::consistency::process_order::Access;
use crate::consistency::{self, RemainingGuarantees};
use crate::model::responses;
use crate::proof::explain;
use crate::proof::format::{Subject, plain};
use crate::search::erased::ErasedCalls;
use crate::verdict::elements::ElementSummary;
use crate::{Budget, CallOf, CheckError, SearchResult, SequentialSpec, Violation};
use history::{History, NEVER, Operation, Outcome, Value};
use std::cell::OnceCell;
use std::hash::Hash;

/// Input and, if known, output of an operation; `None` for an operation that had no effect.
pub(crate) type ParsedCall<S> = Option<(
    <S as SequentialSpec>::Input,
    Option<<S as SequentialSpec>::Output>,
)>;

/// A specification that histories from files can be checked against.
pub(crate) trait Object<'h>: SequentialSpec<Output: Eq + Hash, State: 'static> + Sized {
    const ALGORITHM: &'static str = "search";
    /// Whether functions such as `cas` and `pop` have their usual meaning, in which `ok` with `false` is
    /// ambiguous.
    const HAS_USUAL_FUNCTIONS: bool = true;

    /// Parses an operation; `None` if it failed and had no effect.
    fn parse(&self, operation: &Operation) -> Result<ParsedCall<Self>, &'static str>;

    /// Searches the calls of one key with the best algorithm for them, and names that algorithm.
    fn decide(&self, calls: &[CallOf<Self>], budget: &Budget) -> (&'static str, SearchResult) {
        (Self::ALGORITHM, self.search(calls, budget))
    }

    /// For an object whose state is the last value written, the values of an operation.
    fn access(&self, _operation: &Operation) -> Access {
        Access::default()
    }

    /// Summary of the elements in the history; `None` for objects that hold no elements.
    fn element_summary(&self) -> Option<ElementSummary> {
        None
    }

    /// Consistency models that the calls of a key still satisfy although they have no legal order.
    /// `core` holds the operation numbers of the counterexample.
    fn remaining_guarantees(
        &self,
        key_history: &KeyHistory<'_, Self>,
        core: &[u32],
        budget: &Budget,
    ) -> RemainingGuarantees {
        let erased = key_history.erased();
        consistency::remaining_guarantees(erased.spec(), key_history.history, erased.calls(), core, budget)
    }

    /// If the violation is a single read of a value that was never written, returns the model with that value
    /// as its initial value, and the value as JSON. `None` for other violations and for objects with a fixed
    /// initial state.
    fn with_found_initial(&self, _violation: &Violation) -> Option<(Self, String)> {
        None
    }

    /// An operation (function and value) that puts the object into its initial state, for external checkers
    /// that have no option for it. `None` if the initial state is fixed.
    fn setup_operation(&self, _core: &[&CallOf<Self>]) -> Option<(&'static str, serde_json::Value)> {
        None
    }

    /// Whether an operation only configures the object and is not a call, such as `permits` of a semaphore.
    fn is_configuration(&self, operation: &Operation) -> bool {
        operation.outcome == Outcome::Ok && matches!(self.parse(operation), Ok(None))
    }

    /// The input of an operation in an exported counterexample, if it differs from the original because the
    /// export renumbers processes.
    fn exported_input(&self, _operation: &Operation) -> Option<serde_json::Value> {
        None
    }

    /// Name of one object in a sentence: "x", "key 60", "The lock".
    fn name(&self, history: &History, key: u32) -> String {
        let name = plain(&history.key_name(key));
        match history.keys[key as usize] {
            null if null.is_null() => "the object".to_owned(),
            // A bare number would read like a value.
            number if number.as_integer().is_some() => format!("key {name}"),
            _ => name.trim_matches('"').to_owned(),
        }
    }

    /// The object that an explanation is about.
    fn subject<'a>(&self, key_history: &KeyHistory<'a, Self>) -> Subject<'a> {
        Subject {
            history: Some(key_history.history),
            key: key_history.key,
            name: self.name(key_history.history, key_history.key),
        }
    }

    /// Explains why the calls of one key have no legal order.
    ///
    /// # Errors
    /// Fails if a limit was reached, or if the independent checker disagrees, which is a bug in this crate.
    fn explain(
        &self,
        key_history: &KeyHistory<'_, Self>,
        suspects: &[u32],
        budget: &Budget,
    ) -> Result<Violation, String> {
        let subject = self.subject(key_history);
        let erased = key_history.erased();
        explain::explain(erased.spec(), &subject, erased.calls(), suspects, budget)
    }
}

pub(crate) struct KeyHistory<'a, S: SequentialSpec> {
    pub spec: &'a S,
    pub history: &'a History,
    /// Index in `History::keys`.
    pub key: u32,
    /// Numbers of the key's operations in the order of their invocations, failed ones included.
    pub operations: &'a [u32],
    /// Calls that took effect or may have taken effect.
    pub calls: Vec<CallOf<S>>,
    /// Type-erased copy of `calls`, created on first use.
    pub erased: OnceCell<ErasedCalls<'a>>,
}

impl<S: SequentialSpec<Output: Eq + Hash, State: 'static>> KeyHistory<'_, S> {
    /// The type-erased specification and calls, for code that is not monomorphized.
    pub fn erased(&self) -> &ErasedCalls<'_> {
        self.erased
            .get_or_init(|| ErasedCalls::new(self.spec, &self.calls))
    }
}

/// Parses operations into calls, in the order of their invocations.
pub(crate) fn parse_calls<'h, M: Object<'h>>(
    model: &M,
    history: &History,
    numbers: &[u32],
) -> Result<Vec<CallOf<M>>, CheckError> {
    let mut calls = Vec::with_capacity(numbers.len());
    for number in numbers {
        let operation = &history.operations[*number as usize];
        if M::HAS_USUAL_FUNCTIONS
            && let Some(problem) = responses::contradiction(history, operation)
        {
            return Err(CheckError::malformed(operation.complete, problem));
        }
        let malformed = |problem| CheckError::malformed(malformed_event(model, operation), problem);
        if let Some((input, output)) = model.parse(operation).map_err(malformed)? {
            calls.push(CallOf::<M> {
                input,
                output,
                invoke: operation.invoke,
                complete: operation.complete,
                number: *number,
            });
        }
    }
    Ok(calls)
}

/// The event to report for a malformed operation: the completion if only the response is wrong, otherwise the
/// invocation.
fn malformed_event<'h, M: Object<'h>>(model: &M, operation: &Operation) -> u32 {
    let without_response = Operation {
        output: Value::NULL,
        outcome: Outcome::Info,
        ..*operation
    };
    match operation.outcome == Outcome::Ok && model.parse(&without_response).is_ok() {
        true => operation.complete,
        false => operation.invoke,
    }
}

/// The problem with a response, if the model would accept the operation without it.
pub(crate) fn response_problem<'h, M: Object<'h>>(
    model: &M,
    history: &History,
    operation: &Operation,
) -> Option<&'static str> {
    let problem = match responses::contradiction(history, operation).filter(|_| M::HAS_USUAL_FUNCTIONS) {
        Some(problem) => problem,
        None => model.parse(operation).err()?,
    };
    let unknown = Operation {
        output: Value::NULL,
        complete: NEVER,
        outcome: Outcome::Info,
        ..*operation
    };
    model.parse(&unknown).is_ok().then_some(problem)
}

//! The adapter from histories to specifications: parses the operations in a file, and selects the
//! fastest algorithm for them.

use super::visibility::Visibility;
pub(crate) use crate::consistency::process_order::Access;
use crate::model::responses;
use crate::proof::explain;
use crate::proof::format::{Subject, plain};
use crate::search::erased::ErasedCalls;
use crate::verdict::elements::ElementSummary;
use crate::{Budget, CallOf, Diagnoses, Inconclusive, Limit, SearchResult, SequentialSpec, Violation};
use history::{History, Operation, Outcome};
use std::hash::Hash;
use std::time::Duration;

/// Input and, if known, output of an operation; `None` for an operation that had no effect.
pub(crate) type ParsedCall<S> = Option<(
    <S as SequentialSpec>::Input,
    Option<<S as SequentialSpec>::Output>,
)>;

/// A specification that histories from files can be checked against.
pub(crate) trait Object<'h>: SequentialSpec<Output: Eq + Hash, State: 'static> + Sized {
    const ALGORITHM: &'static str = "search";
    /// Whether a response shows only how much the updates have changed, and not which updates those were.
    const HAS_ANONYMOUS_UPDATES: bool = false;

    /// Parses an operation; `None` if it failed and had no effect.
    fn parse(&self, operation: &Operation) -> Result<ParsedCall<Self>, &'static str>;

    /// The problem with the response of an acknowledged operation, if the response contradicts the
    /// acknowledgement. Unlike an error of [`Object::parse`], the problem does not prevent inferring the model.
    fn contradiction(history: &History, operation: &Operation) -> Option<&'static str> {
        responses::contradiction(history, operation)
    }

    /// Searches the calls of one key with the best algorithm for them, and names that algorithm.
    fn decide(&self, calls: &[CallOf<Self>], budget: &Budget) -> (&'static str, SearchResult) {
        (Self::ALGORITHM, self.search(calls, budget))
    }

    /// Whether prefixes and relaxations of a key's history are much harder to decide than the history itself. The
    /// explanation then keeps the contradiction of [`Object::decide`].
    fn has_hard_variants(&self, _operations: &[u32]) -> bool {
        false
    }

    /// The number of steps so far that counted as illegal because the object could not compute them within its limits.
    fn skipped_steps(&self) -> usize {
        0
    }

    /// The memory that the object may use beside the searches, given the limit of the check.
    fn reserved_bytes(&self, _limit: usize) -> usize {
        0
    }

    /// The memory that the object uses beside the searches.
    fn held_bytes(&self) -> usize {
        0
    }

    /// The limit that makes the object skip steps.
    fn reached_limit(&self) -> Limit {
        Limit::Time
    }

    /// Makes the object skip the steps that it cannot compute within `time` from now.
    fn limit_time(&self, _time: Duration) {}

    /// Runs a search. If it finds no order after skipping a step, the result is unknown.
    fn unless_skipped(&self, calls: &[CallOf<Self>], search: impl FnOnce() -> SearchResult) -> SearchResult {
        let skipped = self.skipped_steps();
        match search() {
            SearchResult::Illegal { suspects } if self.skipped_steps() > skipped => {
                let event = suspects.last().map_or(0, |index| calls[*index as usize].invoke);
                SearchResult::Unknown(Inconclusive {
                    placed: calls.iter().filter(|call| call.complete < event).count(),
                    event,
                    width: 1,
                    ..Inconclusive::at_start(self.reached_limit(), calls)
                })
            }
            result => result,
        }
    }

    /// Runs work that only adds to an explanation. Returns false if a limit of the object has spoilt its result.
    fn run_optional(&self, work: &mut dyn FnMut()) -> bool {
        work();
        true
    }

    /// For an object whose state is the last value written, the values of an operation.
    fn access(&self, _operation: &Operation) -> Access {
        Access::default()
    }

    /// Which responses show which updates, given all calls of one key. Without this evidence, no violation is
    /// called a stale read or a loss.
    fn visibility(&self, _calls: &[CallOf<Self>]) -> Option<Visibility<'_, Self>> {
        None
    }

    /// The marked sentence for an update that is missing permanently. `evidence` has the update, a last read that
    /// misses it, and the last read of another node if that read does not. `None` keeps the sentence of the core.
    fn describe_loss(&self, _name: &str, _evidence: &[CallOf<Self>]) -> Option<String> {
        None
    }

    /// Summary of the elements in the history; `None` for objects that hold no elements. Follows the diagnoses of the
    /// objects, and adds [`Diagnoses::missing`].
    fn element_summary(&self, _: &mut Diagnoses) -> Option<ElementSummary> {
        None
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
            states_rule: key_history.states_rule,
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
        let (subject, erased) = (self.subject(key_history), key_history.erased);
        explain::explain(erased.spec(), &subject, erased.calls(), suspects, budget)
    }
}

pub(crate) struct KeyHistory<'a, S: SequentialSpec> {
    pub history: &'a History,
    /// Index in `History::keys`.
    pub key: u32,
    /// Numbers of the key's operations in the order of their invocations, failed ones included.
    pub operations: &'a [u32],
    /// Calls that took effect or may have taken effect.
    pub calls: Vec<CallOf<S>>,
    /// Type-erased copy of `calls`, for code that is not monomorphized.
    pub erased: &'a ErasedCalls<'a>,
    /// See [`Subject::states_rule`].
    pub states_rule: bool,
}

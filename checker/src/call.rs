//! Operations in the form that the search uses: input, output, invocation event and completion event.
//!
//! [`Calls`] builds the history of one object in code, for [`check_calls`] and [`explain()`]. `history_model`
//! converts histories from files to [`Call`]s.

use crate::proof::{self, format::Subject};
use crate::{Budget, Limit, Limits, SearchResult, SequentialSpec, Violation};

#[doc(inline)]
pub use linearizable_core::call::*;

// Histories and the search must use the same sentinel for a missing completion.
const _: () = assert!(history::NEVER == linearizable_core::NEVER);

/// Clones the elements at `indices`.
pub(crate) fn select<T: Clone>(all: &[T], indices: &[u32]) -> Vec<T> {
    indices.iter().map(|index| all[*index as usize].clone()).collect()
}

/// The same call with an unknown outcome. Unlike a relaxed call, it keeps its invocation.
pub(crate) fn with_unknown_outcome<I: Clone, O: Clone>(call: &Call<I, O>) -> Call<I, O> {
    Call {
        invoke: call.invoke,
        ..call.clone().relaxed()
    }
}

/// Runs one of many searches that share a budget.
///
/// A search reports its steps and checks the limits only periodically, so a short search never does. This
/// function therefore charges the budget for reading the calls, and checks the limits first.
pub(crate) fn metered_search<S: SequentialSpec + ?Sized>(
    spec: &S,
    calls: &[CallOf<S>],
    budget: &Budget,
) -> SearchResult {
    const STEPS_PER_CALL: usize = 2;
    budget.add_steps(calls.len() * STEPS_PER_CALL);
    match budget.is_late() {
        true => SearchResult::not_begun(Limit::Time, calls),
        false => spec.search(calls, budget),
    }
}

/// Explains why the calls of one object have no legal order. Returns `None` if they have one, or if a limit
/// is reached.
pub fn explain<S: SequentialSpec>(
    spec: &S,
    calls: &Calls<S::Input, S::Output>,
    limits: &Limits,
) -> Option<Violation> {
    let budget = Budget::new(limits);
    let SearchResult::Illegal { suspects } = spec.search(calls.as_slice(), &budget) else {
        return None;
    };
    let subject = Subject {
        history: None,
        key: 0,
        name: "the object".to_owned(),
    };
    proof::explain::explain(spec, &subject, calls.as_slice(), &suspects, &budget).ok()
}

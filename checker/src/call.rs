//! Operations as the search sees them: input, output, and the events between which they ran.
//!
//! [`Calls`] records a history of one object by hand, for [`check_calls`] and [`explain()`].
//! Histories from files become [`Call`]s in `history_model`.

use crate::proof::{self, format::Subject};
use crate::{Budget, Limit, Limits, SearchResult, SequentialSpec, Violation};

#[doc(inline)]
pub use linearizable_core::call::*;

// A completion that never happened has the same number in histories and in the search.
const _: () = assert!(history::NEVER == linearizable_core::NEVER);

/// Copies of the calls, or of their numbers, at these indices.
pub(crate) fn select<T: Clone>(all: &[T], indices: &[u32]) -> Vec<T> {
    indices.iter().map(|index| all[*index as usize].clone()).collect()
}

/// The same call with unknown outcome. Unlike a relaxed one, it keeps its invocation.
pub(crate) fn unanswered<I: Clone, O: Clone>(call: &Call<I, O>) -> Call<I, O> {
    Call {
        invoke: call.invoke,
        ..call.clone().relaxed()
    }
}

/// Runs one of many searches that share a budget.
///
/// A search reports its steps and checks the limits only now and then, and a short one never does. So this
/// charges for reading the calls, and checks the limits first.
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

/// Explains why the calls of one object have no legal order, if that is so and no limit ends it.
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

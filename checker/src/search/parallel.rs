//! Searches many objects in parallel, with results that do not depend on the number or the timing of threads.
//!
//! The searches share one memory limit, so a search may reach it only because another search ran
//! concurrently. Such a search is repeated alone afterwards. An object is therefore undecided only if its own
//! search exceeds the limit.

use crate::Budget;
use rayon::prelude::*;

enum Attempt<R, T> {
    Done(T),
    /// The object, the result and the budget of a search that competed for memory.
    Contended(Box<(usize, R, Budget)>),
}

/// Calls `search` for the objects `0..count`, and `keep` once on each final result. Returns the results of
/// `keep` in object order, and adds the statistics of the searches to `budget`.
///
/// A thread takes at least `per_task` objects at a time. Each search is limited to `steps(object)` steps.
pub(crate) fn search_each<R: Send, T: Send>(
    count: usize,
    per_task: usize,
    budget: &Budget,
    steps: impl Fn(usize) -> Option<u64> + Sync,
    search: impl Fn(usize, &Budget) -> R + Sync,
    keep: impl Fn(R) -> Option<T> + Sync,
) -> Vec<T> {
    let attempt = |object: usize| {
        let own = match steps(object) {
            Some(steps) => budget.for_object().with_step_limit(steps),
            None => budget.for_object(),
        };
        (search(object, &own), own)
    };
    let finish = |(result, own): (R, Budget)| {
        budget.add_statistics(&own);
        keep(result)
    };
    let first_attempt = |object: usize| match attempt(object) {
        (result, own) if own.was_crowded() => Some(Attempt::Contended(Box::new((object, result, own)))),
        done => finish(done).map(Attempt::Done),
    };
    // Starting the thread pool takes longer than checking a short history.
    let attempts: Vec<Attempt<R, T>> = if count < 2 * per_task {
        (0..count).filter_map(first_attempt).collect()
    } else {
        let objects = (0..count).into_par_iter().with_min_len(per_task);
        objects.filter_map(first_attempt).collect()
    };
    let settle = |first: Attempt<R, T>| match first {
        Attempt::Done(kept) => Some(kept),
        Attempt::Contended(contended) => match *contended {
            (_, result, own) if budget.is_late() => finish((result, own)),
            (object, ..) => finish(attempt(object)),
        },
    };
    attempts.into_iter().filter_map(settle).collect()
}

#[cfg(test)]
mod tests;

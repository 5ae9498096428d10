//! Δ-atomicity: how long reads were out of date.
//!
//! The result is the smallest t such that the history is linearizable if every read is invoked earlier by t.
//! Linearizability is monotonic in t, so a binary search finds it.

use super::{Bound, is_read};
use crate::search::calls::metered_search;
use crate::{Budget, CallOf, SearchResult, SequentialSpec};

/// Returns the smallest t in nanoseconds. `min_ns` is a known lower bound. `times` holds the start and end of
/// each call, on one clock.
pub fn age<S: SequentialSpec + ?Sized>(
    spec: &S,
    calls: &[CallOf<S>],
    times: &[(u64, u64)],
    min_ns: u64,
    budget: &Budget,
) -> Bound<u64> {
    let starts = times.iter().map(|(start, _)| *start);
    let max_ns = starts.max().unwrap_or(0);
    let is_legal =
        |age_ns: u64| match metered_search(spec, &with_earlier_reads(spec, calls, times, age_ns), budget) {
            SearchResult::Legal { .. } => Some(true),
            SearchResult::Illegal { .. } => Some(false),
            SearchResult::Unknown(_) => None,
        };
    if min_ns > 0 && is_legal(min_ns) == Some(true) {
        return Bound::AtMost(min_ns);
    }
    match is_legal(max_ns) {
        None => return Bound::Unknown,
        Some(false) => return Bound::None,
        Some(true) => {}
    }
    // The history is illegal below `low`, and legal at `high`.
    let (mut low, mut high) = (min_ns, max_ns);
    while low < high {
        let middle = low + (high - low) / 2;
        match is_legal(middle) {
            None => return Bound::Unknown,
            Some(true) => high = middle,
            Some(false) => low = middle + 1,
        }
    }
    Bound::AtMost(high)
}

/// Moves the invocation of every read back by `age_ns`, and sorts the calls again.
pub(super) fn with_earlier_reads<S: SequentialSpec + ?Sized>(
    spec: &S,
    calls: &[CallOf<S>],
    times: &[(u64, u64)],
    age_ns: u64,
) -> Vec<CallOf<S>> {
    // At equal times, a moved event comes first, and the other events keep their order.
    let mut events: Vec<(u64, u32, usize, bool)> = Vec::with_capacity(calls.len() * 2);
    for (index, (call, (start, end))) in calls.iter().zip(times).enumerate() {
        if is_read(spec, call) && age_ns > 0 {
            events.push((start.saturating_sub(age_ns), 0, index, true));
        } else {
            events.push((*start, call.invoke, index, true));
        }
        if call.is_required() {
            events.push((*end, call.complete, index, false));
        }
    }
    events.sort_unstable();
    let mut moved = calls.to_vec();
    for (event, (_, _, index, is_start)) in (1u32..).zip(events) {
        if is_start {
            moved[index].invoke = event;
        } else {
            moved[index].complete = event;
        }
    }
    moved.sort_by_key(|call| call.invoke);
    moved
}

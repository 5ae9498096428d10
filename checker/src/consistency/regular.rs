//! Regularity: each single read together with all updates is linearizable.
//!
//! Equal reads between the same updates are checked only once.

use super::{Answer, is_read};
use crate::search::calls::metered_search;
use crate::{Budget, CallOf, SearchResult, SequentialSpec};

/// Maximum number of calls in all searches together.
const CALLS_MAX: usize = 20_000_000;

/// Checks regularity.
pub fn regular<S: SequentialSpec + ?Sized>(spec: &S, calls: &[CallOf<S>], budget: &Budget) -> Answer {
    let (reads, updates): (Vec<&CallOf<S>>, Vec<&CallOf<S>>) =
        calls.iter().partition(|call| is_read(spec, call));
    let reads = distinct::<S>(&reads, &updates);
    if reads.len().saturating_mul(updates.len() + 1) > CALLS_MAX {
        return Answer::Unknown;
    }
    let updates: Vec<CallOf<S>> = updates.into_iter().cloned().collect();
    let mut undecided = false;
    for read in reads {
        let mut calls = updates.clone();
        let index = calls.partition_point(|call| call.invoke < read.invoke);
        calls.insert(index, read.clone());
        match metered_search(spec, &calls, budget) {
            SearchResult::Legal { .. } => {}
            SearchResult::Illegal { .. } => return Answer::Broken,
            SearchResult::Unknown(_) if budget.is_late() => return Answer::Unknown,
            SearchResult::Unknown(_) => undecided = true,
        }
    }
    if undecided { Answer::Unknown } else { Answer::Holds }
}

/// Keeps one of several reads with the same input and output between the same updates.
fn distinct<'a, S: SequentialSpec + ?Sized>(
    reads: &[&'a CallOf<S>],
    updates: &[&CallOf<S>],
) -> Vec<&'a CallOf<S>> {
    let mut ends: Vec<u32> = updates.iter().map(|call| call.complete).collect();
    ends.sort_unstable();
    // The number of updates that completed before the read was invoked, and the number invoked before it
    // completed.
    let position = |read: &CallOf<S>| {
        let completed = ends.partition_point(|end| *end < read.invoke);
        let invoked = updates.partition_point(|update| update.invoke < read.complete);
        (completed, invoked)
    };
    let mut sorted: Vec<((usize, usize), &CallOf<S>)> =
        reads.iter().map(|read| (position(read), *read)).collect();
    sorted.sort_by_key(|(position, _)| *position);
    let mut kept: Vec<((usize, usize), &CallOf<S>)> = Vec::new();
    for (position, read) in sorted {
        let mut same_position = kept.iter().rev().take_while(|(other, _)| *other == position);
        if !same_position.any(|(_, other)| other.input == read.input && other.output == read.output) {
            kept.push((position, read));
        }
    }
    kept.into_iter().map(|(_, read)| read).collect()
}

//! Finds the part of an illegal history that shows the worst damage, so that the counterexample reports lost
//! data rather than a briefly stale read.
//!
//! The updates are checked alone, and then together with the last reads that show a loss. This is sound because
//! removing reads never makes a legal history illegal.

use crate::search::calls::{metered_search, select};
use crate::{Budget, Call, CallOf, SearchResult, SequentialSpec};

/// The part of an object's history that suffices for a contradiction, worst case first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Damage {
    /// The updates and the last reads, which all miss an update.
    Lost,
    /// The updates and the last reads, which miss an update on some nodes.
    Diverged,
    Updates,
    /// The contradiction needs earlier reads.
    Reads,
}

impl Damage {
    pub fn is_permanent(self) -> bool {
        matches!(self, Damage::Lost | Damage::Diverged)
    }
}

/// Checks the parts of an illegal history. Returns the damage and the calls that show it.
///
/// `suspects` are calls that have no legal order; they are returned if no part shows worse damage.
/// `loss` has permanent damage with the reads that show it.
pub(crate) fn assess<S: SequentialSpec + ?Sized>(
    spec: &S,
    calls: &[CallOf<S>],
    suspects: &[u32],
    loss: Option<(Damage, Vec<u32>)>,
    budget: &Budget,
) -> (Damage, Vec<u32>) {
    // The suspects among the calls of `part`, if those calls have no legal order.
    let contradiction = |part: &[u32]| match metered_search(spec, &select(calls, part), budget) {
        SearchResult::Illegal { suspects } => Some(select(part, &suspects)),
        SearchResult::Legal { .. } | SearchResult::Unknown(_) => None,
    };
    let indices = 0..calls.len() as u32;
    let updates: Vec<u32> = indices
        .filter(|index| !is_read(spec, &calls[*index as usize]))
        .collect();
    if let Some(suspects) = contradiction(&updates) {
        return (Damage::Updates, suspects);
    }
    let Some((lasting, last_reads)) = loss else {
        return (Damage::Reads, suspects.to_vec());
    };
    let mut part: Vec<u32> = updates.iter().chain(&last_reads).copied().collect();
    part.sort_unstable();
    match contradiction(&part) {
        // The known contradiction lies within this part, so keep it.
        Some(_) if suspects.iter().all(|index| part.binary_search(index).is_ok()) => {
            (lasting, suspects.to_vec())
        }
        Some(mut suspects) => {
            suspects.extend(unreplaced(calls, &updates));
            (lasting, suspects)
        }
        None => (Damage::Reads, suspects.to_vec()),
    }
}

pub(crate) fn is_read<S: SequentialSpec + ?Sized>(spec: &S, call: &CallOf<S>) -> bool {
    spec.is_read(&call.input, call.output.as_ref())
}

/// The completed updates that no other completed update followed. Their effect should be visible at the end.
fn unreplaced<I, O>(calls: &[Call<I, O>], updates: &[u32]) -> Vec<u32> {
    let call = |index: &u32| &calls[*index as usize];
    let completed = updates.iter().filter(|index| call(index).is_required());
    let last_invoke = completed.clone().map(|index| call(index).invoke).max();
    completed
        .filter(|index| Some(call(index).complete) > last_invoke)
        .copied()
        .collect()
}

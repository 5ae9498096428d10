//! Recognises final operations that ran out of time while they still reached new objects. Such a system is slow, not stalled.

use crate::operations;
use history::{History, Operation};

/// The final operations have at least this much time.
const TIME_MIN_NS: u64 = 20_000_000_000;
/// An object that first responded so shortly before the end shows progress. The time allows for an election.
const RECENT_NS: u64 = 5_000_000_000;

pub struct CutShort {
    /// The start and the node of each final operation with a result.
    served: Vec<(u64, u16)>,
}

impl CutShort {
    /// `None` unless the final operations of a run, which began at `from_ns`, were cut short.
    pub fn new(history: &History, from_ns: u64) -> Option<CutShort> {
        history.header.as_ref()?;
        let mut is_reached = vec![false; history.keys.len()];
        let (mut served, mut is_open) = (Vec::new(), false);
        let (mut newest_ns, mut end_ns) = (None, from_ns);
        for operation in history.operations.iter().filter(|it| it.start_ns >= from_ns) {
            if operations::is_answered(history, operation) {
                served.push((operation.start_ns, operation.node));
                if !std::mem::replace(&mut is_reached[operation.key as usize], true) {
                    newest_ns = newest_ns.max(Some(operation.end_ns));
                }
            } else {
                is_open |= operation.end_ns == u64::MAX;
                end_ns = end_ns.max(operation.start_ns);
            }
        }
        served.sort_unstable();
        let end_ns = end_ns.max(newest_ns?);
        let is_over = is_open || end_ns.saturating_add(RECENT_NS) >= from_ns.saturating_add(TIME_MIN_NS);
        (is_over && newest_ns?.saturating_add(RECENT_NS) >= end_ns).then_some(CutShort { served })
    }

    /// Whether the node of an operation has served both the previous and the next result, so that it was the leader.
    pub fn was_serving(&self, operation: &Operation) -> bool {
        let next = self
            .served
            .partition_point(|(start_ns, _)| *start_ns < operation.start_ns);
        let neighbours = [self.served[..next].last(), self.served.get(next)];
        neighbours
            .iter()
            .all(|it| it.is_some_and(|(_, node)| *node == operation.node))
    }
}

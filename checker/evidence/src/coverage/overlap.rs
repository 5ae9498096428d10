//! Overlap of operations with each other.

use super::intervals::contains;
use history::{History, NEVER, Operation};

/// Number of main-phase operations that overlapped another one on the same object.
///
/// An operation with an unknown outcome ends when its client times out. In a history without timestamps, the
/// event order is used instead, and such an operation ends at its invocation, because the client's waiting
/// time is unknown.
pub fn overlapping(history: &History, main_ns: (u64, u64)) -> usize {
    let has_times = history.end_ns() > 0;
    let begin = |operation: &Operation| {
        if has_times {
            operation.start_ns
        } else {
            operation.invoke.into()
        }
    };
    let end = |operation: &Operation| match (has_times, operation.complete) {
        (true, _) => operation.known_end_ns(),
        (false, NEVER) => operation.invoke.into(),
        (false, complete) => complete.into(),
    };
    // For each object, the operation with the latest end so far.
    let mut latest: Vec<Option<u32>> = vec![None; history.keys.len()];
    let mut overlaps = vec![false; history.operations.len()];
    for (index, operation) in history.operations.iter().enumerate() {
        let latest = &mut latest[operation.key as usize];
        match *latest {
            Some(other) if end(&history.operations[other as usize]) > begin(operation) => {
                overlaps[other as usize] = true;
                overlaps[index] = true;
                if end(operation) > end(&history.operations[other as usize]) {
                    *latest = Some(index as u32);
                }
            }
            _ => *latest = Some(index as u32),
        }
    }
    let operations = history.operations.iter().zip(&overlaps);
    operations
        .filter(|(operation, overlaps)| **overlaps && contains(main_ns, operation.start_ns))
        .count()
}

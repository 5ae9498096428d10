//! Selects log lines that do not name the object. Most programs log elections, refusals and recoveries without any
//! key, so these lines are found by their time and by their *shape*: their words without the numbers.

use super::read::{Entry, EntryKind};
use rustc_hash::{FxHashMap, FxHasher};
use std::hash::{Hash, Hasher};

/// Number of lines that the operations of a counterexample share, and the smallest share.
const DURING_MAX: usize = 24;
const SHARE_MIN: usize = 4;
/// Maximum number of lines of one shape per operation.
const REPETITIONS_MAX: usize = 3;
/// Number of unusual lines outside the operations.
const UNUSUAL_MAX: usize = 14;
/// A line is unusual if the log has had no line of its shape for this long.
pub const QUIET_NS: u64 = 1_000_000_000;
const SHAPES_MAX: usize = 100_000;

/// A hash of the words that have no digit.
pub fn shape(text: &str) -> u64 {
    let mut hasher = FxHasher::default();
    let words = text.split(|c: char| !c.is_alphanumeric());
    let words = words.filter(|word| !word.is_empty() && !word.contains(|c: char| c.is_ascii_digit()));
    words.for_each(|word| word.hash(&mut hasher));
    hasher.finish()
}

/// The time at which a log last had a line of each shape.
#[derive(Default)]
pub struct Shapes(FxHashMap<u64, u64>);

impl Shapes {
    /// Notes a line, and returns whether it is unusual.
    pub fn add(&mut self, shape: u64, at_ns: u64) -> bool {
        let has_room = self.0.len() < SHAPES_MAX;
        has_room
            && self
                .0
                .insert(shape, at_ns)
                .is_none_or(|last_ns| at_ns.saturating_sub(last_ns) > QUIET_NS)
    }
}

/// The indices of the lines to show. `operations` has the start and the end of each operation.
pub fn select(entries: &[Entry], operations: &[(u64, u64)]) -> Vec<usize> {
    let others = || (0..entries.len()).filter(|index| entries[*index].kind == EntryKind::Other);
    let distance_ns = |index: usize, (start_ns, end_ns): (u64, u64)| {
        let at_ns = entries[index].at_ns;
        start_ns.saturating_sub(at_ns).max(at_ns.saturating_sub(end_ns))
    };
    let mut selected = Vec::new();
    for operation in operations {
        let mut near: Vec<usize> = others()
            .filter(|index| distance_ns(*index, *operation) <= super::MARGIN_NS)
            .collect();
        near.sort_by_key(|index| {
            (
                distance_ns(*index, *operation),
                operation.1.abs_diff(entries[*index].at_ns),
            )
        });
        let (mut candidates, mut repetitions) = (Vec::new(), FxHashMap::default());
        for index in near {
            let entry = &entries[index];
            // Lines about other objects count as one shape.
            let repetition = repetitions
                .entry((!entry.names_other).then_some(entry.shape))
                .or_insert(0);
            *repetition += 1;
            let is_outside = distance_ns(index, *operation) > 0;
            if *repetition <= if is_outside { 1 } else { REPETITIONS_MAX } {
                candidates.push(((*repetition, is_outside, entry.names_other), index));
            }
        }
        candidates.sort_by_key(|(rank, _)| *rank);
        let share = (DURING_MAX / operations.len()).max(SHARE_MIN);
        selected.extend(candidates.iter().take(share).map(|(_, index)| *index));
    }
    let mut unusual: Vec<usize> = others()
        .filter(|index| entries[*index].is_unusual && !selected.contains(index))
        .collect();
    unusual.sort_by_cached_key(|index| operations.iter().map(|it| distance_ns(*index, *it)).min());
    selected.extend(unusual.into_iter().take(UNUSUAL_MAX));
    selected
}

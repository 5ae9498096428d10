//! The free updates around a core, grouped by input. Only the number of applied updates in each group
//! matters.

use crate::{CallOf, SequentialSpec};
use indexmap::IndexMap;
use rustc_hash::{FxBuildHasher, FxHashMap, FxHashSet};
use std::hash::Hash;

/// Maximum number of combinations of updates that are tracked exactly.
const COMBINATIONS_MAX: u32 = 512;

/// Maximum number of earlier combinations that a new combination is compared with.
const COMPARED_MAX: usize = 32;

/// The visited points of a search, each with the numbers of updates that were used to reach it.
///
/// An unused update need not take effect. So a point that was already reached with a subset of the updates
/// offers nothing new.
pub(super) struct Visited<P> {
    first: FxHashMap<P, Vec<Vec<u32>>>,
    /// The combinations beyond [`COMPARED_MAX`], which are only checked for equality.
    others: FxHashSet<(P, Vec<u32>)>,
}

impl<P: Clone + Eq + Hash> Visited<P> {
    pub fn new() -> Self {
        Visited {
            first: FxHashMap::default(),
            others: FxHashSet::default(),
        }
    }

    /// Records a visit. Returns `false` if it offers nothing new.
    pub fn insert(&mut self, point: &P, used: &[u32]) -> bool {
        let Some(earlier) = self.first.get_mut(point) else {
            self.first.insert(point.clone(), vec![used.to_vec()]);
            return true;
        };
        let is_subset = |other: &Vec<u32>| other.iter().zip(used).all(|(other, used)| other <= used);
        if earlier.iter().any(is_subset) {
            return false;
        }
        if earlier.len() == COMPARED_MAX {
            return self.others.insert((point.clone(), used.to_vec()));
        }
        earlier.push(used.to_vec());
        true
    }
}

/// Updates that may each take effect at any time or never.
pub(super) struct FreeUpdates<'a, S: SequentialSpec + ?Sized> {
    pub all: Vec<(&'a S::Input, u32)>,
}

/// A state, with the number of updates of each group that led to it. The vector is empty if updates are not
/// tracked; each update may then take effect any number of times.
pub(super) type ReachedState<S> = (Vec<u32>, <S as SequentialSpec>::State);

impl<'a, S: SequentialSpec + ?Sized> FreeUpdates<'a, S> {
    pub fn new(free: &'a [CallOf<S>]) -> Self {
        let mut times: IndexMap<&S::Input, u32, FxBuildHasher> = IndexMap::default();
        for call in free {
            *times.entry(&call.input).or_default() += 1;
        }
        let all = times.into_iter().collect();
        FreeUpdates { all }
    }

    /// Whether the combinations of updates are few enough to be tracked.
    pub fn are_tracked(&self) -> bool {
        let combinations = self
            .all
            .iter()
            .try_fold(1u32, |all, (_, times)| all.checked_mul(times + 1));
        combinations.is_some_and(|combinations| combinations <= COMBINATIONS_MAX)
    }

    pub fn begin(&self, spec: &S) -> ReachedState<S> {
        let counted = if self.are_tracked() { self.all.len() } else { 0 };
        (vec![0; counted], spec.initial())
    }

    /// Adds all states that the updates can lead to, and omits detours that only use up updates. `None` if
    /// there are more than `max`.
    pub fn spread(&self, spec: &S, reached: &mut FxHashSet<ReachedState<S>>, max: usize) -> Option<()> {
        let mut all: Vec<ReachedState<S>> = reached.drain().collect();
        all.sort_by_cached_key(|(used, _)| used.iter().sum::<u32>());
        let mut visited = Visited::new();
        all.retain(|(used, state)| visited.insert(state, used));
        let mut expanded = 0;
        while let Some((used, state)) = all.get(expanded).cloned() {
            expanded += 1;
            for (group, (input, times)) in self.all.iter().enumerate() {
                if used.get(group) == Some(times) {
                    continue;
                }
                let Some(next) = spec.step(&state, input, None).filter(|next| *next != state) else {
                    continue;
                };
                let mut used = used.clone();
                if let Some(used) = used.get_mut(group) {
                    *used += 1;
                }
                if visited.insert(&next, &used) {
                    all.push((used, next));
                }
            }
            if all.len() > max {
                return None;
            }
        }
        reached.extend(all);
        Some(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_visit_is_new_unless_an_earlier_visit_used_a_subset_of_its_updates() {
        let mut visited = Visited::new();
        assert!(visited.insert(&'a', &[1, 1]));
        assert!(!visited.insert(&'a', &[1, 1]) && !visited.insert(&'a', &[2, 1]));
        assert!(visited.insert(&'a', &[2, 0]) && visited.insert(&'b', &[2, 1]));
        let count = 2 * COMPARED_MAX as u32;
        assert!((0..count).all(|used| visited.insert(&'c', &[used, count - used])));
        assert!((0..count).all(|used| !visited.insert(&'c', &[used, count - used])));
    }
}

//! The free updates around a core, grouped by input. Only the number of applied updates in each group
//! matters.

use crate::{CallOf, SequentialSpec};
use indexmap::IndexMap;
use rustc_hash::{FxBuildHasher, FxHashSet};

/// Maximum number of combinations of updates that are tracked exactly.
const COMBINATIONS_MAX: u32 = 512;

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

    /// Adds all states that the updates can lead to; `None` if there are more than `max`.
    pub fn spread(&self, spec: &S, reached: &mut FxHashSet<ReachedState<S>>, max: usize) -> Option<()> {
        let mut pending: Vec<ReachedState<S>> = reached.iter().cloned().collect();
        while let Some((used, state)) = pending.pop() {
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
                let next = (used, next);
                if reached.insert(next.clone()) {
                    pending.push(next);
                }
            }
            if reached.len() > max {
                return None;
            }
        }
        Some(())
    }
}

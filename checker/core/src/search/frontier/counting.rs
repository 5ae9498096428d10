//! Decides for which classes of calls with an unknown outcome the search counts how many have taken effect.
//!
//! The counts multiply the configurations, but few of them matter. So at first the calls of each class may take
//! effect any number of times. That only adds orders: if none is legal, the history is illegal. If the order that
//! the search found uses a class too often, the search starts again and counts that class, too
//! (counterexample-guided abstraction refinement: Clarke et al., 2000).

use crate::{Call, NEVER};
use rustc_hash::{FxBuildHasher, FxHashSet};
use std::hash::{BuildHasher, Hash};

/// If repeated calls reach more states than this, as appends do, all classes are counted.
const STATES_MAX: usize = 64;
/// After this many searches, all classes are counted.
const ATTEMPTS_MAX: usize = 32;

#[derive(Default)]
pub(super) struct Counting {
    counts_all: bool,
    classes: FxHashSet<u32>,
    /// Hashes of the states that the calls of other classes have reached.
    states: FxHashSet<u64>,
    attempts: usize,
}

impl Counting {
    pub fn all() -> Counting {
        Counting {
            counts_all: true,
            ..Counting::default()
        }
    }

    /// Notes that a call of the class leads to `state`, and returns whether the call is counted.
    pub fn counts(&mut self, class: u32, state: &impl Hash) -> bool {
        let is_counted = self.counts_all || self.classes.contains(&class);
        if !is_counted {
            self.states.insert(FxBuildHasher.hash_one(state));
        }
        is_counted
    }

    /// Whether the search has to start again, because repeated calls might reach states without end.
    pub fn has_too_many_states(&self) -> bool {
        self.states.len() > STATES_MAX
    }

    /// Replaces the repeated calls in `order` by distinct calls of their classes.
    ///
    /// # Errors
    /// The counting for the next search, if a class has too few calls that were invoked in time.
    pub fn confirm<I, O>(
        mut self,
        mut order: Vec<u32>,
        calls: &[Call<I, O>],
        classes: &[Vec<u32>],
        class_of: impl Fn(&I) -> u32,
    ) -> Result<Vec<u32>, Counting> {
        if self.states.is_empty() {
            return Ok(order);
        }
        if self.has_too_many_states() {
            return Err(Counting::all());
        }
        let call = |index: u32| &calls[index as usize];
        let mut used = vec![0; classes.len()];
        for index in order.iter().filter(|index| !call(**index).is_required()) {
            used[class_of(&call(*index).input) as usize] += 1;
        }
        let counted_before = self.classes.len();
        // The earliest completion among the later calls of the order.
        let mut deadline = NEVER;
        for index in order.iter_mut().rev() {
            deadline = deadline.min(call(*index).complete);
            if call(*index).is_required() {
                continue;
            }
            let class = class_of(&call(*index).input);
            used[class as usize] -= 1;
            match classes[class as usize].get(used[class as usize]) {
                Some(member) if call(*member).invoke < deadline => *index = *member,
                _ => _ = self.classes.insert(class),
            }
        }
        if self.classes.len() == counted_before {
            return Ok(order);
        }
        self.states.clear();
        self.attempts += 1;
        self.counts_all = self.attempts == ATTEMPTS_MAX;
        Err(self)
    }
}

#[cfg(test)]
mod tests;

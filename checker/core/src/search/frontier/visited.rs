//! The configurations that the search has visited.
//!
//! A call with an unknown outcome need not take effect. So a configuration offers nothing new if an earlier
//! one differs from it only in having used a subset of these calls.

use crate::search::configuration::{Configuration, SlotSet, Used};
use rustc_hash::{FxHashMap, FxHashSet};
use smallvec::SmallVec;
use std::hash::Hash;

/// Maximum number of earlier configurations that a configuration is compared with.
const COMPARED_MAX: usize = 64;

pub(super) struct Visited<T> {
    first: FxHashMap<(T, SlotSet), SmallVec<Used, 1>>,
    /// The configurations beyond [`COMPARED_MAX`], which are only checked for equality.
    others: FxHashSet<Configuration<T>>,
    len: usize,
}

impl<T: Clone + Eq + Hash> Visited<T> {
    pub fn new() -> Self {
        Visited {
            first: FxHashMap::default(),
            others: FxHashSet::default(),
            len: 0,
        }
    }

    pub fn len(&self) -> usize {
        self.len
    }

    /// Records a visit. Returns `false` if it offers nothing new.
    pub fn insert(&mut self, configuration: &Configuration<T>) -> bool {
        let key = (configuration.state.clone(), configuration.done.clone());
        let earlier = self.first.entry(key).or_default();
        let is_new = if earlier.iter().any(|used| configuration.has_used_all_of(used)) {
            false
        } else if earlier.len() == COMPARED_MAX {
            self.others.insert(configuration.clone())
        } else {
            earlier.push(configuration.used.clone());
            true
        };
        self.len += usize::from(is_new);
        is_new
    }
}

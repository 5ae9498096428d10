//! The states and steps of a custom model that a check has seen.

use history::Value;
use rustc_hash::{FxBuildHasher, FxHashMap};
use smallvec::SmallVec;
use std::hash::{BuildHasher, Hash, Hasher};
use std::sync::Arc;

/// Possible states as JSON texts, sorted.
pub type States = SmallVec<Arc<str>, 1>;
/// The number of a function, its argument, and the number of its client if the machine uses clients.
pub type Input = (u8, Value, Option<u32>);
pub type Transition = (u32, Input, Option<Value>);

/// A set of states in the [`Memo`]. The search copies and compares it for every step.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct StateSet {
    pub index: u32,
    /// Hash of the texts. The index depends on the timing of threads, and the order of a search must not.
    hash: u32,
}

impl Hash for StateSet {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        hasher.write_u32(self.hash);
    }
}

#[derive(Default)]
pub struct Memo {
    pub sets: Vec<States>,
    interned: FxHashMap<States, StateSet>,
    pub next: FxHashMap<Transition, Option<StateSet>>,
    text_bytes: usize,
}

/// The bytes of a text's reference counts, and of its allocation.
const TEXT_OVERHEAD: usize = 32;

impl Memo {
    pub fn bytes(&self) -> usize {
        self.text_bytes
            + self.sets.capacity() * size_of::<States>()
            + self.interned.capacity() * size_of::<(States, StateSet)>()
            + self.next.capacity() * size_of::<(Transition, Option<StateSet>)>()
    }

    pub fn intern(&mut self, states: States) -> StateSet {
        if let Some(set) = self.interned.get(&states) {
            return *set;
        }
        let set = StateSet {
            index: self.sets.len() as u32,
            hash: FxBuildHasher.hash_one(&states) as u32,
        };
        self.text_bytes += states
            .iter()
            .map(|state| state.len() + TEXT_OVERHEAD)
            .sum::<usize>();
        self.sets.push(states.clone());
        self.interned.insert(states, set);
        set
    }
}

//! A configuration: the state of the object, and the open calls that have taken effect.

use smallvec::SmallVec;

/// A search state. Two prefixes of an order that reach the same configuration have the same legal
/// continuations.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Configuration<S> {
    pub state: S,
    /// Slots of the open required calls that have taken effect.
    pub done: SlotSet,
    pub used: Used,
}

/// Pairs of class and count: how many calls with an unknown outcome took effect. Sorted by class, without
/// zero counts.
pub type Used = SmallVec<(u32, u32), 2>;

impl<S> Configuration<S> {
    /// Number of calls of a class that have taken effect.
    pub fn used_of(&self, class: u32) -> u32 {
        match self.used.binary_search_by_key(&class, |(class, _)| *class) {
            Ok(index) => self.used[index].1,
            Err(_) => 0,
        }
    }

    /// Whether at least as many calls of each class have taken effect as in `other`.
    pub fn has_used_all_of(&self, other: &Used) -> bool {
        other.iter().all(|(class, count)| self.used_of(*class) >= *count)
    }

    /// Number of calls of all classes that have taken effect.
    pub fn used_in_total(&self) -> u32 {
        self.used.iter().map(|(_, count)| count).sum()
    }

    /// Records that one more call of a class has taken effect.
    pub fn use_one(&mut self, class: u32) {
        match self.used.binary_search_by_key(&class, |(class, _)| *class) {
            Ok(index) => self.used[index].1 += 1,
            Err(index) => self.used.insert(index, (class, 1)),
        }
    }

    /// Memory on the heap, in bytes.
    pub fn heap_bytes(&self) -> usize {
        let used = if self.used.spilled() {
            self.used.capacity() * 8
        } else {
            0
        };
        used + self.done.heap_bytes()
    }
}

/// A set of slots. It needs no heap memory for up to 128 slots.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct SlotSet(SmallVec<u64, 2>);

impl SlotSet {
    #[inline]
    pub fn contains(&self, slot: u32) -> bool {
        self.0
            .get(slot as usize / 64)
            .is_some_and(|word| word >> (slot % 64) & 1 == 1)
    }

    #[inline]
    pub fn insert(&mut self, slot: u32) {
        let index = slot as usize / 64;
        if self.0.len() <= index {
            self.0.resize(index + 1, 0);
        }
        self.0[index] |= 1 << (slot % 64);
    }

    #[inline]
    pub fn remove(&mut self, slot: u32) {
        if let Some(word) = self.0.get_mut(slot as usize / 64) {
            *word &= !(1 << (slot % 64));
        }
        // Trailing zeros are removed, so that equal sets have equal words.
        while self.0.last() == Some(&0) {
            self.0.pop();
        }
    }

    fn heap_bytes(&self) -> usize {
        if self.0.spilled() {
            self.0.capacity() * 8
        } else {
            0
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rand::{RngExt, SeedableRng};
    use rand_chacha::ChaCha8Rng;
    use std::collections::{BTreeMap, BTreeSet};

    #[test]
    fn sets_with_equal_slots_are_equal() {
        let (mut one, mut other) = (SlotSet::default(), SlotSet::default());
        one.insert(3);
        one.insert(200);
        one.remove(200);
        other.insert(3);
        assert_eq!(one, other);
        assert!(one.contains(3) && !one.contains(200) && !one.contains(5));
    }

    #[test]
    fn slots_and_counts_agree_with_standard_collections() {
        let mut rng = ChaCha8Rng::seed_from_u64(4);
        let mut configuration = Configuration {
            state: (),
            done: SlotSet::default(),
            used: SmallVec::new(),
        };
        let (mut set, mut table) = (BTreeSet::new(), BTreeMap::new());
        for _ in 0..5000 {
            let slot = rng.random_range(0..200);
            if rng.random_bool(0.5) {
                configuration.done.insert(slot);
                set.insert(slot);
            } else {
                configuration.done.remove(slot);
                set.remove(&slot);
            }
            let mut expected = SlotSet::default();
            set.iter().for_each(|slot| expected.insert(*slot));
            assert_eq!(configuration.done, expected);
            assert!((0..300).all(|slot| configuration.done.contains(slot) == set.contains(&slot)));
            let class = rng.random_range(0..9);
            configuration.use_one(class);
            *table.entry(class).or_insert(0) += 1;
            assert!(
                (0..10).all(|class| configuration.used_of(class) == table.get(&class).copied().unwrap_or(0))
            );
        }
        assert!(configuration.used.is_sorted());
    }
}

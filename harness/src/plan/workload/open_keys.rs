//! The keys of transactions. A few are open at a time, and each is replaced after a while.
//!
//! Every open key has a slot. The first slots get most of the steps, and the number of writes before a key is
//! replaced differs from slot to slot. As a result, some keys are hot and others cold, and both kinds can be
//! short-lived or long-lived.

use rand::RngExt;
use rand_chacha::ChaCha8Rng;

/// Minimum number of writes to a key, unless the maximum is lower.
const WRITES_MIN: u64 = 4;

/// The keys in use at any time of a run. They are numbered from 1.
#[derive(Clone, Debug)]
pub struct OpenKeys {
    /// Number of slots.
    count: u64,
    /// Approximate number of writes to the longest-lived keys.
    writes_max: u64,
    /// Maximum number of steps in a transaction. Half of the steps are writes.
    steps_max: u64,
}

impl OpenKeys {
    pub fn new(count: u32, writes_max: u32, steps_max: u32) -> OpenKeys {
        OpenKeys {
            count: count.into(),
            writes_max: writes_max.into(),
            steps_max: steps_max.into(),
        }
    }

    /// Draws an open key for a step of an operation.
    pub fn pick(&self, operation: u64, rng: &mut ChaCha8Rng) -> u64 {
        // The minimum of two random numbers favours the first slots.
        let slot = rng
            .random_range(0..self.count)
            .min(rng.random_range(0..self.count));
        self.key(slot, operation / self.lifetime(slot))
    }

    /// The keys that are open during an operation, the busiest slot first.
    pub fn open(&self, operation: u64) -> impl Iterator<Item = u64> {
        (0..self.count).map(move |slot| self.key(slot, operation / self.lifetime(slot)))
    }

    /// Number of batches of up to `size` keys that the first `operations` operations may have used.
    pub fn batches(&self, size: u64, operations: u64) -> u64 {
        let batches = |slot| self.generations(slot, operations).div_ceil(size);
        (0..self.count).map(batches).sum()
    }

    /// The keys of such a batch, by its number from 1.
    pub fn batch(&self, mut number: u64, size: u64, operations: u64) -> Vec<u64> {
        for slot in 0..self.count {
            let generations = self.generations(slot, operations);
            let batches = generations.div_ceil(size);
            if number <= batches {
                let end = (number * size).min(generations);
                return ((number - 1) * size..end)
                    .map(|generation| self.key(slot, generation))
                    .collect();
            }
            number -= batches;
        }
        Vec::new()
    }

    fn key(&self, slot: u64, generation: u64) -> u64 {
        generation * self.count + slot + 1
    }

    /// Number of keys that a slot has had after `operations` operations.
    fn generations(&self, slot: u64, operations: u64) -> u64 {
        operations.saturating_sub(1) / self.lifetime(slot) + 1
    }

    /// A slot gets its next key after this many operations.
    fn lifetime(&self, slot: u64) -> u64 {
        let writes = (self.writes_max >> (slot * 3 % 8)).max(WRITES_MIN.min(self.writes_max));
        // Out of `count` squared steps, the slot gets this many; see `pick`.
        let share = 2 * (self.count - slot) - 1;
        // A transaction has (steps_max + 1) / 4 writes on average.
        (4 * self.count * self.count * writes).div_ceil((self.steps_max + 1) * share)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rand::SeedableRng;
    use std::collections::{BTreeMap, BTreeSet};

    #[test]
    fn lifetimes_vary_widely_and_few_keys_get_most_of_the_steps() {
        let keys = OpenKeys::new(8, 128, 4);
        let mut rng = ChaCha8Rng::seed_from_u64(5);
        let mut steps: BTreeMap<u64, u64> = BTreeMap::new();
        for operation in 0..10_000 {
            for _ in 0..2 {
                *steps.entry(keys.pick(operation, &mut rng)).or_default() += 1;
            }
        }
        let with = |range: std::ops::RangeInclusive<u64>| {
            steps.values().filter(|count| range.contains(*count)).count()
        };
        assert!(with(1..=12) > 300, "short lives: {}", with(1..=12));
        assert!(with(20..=80) > 50, "medium ones: {}", with(20..=80));
        assert!(with(100..=400) > 20, "long ones: {}", with(100..=400));
        assert_eq!(with(401..=u64::MAX), 0);
    }

    #[test]
    fn the_batches_have_every_key_that_was_used_once() {
        for count in [1, 3, 8, 50] {
            let keys = OpenKeys::new(count, 16, 4);
            let mut rng = ChaCha8Rng::seed_from_u64(5);
            let mut used: BTreeSet<u64> = BTreeSet::new();
            for operation in 0..3_000 {
                used.insert(keys.pick(operation, &mut rng));
                used.extend(keys.open(operation));
            }
            let batches = (1..=keys.batches(16, 3_000)).map(|batch| keys.batch(batch, 16, 3_000));
            let batches: Vec<Vec<u64>> = batches.collect();
            assert!(batches.iter().all(|batch| (1..=16).contains(&batch.len())));
            let all: Vec<u64> = batches.concat();
            assert_eq!(all.len(), used.len(), "{count}");
            assert_eq!(all.into_iter().collect::<BTreeSet<u64>>(), used, "{count}");
        }
    }
}

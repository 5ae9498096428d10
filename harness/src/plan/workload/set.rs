//! Sets: additions of unique elements and reads of the whole set. If the system has `contains` or `remove`,
//! some operations query a single element, and a few remove one.
//!
//! Removals are rare, because an element that a client tried to remove can no longer count as lost.

use super::keys::Keys;
use super::{Argument, PlannedOperation, Workload, operation_rng, read};
use rand::RngExt;
use rand_chacha::ChaCha8Rng;
use serde_json::json;
use std::ops::RangeInclusive;

/// Number of additions per ten operations.
const ADDS: u32 = 5;
/// Number of `contains` and `remove` operations per ten operations.
const SINGLE_ELEMENT_OPS: u32 = 2;
/// Number of earlier operations among which to look for an element of the set.
const LOOK_BACK: u64 = 24;
/// Share of removals among the operations on a single element.
const REMOVALS: f64 = 0.3;

pub struct SetWorkload {
    rng: ChaCha8Rng,
    keys: Keys,
    has_contains: bool,
    has_remove: bool,
}

impl SetWorkload {
    /// Creates the workload for a system with these functions.
    pub fn new(rng: ChaCha8Rng, keys: Keys, has_function: &dyn Fn(&str) -> bool) -> Self {
        Self {
            rng,
            keys,
            has_contains: has_function("contains"),
            has_remove: has_function("remove"),
        }
    }

    /// Draws the key of an operation, and a number below 10 that selects its function. Also returns the
    /// operation's generator, for further draws.
    fn draw(&self, number: u64) -> (u64, u32, ChaCha8Rng) {
        let mut rng = operation_rng(&self.rng, number);
        let key = self.keys.pick(number, &mut rng);
        let choice = rng.random_range(0..10);
        (key, choice, rng)
    }

    /// Number of the latest operation that added an element to this set, if it was recent.
    fn latest_add(&self, number: u64, key: u64) -> Option<u64> {
        let mut earlier = (number.saturating_sub(LOOK_BACK)..number).rev();
        earlier.find(|earlier| {
            let (other_key, choice, _) = self.draw(*earlier);
            other_key == key && choice < ADDS
        })
    }

    /// Draws a function for a single element, if the system has one.
    fn single_element_function(&self, rng: &mut ChaCha8Rng) -> Option<&'static str> {
        match (self.has_contains, self.has_remove) {
            (_, true) if rng.random_bool(REMOVALS) => Some("remove"),
            (true, _) => Some("contains"),
            (false, _) => None,
        }
    }
}

impl Workload for SetWorkload {
    fn operation(&self, number: u64) -> PlannedOperation {
        let (key, choice, mut rng) = self.draw(number);
        // Drawn for every operation, so that the number of draws does not depend on the choice.
        let function = self.single_element_function(&mut rng);
        // The operation that adds an element determines its value.
        let on_element =
            |f, added_by: u64| PlannedOperation::new(key, f, Argument::Fixed(json!(added_by + 1)));
        let operation = if choice < ADDS {
            on_element("add", number)
        } else if let Some(f) = function.filter(|_| choice >= 10 - SINGLE_ELEMENT_OPS)
            && let Some(added_by) = self.latest_add(number, key)
        {
            on_element(f, added_by)
        } else {
            read(key)
        };
        operation.movable(&mut rng)
    }

    fn update(&self, number: u64) -> Option<PlannedOperation> {
        let (key, _, mut rng) = self.draw(number);
        let element = Argument::Fixed(json!(number + 1));
        Some(PlannedOperation::new(key, "add", element).movable(&mut rng))
    }

    fn burst_ending_at(&self, number: u64) -> Option<u64> {
        self.keys.burst_ending_at(number)
    }

    fn keys(&self, operations: u64) -> RangeInclusive<u64> {
        self.keys.used_by_first(operations)
    }
}

//! The values of registers that the remaining calls need, and the updates that can still write them.
//!
//! If a needed value has no writer left, its register must hold that value now, and must keep it. With unique
//! values, this rule leaves the search for one register no choice that fails later.

use super::{Entry, RealTime};
use history::Value;
use rustc_hash::FxHashMap;

#[derive(Default)]
struct Counts {
    needs: i32,
    writes: i32,
}

impl Counts {
    fn is_exhausted(&self) -> bool {
        self.needs > 0 && self.writes == 0
    }
}

#[derive(Default)]
pub struct Supply {
    /// Whether the rule applies. It does not to relaxed updates, which may have been merged. A search with
    /// deadlines for reads does without it, so that it gets stuck at a stale read and not long before it.
    is_enabled: bool,
    by_value: FxHashMap<(u32, Value), Counts>,
    /// For each key, the number of needed values without a writer.
    exhausted: FxHashMap<u32, i32>,
}

impl Supply {
    pub fn new(entries: &[Entry], real_time: RealTime) -> Supply {
        let mut supply = Supply {
            is_enabled: !matches!(real_time, RealTime::BeforeUpdates { .. })
                && entries.iter().all(|entry| entry.process.is_some()),
            ..Supply::default()
        };
        entries.iter().for_each(|entry| supply.set_remaining(entry, true));
        supply
    }

    pub fn set_remaining(&mut self, entry: &Entry, is_remaining: bool) {
        if !self.is_enabled {
            return;
        }
        let change = if is_remaining { 1 } else { -1 };
        let needs = entry.access.needs.filter(|_| entry.call.is_required());
        for (value, needs, writes) in [(needs, change, 0), (entry.access.writes, 0, change)] {
            let Some(value) = value else { continue };
            let counts = self.by_value.entry((entry.key, value)).or_default();
            let was_exhausted = counts.is_exhausted();
            counts.needs += needs;
            counts.writes += writes;
            *self.exhausted.entry(entry.key).or_default() +=
                i32::from(counts.is_exhausted()) - i32::from(was_exhausted);
        }
    }

    /// Whether the update that was just placed has replaced a value that is needed and cannot return.
    pub fn is_lost_by(&self, update: &Entry) -> bool {
        let held = update
            .access
            .writes
            .and_then(|value| self.by_value.get(&(update.key, value)));
        held.is_some_and(|held| self.exhausted[&update.key] > i32::from(held.is_exhausted()))
    }
}

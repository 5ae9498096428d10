//! The keys and changes that a subscription to a prefix or a range covers.

use super::changes::Changes;
use crate::CheckError;
use crate::proof::format::plain;
use history::subscription::{KeyBound, KeyRange};
use history::{History, Subscription, Value};
use rustc_hash::{FxHashMap, FxHashSet};
use std::rc::Rc;

/// The cache is emptied when it holds this many changes, because many overlapping ranges would otherwise
/// take quadratic memory.
const CACHED_CHANGES_MAX: usize = 4_000_000;

const NOT_COMPARABLE: &str = "this subscription has a range, but a changed key has another type than its limits; record all \
                              keys as strings, or all as integers";

/// The part of the store that one range covers.
pub struct Covered {
    pub keys: FxHashSet<Value>,
    /// The numbers of the changes of these keys, in the order of their revisions.
    pub numbers: Vec<u32>,
}

/// An index of all changed keys. It is empty if no subscription has a prefix or a range.
pub struct Ranges<'a> {
    history: &'a History,
    pub changes: &'a Changes,
    /// The keys in their order, for ranges.
    by_order: Vec<(KeyBound, Value)>,
    /// The keys in the order of their texts, for prefixes.
    by_text: Vec<(String, Value)>,
    cache: FxHashMap<Value, Rc<Covered>>,
    cached_changes: usize,
}

impl<'a> Ranges<'a> {
    /// # Errors
    /// Fails if it is undefined whether a range contains a key, because their types differ.
    pub fn new(history: &'a History, changes: &'a Changes) -> Result<Ranges<'a>, CheckError> {
        let subscriptions = history.subscriptions.iter();
        let ranges = subscriptions.filter_map(|it| Some((it.invoke, range_of(history, it)?)));
        let ranges: Vec<(u32, KeyRange)> = ranges.collect();
        let keys = changes.keys().filter(|_| !ranges.is_empty());
        let keys = keys.filter_map(|key| Some((KeyBound::from_key(&history.values, key)?, key)));
        let mut by_order: Vec<(KeyBound, Value)> = keys.collect();
        by_order.sort_unstable();
        let mut by_text: Vec<(String, Value)> =
            by_order.iter().map(|(name, key)| (name.text(), *key)).collect();
        by_text.sort_unstable();
        for (event, range) in ranges {
            // Integers sort before strings, so the two ends show all types.
            let mut ends = [by_order.first(), by_order.last()].into_iter().flatten();
            if matches!(range, KeyRange::Between(start, _) if ends.any(|(key, _)| !start.is_comparable_to(key)))
            {
                return Err(CheckError::malformed(event, NOT_COMPARABLE));
            }
        }
        Ok(Ranges {
            history,
            changes,
            by_order,
            by_text,
            cache: FxHashMap::default(),
            cached_changes: 0,
        })
    }

    /// `None` for a subscription to one key or to all keys.
    pub fn covered_by(&mut self, subscription: &Subscription) -> Option<Rc<Covered>> {
        let name = subscription.key?;
        if let Some(covered) = self.cache.get(&name) {
            return Some(Rc::clone(covered));
        }
        let keys = self.keys_in(&range_of(self.history, subscription)?);
        let numbers = keys.iter().flat_map(|key| self.changes.of(Some(*key)));
        let mut numbers: Vec<u32> = numbers.copied().collect();
        numbers.sort_unstable();
        if self.cached_changes > CACHED_CHANGES_MAX {
            (self.cache, self.cached_changes) = (FxHashMap::default(), 0);
        }
        self.cached_changes += numbers.len();
        let covered = Rc::new(Covered { keys, numbers });
        self.cache.insert(name, Rc::clone(&covered));
        Some(covered)
    }

    fn keys_in(&self, range: &KeyRange) -> FxHashSet<Value> {
        match range {
            KeyRange::Prefix(prefix) => {
                let prefix = prefix.text();
                keys_from(&self.by_text, &prefix, |text| text.starts_with(&prefix))
            }
            KeyRange::Between(start, end) => keys_from(&self.by_order, start, |key| {
                end.as_ref().is_none_or(|end| key < end)
            }),
        }
    }
}

/// The keys from `start` on, as long as their names satisfy `is_inside`.
fn keys_from<T: Ord>(sorted: &[(T, Value)], start: &T, is_inside: impl Fn(&T) -> bool) -> FxHashSet<Value> {
    let later = sorted[sorted.partition_point(|(name, _)| name < start)..].iter();
    let inside = later.take_while(|(name, _)| is_inside(name));
    inside.map(|(_, key)| *key).collect()
}

pub fn range_of(history: &History, subscription: &Subscription) -> Option<KeyRange> {
    KeyRange::from_key(&history.values, subscription.key?)
}

/// `the prefix jobs/`, or `the range [a, c)`.
pub fn range_name(range: &KeyRange) -> String {
    let name = |bound: &KeyBound| plain(&bound.text());
    match range {
        KeyRange::Prefix(prefix) => format!("the prefix {}", name(prefix)),
        KeyRange::Between(start, Some(end)) => format!("the range [{}, {})", name(start), name(end)),
        KeyRange::Between(start, None) => format!("{} and all later keys", name(start)),
    }
}

//! The updates with an unknown outcome, and the sets of them that orders have used.
//!
//! Updates with equal inputs form a class, whose members take effect in the order of their invocations.

use crate::search::depth::hash_of;
use crate::search::spec::is_pure;
use crate::{CallOf, SequentialSpec};
use rustc_hash::FxHashMap;

/// An index of [`Optional::sets`].
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct UsedSet(u32);

impl UsedSet {
    pub const EMPTY: UsedSet = UsedSet(0);
}

/// A smaller set, and one more update.
#[derive(Clone, Copy)]
struct Entry {
    rest: UsedSet,
    class: u32,
    count: u32,
    hash: u64,
}

pub struct Optional {
    /// The calls of each class. Classes are ordered by their first calls.
    classes: Vec<Vec<u32>>,
    sets: Vec<Entry>,
    /// The most recently queried set, and how many calls of each class it has.
    current: UsedSet,
    used: Vec<usize>,
}

impl Optional {
    pub fn new<S: SequentialSpec + ?Sized>(spec: &S, calls: &[CallOf<S>]) -> Optional {
        let mut classes: Vec<Vec<u32>> = Vec::new();
        let mut class_of: FxHashMap<&S::Input, usize> = FxHashMap::default();
        for (call, index) in calls.iter().zip(0u32..) {
            // A call that changes nothing and has no known response need not take effect.
            if !call.is_required() && !is_pure(spec, call) {
                let class = *class_of.entry(&call.input).or_insert(classes.len());
                if class == classes.len() {
                    classes.push(Vec::new());
                }
                classes[class].push(index);
            }
        }
        let empty = Entry {
            rest: UsedSet::EMPTY,
            class: 0,
            count: 0,
            hash: 0,
        };
        Optional {
            used: vec![0; classes.len()],
            classes,
            sets: vec![empty],
            current: UsedSet::EMPTY,
        }
    }

    #[inline]
    fn entry(&self, set: UsedSet) -> Entry {
        self.sets[set.0 as usize]
    }

    #[inline]
    pub fn count(&self, set: UsedSet) -> u32 {
        self.entry(set).count
    }

    /// The hash of a set, and of the set without its last update.
    #[inline]
    pub fn hashes(&self, set: UsedSet) -> [u64; 2] {
        [self.entry(set).hash, self.entry(self.entry(set).rest).hash]
    }

    /// The set with one more update of a class.
    pub fn with(&mut self, rest: UsedSet, class: u32) -> UsedSet {
        let Entry { count, hash, .. } = self.entry(rest);
        self.sets.push(Entry {
            rest,
            class,
            count: count + 1,
            hash: hash.wrapping_add(hash_of(class)),
        });
        UsedSet(self.sets.len() as u32 - 1)
    }

    /// The number of classes that occur in the first `begun` calls.
    pub fn classes_among(&self, begun: u32) -> u32 {
        self.classes.partition_point(|members| members[0] < begun) as u32
    }

    /// The last class below `classes` with an unused call among the first `begun` calls, and that call.
    pub fn last_available(&mut self, set: UsedSet, classes: u32, begun: u32) -> Option<(u32, u32)> {
        self.select(set);
        (0..classes).rev().find_map(|class| {
            let call = *self.classes[class as usize].get(self.used[class as usize])?;
            (call < begun).then_some((class, call))
        })
    }

    pub fn unused(&mut self, set: UsedSet) -> impl Iterator<Item = u32> {
        self.select(set);
        self.classes
            .iter()
            .zip(&self.used)
            .flat_map(|(members, used)| &members[*used..])
            .copied()
    }

    /// Makes a set current. Consecutive sets differ in few updates.
    fn select(&mut self, mut new: UsedSet) {
        let mut old = std::mem::replace(&mut self.current, new);
        while old != new {
            let (removed, added) = (self.entry(old), self.entry(new));
            if removed.count >= added.count {
                self.used[removed.class as usize] -= 1;
                old = removed.rest;
            } else {
                self.used[added.class as usize] += 1;
                new = added.rest;
            }
        }
    }

    pub fn bytes(&self) -> usize {
        size_of_val(&self.sets[..])
    }
}

//! The search state: the part of a register's past that affects its future.

use crate::models::register::op_table::INITIAL;
use crate::search::trail::START;
use smallvec::SmallVec;

/// A possible past of the register.
#[derive(Clone, Debug)]
pub struct Configuration {
    pub value: u32,
    /// The last node in the trail of the calls that led here.
    pub by: u32,
    /// The pending calls that have taken effect, one bit each.
    pub done: u128,
    /// The pending writes that need not take effect, because another write may have overwritten them
    /// unobserved.
    pub waived: u128,
    /// How many calls of unknown outcome have taken effect, by class; sorted.
    pub used: SmallVec<(u32, u32), 6>,
}

/// The pending calls by kind, and the rules of the attempt.
#[derive(Clone, Copy, Debug)]
pub struct Context {
    pub writes: u128,
    /// The pending compare-and-sets.
    pub swaps: u128,
    /// Whether calls of unknown outcome take effect only if the completing call needs them.
    pub on_demand: bool,
}

/// The calls that may take effect repeatedly. That relaxes the history.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Repeatable {
    /// No call repeats, so the history is not relaxed.
    None,
    /// Calls with an unknown outcome, once they have been invoked.
    Unknown,
    /// Like `Unknown`, except for calls that write this value.
    UnknownExcept(u32),
    All,
}

impl Repeatable {
    /// Whether a call of unknown outcome that writes this value can take effect only once.
    pub fn counts(self, written: u32) -> bool {
        match self {
            Repeatable::None => true,
            Repeatable::UnknownExcept(value) => value == written,
            Repeatable::Unknown | Repeatable::All => false,
        }
    }
}

impl Configuration {
    pub fn first() -> Configuration {
        Configuration {
            value: INITIAL,
            by: START,
            done: 0,
            waived: 0,
            used: SmallVec::new(),
        }
    }

    /// How many calls of a class have taken effect.
    pub fn used_of(&self, class: u32) -> u32 {
        let found = self.used.iter().find(|(other, _)| *other == class);
        found.map_or(0, |(_, count)| *count)
    }

    /// Lets one more call of a class take effect.
    pub fn use_one(&mut self, class: u32) {
        match self.used.binary_search_by_key(&class, |(class, _)| *class) {
            Ok(index) => self.used[index].1 += 1,
            Err(index) => self.used.insert(index, (class, 1)),
        }
    }

    /// Whether this configuration allows every continuation of `other`. That requires the same value and the
    /// same applied compare-and-sets, a superset of the applied reads, at least as much freedom for writes (a
    /// waived write can act as applied or unapplied), and no more used calls with an unknown outcome.
    pub fn dominates(&self, other: &Configuration, context: &Context) -> bool {
        let differing = self.done ^ other.done;
        let reads = !(context.writes | context.swaps);
        self.value == other.value
            && differing & context.swaps == 0
            && other.done & !self.done & reads == 0
            && context.writes & !self.waived & (differing | other.waived) == 0
            && self
                .used
                .iter()
                .all(|(class, count)| other.used_of(*class) >= *count)
    }

    /// The group of a configuration. Configurations in different groups never dominate each other.
    pub fn group(&self, context: &Context) -> (u32, u128) {
        (self.value, self.done & context.swaps)
    }

    /// A sort key that orders by group, and puts dominating configurations first within a group.
    pub fn rank(&self, context: &Context) -> (u32, u128, std::cmp::Reverse<i64>) {
        let (value, swaps) = self.group(context);
        (value, swaps, std::cmp::Reverse(self.freedom(context)))
    }

    /// A number that is greater for a configuration that dominates another.
    fn freedom(&self, context: &Context) -> i64 {
        let reads = (self.done & !(context.writes | context.swaps)).count_ones();
        let used: i64 = self.used.iter().map(|(_, count)| i64::from(*count)).sum();
        i64::from(reads + self.waived.count_ones()) - used
    }

    /// Estimates how long a configuration can survive, mainly from the waived writes and the remaining calls
    /// with an unknown outcome. `members` returns the size of a class.
    pub fn score(&self, context: &Context, members: impl Fn(u32) -> usize) -> i64 {
        const WAIVED: i64 = 8;
        // Prefer using a call from a large class over using the last call of a class.
        const SCARCE: i64 = 64;
        let more = (WAIVED - 1) * i64::from(self.waived.count_ones());
        let scarce = self.used.iter().map(|(class, count)| {
            let count = i64::from(*count);
            SCARCE * count * count / members(*class) as i64
        });
        let scarce: i64 = scarce.sum();
        self.freedom(context) + more + i64::from((self.done & context.swaps).count_ones()) - scarce
    }
}

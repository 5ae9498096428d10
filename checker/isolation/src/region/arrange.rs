//! Puts the transactions of a region in a plausible order, once the inference rules have reached their fixed
//! point.

use super::sequence::Sequence;
use super::{Conclusion, Region};
use crate::IsLate;

/// Maximum number of rounds of guessing the order of writes.
const TRIES_MAX: usize = 100;

/// The state to restore after a wrong guess.
struct Checkpoint {
    pairs: usize,
    is_before: Vec<Vec<bool>>,
}

impl Region {
    /// The members in commit order. Ordering all writes this way leaves no forbidden cycle, unless the search
    /// gave up before it found such an order.
    ///
    /// Call this after [`Region::contradicts`], and only if that returned false.
    pub fn order(&mut self, is_late: IsLate<'_>) -> Vec<u32> {
        for _ in 0..TRIES_MAX {
            let guesses = self.guesses();
            if guesses.is_empty() || is_late() || !self.decide(&guesses) {
                break;
            }
        }
        let commits = self.sequence().into_iter();
        let commits = commits.filter_map(|node| node.checked_sub(self.commits));
        commits.map(|member| self.members[member as usize]).collect()
    }

    /// Applies the longest consistent prefix of `guesses` that halving finds, or else the opposite of the
    /// first guess. Returns false if neither the first guess nor its opposite is consistent.
    fn decide(&mut self, guesses: &[Conclusion]) -> bool {
        let checkpoint = self.checkpoint();
        let mut count = guesses.len();
        while count > 0 {
            if self.is_possible(&guesses[..count]) {
                return true;
            }
            self.restore(&checkpoint);
            count /= 2;
        }
        let opposite = Conclusion {
            first: guesses[0].second,
            second: guesses[0].first,
            ..guesses[0]
        };
        let is_possible = self.is_possible(&[opposite]);
        if !is_possible {
            self.restore(&checkpoint);
        }
        is_possible
    }

    /// Adds some orders of writes with all their consequences. Returns whether there is no contradiction.
    fn is_possible(&mut self, orders: &[Conclusion]) -> bool {
        for order in orders {
            self.add(*order);
        }
        !self.contradicts()
    }

    fn checkpoint(&self) -> Checkpoint {
        let keys = self.keys.iter();
        Checkpoint {
            pairs: self.pairs.len(),
            is_before: keys.map(|key| key.is_before.clone()).collect(),
        }
    }

    fn restore(&mut self, checkpoint: &Checkpoint) {
        self.pairs.truncate(checkpoint.pairs);
        for (key, is_before) in self.keys.iter_mut().zip(&checkpoint.is_before) {
            key.is_before.clone_from(is_before);
        }
        self.find_paths();
    }

    /// Guesses the unknown orders of adjacent writes from the most plausible sequence.
    fn guesses(&self) -> Vec<Conclusion> {
        let mut position = vec![0; self.members.len()];
        for (index, node) in self.sequence().into_iter().enumerate() {
            if let Some(member) = node.checked_sub(self.commits) {
                position[member as usize] = index;
            }
        }
        let mut guesses = Vec::new();
        for (key, unordered) in self.keys.iter().enumerate() {
            let mut order: Vec<usize> = (0..unordered.writers.len()).collect();
            order.sort_by_key(|writer| position[unordered.writers[*writer] as usize]);
            for &[first, second] in order.array_windows() {
                if !unordered.is_before(first, second) {
                    let time = position[unordered.writers[second] as usize];
                    guesses.push((time, Conclusion { key, first, second }));
                }
            }
        }
        guesses.sort_by_key(|(time, _)| *time);
        guesses.into_iter().map(|(_, guess)| guess).collect()
    }

    /// The nodes in topological order, with ties broken by the candidate order. Where possible, a write is
    /// not overwritten before all its readers have started.
    fn sequence(&self) -> Vec<u32> {
        Sequence::new(self).nodes(self)
    }
}

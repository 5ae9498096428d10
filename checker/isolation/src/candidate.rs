//! The candidate order: a total order of the committed transactions that may explain the history.
//!
//! Reads reveal the order of most writes; the candidate order decides the rest. [`crate::guess`] has the first
//! candidate, and [`crate::solver`] corrects the order where it contradicts a level.

use crate::transactions::NONE;
use std::ops::Range;

pub(crate) struct Candidate {
    /// The transactions, first to last.
    at: Vec<u32>,
    /// The index of each transaction in `at`; [`NONE`] if it has not committed.
    rank: Vec<u32>,
}

impl Candidate {
    pub fn from_order(at: Vec<u32>) -> Candidate {
        let count = at.iter().max().map_or(0, |last| *last as usize + 1);
        let mut rank = vec![NONE; count];
        for (index, number) in (0u32..).zip(&at) {
            rank[*number as usize] = index;
        }
        Candidate { at, rank }
    }

    pub fn order(&self) -> &[u32] {
        &self.at
    }

    pub fn rank(&self, transaction: u32) -> u32 {
        self.rank[transaction as usize]
    }

    /// Arranges some transactions in a new order, without moving any other.
    pub fn rearrange(&mut self, order: &[u32]) {
        let mut ranks: Vec<u32> = order.iter().map(|number| self.rank(*number)).collect();
        ranks.sort_unstable();
        for (rank, number) in ranks.into_iter().zip(order) {
            self.at[rank as usize] = *number;
            self.rank[*number as usize] = rank;
        }
    }

    /// The ranges of the order that contain the given transactions, with `margin` other transactions on
    /// either side.
    pub fn around(&self, transactions: &[u32], margin: usize) -> Vec<Range<usize>> {
        let mut ranks: Vec<usize> = transactions
            .iter()
            .map(|number| self.rank(*number) as usize)
            .collect();
        ranks.sort_unstable();
        let mut parts: Vec<Range<usize>> = Vec::new();
        for rank in ranks {
            let (start, end) = (
                rank.saturating_sub(margin),
                (rank + margin + 1).min(self.at.len()),
            );
            match parts.last_mut() {
                Some(last) if start <= last.end => last.end = end,
                _ => parts.push(start..end),
            }
        }
        parts
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rearranging_some_transactions_leaves_the_others_in_place() {
        let mut candidate = Candidate::from_order(vec![4, 3, 2, 1, 0]);
        candidate.rearrange(&[0, 4, 2]);
        assert_eq!(candidate.order(), [0, 3, 4, 1, 2]);
        assert_eq!(
            [0, 1, 2, 3, 4].map(|number| candidate.rank(number)),
            [0, 3, 4, 1, 2]
        );
    }

    #[test]
    fn adjacent_ranges_are_merged() {
        let candidate = Candidate::from_order((0..100).collect());
        assert_eq!(candidate.around(&[99, 2, 9, 50], 3), [0..13, 47..54, 96..100]);
    }
}

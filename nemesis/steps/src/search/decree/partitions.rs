//! Rounds of short partitions, which do not even assume that a message belongs to a call.
//!
//! In each partition, one bare majority exchanges a random number of messages, whichever node has caused them. Messages to
//! other nodes fail instead of waiting. That suits nodes that propose on their timers, or that block while they send.

use std::ops::Range;

use rand::RngExt;
use rand::seq::{IndexedRandom, SliceRandom};

use super::round::{Round, TIMEOUT_MS};
use crate::search::Played;
use crate::trace::Action;

/// The deliveries of a partition grow over this range, for each peer of the caller. So however many messages a decision
/// takes, some proposals stop just short of it.
const DELIVERIES: Range<usize> = 2..20;
const WAITS_MAX: usize = 2;
/// A sender may repeat a failed message for ever.
const LOSSES_MAX: usize = 20;

impl Round<'_> {
    pub(super) fn play_partitions(&mut self) -> Played {
        for size in DELIVERIES {
            let mut callers = self.options.proposers.clone();
            callers.shuffle(self.rng);
            let Some(caller) = callers.into_iter().find(|&node| !self.knows_result(node)) else {
                break;
            };
            let mut group = self.draw_group(caller);
            if group.iter().any(|&node| self.knows_result(node)) {
                group = self.draw_group(caller);
            }
            // After a decision, only a second decision can show anything.
            let least = if self.trace().results() > 0 {
                DELIVERIES.end
            } else {
                size
            };
            let peers = group.len() - 1;
            let deliveries = self.rng.random_range(least * peers..=(least + 2) * peers);
            self.play_partition(caller, &group, deliveries)?;
            self.lose_outside(&[])?;
            if self.rng.random_bool(0.15) {
                let victim = *group.choose(self.rng).expect("the group has its caller");
                self.crash(victim)?;
            }
        }
        Ok(())
    }

    fn play_partition(&mut self, caller: usize, group: &[usize], mut deliveries: usize) -> Played {
        if !self.has_pending_call(caller) {
            self.propose(caller)?;
        }
        let mut waits = 0..WAITS_MAX;
        while deliveries > 0 && self.has_pending_call(caller) {
            self.lose_outside(group)?;
            match self.find_held(|_, it, _| group.contains(&it.from) && group.contains(&it.to)) {
                Some(message) => {
                    deliveries -= 1;
                    self.deliver_ready(message)?;
                }
                None if waits.next().is_some() => drop(self.wait(caller, 2 * TIMEOUT_MS)?),
                None => break,
            }
        }
        Ok(())
    }

    /// Loses the held messages, except those within a group.
    fn lose_outside(&mut self, group: &[usize]) -> Played {
        for _ in 0..LOSSES_MAX {
            match self.find_held(|_, it, _| !(group.contains(&it.from) && group.contains(&it.to))) {
                Some(message) => self.perform(Action::Drop { message })?,
                None => break,
            }
        }
        Ok(())
    }
}

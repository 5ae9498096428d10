//! Rounds of random steps, which assume nothing about the protocol. They also suit systems with a leader.
//!
//! A round is a series of episodes. In each, one caller works with a bare majority: the messages that its calls and
//! timers cause arrive in order, until the episode is cut off at a random point. All other messages stay held. The
//! caller goes on in a later episode, often with the same majority, and after other callers have worked.

use rand::RngExt;
use rand::seq::{IndexedRandom, SliceRandom};

use super::round::{Round, TIMEOUT_MS};
use crate::search::Played;
use crate::trace::{Action, Fate, Message};

/// The most steps of an episode, for each node of its group.
const STEPS_PER_NODE: usize = 16;
/// The most waits in an episode.
const WAITS_MAX: usize = 4;

/// The probabilities of one round.
pub(super) struct Odds {
    /// That an episode ends after a step in which its caller has sent something.
    cut_after_request: f64,
    /// That it ends after any other step.
    cut: f64,
    duplicate: f64,
    /// That a node crashes after an episode.
    crash: f64,
    /// That the held messages of a caller are lost before its episode.
    loss: f64,
}

impl Odds {
    /// Most episodes reach a result.
    pub(super) const CALM: Odds = Odds {
        cut_after_request: 0.1,
        cut: 0.05,
        duplicate: 0.0,
        crash: 0.0,
        loss: 0.3,
    };
}

impl Round<'_> {
    pub(crate) fn play_unstructured(&mut self) -> Played {
        if !self.profile.has_quorums()
            && self.options.may_reset
            && self.options.uses("partitions")
            && (self.rng.random_bool(0.5) || !self.options.uses("episodes"))
        {
            return self.play_partitions();
        }
        // The guess about auxiliary messages may be wrong.
        self.passes_auxiliary = self.rng.random();
        let mut either = |a: f64, b: f64| if self.rng.random() { a } else { b };
        let odds = Odds {
            cut_after_request: either(0.3, 0.6),
            cut: either(0.05, 0.2),
            duplicate: either(0.0, 0.3),
            crash: either(0.1, 0.4),
            loss: either(0.1, 0.5),
        };
        let mut groups: Vec<Vec<usize>> = vec![Vec::new(); self.trace().nodes.len()];
        let mut previous = None;
        for _ in 0..self.rng.random_range(8..=14) {
            let mut callers = self.options.proposers.clone();
            callers.shuffle(self.rng);
            // A node that knows the result may just repeat it.
            callers.sort_by_key(|&node| (self.knows_result(node), Some(node) == previous));
            let caller = callers[0];
            if groups[caller].is_empty() || self.rng.random_bool(0.3) {
                groups[caller] = self.draw_group(caller);
            }
            self.play_episode(caller, &groups[caller], &odds)?;
            previous = Some(caller);
            let others: Vec<usize> = groups[caller]
                .iter()
                .copied()
                .filter(|&node| node != caller)
                .collect();
            if self.rng.random_bool(odds.crash) {
                let victim = others
                    .choose(self.rng)
                    .copied()
                    .filter(|_| self.rng.random_bool(0.8));
                self.crash(victim.unwrap_or(caller))?;
            }
        }
        Ok(())
    }

    pub(super) fn play_episode(&mut self, caller: usize, group: &[usize], odds: &Odds) -> Played {
        if self.rng.random_bool(odds.loss) {
            self.lose_held(caller, group, odds)?;
        }
        let is_busy = self.has_pending_call(caller) && self.rng.random_bool(0.9);
        if !(is_busy || self.rng.random_bool(0.15) && self.read(caller)?) {
            self.propose(caller)?;
        }
        let mut waits = 0;
        for _ in 0..STEPS_PER_NODE * group.len() {
            if !self.has_pending_call(caller) {
                break;
            }
            let known = self.trace().messages.len();
            if let Some(message) = self.next_message(caller, group) {
                self.disturb_and_deliver(message, odds)?;
            } else if waits < WAITS_MAX {
                // The caller may depend on another node's timer, as in an election.
                let other = group.choose(self.rng).copied().filter(|_| waits % 2 == 1);
                self.wait(other.unwrap_or(caller), TIMEOUT_MS / 3)?;
                waits += 1;
                continue;
            } else {
                break;
            }
            let has_asked = self.trace().messages[known..].iter().any(|m| m.from == caller);
            if self.rng.random_bool(if has_asked {
                odds.cut_after_request
            } else {
                odds.cut
            }) {
                break;
            }
        }
        Ok(())
    }

    /// The oldest held message within the group that the caller has caused. Failing that, any ready message between
    /// nodes of the group that have no call, such as a leader and its followers.
    fn next_message(&self, caller: usize, group: &[usize]) -> Option<usize> {
        let is_inside = |message: &Message| group.contains(&message.from) && group.contains(&message.to);
        let trace = self.trace();
        let origin = |message| trace.origin(&Action::Deliver { message });
        let has_called = |node| trace.calls.iter().any(|call| call.node == node);
        self.find_held(|index, message, _| is_inside(message) && origin(index) == caller)
            .or_else(|| self.find_held(|index, message, _| is_inside(message) && !has_called(origin(index))))
    }

    /// Loses some of the held messages that a caller has sent to its group, so that later messages can pass them.
    fn lose_held(&mut self, caller: usize, group: &[usize], odds: &Odds) -> Played {
        for message in 0..self.trace().messages.len() {
            let Message { from, to, fate, .. } = self.trace().messages[message];
            if from == caller && group.contains(&to) && fate == Fate::Held && self.rng.random_bool(odds.loss)
            {
                self.lose(message)?;
            }
        }
        Ok(())
    }

    /// The caller, a bare quorum of the acceptors, and the nodes that are not known as acceptors or proposers.
    pub(super) fn draw_group(&mut self, caller: usize) -> Vec<usize> {
        let (nodes, proposers) = (self.trace().nodes.len(), &self.options.proposers);
        let has_quorums = self.profile.has_quorums();
        // If only some nodes serve clients, the others probably vote.
        let has_roles = nodes > proposers.len() + 1 && self.rng.random_bool(0.8);
        let votes = |node: &usize| {
            if has_quorums {
                self.profile.acceptors.contains(node)
            } else {
                !has_roles || !proposers.contains(node)
            }
        };
        let (mut voters, mut group): (Vec<usize>, Vec<usize>) = (0..nodes).partition(votes);
        group.retain(|node| *node == caller || !proposers.contains(node));
        voters.shuffle(self.rng);
        voters.sort_by_key(|&node| node != caller);
        let least = if has_quorums {
            self.profile.quorum()
        } else {
            voters.len() / 2 + 1
        };
        let size = if self.rng.random_bool(0.15) {
            voters.len()
        } else {
            least
        };
        group.extend(voters.into_iter().take(size));
        group
    }

    fn disturb_and_deliver(&mut self, message: usize, odds: &Odds) -> Played {
        let Message {
            to,
            connection,
            copy_of,
            ..
        } = self.trace().messages[message];
        let may_duplicate = self.options.may_duplicate && connection.is_none() && copy_of.is_none();
        if may_duplicate && self.rng.random_bool(odds.duplicate) {
            self.perform(Action::Duplicate { message })?;
        }
        if self.rng.random_bool(odds.crash / 5.0) {
            self.cuts_power_at = Some(to);
        }
        self.deliver(message)
    }
}

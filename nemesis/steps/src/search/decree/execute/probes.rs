//! Makes a hidden disagreement visible to clients: more calls, through other nodes and other quorums.

use rand::RngExt;
use rand::seq::{IndexedRandom, SliceRandom};

use crate::search::Played;
use crate::search::decree::recognise::{PREPARE, Role};
use crate::search::decree::round::Round;
use crate::trace::{Action, Message, Outcome};

/// The most messages that arrive when the network heals.
const FLUSH_MAX: usize = 80;
/// The most messages of one connection that arrive when the network heals.
const BACKLOG_MAX: usize = 5;

impl Round<'_> {
    /// Completes a proposal with the promises of `first`, in that order, and the votes of `second`.
    pub(crate) fn probe(&mut self, first: &[usize], second: &[usize]) -> Played {
        let mut candidates = self.members(&self.options.proposers, first);
        // A node's own response arrives before all others, and a node that knows a result may just repeat it.
        candidates.sort_by_key(|&node| {
            let position = first.iter().position(|&member| member == node);
            (self.knows_result(node), position, self.has_pending_call(node))
        });
        for &proposer in &candidates {
            if self.try_probe(proposer, first, second)? {
                return Ok(());
            }
        }
        Ok(())
    }

    /// Returns false if the node responded without asking anybody.
    fn try_probe(&mut self, proposer: usize, first: &[usize], second: &[usize]) -> Played<bool> {
        let (before, successes) = (self.broadcast(proposer), self.successes(proposer));
        let was_pending = self.has_pending_call(proposer);
        // An acceptor that has seen the highest ballot needs only one attempt as a proposer.
        if !was_pending
            && let Some(broadcast) = self.traffic.newest_broadcast()
            && self.unreached(broadcast, &[proposer]).next().is_some()
            && let Some(request) = self.held_request(broadcast, proposer)
        {
            self.deliver(request)?;
        }
        self.clear_links(proposer, first)?;
        for _ in 0..2 {
            if self.has_pending_call(proposer) && self.broadcast(proposer).phase > 0 {
                // A node that knows the result may tell it instead of refusing.
                let mut refusers = self.profile.acceptors.clone();
                refusers.retain(|&node| !self.knows_result(node));
                self.retry(proposer, &refusers)?;
            }
            self.prepare(proposer, first)?;
            if self.interrupts_probes && self.has_pending_call(proposer) {
                let nodes = Vec::from_iter(0..self.trace().nodes.len());
                self.deliver_late(proposer, PREPARE, &nodes)?;
                // Further steps would repair a mistake that a late promise has caused.
                if self.result().is_none() && self.has_mistake() {
                    break;
                }
                if self.rng.random_bool(0.3) {
                    self.propose(proposer)?;
                }
            }
            self.accept(proposer, second)?;
            if self.successes(proposer) > successes {
                break;
            }
        }
        Ok(was_pending || self.broadcast(proposer) != before)
    }

    /// The members of `nodes` that can use `quorum` alone, in random order. An acceptor always hears itself.
    pub(super) fn members(&mut self, nodes: &[usize], quorum: &[usize]) -> Vec<usize> {
        let is_member = |node: &usize| quorum.contains(node) || !self.profile.acceptors.contains(node);
        let mut members: Vec<usize> = nodes.iter().copied().filter(is_member).collect();
        members.shuffle(self.rng);
        members
    }

    pub(crate) fn knows_result(&self, node: usize) -> bool {
        let mut calls = self.trace().calls.iter();
        self.successes(node) > 0
            && calls.any(|call| {
                call.node == node && matches!(&call.outcome, Outcome::Ok(value) if !value.is_null())
            })
    }

    /// A random bare quorum, in random order.
    pub(crate) fn random_quorum(&mut self) -> Vec<usize> {
        let mut quorum = self.profile.acceptors.clone();
        quorum.shuffle(self.rng);
        quorum.truncate(self.profile.quorum());
        quorum
    }

    /// Ends a round: asks the nodes for the result before and after the network heals.
    pub(crate) fn reveal(&mut self) -> Played {
        self.cuts_power_at = None;
        self.examine_readers()?;
        // Learners may draw a wrong conclusion from the votes that they have not heard yet.
        self.flush(|role| role == Role::Relay)?;
        if self.profile.has_quorums() {
            if self.profile.has_asking_readers() {
                let quorum = self.misleading_quorum();
                self.read_through(&quorum)?;
            } else if let Some(&reader) = self.options.readers.choose(self.rng) {
                self.read(reader)?;
            }
            let quorum = self.random_quorum();
            self.probe(&quorum, &quorum)?;
        }
        self.lose_backlogs()?;
        self.flush(|_| true)?;
        for node in 0..self.trace().nodes.len() {
            let may_propose = self.options.proposers.contains(&node) && self.successes(node) == 0;
            if self.read(node)? || may_propose && !self.has_pending_call(node) && self.propose(node)? {
                self.flush(|_| true)?;
            }
        }
        Ok(())
    }

    /// Resets the connections on which retransmissions have piled up. Their delivery would only cost time.
    fn lose_backlogs(&mut self) -> Played {
        while let Some(first) = self.find_held(|index, first, _| {
            let is_behind = |later: &&Message| {
                (later.from, later.connection, later.fate) == (first.from, first.connection, first.fate)
            };
            first.connection.is_some()
                && self.options.may_reset
                && self.trace().messages[index..].iter().filter(is_behind).count() > BACKLOG_MAX
        }) {
            self.lose(first)?;
        }
        Ok(())
    }

    /// Delivers the ready messages with certain roles, oldest first.
    fn flush(&mut self, is_wanted: impl Fn(Role) -> bool) -> Played {
        for _ in 0..FLUSH_MAX {
            let Some(message) =
                self.find_held(|index, _, role| is_wanted(role) && self.trace().is_ready(index))
            else {
                break;
            };
            self.perform(Action::Deliver { message })?;
        }
        Ok(())
    }
}

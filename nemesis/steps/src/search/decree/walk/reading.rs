//! The reads of a walk. Each chooses the acceptors that are most likely to mislead it.
//!
//! Before any result, a read should return a value that is not chosen, so it hears the votes of minorities. After a
//! result, it should return anything else, so it hears the acceptors that dissent.

use rand::RngExt;
use rand::seq::SliceRandom;

use crate::search::Played;
use crate::search::decree::ledger::{Meaning, Node};
use crate::search::decree::recognise::Role;
use crate::search::decree::round::Round;

/// The most reads in one state. A read that only asks leaves the state to the next read.
const READS_MAX: usize = 3;
/// An interrupted read has had at most this many deliveries for each acceptor of its quorum.
const DELIVERIES_MAX: usize = 4;

/// A read that has stopped halfway: its node and its quorum.
pub(super) type Interrupted = (usize, Vec<usize>);

impl Round<'_> {
    /// Reads from the nodes that pass a test, and have no call that would show a decision. If such a read goes on with the
    /// phases of Paxos, the walk steers it like a proposal.
    pub(super) fn ask_learners(&mut self, test: fn(&Node) -> bool) -> Played {
        for node in 0..self.ledger.nodes.len() {
            if test(&self.ledger.nodes[node]) && !self.has_pending_call(node) {
                self.read(node)?;
                if let Some(start) = self.open_read(node) {
                    let quorum = self.misleading_quorum();
                    self.exchange_since((node, start), &quorum, |role| role == Role::Query(node))?;
                }
            }
        }
        Ok(())
    }

    /// Tells the decision to the nodes that have voted for another value, or have heard of such a vote, and reads from them.
    pub(super) fn tell_dissenters(&mut self) -> Played {
        let result = self.result();
        for &node in &self.options.readers {
            if self.ledger.nodes[node]
                .heard
                .iter()
                .any(|it| Some(it.0.value) != result)
                && let Some(decision) = self.find_held(|index, it, _| {
                    it.to == node
                        && self.ledger.meanings[index] == Meaning::Decision
                        && self.trace().is_ready(index)
                })
            {
                self.deliver(decision)?;
                self.read(node)?;
            }
        }
        Ok(())
    }

    /// Completes reads, until the votes or the result change.
    pub(super) fn inspect(&mut self) -> Played {
        let votes = |round: &Self| Vec::from_iter(round.ledger.nodes.iter().map(|it| it.vote));
        let before = votes(self);
        for _ in 0..READS_MAX {
            let mut quorum = self.misleading_quorum();
            if let Some(reader) = self.start_read_through(&quorum)? {
                if self.rng.random_bool(0.15) {
                    self.starve_reads(reader, &quorum[..quorum.len() - 1])?;
                }
                if self.rng.random_bool(0.15) {
                    quorum.reverse();
                }
                self.finish_reads(reader, &quorum)?;
            }
            if votes(self) != before {
                break;
            }
        }
        Ok(())
    }

    /// Begins a read, and stops it after a random number of deliveries.
    pub(super) fn interrupt_read(&mut self) -> Played<Option<Interrupted>> {
        let quorum = self.misleading_quorum();
        let Some(reader) = self.start_read_through(&quorum)? else {
            return Ok(None);
        };
        let deliveries = self.rng.random_range(1..=DELIVERIES_MAX * quorum.len());
        self.advance_reads(reader, &quorum, deliveries, 2)?;
        Ok(Some((reader, quorum)))
    }

    /// Ends an interrupted read, often beside a second read at its node.
    pub(super) fn resume_read(&mut self, (reader, mut quorum): Interrupted) -> Played {
        if self.rng.random() {
            self.read(reader)?;
        }
        if self.rng.random_bool(0.3) {
            quorum = self.misleading_quorum();
        }
        self.finish_reads(reader, &quorum)
    }

    pub(crate) fn misleading_quorum(&mut self) -> Vec<usize> {
        let (mut acceptors, result) = (self.profile.acceptors.clone(), self.result());
        acceptors.shuffle(self.rng);
        let value = |node: usize| self.ledger.nodes[node].vote.map(|it| it.value);
        if result.is_some() {
            acceptors.sort_by_key(|&node| value(node) == result);
        } else if let Some(first) = acceptors.iter().find_map(|&node| value(node)) {
            acceptors.sort_by_key(|&node| value(node) != Some(first));
        }
        acceptors.truncate(self.profile.quorum());
        if self.rng.random() {
            acceptors.shuffle(self.rng);
        }
        acceptors
    }
}

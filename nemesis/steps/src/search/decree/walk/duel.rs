//! Duels: two proposers get promises for different values, and one acceptor has to refuse the older ballot.
//!
//! Random deliveries seldom arrange that, because further requests reach the other acceptors too.

use rand::RngExt;
use rand::seq::IndexedRandom;

use crate::search::Played;
use crate::search::decree::execute::Move::{Accept, Exchange, Prepare, Suspend};
use crate::search::decree::ledger::Meaning;
use crate::search::decree::plans::{Assignment, Position};
use crate::search::decree::recognise::{ACCEPT, PREPARE};
use crate::search::decree::round::{Round, TIMEOUT_MS};

/// The most assignments that are drawn in search of two different values.
const DRAWS_MAX: usize = 12;
const RETRIES_MAX: usize = 3;

impl Round<'_> {
    /// In a correct Paxos, each proposer gets the votes of a minority, and the decree stays open.
    pub(super) fn duel(&mut self) -> Played {
        if self.result().is_some() || self.has_mistake() {
            return Ok(());
        }
        let value = |quorum: &[usize]| {
            quorum
                .iter()
                .filter_map(|&it| self.ledger.nodes[it].vote)
                .max()
                .map(|it| it.value)
        };
        let draw = |_| {
            let position = if self.rng.random() {
                Position::Left
            } else {
                Position::LeftAndSenior
            };
            Assignment::draw(self.options, self.profile, position, self.rng)
        };
        let differs = |it: &Assignment<'_>| {
            value(&it.left_quorum()).is_none_or(|left| Some(left) != value(&it.right_quorum()))
        };
        let Some(sides) = (0..DRAWS_MAX).map(draw).find(differs) else {
            return Ok(());
        };
        let (older, newer) = (sides.left_quorum(), sides.right_quorum());
        let Assignment {
            a, b, pivot, right, ..
        } = sides;
        // A timeout of `b` must not end the attempt of `a`.
        if self.has_pending_call(b) && self.broadcast(b).phase > PREPARE {
            self.retry(b, &[])?;
        }
        self.outbid(a)?;
        // A restart loses the requests that wait on a connection, so a suspended proposer sends them later.
        let suspends = self.rng.random_bool(0.7);
        self.attempt(&if suspends {
            Suspend(a, older.clone())
        } else {
            Prepare(a, older.clone())
        })?;
        self.prepare(b, &newer)?;
        for node in pivot {
            self.disturb(node)?;
        }
        for next in [Prepare(a, older.clone()), Accept(a, older)] {
            self.attempt(&next)?;
        }
        self.attempt(&Exchange(b, ACCEPT, right)).map(drop)
    }

    /// Gives a proposer an open first phase whose ballot no acceptor would refuse.
    fn outbid(&mut self, proposer: usize) -> Played {
        if !self.has_pending_call(proposer) {
            self.begin_proposal(proposer)?;
        }
        for _ in 0..RETRIES_MAX {
            let (nodes, mut refusers) = (&self.ledger.nodes, self.profile.acceptors.clone());
            refusers.retain(|&node| {
                nodes[proposer].preparing.is_some() && nodes[node].promised > nodes[proposer].preparing
            });
            if refusers.is_empty() && nodes[proposer].preparing.is_some() {
                break;
            }
            self.retry(proposer, &refusers)?;
        }
        Ok(())
    }

    /// Tests the memory of an acceptor: with requests for promises that it has to refuse, with a read, with time, or with a restart.
    pub(super) fn disturb(&mut self, node: usize) -> Played {
        let promised = self.ledger.nodes[node].promised;
        if let Some(late) = self.find_held(|index, it, _| {
            it.to == node
                && matches!(self.ledger.meanings[index], Meaning::Prepare(ballot) if Some(ballot) < promised)
        }) {
            self.deliver(late)?;
        }
        // A read that runs a ballot would outbid both proposers.
        if self.profile.has_queries
            && self.rng.random()
            && let Some(&reader) = self.options.readers.choose(self.rng)
        {
            self.begin_read(reader, &[node])?;
        }
        if self.rng.random_bool(0.3) {
            let limit_ms = TIMEOUT_MS >> self.rng.random_range(0..4);
            self.wait(node, limit_ms)?;
        }
        // Restarts are few, and the plans have restarted acceptors without a vote.
        if self.rng.random_bool(if self.ledger.nodes[node].vote.is_some() {
            0.5
        } else {
            0.1
        }) {
            self.crash(node)?;
        }
        Ok(())
    }
}

//! The work of a leader: which calls it gets, and how far its messages get.

use rand::RngExt;
use rand::seq::{IndexedRandom, SliceRandom};

use super::Round;
use crate::search::Played;
use crate::search::log::execute::{Move, Talk, Until};
use crate::trace::Attempt;

impl Round<'_> {
    /// Writes to a new key, or sometimes to a used key.
    pub(crate) fn write(&mut self, node: usize) -> Played {
        let trace = self.player.trace();
        let promised = self.ledger.promised_since(trace, 0);
        let mut operation = match promised[..promised.len().min(3)].choose(self.rng) {
            Some(&key) if self.rng.random_bool(0.08) => self.ledger.replace(trace, key),
            Some(&key) if self.rng.random_bool(0.08) => self.ledger.write(trace, key),
            _ => self.ledger.new_write(trace),
        };
        if self.faults.retries && self.chance(0.2) {
            operation.attempt = Attempt::ResponseLost;
        }
        self.make(Move::Call(node, operation))
    }

    /// Starts as many writes as a random one of `counts` says.
    pub(crate) fn write_some(&mut self, node: usize, counts: &[usize]) -> Played {
        for _ in 0..counts.choose(self.rng).copied().unwrap_or(1) {
            self.write(node)?;
            if self.player.is_refused() {
                break;
            }
        }
        Ok(())
    }

    /// In a store without reads, a write makes the node apply and print its entries.
    pub(crate) fn read(&mut self, node: usize, key: u64) -> Played {
        if self.options.readers.contains(&node) {
            self.make(Move::Call(node, self.ledger.read(key)))?;
        } else if self.options.audits_with_writes() && self.options.proposers.contains(&node) {
            self.make(Move::Call(node, self.ledger.write(self.player.trace(), key)))?;
        }
        Ok(())
    }

    /// Reads at most `count` keys, first those whose loss is most likely. A new leader gets the reads before it has
    /// committed anything.
    pub(crate) fn audit(&mut self, leader: usize, voters: &[usize], count: usize) -> Played {
        let (trace, start) = (self.player.trace(), self.player.now());
        let mut keys = self.ledger.promised_since(trace, self.audited);
        let mut others = self.ledger.unread_at(trace, leader);
        // The latest write is the easiest to lose, and the earliest write may be in a snapshot.
        if keys.len() > 2 {
            keys.drain(1..keys.len() - 1);
        }
        others.retain(|key| !keys.contains(key));
        others.shuffle(self.rng);
        keys.extend(others.into_iter().take(count.saturating_sub(keys.len())));
        // The leader may hear a peer before its first entries have arrived.
        if self.profile.is_known() && self.chance(0.25) {
            self.make(Move::Talk(Talk {
                is_reversed: true,
                ..self.new_talk(leader, voters, Until::FirstResponse)
            }))?;
        }
        for &key in &keys {
            self.read(leader, key)?;
        }
        let talk = Talk {
            is_reversed: self.chance(0.4),
            ..self.new_talk(leader, voters, Until::Responses)
        };
        self.make(Move::Talk(talk))?;
        let mut calls = self.player.trace().calls.iter();
        if calls.any(|call| call.started >= start && call.is_ok()) {
            self.audited = start;
            if self.faults.retries {
                self.retry_one(leader, voters)?;
            }
        }
        Ok(())
    }

    /// Old responses may confirm the node's lead for the first read, or renew its lease for the second.
    pub(crate) fn read_at_former_leader(&mut self, node: usize, key: u64) -> Played {
        self.read(node, key)?;
        self.make(Move::LateResponses(node))?;
        self.read(node, key)
    }

    /// Leaves responses to a heartbeat in the network.
    pub(crate) fn leave_responses(&mut self, leader: usize, voters: &[usize]) -> Played {
        self.make(Move::Heartbeat(leader))?;
        for &peer in voters {
            self.make(Move::Withhold { leader, peer })?;
        }
        Ok(())
    }
}

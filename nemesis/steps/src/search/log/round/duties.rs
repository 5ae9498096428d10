//! The work of a leader: which calls it gets, and how far its messages get.

use rand::RngExt;
use rand::seq::{IndexedRandom, SliceRandom};

use super::Round;
use crate::search::Played;
use crate::search::log::execute::{Move, Talk, Until};
use crate::trace::Attempt;

/// The kind of a reign.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Duty {
    /// Writes reach no other node.
    Alone,
    /// Writes reach one peer, and the leader may not find out.
    Minority,
    /// Writes reach a bare majority, which does not hear that they are committed.
    Majority,
    /// As `Majority`, with many writes.
    Burst,
    /// There is no new write, and a bare majority gets the leader's old entries.
    CatchUp,
    /// Writes reach a majority, and the others hear of them later.
    Everybody,
    /// A follower gets the calls.
    Forwarded,
}

impl Round<'_> {
    /// `peers` begins with the other members of the leader's majority.
    pub(crate) fn serve(&mut self, leader: usize, peers: &[usize], duty: Duty) -> Played {
        let (voters, rest) = peers.split_at(self.majority() - 1);
        match duty {
            Duty::Alone => self.write_some(leader, &[1, 1, 2, 5]),
            Duty::Minority => self.write_to_minority(leader, peers[0]),
            Duty::Majority => self.write_to_majority(leader, voters, &[1, 1, 2]),
            Duty::Burst => self.write_to_majority(leader, voters, &[6, 7, 8, 9, 10, 11]),
            Duty::CatchUp => self.catch_up(leader, voters),
            Duty::Everybody => {
                self.write_some(leader, &[1, 1, 2])?;
                self.talk(leader, voters, Until::Responses)?;
                self.inform(leader, rest)
            }
            Duty::Forwarded => self.write_at_follower(leader, voters),
        }
    }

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

    pub(crate) fn read(&mut self, node: usize, key: u64) -> Played {
        if self.options.readers.contains(&node) {
            self.make(Move::Call(node, self.ledger.read(key)))?;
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

    fn write_to_minority(&mut self, leader: usize, peer: usize) -> Played {
        // Otherwise the peer may refuse the writes, because it lacks earlier entries.
        if self.chance(0.6) {
            self.talk(leader, &[peer], Until::Silence)?;
        }
        self.write_some(leader, &[1, 2, 3, 4])?;
        if self.majority() > 2 && self.chance(0.5) {
            self.talk(leader, &[peer], Until::Silence)
        } else {
            self.make(Move::Withhold { leader, peer })
        }
    }

    fn write_to_majority(&mut self, leader: usize, voters: &[usize], counts: &[usize]) -> Played {
        let is_late = self.faults.late_messages;
        if self.chance(0.3) {
            self.talk(leader, voters, Until::Silence)?;
        }
        self.write_some(leader, counts)?;
        if is_late && self.chance(0.6) {
            self.make(Move::LateResponses(leader))?;
        }
        // The voters get a heartbeat or a read after the writes, and before the leader gets their responses.
        if self.chance(0.35) {
            match self.ledger.promised_since(self.player.trace(), 0).first() {
                Some(&key) if self.rng.random_bool(0.7) => self.read(leader, key)?,
                _ => self.make(Move::Heartbeat(leader))?,
            }
            self.make(Move::Withhold {
                leader,
                peer: voters[0],
            })?;
        }
        let may_cut_power = self.faults.crashes && self.options.may_cut_power;
        let talk = Talk {
            is_reversed: is_late && self.chance(0.5),
            cuts_power: may_cut_power && self.chance(0.3) && self.take_crash(voters[0]),
            ..self.new_talk(leader, voters, Until::Responses)
        };
        self.make(Move::Talk(talk))?;
        if is_late && self.chance(0.5) {
            self.make(Move::LateRequests(voters[0]))?;
        }
        Ok(())
    }

    /// Stops at the first acknowledgement of an old write, or at the first read that sees it.
    fn catch_up(&mut self, leader: usize, voters: &[usize]) -> Played {
        let start = self.player.now();
        self.talk(leader, voters, Until::FirstSuccess)?;
        let trace = self.player.trace();
        let mut open = trace
            .calls
            .iter()
            .filter(|call| call.node == leader && !call.is_ok());
        let write = open.rfind(|call| !self.ledger.is_read(call));
        if let Some(key) = write.map(|call| call.key)
            && self.ledger.promised_since(trace, start).is_empty()
        {
            self.read(leader, key)?;
            self.talk(leader, voters, Until::Responses)?;
        }
        Ok(())
    }

    /// Brings peers up to date. They may miss all that precedes a heartbeat or a read.
    pub(crate) fn inform(&mut self, leader: usize, peers: &[usize]) -> Played {
        let (skips_backlog, reads) = (self.chance(0.7), self.chance(0.5));
        self.inform_by(leader, peers, skips_backlog, reads)
    }

    pub(crate) fn inform_by(
        &mut self,
        leader: usize,
        peers: &[usize],
        skips_backlog: bool,
        reads: bool,
    ) -> Played {
        if skips_backlog {
            self.make(Move::Abandon(leader))?;
            if self.faults.resets {
                self.make(Move::Disconnect([&[leader], peers].concat()))?;
            }
        }
        if let Some(&key) = self.ledger.promised_since(self.player.trace(), 0).first()
            && reads
        {
            self.read(leader, key)?;
        } else {
            self.make(Move::Heartbeat(leader))?;
        }
        let start = self.player.now();
        self.talk(leader, peers, Until::Silence)?;
        // A former leader may now have acknowledged its old writes.
        let calls = self.player.trace().calls.iter();
        let mut acknowledged =
            calls.filter(|call| call.node != leader && call.is_ok() && call.ended >= Some(start));
        if let Some(key) = acknowledged.next_back().map(|call| call.key) {
            self.read(leader, key)?;
            self.talk(leader, peers, Until::Responses)?;
        }
        Ok(())
    }

    /// Writes one key twice through a follower, which may repeat its requests or restart.
    fn write_at_follower(&mut self, leader: usize, voters: &[usize]) -> Played {
        let (follower, first) = (voters[0], self.ledger.new_write(self.player.trace()));
        let key = first.key;
        self.talk(leader, voters, Until::Silence)?;
        self.make(Move::Call(follower, first))?;
        if self.profile.record_call_at_follower(self.player.is_refused()) {
            return Ok(());
        }
        if self.chance(0.6) {
            self.make(Move::Heartbeat(follower))?;
        }
        self.talk(leader, voters, Until::Responses)?;
        if self.faults.crashes && self.chance(0.4) {
            self.crash(follower)?;
            self.inform(leader, voters)?;
        }
        let node = if self.chance(0.5) { leader } else { follower };
        self.make(Move::Call(node, self.ledger.write(self.player.trace(), key)))?;
        self.talk(leader, voters, Until::Responses)?;
        self.make(Move::LateRequests(leader))?;
        self.read(follower, key)?;
        self.talk(leader, voters, Until::Responses)
    }

    /// Reads a key that the leader has just acknowledged at nodes that may not know it.
    pub(crate) fn read_elsewhere(&mut self, leader: usize, peers: &[usize], key: u64) -> Played {
        for &node in peers {
            if self.is_leading(node) && self.chance(0.7) {
                self.read_at_former_leader(node, key)?;
            } else if self.chance(if self.profile.followers_refuse() {
                0.1
            } else {
                0.25
            }) {
                self.read(node, key)?;
                if !self.profile.record_call_at_follower(self.player.is_refused()) && self.chance(0.5) {
                    self.talk(leader, &[node], Until::Silence)?;
                }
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

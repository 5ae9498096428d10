//! Rounds for nodes that answer reads under a lease.
//!
//! A *holder* reads, and so gets a lease. A *rival* proposes through a quorum without the holder. Time passes in
//! slices that end inside the lease, and after each slice the holder may renew its lease. As soon as the rival has
//! chosen a value, the holder is asked for it.

use rand::RngExt;
use rand::seq::SliceRandom;

use super::round::Round;
use crate::search::Played;

const SLICES_MAX: usize = 30;
/// The most deliveries for one node in a slice.
const DELIVERIES_MAX: usize = 24;

/// The fate of the holder's messages, once it has renewed its lease a few times.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Renewal {
    Arrives,
    /// One request arrives. Its response comes after the rival's success.
    LateResponse,
    /// The requests arrive after the rival's success.
    LateRequest,
    Lost,
}

impl Round<'_> {
    /// The round is reached if the holder has answered a read without a message.
    pub(crate) fn play_leases(&mut self, turn: usize) -> Played {
        let mut callers = self.options.proposers.clone();
        callers.shuffle(self.rng);
        let (holder, rival) = (callers[0], callers[callers.len() - 1]);
        let mut acceptors = self.profile.acceptors.clone();
        acceptors.shuffle(self.rng);
        acceptors.sort_by_key(|&node| (node != holder, node == rival));
        let quorum = self.profile.quorum().min(acceptors.len());
        let grantors = [&[holder], &acceptors[..quorum]].concat();
        let voters = [&[rival], &acceptors[acceptors.len() - quorum..]].concat();
        self.read(holder)?;
        self.exchange_within(holder, &grantors)?;
        self.read(holder)?;
        self.is_reached = self.successes(holder) == 2 && !self.profile.reads_locally();
        if !self.is_reached {
            return Ok(());
        }
        let renewals = [
            Renewal::Arrives,
            Renewal::LateResponse,
            Renewal::LateRequest,
            Renewal::Lost,
        ];
        let renewal = renewals[turn % renewals.len()];
        let (mut slice_ms, calm) = (25 << self.rng.random_range(0..3), self.rng.random_range(0..4));
        let (mut is_connected, restarts) = (true, self.rng.random_bool(0.25));
        for slice in 0..SLICES_MAX {
            let known = self.trace().messages.len();
            // A holder that is slow itself does not give up its late messages.
            if is_connected || renewal == Renewal::Lost {
                self.wait(holder, slice_ms)?;
            }
            if !self.has_pending_call(holder) && is_connected {
                self.read(holder)?;
            }
            if self.trace().messages.len() == known {
                // The lease may be much longer than the slices.
                slice_ms += if slice > 4 { slice_ms / 4 } else { 0 };
            } else if slice < calm || renewal == Renewal::Arrives {
                self.exchange_within(holder, &grantors)?;
            } else if std::mem::take(&mut is_connected) && renewal == Renewal::LateResponse {
                while let Some(request) =
                    self.find_held(|_, it, _| it.from == holder && grantors.contains(&it.to))
                {
                    self.deliver(request)?;
                }
            }
            if restarts && slice == calm + 1 {
                self.crash(acceptors[quorum - 1])?;
            }
            if slice >= calm && self.advance_rival(rival, &voters, slice_ms)? {
                break;
            }
        }
        if renewal != Renewal::Lost {
            self.exchange_within(holder, &grantors)?;
        }
        if renewal == Renewal::LateRequest {
            // The late renewal has expired by now, but its success may start the next one.
            self.wait(holder, 8 * slice_ms)?;
            self.exchange_within(holder, &grantors)?;
        }
        self.read(holder).map(drop)
    }

    /// Returns whether the rival's call has succeeded.
    fn advance_rival(&mut self, rival: usize, voters: &[usize], slice_ms: u64) -> Played<bool> {
        if self.has_pending_call(rival) {
            self.wait(rival, slice_ms)?;
        } else {
            self.propose(rival)?;
        }
        self.exchange_within(rival, voters)?;
        Ok(self.knows_result(rival))
    }

    /// Delivers the messages between a node and a group, until that node knows the result.
    fn exchange_within(&mut self, node: usize, group: &[usize]) -> Played {
        for _ in 0..DELIVERIES_MAX {
            let next = self.find_held(|_, it, _| {
                [it.from, it.to].contains(&node) && group.contains(&it.from) && group.contains(&it.to)
            });
            match next.filter(|_| !self.knows_result(node)) {
                Some(message) => self.deliver(message)?,
                None => break,
            }
        }
        Ok(())
    }
}

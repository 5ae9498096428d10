//! Makes nodes compact their logs, and brings a node up to date that has missed a compaction.
//!
//! The search does not know the threshold for snapshots. It writes more than [`LONG_FILL`] entries, and takes the first
//! request of a new type for the snapshot.

use rand::RngExt;

use super::Round;
use crate::search::Played;
use crate::search::log::execute::{Move, Talk, Until};
use crate::trace::WRITES_PER_KEY;

/// Enough writes for a snapshot every 100 entries, and for a snapshot on request.
const LONG_FILL: usize = 104;
pub(crate) const SHORT_FILL: usize = 3;
/// The most pairs of writes until a leader with a small threshold sends a snapshot.
pub(crate) const PAIRS_MAX: usize = 4;

impl Round<'_> {
    /// The first of these nodes gets many writes. Returns whether all have succeeded.
    pub(crate) fn fill(&mut self, nodes: &[usize], count: usize) -> Played<bool> {
        let key = self.player.trace().unused_key();
        self.make(Move::Fill {
            nodes: nodes.to_vec(),
            key,
            count,
            per_key: WRITES_PER_KEY,
        })?;
        Ok(self.player.trace().calls.last().is_some_and(|call| call.is_ok()))
    }

    /// Makes a group, whose first node leads, compact its logs. Returns whether the writes for that have succeeded.
    pub(crate) fn compact(&mut self, group: &[usize]) -> Played<bool> {
        let can_ask = self.options.requests.iter().any(|it| !it.names_member);
        let asks = can_ask && self.chance(0.75);
        let is_long = !asks
            && (!self.profile.has_had_long_fill || !self.profile.has_early_snapshots || self.chance(0.15));
        self.profile.has_had_long_fill |= is_long;
        let count = self.rng.random_range(0..10)
            + if is_long {
                LONG_FILL
            } else if asks {
                SHORT_FILL
            } else {
                2 * PAIRS_MAX
            };
        let is_filled = self.fill(group, count)?;
        self.update_all(group[0], &group[1..])?;
        for &node in group.iter().filter(|_| asks) {
            self.maintain(node)?;
        }
        Ok(is_filled)
    }

    /// Some peers never get what a leader has sent so far.
    pub(crate) fn lose_backlog(&mut self, leader: usize, peers: &[usize]) -> Played {
        self.make(Move::Abandon(leader))?;
        if self.options.may_reset {
            self.make(Move::Disconnect([&[leader], peers].concat()))?;
        }
        Ok(())
    }

    /// Brings peers up to date that have missed a compaction. A repair that does not end gets a progress check at once,
    /// because the next election would hide its stall.
    pub(crate) fn repair(&mut self, leader: usize, peers: &[usize]) -> Played {
        self.update_all(leader, peers)?;
        let trace = self.player.trace();
        let is_endless = |&peer: &usize| {
            let next = self
                .player
                .held(|_, it| [(leader, peer), (peer, leader)].contains(&(it.from, it.to)));
            next.iter()
                .any(|&index| trace.ends_long_chain(trace.messages[index].sent))
        };
        let mut nodes = Vec::from_iter(0..trace.nodes.len());
        if let Some(peer) = peers.iter().copied().find(is_endless)
            && self.has_formed()
        {
            nodes.sort_by_key(|&node| (node != leader, node != peer));
            self.check_majority(&nodes)?;
        }
        self.update_all(leader, peers)
    }

    /// Whether the newest message to a peer is probably a snapshot.
    pub(crate) fn has_sent_snapshot(&self, leader: usize, peer: usize) -> bool {
        let newest = self.player.held(|_, it| it.to == peer).pop();
        newest.is_some_and(|index| self.player.is_new_request(index, leader))
    }

    /// Lets a peer catch up until the leader has probably just sent a snapshot.
    pub(crate) fn approach_snapshot(&mut self, leader: usize, peer: usize) -> Played {
        for _ in 0..3 {
            self.make(Move::Heartbeat(leader))?;
            self.make(Move::Talk(Talk {
                is_open: true,
                ..Talk::new(leader, &[peer], Until::NewRequest)
            }))?;
            if self.player.next_fresh(leader, &[peer], false).is_some() {
                break;
            }
        }
        Ok(())
    }
}

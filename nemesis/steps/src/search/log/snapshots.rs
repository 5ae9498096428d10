//! A node falls so far behind that it needs a snapshot, which is late, interrupted, or followed by restarts.
//!
//! The search does not know the threshold for snapshots, or which message is one. It writes more than [`LONG_FILL`]
//! entries, and disturbs the first request of a new type.

use rand::RngExt;

use super::moves::{Move, Talk, Until};
use super::round::{Round, others};
use crate::search::Played;

/// Enough writes for a snapshot every 100 entries, and for a snapshot on request.
const LONG_FILL: usize = 104;
const SHORT_FILL: usize = 3;
/// The most pairs of writes until a leader with a small threshold sends a snapshot.
const PAIRS_MAX: usize = 4;

impl Round<'_> {
    /// The first of these nodes gets many writes. Returns whether all have succeeded.
    pub(super) fn fill(&mut self, nodes: &[usize], count: usize) -> Played<bool> {
        let key = self.player.trace().unused_key();
        self.make(Move::Fill {
            nodes: nodes.to_vec(),
            key,
            count,
        })?;
        Ok(self.player.trace().calls.last().is_some_and(|call| call.is_ok()))
    }

    /// Makes a group, whose first node leads, compact its logs. Returns whether the writes for that have succeeded.
    pub(super) fn compact(&mut self, group: &[usize]) -> Played<bool> {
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
    pub(super) fn lose_backlog(&mut self, leader: usize, peers: &[usize]) -> Played {
        self.make(Move::Abandon(leader))?;
        if self.options.may_reset {
            self.make(Move::Disconnect([&[leader], peers].concat()))?;
        }
        Ok(())
    }

    /// Brings peers up to date that have missed a compaction.
    pub(super) fn repair(&mut self, leader: usize, peers: &[usize]) -> Played {
        self.update_all(leader, peers)?;
        self.update_all(leader, peers)
    }

    /// Whether the newest message to a peer is probably a snapshot.
    fn has_sent_snapshot(&self, leader: usize, peer: usize) -> bool {
        let newest = self.player.held(|_, it| it.to == peer).pop();
        newest.is_some_and(|index| self.player.is_new_request(index, leader))
    }

    /// Lets a peer catch up until the leader has probably just sent a snapshot.
    fn approach_snapshot(&mut self, leader: usize, peer: usize) -> Played {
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

/// `a` keeps writes that `b` replaces and compacts. `a` catches up under disturbances, and takes over.
pub(super) fn play(round: &mut Round<'_>) -> Played {
    let Some((a, b, _)) = round.begin_with_all_nodes()? else {
        return Ok(());
    };
    let peer = a.leader;
    // The conflicting entries may end before or after the snapshot.
    round.write_some(peer, &[0, 1, 3, 12, 12])?;
    round.lose_backlog(peer, a.peers())?;
    let Some((mut leader, _)) = round.elect_any(b.nodes.clone())? else {
        return Ok(());
    };
    if !round.compact(&[vec![leader], others(b.group(), leader)].concat())? {
        return Ok(());
    }
    round.is_reached = true;
    round.lose_backlog(leader, &others(a.group(), leader))?;
    round.approach_snapshot(leader, peer)?;
    if round.chance(0.4) {
        leader = delay(round, leader, &b.nodes)?;
    } else if round.chance(0.6) {
        interrupt(round, leader, peer)?;
    }
    let voters = others(a.group(), leader)[..a.voters.len()].to_vec();
    round.repair(leader, &voters)?;
    if round.chance(0.75) {
        round.commit_with(leader, &voters)?;
    }
    round.make(Move::LateRequests(peer))?;
    round.make(Move::LateResponses(leader))?;
    if round.chance(0.55) {
        round.crash(peer)?;
    }
    // An election would cure a leader that cannot repair the peer.
    if round.chance(0.5) {
        round.check_majority(&[vec![leader], others(&a.nodes, leader)].concat())?;
    }
    round.audit_successor([others(&a.nodes, leader), vec![leader]].concat(), 4)
}

/// The snapshot stays in the network, while its sender or a successor goes on. Returns that leader.
fn delay(round: &mut Round<'_>, leader: usize, nodes: &[usize]) -> Played<usize> {
    round.make(Move::Abandon(leader))?;
    // On the same TCP connection, no later request can overtake the snapshot.
    let has_datagrams = round
        .player
        .trace()
        .messages
        .iter()
        .any(|it| it.connection.is_none() && it.from != it.to);
    if has_datagrams || round.chance(0.3) {
        return Ok(leader);
    }
    let nodes = [others(nodes, leader), vec![leader]].concat();
    Ok(round.elect(&nodes)?.unwrap_or(leader))
}

/// The peer gets the snapshot, or its first part, and restarts or times out before the leader hears of that.
fn interrupt(round: &mut Round<'_>, leader: usize, peer: usize) -> Played {
    if round.options.may_cut_power && round.chance(0.4) && round.take_crash(peer) {
        return round.make(Move::Talk(Talk {
            cuts_power: true,
            ..Talk::new(leader, &[peer], Until::FirstResponse)
        }));
    }
    if round.chance(0.7) {
        round.make(Move::Withhold { leader, peer })?;
    }
    round.make(Move::Abandon(leader))?;
    if round.options.may_crash() && round.chance(0.7) {
        round.crash(peer)
    } else {
        round.make(Move::Campaign(peer))
    }
}

/// A follower compacts entries that the leader believes it to lack, because its responses were lost.
pub(super) fn compacted_follower(round: &mut Round<'_>) -> Played {
    let Some((a, b, _)) = round.begin_with_all_nodes()? else {
        return Ok(());
    };
    let (leader, peer) = (a.leader, b.leader);
    let count = SHORT_FILL + round.rng.random_range(0..10);
    round.is_reached = round.fill(a.group(), count)?;
    round.make(Move::Heartbeat(leader))?;
    round.make(Move::Withhold { leader, peer })?;
    round.maintain(peer)?;
    round.lose_backlog(leader, &[peer])?;
    round.check_majority(&[vec![leader], others(&b.nodes, leader)].concat())
}

/// A follower gets a snapshot of entries that it has, because its responses are late. It must keep the entries that follow.
pub(super) fn needless_snapshot(round: &mut Round<'_>) -> Played {
    let Some((a, b, _)) = round.begin_with_all_nodes()? else {
        return Ok(());
    };
    let (leader, peers) = (a.leader, &b.nodes[..a.voters.len()]);
    if round.chance(0.5) {
        round.commit(&a)?;
    }
    let is_asked = !round.options.requests.is_empty() && round.chance(0.6);
    for _ in 0..if is_asked { 1 } else { PAIRS_MAX } {
        round.talk(leader, a.peers(), Until::Silence)?;
        round.write_some(leader, &[2])?;
        peers
            .iter()
            .try_for_each(|&peer| round.make(Move::Withhold { leader, peer }))?;
        round.talk(leader, &a.voters, Until::FirstSuccess)?;
        if is_asked {
            round.maintain(leader)?;
        }
        round.make(Move::Heartbeat(leader))?;
        let is_snapshot = round.has_sent_snapshot(leader, b.leader);
        peers
            .iter()
            .try_for_each(|&peer| round.make(Move::Withhold { leader, peer }))?;
        round.talk(leader, peers, Until::FirstSuccess)?;
        if is_snapshot {
            round.profile.has_early_snapshots |= !is_asked;
            break;
        }
    }
    round.is_reached = true;
    round.audit_successor(b.nodes, 2)
}

/// The pivot has just replaced its whole log by a snapshot. It may restart, and then is the only one that `b` can ask.
pub(super) fn fresh_snapshot(round: &mut Round<'_>) -> Played {
    let Some((a, b, pivot)) = round.begin_with_all_nodes()? else {
        return Ok(());
    };
    let is_asked = round.options.requests.iter().any(|it| !it.names_member) && round.chance(0.6);
    for _ in 0..if is_asked { 1 } else { 2 * PAIRS_MAX } {
        round.commit(&a)?;
        round.make(Move::Heartbeat(a.leader))?;
        round.talk(a.leader, &a.voters, Until::Silence)?;
        if round.has_sent_snapshot(a.leader, b.leader) {
            round.profile.has_early_snapshots = true;
            break;
        }
    }
    if is_asked {
        round.maintain(pivot)?;
    }
    round.is_reached = true;
    if round.chance(0.7) {
        round.crash(pivot)?;
    }
    round.audit_successor(b.nodes, 2)
}

//! A node falls so far behind that it needs a snapshot, which is late, interrupted, or followed by restarts.

use rand::RngExt;

use crate::search::Played;
use crate::search::log::execute::{Move, Talk, Until};
use crate::search::log::round::{PAIRS_MAX, Round, SHORT_FILL, others};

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
    round.fill(a.group(), count)?;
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
    if round.chance(0.7) {
        round.crash(pivot)?;
    }
    round.audit_successor(b.nodes, 2)
}

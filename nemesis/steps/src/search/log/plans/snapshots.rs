//! A node falls so far behind that it needs a snapshot, which is late, interrupted, or followed by restarts.

use rand::RngExt;

use crate::search::Played;
use crate::search::log::execute::{Move, Talk, Until};
use crate::search::log::recognise::SnapshotSigns;
use crate::search::log::round::{PAIRS_MAX, Round, SHORT_FILL, Side, others};
use crate::trace::Call;

/// The time for a compaction in the background. It is shorter than usual election timeouts.
const COMPACTION_MS: u64 = 40;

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

/// A follower compacts entries that the leader believes it to lack, because its responses are late or lost. So the next
/// request begins inside its snapshot. The follower must neither refuse for ever, nor acknowledge entries that it skips.
pub(super) fn compacted_follower(round: &mut Round<'_>) -> Played {
    let Some((a, b, _)) = round.begin_with_all_nodes()? else {
        return Ok(());
    };
    let leader = a.leader;
    let peers = &b.nodes[..a.voters.len()];
    let has_served = if round.turn.is_multiple_of(2) {
        write_across_compaction(round, &a, peers)?
    } else {
        let count = SHORT_FILL + round.rng.random_range(0..10);
        round.fill(a.group(), count)?;
        round.make(Move::Heartbeat(leader))?;
        withhold(round, leader, peers)?;
        round.maintain(b.leader)?;
        round.lose_backlog(leader, peers)?;
        false
    };
    if !has_served {
        round.check_majority(&[vec![leader], others(&b.nodes, leader)].concat())?;
    }
    round.audit_successor(b.nodes, 2)
}

/// Lets the peers hear of a commit, and then gives them time to compact while a write that needs them is on its way. Repeats
/// that until a peer shows a compaction. Returns whether the last write has succeeded.
fn write_across_compaction(round: &mut Round<'_>, side: &Side, peers: &[usize]) -> Played<bool> {
    let leader = side.leader;
    // A compaction may leave no sign, so later turns stop at random.
    let attempts = if round.turn == 0 {
        PAIRS_MAX
    } else {
        round.rng.random_range(1..=PAIRS_MAX)
    };
    for _ in 0..attempts {
        round.talk(leader, side.peers(), Until::Silence)?;
        // A fixed number of writes could always miss the entry at which a snapshot ends.
        for _ in 0..round.rng.random_range(1..=2) {
            round.commit(side)?;
        }
        let start = round.player.now();
        round.write(leader)?;
        withhold(round, leader, peers)?;
        round.make(Move::Call(leader, round.ledger.new_write(round.player.trace())))?;
        for &peer in peers {
            round.maintain(peer)?;
            round.make(Move::Wait(peer, COMPACTION_MS))?;
        }
        let signs = SnapshotSigns::new(round.player.trace());
        let has_compacted =
            (start..round.player.now()).any(|step| signs.owners(step).any(|node| peers.contains(&node)));
        withhold(round, leader, peers)?;
        round.talk(leader, peers, Until::Responses)?;
        let has_served = round.player.trace().calls.last().is_some_and(Call::is_ok);
        if has_compacted || !has_served {
            return Ok(has_served);
        }
    }
    Ok(true)
}

fn withhold(round: &mut Round<'_>, leader: usize, peers: &[usize]) -> Played {
    peers
        .iter()
        .try_for_each(|&peer| round.make(Move::Withhold { leader, peer }))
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
        withhold(round, leader, peers)?;
        round.talk(leader, &a.voters, Until::FirstSuccess)?;
        if is_asked {
            round.maintain(leader)?;
        }
        round.make(Move::Heartbeat(leader))?;
        let is_snapshot = round.has_sent_snapshot(leader, b.leader);
        withhold(round, leader, peers)?;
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

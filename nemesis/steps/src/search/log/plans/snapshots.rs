//! Races at the moment of a compaction. These plans write until a node shows one.

use rand::RngExt;

use crate::search::Played;
use crate::search::log::execute::{Move, Until};
use crate::search::log::recognise::SnapshotSigns;
use crate::search::log::round::{PAIRS_MAX, Round, SHORT_FILL, Side, others};
use crate::trace::Call;

/// The time for a compaction in the background. It is shorter than usual election timeouts.
const COMPACTION_MS: u64 = 40;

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

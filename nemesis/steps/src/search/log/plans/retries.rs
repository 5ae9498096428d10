//! Updates that are sent again, before and after a change of leader.

use crate::search::Played;
use crate::search::log::execute::Move;
use crate::search::log::round::{Round, retry_of};

/// Retries reach the same leader, a successor that may have only a snapshot, and a node that has restarted or has lost
/// the first attempt.
pub(super) fn play(round: &mut Round<'_>) -> Played {
    (round.faults.retries, round.faults.operator) = (false, false);
    let Some((a, b, _)) = round.begin_with_all_nodes()? else {
        return Ok(());
    };
    if round.chance(0.5) {
        round.retry_at_once(a.leader, &a.voters)?;
    } else {
        round.lose_response(a.leader, &a.voters)?;
        round.retry_one(a.leader, &a.voters)?;
    }
    round.lose_response(a.leader, &a.voters)?;
    let restarts = round.options.may_crash() && round.chance(0.5);
    if restarts {
        round.lose_response(a.leader, &a.voters)?;
    }
    if round.chance(0.7) {
        round.compact(a.group())?;
        round.lose_backlog(a.leader, b.group())?;
    }
    round.repair(a.leader, a.peers())?;
    // The next leader lacks this write, so a retry must not succeed without applying it.
    let lonely = round.ledger.new_write(round.player.trace());
    round.make(Move::Call(a.leader, lonely.clone()))?;
    if round.chance(0.6) {
        round.make(Move::Call(a.leader, retry_of(lonely.clone())))?;
    }
    if restarts {
        round.crash(a.leader)?;
    }
    for nodes in [b.nodes, a.nodes] {
        let Some((leader, peers)) = round.elect_any(nodes)? else {
            break;
        };
        round.read(leader, lonely.key)?;
        round.retry_one(leader, &peers[..a.voters.len()])?;
        round.update_all(leader, &peers)?;
    }
    round.audited = round.player.now();
    Ok(())
}

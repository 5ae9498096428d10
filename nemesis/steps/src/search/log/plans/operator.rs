//! Transfers of the leadership that succeed, come late, or are given up.

use crate::search::Played;
use crate::search::log::execute::Move;
use crate::search::log::round::{Round, Side, others};

/// `a` hands over to `b`, which may lag, while clients write. Then `b` hands back.
pub(super) fn transfer(round: &mut Round<'_>) -> Played {
    let Some((a, b, _)) = round.begin_with_all_nodes()? else {
        return Ok(());
    };
    round.needs_checks = true;
    for (old, heir) in [(&a, &b), (&b, &a)] {
        if round.chance(0.5) {
            round.commit(old)?;
            round.lose_backlog(old.leader, &[heir.leader])?;
        } else if round.chance(0.4) {
            round.write(old.leader)?;
        }
        if round.chance(0.6) {
            round.audit(old.leader, &old.voters, 1)?;
            round.leave_responses(old.leader, &old.voters)?;
        }
        round.request_transfer(old.leader, heir.leader)?;
        if round.chance(0.4) {
            round.commit(old)?;
        }
        if !round.hand_over(old.leader, heir)? {
            break;
        }
        round.update_all(heir.leader, heir.peers())?;
    }
    Ok(())
}

/// `b` stays silent, so `a` has to give up the transfer and go on. Only then does `b` hear of the transfer.
pub(super) fn late_transfer(round: &mut Round<'_>) -> Played {
    let Some((a, b, _)) = round.begin_with_all_nodes()? else {
        return Ok(());
    };
    round.faults.operator = false;
    round.request_transfer(a.leader, b.leader)?;
    round.check_majority(&a.nodes)?;
    round.make(Move::Abandon(a.leader))?;
    round.hand_over(a.leader, &b).map(drop)
}

/// As `late_transfer`, but `b` lags, or `a` is deposed, or `a` writes nothing so that `b` can still win.
pub(super) fn abandoned_transfer(round: &mut Round<'_>) -> Played {
    let Some((a, b, _)) = round.begin_with_all_nodes()? else {
        return Ok(());
    };
    let lags = round.chance(0.55);
    if lags {
        round.commit(&a)?;
    }
    round.request_transfer(a.leader, b.leader)?;
    if round.chance(if lags { 0.55 } else { 0.2 }) {
        return return_to_office(round, &a);
    }
    if lags {
        round.check_majority(&a.nodes)?;
    } else {
        round.outlast_transfer(&a)?;
    }
    round.make(Move::Abandon(a.leader))?;
    round.hand_over(a.leader, &b).map(drop)
}

/// A leader is deposed in the middle of a transfer, is elected again, and has to serve.
fn return_to_office(round: &mut Round<'_>, side: &Side) -> Played {
    let Some((rival, peers)) = round.elect_any([side.peers(), &[side.leader]].concat())? else {
        return Ok(());
    };
    round.repair(rival, &peers)?;
    let nodes = [others(&side.nodes, rival), vec![rival]].concat();
    round.elect(&nodes)?;
    round.check_majority(&nodes)
}

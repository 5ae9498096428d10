//! Changes of the membership that are half done when the leader changes, or that a node may forget.
//!
//! A node with a wrong membership counts a wrong majority. So these plans let groups try to elect and to commit that a
//! correct system refuses, and then ask the other nodes for the result.

use crate::search::Played;
use crate::search::log::round::{Round, others};
use crate::trace::MemberStep;

/// The members split into two halves. The leader of each half asks to remove nodes of the other half.
pub(super) fn rival_removals(round: &mut Round<'_>) -> Played {
    let Some((a, ..)) = round.begin_with_all_nodes()?.filter(|_| round.profile.nodes > 2) else {
        return Ok(());
    };
    let mut members = a.nodes.clone();
    round.needs_checks = true;
    // With an even number of members, one removal on each side is enough for two majorities.
    if members.len() > 3 && members.len() % 2 == 1 && round.chance(0.45) {
        let last = members.pop().expect("there are members");
        round.remove(a.leader, &members[1..], last)?;
    }
    if round.chance(0.3) {
        round.compact(&members)?;
    }
    let (left, right) = members.split_at(members.len() / 2);
    let is_even = left.len() == right.len();
    round.change(a.leader, MemberStep::Remove, right[1])?;
    let is_double = !is_even && round.chance(0.5);
    if is_double {
        round.change(a.leader, MemberStep::Remove, right[0])?;
        round.commit_with(a.leader, &left[1..])?;
    }
    let voters = [right, &left[1..][..usize::from(is_even)]].concat();
    let Some(rival) = round.elect_within(&voters)? else {
        return Ok(());
    };
    if is_even {
        round.change(rival, MemberStep::Remove, a.leader)?;
        let key = round.commit_with(rival, &others(right, rival))?;
        return round.challenge(left, key);
    }
    round.audit(rival, &others(right, rival), 2)?;
    // `a` has to forget the removals that its rival overwrites, or else its next removal is one too many.
    round.commit_with(rival, &others(right, rival))?;
    if round.faults.crashes && round.chance(0.6) {
        round.crash(a.leader)?;
    }
    round.repair(rival, &others(&members, rival))?;
    if round.elect_within(&members)? == Some(a.leader) {
        round.commit_with(a.leader, &members[1..])?;
        round.change(a.leader, MemberStep::Remove, right[0])?;
        let key = round.commit_with(a.leader, &left[1..])?;
        round.challenge(right, key)?;
    }
    Ok(())
}

/// A minority is removed without hearing of that. The pivot learns it from a snapshot, or restarts, and asks that minority
/// for votes.
pub(super) fn removed_voters(round: &mut Round<'_>) -> Played {
    let Some((a, b, pivot)) = round.begin_with_all_nodes()?.filter(|_| round.profile.nodes > 2) else {
        return Ok(());
    };
    round.needs_checks = true;
    let (removed, rest) = (&a.nodes[a.group().len()..], others(a.group(), pivot));
    let lags = rest.len() > 1 && round.chance(0.4);
    let helpers = if lags {
        others(a.peers(), pivot)
    } else {
        a.voters.clone()
    };
    for &member in removed {
        round.remove(a.leader, &helpers, member)?;
    }
    if lags {
        round.compact(&rest)?;
        round.lose_backlog(a.leader, &[pivot])?;
        round.repair(a.leader, &[pivot])?;
    } else {
        if round.chance(0.7) {
            round.compact(a.group())?;
        }
        round.crash(pivot)?;
    }
    if rest.len() == 1 {
        round.change(a.leader, MemberStep::Remove, pivot)?;
    }
    let key = round.commit_with(a.leader, &rest[1..])?;
    round.challenge(&[vec![pivot], others(b.group(), pivot)].concat(), key)
}

//! Changes of the membership that are half done when the leader changes, or that a node may forget.
//!
//! A node with a wrong membership counts a wrong majority. So these plans let groups try to elect and to commit that a
//! correct system refuses, and then ask the other nodes for the result.

use rand::seq::IndexedRandom;

use crate::search::Played;
use crate::search::log::execute::{Move, Until};
use crate::search::log::round::{Round, others};
use crate::trace::MemberStep;

/// The most heartbeats for a new member to catch up.
const JOINING_HEARTBEATS_MAX: usize = 12;

/// The members split into two halves. The leader of each half asks to remove nodes of the other half.
pub(super) fn rival_removals(round: &mut Round<'_>) -> Played {
    let Some((a, ..)) = round.begin_with_all_nodes()? else {
        return Ok(());
    };
    let mut members = a.nodes.clone();
    (round.faults.operator, round.needs_checks) = (false, true);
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
    let Some((a, b, pivot)) = round.begin_with_all_nodes()? else {
        return Ok(());
    };
    (round.faults.operator, round.needs_checks) = (false, true);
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

/// Any node is removed, and returns without data. The leader may change at each stage, and then a node restarts.
pub(super) fn replaced_member(round: &mut Round<'_>) -> Played {
    let Some((a, b, _)) = round.begin_with_all_nodes()? else {
        return Ok(());
    };
    round.needs_checks = true;
    let preferred = if round.chance(0.35) { a.leader } else { b.leader };
    let removable = round.options.removable.iter().copied();
    let member = removable
        .min_by_key(|&node| node != preferred)
        .expect("the plan needs such a node");
    let (mut leader, rest) = (a.leader, others(&a.nodes, member));
    if round.chance(0.3) {
        round.write(leader)?;
    }
    let is_removed = round.remove(leader, a.peers(), member)?;
    if leader == member {
        // An election would cure a leader that stays in office after its removal.
        round.check_with_removed_nodes()?;
    }
    if !is_removed {
        return Ok(());
    }
    if leader == member {
        leader = round.elect_among(&rest)?.unwrap_or(rest[0]);
    }
    round.commit_with(leader, &others(&rest, leader))?;
    if round.chance(0.4) {
        round.compact(&[vec![leader], others(&rest, leader)].concat())?;
    }
    round.talk(leader, &others(&rest, leader), Until::Silence)?;
    leader = add(round, leader, &rest, member)?;
    if round.chance(0.6) {
        round.compact(&[vec![leader], others(&a.nodes, leader)].concat())?;
    }
    if round.chance(0.7) {
        let node = *others(&a.nodes, leader)
            .choose(round.rng)
            .expect("a leader has peers");
        round.crash(node)?;
    }
    Ok(())
}

/// Adds a removed member to the `rest`, and returns the leader.
fn add(round: &mut Round<'_>, mut leader: usize, rest: &[usize], member: usize) -> Played<usize> {
    round.change(leader, MemberStep::Add, member)?;
    if round.chance(0.3) {
        let group = [others(rest, leader), vec![leader]].concat();
        round.make(Move::Withhold {
            leader,
            peer: group[0],
        })?;
        leader = round.elect_among(&group)?.unwrap_or(leader);
        round.commit_with(leader, &others(rest, leader))?;
        round.change(leader, MemberStep::Add, member)?;
    }
    round.update_all(leader, &others(rest, leader))?;
    if !round.admit(MemberStep::Join, member)? {
        return Ok(leader);
    }
    for _ in 0..JOINING_HEARTBEATS_MAX {
        round.update_all(leader, &[others(rest, leader), vec![member]].concat())?;
        if round.player.trace().allows(MemberStep::Confirm, member)
            && round.admit(MemberStep::Confirm, member)?
        {
            break;
        }
    }
    Ok(leader)
}

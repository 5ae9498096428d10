//! Changes of the membership that are half done when the leader changes, or that a node may forget.
//!
//! A node with a wrong membership counts a wrong majority. So these plans let groups try to elect and to commit that a
//! correct system refuses, and then ask the other nodes for the result.

use rand::seq::IndexedRandom;

use super::moves::{Move, Until};
use super::round::{Round, others};
use crate::search::Played;
use crate::trace::{MemberStep, OperatorCall};

/// The most heartbeats for a change, and for a new member to catch up.
const HEARTBEATS_MAX: usize = 4;
const JOINING_HEARTBEATS_MAX: usize = 12;

impl Round<'_> {
    /// Takes a step of the replacement of a member, and returns the index of its call.
    fn change(&mut self, node: usize, step: MemberStep, member: usize) -> Played<Option<usize>> {
        if !self.options.removable.contains(&member) {
            return Ok(None);
        }
        self.make(Move::Operate(node, step.request(member)))?;
        Ok(self.player.trace().operator_calls.len().checked_sub(1))
    }

    fn operator_call(&self, index: Option<usize>) -> Option<&OperatorCall> {
        self.player.trace().operator_calls.get(index?)
    }

    /// Takes a step that needs no request, and returns whether it has succeeded.
    fn admit(&mut self, step: MemberStep, member: usize) -> Played<bool> {
        let call = self.change(member, step, member)?;
        Ok(self.operator_call(call).is_some_and(OperatorCall::is_ok))
    }

    /// Removes a member with the help of some peers, and returns whether that has succeeded.
    fn remove(&mut self, leader: usize, peers: &[usize], member: usize) -> Played<bool> {
        let call = self.change(leader, MemberStep::Remove, member)?;
        if self.chance(0.5) {
            self.write(leader)?;
        }
        for _ in 0..HEARTBEATS_MAX {
            self.update_all(leader, peers)?;
            if self.operator_call(call).is_none_or(|call| call.ended.is_some()) {
                break;
            }
        }
        Ok(self.operator_call(call).is_some_and(OperatorCall::is_ok))
    }

    /// Elects the first node of a group, or else another node of it.
    fn elect_among(&mut self, group: &[usize]) -> Played<Option<usize>> {
        let mut group = group.to_vec();
        for _ in 0..group.len() {
            if let Some(leader) = self.elect_within(&group, &[])? {
                return Ok(Some(leader));
            }
            group.rotate_left(1);
        }
        Ok(None)
    }

    /// A group that should be too small or too old tries to elect its first node, which is asked for a key.
    fn challenge(&mut self, group: &[usize], key: u64) -> Played {
        self.elect_within(group, &[])?;
        self.complete(group[0], &group[1..], self.ledger.read(key))
    }
}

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
    let Some(rival) = round.elect_within(&voters, &[])? else {
        return Ok(());
    };
    round.is_reached = true;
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
    if round.elect_within(&members, &[])? == Some(a.leader) {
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
        round.is_reached |= round.remove(a.leader, &helpers, member)?;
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
    if !round.remove(leader, a.peers(), member)? {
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
    round.is_reached = true;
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

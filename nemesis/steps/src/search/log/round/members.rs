//! Changes the membership, and lets groups try to lead that may have no majority.

use super::Round;
use crate::search::Played;
use crate::search::log::execute::Move;
use crate::trace::{MemberStep, OperatorCall, Outcome};

/// The most heartbeats for a change.
const HEARTBEATS_MAX: usize = 4;
/// The chance that a removal is requested from a follower. Even a refused request makes the membership uncertain.
const UNPROMISING_REMOVAL: f64 = 0.12;

impl Round<'_> {
    /// Takes a step of the replacement of a member, and returns the index of its call.
    pub(crate) fn change(&mut self, node: usize, step: MemberStep, member: usize) -> Played<Option<usize>> {
        if !self.options.removable.contains(&member) {
            return Ok(None);
        }
        self.make(Move::Operate(node, step.request(member)))?;
        Ok(self.player.trace().operator_calls.len().checked_sub(1))
    }

    fn operator_call(&self, index: Option<usize>) -> Option<&OperatorCall> {
        self.player.trace().operator_calls.get(index?)
    }

    /// Asks for a removal, unless that could leave no member. Returns whether the request was sent.
    pub(crate) fn request_removal(&mut self, leader: usize, member: usize) -> Played<bool> {
        let trace = self.player.trace();
        let resignation = MemberStep::Remove.request(leader);
        let resigns = member == leader
            || trace
                .operator_calls
                .iter()
                .any(|it| it.node == leader && it.request == resignation);
        if resigns && (0..self.profile.nodes).all(|node| node == member || trace.may_be_no_member(node)) {
            return Ok(false);
        }
        let members = (0..self.profile.nodes)
            .filter(|&node| !trace.is_removed(node))
            .count();
        if members <= 2 && !self.faults.sole_member
            || !self.is_leading(leader) && !self.chance(UNPROMISING_REMOVAL)
        {
            return Ok(false);
        }
        let call = self.change(leader, MemberStep::Remove, member)?;
        Ok(self
            .operator_call(call)
            .is_some_and(|call| call.outcome != Outcome::Fail))
    }

    /// Takes a step for the member that is ready for it, if there is one.
    pub(crate) fn continue_replacement(&mut self, leader: usize, step: MemberStep) -> Played {
        if let Some(member) = (0..self.profile.nodes).find(|&node| self.player.trace().allows(step, node)) {
            self.change(if step.names_member() { leader } else { member }, step, member)?;
        }
        Ok(())
    }

    /// Asks the members whether they know of the finished changes, if other nodes then have to serve.
    pub(crate) fn confirm_changes(&mut self) -> Played {
        let nodes = self.profile.nodes;
        for node in 0..nodes {
            let trace = self.player.trace();
            let matters = !trace.is_removed(node) || self.majority() <= nodes / 2 && !trace.has_left(node);
            if matters && trace.allows(MemberStep::Confirm, node) {
                self.change(node, MemberStep::Confirm, node)?;
            }
        }
        Ok(())
    }

    /// Removes a member with the help of some peers, and returns whether that has succeeded.
    pub(crate) fn remove(&mut self, leader: usize, peers: &[usize], member: usize) -> Played<bool> {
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
    pub(crate) fn elect_among(&mut self, group: &[usize]) -> Played<Option<usize>> {
        let mut group = group.to_vec();
        for _ in 0..group.len() {
            if let Some(leader) = self.elect_within(&group)? {
                return Ok(Some(leader));
            }
            group.rotate_left(1);
        }
        Ok(None)
    }

    /// A group that should be too small or too old tries to elect its first node, which is asked for a key.
    pub(crate) fn challenge(&mut self, group: &[usize], key: u64) -> Played {
        self.elect_within(group)?;
        self.complete(group[0], &group[1..], self.ledger.read(key))
    }
}

//! Changes the membership, and lets groups try to lead that may have no majority.

use super::Round;
use crate::search::Played;
use crate::search::log::execute::Move;
use crate::trace::{MemberStep, OperatorCall};

/// The most heartbeats for a change.
const HEARTBEATS_MAX: usize = 4;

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

    /// Takes a step that needs no request, and returns whether it has succeeded.
    pub(crate) fn admit(&mut self, step: MemberStep, member: usize) -> Played<bool> {
        let call = self.change(member, step, member)?;
        Ok(self.operator_call(call).is_some_and(OperatorCall::is_ok))
    }

    /// Asks the members whether they know of the removals, if fewer nodes then have to serve.
    pub(crate) fn confirm_removals(&mut self) -> Played {
        let nodes = self.profile.nodes;
        for node in 0..nodes {
            let trace = self.player.trace();
            if self.majority() <= nodes / 2 && trace.is_removed(node) && !trace.has_left(node) {
                self.admit(MemberStep::Confirm, node)?;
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

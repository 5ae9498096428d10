//! The steps of an operator, with the same precautions as for real nodes.

use serde_json::Value;
use steps::{MemberStep, OperatorCall, Outcome, Request};

use super::{Cluster, Replica};

/// A replica sees the requests of the operator as calls with numbers from here on.
pub const FIRST_CALL: usize = 1 << 20;

impl<R: Replica> Cluster<R> {
    pub(super) fn send_request(&mut self, node: usize, request: &Request) {
        let (call, member) = (self.trace.operator_calls.len(), request.member.unwrap_or(node));
        let step = MemberStep::named(&request.name);
        let is_safe = step.is_none_or(|step| self.is_safe(step, node, member));
        let is_retired = self.trace.has_attempted(MemberStep::Add, member);
        let started = self.trace.steps.len();
        self.trace.operator_calls.push(OperatorCall {
            node,
            request: request.clone(),
            started,
            ended: (!is_safe).then_some(started),
            outcome: if is_safe { Outcome::Pending } else { Outcome::Fail },
        });
        match step {
            _ if !is_safe => return,
            Some(MemberStep::Add) if !is_retired => {
                self.replicas[member].0.retire();
                self.restart(member, R::Disk::default());
                self.lose(|_, message| message.from == member);
                self.retired = Some(member);
            }
            Some(MemberStep::Join) => {
                self.restart(member, R::disk_of_new_member());
                self.retired = None;
            }
            _ => {}
        }
        self.handle(node, |replica, machine| match step {
            Some(MemberStep::Join | MemberStep::Confirm) => {
                machine.respond(FIRST_CALL + call, Outcome::Ok(Value::Null))
            }
            _ => replica.operate(FIRST_CALL + call, &request.name, member, machine),
        });
    }

    fn is_safe(&self, step: MemberStep, node: usize, member: usize) -> bool {
        let lists_member = |node: usize| Some(node) != self.retired && self.replicas[node].0.lists(member);
        let mut others = (0..self.setup.nodes).filter(|&node| node != member);
        self.trace.allows(step, member)
            && match step {
                MemberStep::Remove => lists_member(node),
                MemberStep::Add => self.trace.has_attempted(step, member) || !others.any(lists_member),
                MemberStep::Join => self.trace.is_being_added(member) || others.any(lists_member),
                MemberStep::Confirm if self.trace.is_removed(member) => {
                    !others.any(|node| !self.trace.may_be_no_member(node) && lists_member(node))
                }
                MemberStep::Confirm => {
                    lists_member(member)
                        && 2 * (1 + others.filter(|&node| lists_member(node)).count()) > self.setup.nodes
                }
            }
    }
}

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
        self.trace.operator_calls.push(OperatorCall {
            node,
            request: request.clone(),
            started: self.trace.steps.len(),
            ended: None,
            outcome: Outcome::Pending,
        });
        match step {
            Some(MemberStep::Add) if is_safe => {
                self.restart(member, R::Disk::default());
                self.lose(|_, message| message.from == member);
                self.retired = Some(member);
            }
            Some(MemberStep::Join) if is_safe => {
                self.restart(member, R::disk_of_new_member());
                self.retired = None;
            }
            _ => {}
        }
        self.handle(node, |replica, machine| match step {
            _ if !is_safe => machine.respond(FIRST_CALL + call, Outcome::Fail),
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
                MemberStep::Add => !others.any(lists_member),
                MemberStep::Join => others.any(lists_member),
                MemberStep::Confirm => (0..self.setup.nodes).all(lists_member),
            }
    }
}

//! The requests of an operator in a trace, and what they say about the membership.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{Outcome, Trace};

/// What an operator asks of a node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "OperatorRequest")]
pub struct Request {
    /// The name of a table in `[operator]`, or `remove`, `add`, `join` or `confirm`.
    pub name: String,
    /// The node that the request is about, if it names one.
    pub member: Option<usize>,
}

/// A request of the operator, and its outcome.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct OperatorCall {
    /// The node that got the request.
    pub node: usize,
    /// The request.
    pub request: Request,
    /// Index of the step in which the request was sent.
    pub started: usize,
    /// Index of the step in which the response came.
    pub ended: Option<usize>,
    /// The outcome so far. A change of the membership fails only if it was not attempted.
    pub outcome: Outcome,
}

/// The parts of the replacement of a member, in their order.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum MemberStep {
    /// A node is asked to remove the member.
    Remove,
    /// The removed member is killed, and a node is asked to add it as a new member.
    Add,
    /// The new member starts without data.
    Join,
    /// All nodes list the new member, so that it counts for majorities again.
    Confirm,
}

impl MemberStep {
    /// The name in step files.
    pub fn name(self) -> &'static str {
        match self {
            MemberStep::Remove => "remove",
            MemberStep::Add => "add",
            MemberStep::Join => "join",
            MemberStep::Confirm => "confirm",
        }
    }

    /// The part with this name.
    pub fn named(name: &str) -> Option<MemberStep> {
        let all = [
            MemberStep::Remove,
            MemberStep::Add,
            MemberStep::Join,
            MemberStep::Confirm,
        ];
        all.into_iter().find(|step| step.name() == name)
    }

    /// Whether the part is a request to one node about another. Otherwise its node is the member.
    pub fn names_member(self) -> bool {
        matches!(self, MemberStep::Remove | MemberStep::Add)
    }

    pub(crate) fn request(self, member: usize) -> Request {
        Request {
            name: self.name().to_owned(),
            member: self.names_member().then_some(member),
        }
    }
}

impl OperatorCall {
    /// Whether the request has succeeded.
    pub fn is_ok(&self) -> bool {
        matches!(self.outcome, Outcome::Ok(_))
    }
}

impl Trace {
    /// The request that the operator has sent in a step.
    pub fn operator_call(&self, step: usize) -> Option<&OperatorCall> {
        self.operator_calls.iter().find(|call| call.started == step)
    }

    /// The attempts at a part of the current replacement of a member.
    fn attempts(&self, step: MemberStep, member: usize) -> impl Iterator<Item = &OperatorCall> {
        let calls = self.operator_calls.iter().rev();
        calls
            .filter(move |call| {
                call.request.member.unwrap_or(call.node) == member && call.outcome != Outcome::Fail
            })
            .take_while(|call| call.request.name != MemberStep::Confirm.name())
            .filter(move |call| call.request.name == step.name())
    }

    /// Whether the current replacement of a member has come to this part.
    pub fn has_attempted(&self, step: MemberStep, member: usize) -> bool {
        self.attempts(step, member).next().is_some()
    }

    /// Whether some membership that may be in force lacks this node. Even a refused removal may take effect.
    pub fn may_be_no_member(&self, node: usize) -> bool {
        self.has_attempted(MemberStep::Remove, node)
    }

    /// Whether a careful operator would take this step, given the responses so far. A node that loses its data too early
    /// breaks a correct system.
    pub fn allows(&self, step: MemberStep, member: usize) -> bool {
        let has_succeeded = |step| self.attempts(step, member).any(OperatorCall::is_ok);
        match step {
            MemberStep::Remove => !self.has_attempted(MemberStep::Add, member),
            MemberStep::Add => {
                // A second request for the removal could still be on its way.
                let is_removed = has_succeeded(MemberStep::Remove)
                    && self.attempts(MemberStep::Remove, member).count() == 1;
                is_removed && (0..self.nodes.len()).all(|node| node == member || !self.may_be_no_member(node))
            }
            MemberStep::Join => {
                self.has_attempted(MemberStep::Add, member) && !has_succeeded(MemberStep::Join)
            }
            MemberStep::Confirm => has_succeeded(MemberStep::Add) && has_succeeded(MemberStep::Join),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::MemberStep::{Add, Confirm, Join, Remove};
    use super::*;

    const OK: Outcome = Outcome::Ok(serde_json::Value::Null);

    fn after(calls: &[(MemberStep, usize, Outcome)]) -> Trace {
        let call = |(step, member, outcome): &(MemberStep, usize, Outcome)| OperatorCall {
            node: *member,
            request: step.request(*member),
            started: 0,
            ended: None,
            outcome: outcome.clone(),
        };
        Trace {
            nodes: vec![String::new(); 3],
            operator_calls: calls.iter().map(call).collect(),
            ..Trace::default()
        }
    }

    #[test]
    fn a_node_loses_its_data_only_after_the_only_removal_has_succeeded() {
        assert!(after(&[(Remove, 2, Outcome::Fail), (Remove, 2, OK)]).allows(Add, 2));
        for calls in [
            &[][..],
            &[(Remove, 2, Outcome::Pending)],
            &[(Remove, 2, Outcome::Info), (Remove, 2, OK)],
            &[(Remove, 2, OK), (Remove, 1, Outcome::Info)],
        ] {
            assert!(
                !after(calls).allows(Add, 2) && !after(calls).allows(Join, 2),
                "{calls:?}"
            );
        }
        assert!(!after(&[(Remove, 2, OK), (Add, 2, OK), (Join, 2, OK)]).allows(Join, 2));
    }

    #[test]
    fn a_node_is_in_doubt_from_the_request_for_its_removal_until_the_confirmation() {
        let calls = [Remove, Add, Join, Confirm].map(|step| (step, 2, OK));
        let doubts = [0, 1, 2, 3, 4].map(|count| after(&calls[..count]).may_be_no_member(2));
        assert_eq!(doubts, [false, true, true, true, false]);
        assert!(after(&[(Remove, 2, Outcome::Info)]).may_be_no_member(2));
        assert!(!after(&[(Remove, 2, OK), (Add, 2, Outcome::Info), (Join, 2, OK)]).allows(Confirm, 2));
    }
}

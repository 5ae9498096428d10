//! The requests of an operator in a trace, and what they say about the membership.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{Outcome, Trace};

/// What an operator asks of a node.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "OperatorRequest")]
pub struct Request<Node = usize> {
    /// The name of a table in `[operator]`, or `remove`, `add`, `join` or `confirm`.
    pub name: String,
    /// The node that the request is about, if it names one.
    pub member: Option<Node>,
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
    /// The new member starts without data, unless its addition has ended in an error and no other node lists it.
    Join,
    /// The new member lists itself, as a majority does, so that it counts for majorities again. Between the removal and
    /// the addition: no member lists the removed node, so that majorities shrink.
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
    /// Whether the request is this part of a replacement.
    pub fn is(&self, step: MemberStep) -> bool {
        self.request.name == step.name()
    }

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
        let mut current: Vec<&OperatorCall> = Vec::new();
        for call in &self.operator_calls {
            if call.request.member.unwrap_or(call.node) == member && call.outcome != Outcome::Fail {
                current.push(call);
                if call.is(MemberStep::Confirm) && current.iter().any(|it| it.is(MemberStep::Add)) {
                    current.clear();
                }
            }
        }
        current.into_iter().filter(move |call| call.is(step))
    }

    /// Whether the current replacement of a member has come to this part.
    pub fn has_attempted(&self, step: MemberStep, member: usize) -> bool {
        self.attempts(step, member).next().is_some()
    }

    /// Whether a part of the current replacement of a member has succeeded.
    fn has_succeeded(&self, step: MemberStep, member: usize) -> bool {
        self.attempts(step, member).any(OperatorCall::is_ok)
    }

    /// Whether a new member may start although no node lists it. A learner is listed only after its start, and the
    /// commit of an open addition may need the new member.
    pub fn is_being_added(&self, member: usize) -> bool {
        let mut additions = self.attempts(MemberStep::Add, member);
        additions.any(|call| call.is_ok() || call.outcome == Outcome::Pending)
    }

    /// Whether a node has been added and has started, but may not have a vote yet.
    pub(crate) fn is_joining(&self, node: usize) -> bool {
        self.has_succeeded(MemberStep::Add, node) && self.has_succeeded(MemberStep::Join, node)
    }

    /// Whether some membership that may be in force lacks this node. Even a refused removal may take effect.
    pub fn may_be_no_member(&self, node: usize) -> bool {
        self.has_attempted(MemberStep::Remove, node)
    }

    /// Whether any step has aimed at a removal, even without a request.
    pub(crate) fn has_removals(&self) -> bool {
        self.operator_calls.iter().any(|call| call.is(MemberStep::Remove))
    }

    /// Whether the removal of a node has succeeded, and its addition has not begun. Some members may not know that yet.
    pub fn is_removed(&self, node: usize) -> bool {
        self.has_succeeded(MemberStep::Remove, node) && !self.has_attempted(MemberStep::Add, node)
    }

    /// Whether all members are known to count without a node. After a restart, a member may have to learn that again.
    pub fn has_left(&self, node: usize) -> bool {
        let is_current =
            |call: &OperatorCall| !(call.started..self.steps.len()).any(|step| self.is_restart(step));
        self.is_removed(node) && self.attempts(MemberStep::Confirm, node).any(is_current)
    }

    /// Whether a confirmation is about a removal, and not about an addition.
    pub fn follows_removal(&self, confirmation: &OperatorCall) -> bool {
        let earlier = self
            .operator_calls
            .iter()
            .filter(|it| it.started < confirmation.started && it.is_ok());
        earlier
            .filter(|it| it.request.member == Some(confirmation.node))
            .rfind(|it| it.is(MemberStep::Remove) || it.is(MemberStep::Add))
            .is_some_and(|it| it.is(MemberStep::Remove))
    }

    /// Whether a careful operator would take this step, given the responses so far. A node that loses its data too early
    /// breaks a correct system.
    pub fn allows(&self, step: MemberStep, member: usize) -> bool {
        let has_succeeded = |step| self.has_succeeded(step, member);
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
            MemberStep::Confirm => self.is_removed(member) || self.is_joining(member),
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
    fn a_node_is_being_added_unless_its_addition_has_ended_in_an_error() {
        let outcomes = [OK, Outcome::Pending, Outcome::Info, Outcome::Fail];
        let is_added = |outcome| after(&[(Remove, 2, OK), (Add, 2, outcome)]).is_being_added(2);
        assert_eq!(outcomes.map(is_added), [true, true, false, false]);
    }

    #[test]
    fn a_node_has_left_from_the_confirmation_of_its_removal_until_a_restart_or_its_addition() {
        let calls = [Remove, Confirm, Add, Join, Confirm].map(|step| (step, 2, OK));
        let traces = [1, 2, 3, 4, 5].map(|count| after(&calls[..count]));
        assert_eq!(
            traces.each_ref().map(|it| it.has_left(2)),
            [false, true, false, false, false]
        );
        assert_eq!(
            traces.map(|it| it.may_be_no_member(2)),
            [true, true, true, true, false]
        );
        assert!(!after(&[(Remove, 2, Outcome::Info)]).allows(Confirm, 2));

        let mut trace = after(&calls[..2]);
        let kill = r#"[{"action": {"do": "crash", "node": 0, "kind": "kill"}, "elapsed_ms": 0, "log": []}]"#;
        trace.steps = serde_json::from_str(kill).unwrap();
        assert!(!trace.has_left(2));
    }

    #[test]
    fn a_membership_is_uncertain_from_the_request_for_its_removal_until_the_confirmation() {
        let calls = [Remove, Add, Join, Confirm].map(|step| (step, 2, OK));
        let is_uncertain = [0, 1, 2, 3, 4].map(|count| after(&calls[..count]).may_be_no_member(2));
        assert_eq!(is_uncertain, [false, true, true, true, false]);
        assert!(after(&[(Remove, 2, Outcome::Info)]).may_be_no_member(2));
        assert!(!after(&[(Remove, 2, OK), (Add, 2, Outcome::Info), (Join, 2, OK)]).allows(Confirm, 2));
    }
}

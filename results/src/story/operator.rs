//! The words for the steps of the operator.

use super::{NAME_CHARS_MAX, Story};
use history::text::visible;
use steps::{MemberStep, OperatorCall, Outcome};

impl Story<'_> {
    /// `transfer(n2)`
    pub(super) fn operator_request(&self, step: usize) -> String {
        self.trace
            .operator_call(step)
            .map_or_else(String::new, |OperatorCall { request, .. }| {
                let member = request.member.map(|node| self.node(node)).unwrap_or_default();
                format!("{}({member})", visible(&request.name, NAME_CHARS_MAX))
            })
    }

    /// `operator asks n1: transfer(n2)`. `None` for other steps.
    pub fn operator_event(&self, step: usize) -> Option<String> {
        let call = self.trace.operator_call(step)?;
        let (node, request) = (self.node(call.node), self.operator_request(step));
        Some(match MemberStep::named(&call.request.name) {
            Some(_) if call.outcome == Outcome::Fail => format!("operator cannot yet do {request} at {node}"),
            Some(MemberStep::Add) => format!(
                "operator stops {}, and asks {node}: {request}",
                self.node(call.request.member?)
            ),
            Some(MemberStep::Join) => format!("{node} starts as a new member, without data"),
            Some(MemberStep::Confirm) if self.trace.follows_removal(call) => {
                format!("no member lists {node} any more")
            }
            Some(MemberStep::Confirm) => format!("{node} lists itself as a member, as a majority does"),
            Some(MemberStep::Remove) | None => format!("operator asks {node}: {request}"),
        })
    }

    /// The responses to the operator in a step, each with its node: `transfer(n2) succeeds`.
    pub(super) fn operator_responses(&self, step: usize) -> Vec<(usize, String)> {
        let has_response = |call: &&OperatorCall| {
            let was_sent = |it: MemberStep| it.names_member() && call.outcome != Outcome::Fail;
            call.ended == Some(step) && MemberStep::named(&call.request.name).is_none_or(was_sent)
        };
        let response = |call: &OperatorCall| {
            let outcome = if call.is_ok() { "succeeds" } else { "gets an error" };
            (
                call.node,
                format!("{} {outcome}", self.operator_request(call.started)),
            )
        };
        self.trace
            .operator_calls
            .iter()
            .filter(has_response)
            .map(response)
            .collect()
    }
}

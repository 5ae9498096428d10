//! Nodes that exit after their decision. Such a node stays down for the rest of its round.

use crate::content::Content;
use crate::trace::{Action, Call, Fate, Trace};

/// A node learns of a vote after a request for promises, a promise and a request for votes.
const MESSAGES_BEFORE_DECISION: usize = 3;

impl Trace {
    /// Whether a node has exited after its decision.
    pub fn has_finished(&self, node: usize) -> bool {
        self.finished.contains_key(&node)
    }

    /// Whether a node that does not print its decisions may have one after the last step: a client has got a value, or a
    /// message of the second phase may have reached the node, and no broken connection has ended the node.
    pub fn may_have_decided(&self, node: usize) -> bool {
        let is_informed = self.messages.iter().any(|message| {
            let Fate::Delivered(step) = message.fate else {
                return false;
            };
            let has_value = |value| Content::of(message).has_value(self, message, value);
            message.to == node
                && (self.lineage(step).count() > MESSAGES_BEFORE_DECISION
                    || self.calls.iter().filter_map(Call::value).any(has_value))
        });
        let is_fault = |action: &Action| matches!(action, Action::Drop { .. } | Action::Crash { .. });
        self.results() > 0 || is_informed && !self.steps.last().is_some_and(|it| is_fault(&it.action))
    }
}

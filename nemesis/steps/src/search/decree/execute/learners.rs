//! Learners whose reads are local, but whose timers ask the acceptors for their votes.

use crate::search::Played;
use crate::search::decree::recognise::Role;
use crate::search::decree::round::{Round, TIMEOUT_MS};

/// The timers of an open proposal can fire before the timer of the learner.
const WAITS_MAX: usize = 8;

impl Round<'_> {
    /// Finds out whether reads and learners ask other nodes, while some nodes may not have heard of the decision.
    pub(super) fn examine_readers(&mut self) -> Played {
        if self.profile.reads_ask.is_some() {
            return Ok(());
        }
        for &node in &self.options.readers {
            if self.profile.has_asking_readers() || self.trace().calls.iter().any(|it| it.node == node) {
                continue;
            }
            self.read(node)?;
            if self.profile.has_heartbeat_responses && self.profile.reads_locally() {
                let (start, nodes) = (
                    self.trace().steps.len(),
                    Vec::from_iter(0..self.trace().nodes.len()),
                );
                self.let_ask(node, &nodes)?;
                // The responses to a health probe have no value.
                let trace = self.trace();
                self.profile.learners_ask = trace
                    .messages
                    .iter()
                    .any(|it| it.to == node && it.sent >= start && trace.only_value_in(it).is_some());
            }
        }
        Ok(())
    }

    /// Fires a learner's timer, and lets `nodes` respond to its requests.
    pub(super) fn let_ask(&mut self, learner: usize, nodes: &[usize]) -> Played {
        let start = self.trace().steps.len();
        for _ in 0..WAITS_MAX {
            let known = self.traffic.roles.len();
            self.wait(learner, TIMEOUT_MS)?;
            let sent = &self.traffic.roles[known..];
            if sent.is_empty() || sent.contains(&Role::Background) {
                break;
            }
        }
        self.exchange_since((learner, start), nodes, |role| role == Role::Background)
    }
}

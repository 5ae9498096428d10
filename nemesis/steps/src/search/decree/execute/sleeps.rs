//! Lets a node that sleeps briefly between its messages finish its reaction to an input.
//!
//! Such a node then looks like any other: a broadcast is whole, and no earlier vote passes for the next response. Long sleeps
//! end only when a move needs their message, because waiting for silence would use up the proposers' timeouts.

use super::remedy::Remedy;
use crate::search::Played;
use crate::search::decree::recognise::Role;
use crate::search::decree::round::Round;
use crate::trace::Action;

const SHORT_SLEEP_MS_MAX: u64 = 200;
/// The most waits after one input, for each node that may get a message.
const WAITS_PER_NODE: usize = 3;

impl Round<'_> {
    /// Fires the timers of the node that has acted in the last step, until it has sent nothing for twice its longest sleep.
    pub(crate) fn finish_reaction(&mut self) -> Played {
        let Some(sleep_ms) = self.profile.response_ms.filter(|&it| it <= SHORT_SLEEP_MS_MAX) else {
            return Ok(());
        };
        let (step, mut silent_ms) = (self.last_step, 0);
        let has_sent = |round: &Self, step| {
            let first = round.trace().messages.partition_point(|it| it.sent < step);
            round.traffic.roles[first..]
                .iter()
                .any(|role| *role != Role::Background)
        };
        let node = match self.trace().steps[step].action {
            Action::Deliver { message } => self.trace().messages[message].to,
            Action::Wait { node, .. } if has_sent(self, step) => node,
            Action::Propose { node, .. } => node,
            _ => return Ok(()),
        };
        if !self.consider(Remedy::WakeAcceptor) {
            return Ok(());
        }
        for _ in 0..WAITS_PER_NODE * self.trace().nodes.len() {
            let (known, limit_ms) = (
                self.trace().steps.len(),
                (2 * sleep_ms + 1).saturating_sub(silent_ms),
            );
            if limit_ms == 0 {
                break;
            }
            self.traffic.continue_reaction();
            self.step(|stepper| stepper.perform(Action::wait(node, limit_ms)))?;
            silent_ms = if has_sent(self, known) {
                0
            } else {
                silent_ms + self.trace().steps[known].elapsed_ms
            };
        }
        Ok(())
    }
}

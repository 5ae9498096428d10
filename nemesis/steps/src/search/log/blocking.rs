//! Programs that call one peer after another, and wait for each response. A withheld message would stop such a node,
//! so its connection is reset instead.

use super::player::Player;
use crate::search::Played;
use crate::trace::{Action, Message};

impl Player<'_> {
    /// Resets connections on which these nodes wait, until they send each other something. Returns whether they did.
    pub(super) fn unblock(&mut self, group: &[usize]) -> Played<bool> {
        let known = self.trace().messages.len();
        // A node that goes on may call another silent peer next.
        for _ in 0..self.began.len() * group.len() {
            let Some(message) = self.blocking_message(group) else {
                break;
            };
            let (Message { from, to, .. }, step) = (self.trace().messages[message].clone(), self.now());
            self.step(Action::Drop { message })?;
            let goes_on = self
                .trace()
                .sent_in(step)
                .any(|next| next.from == from && next.to != to);
            self.pace.record_reset(goes_on);
            let mut new = self.trace().messages[known..].iter();
            if new.any(|it| it.from != it.to && group.contains(&it.from) && group.contains(&it.to)) {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// The oldest request of one of these nodes, or response to one, that TCP holds.
    fn blocking_message(&self, group: &[usize]) -> Option<usize> {
        let (trace, blocks) = (self.trace(), self.pace.blocks());
        if blocks == Some(false) || !self.stepper().options().may_reset {
            return None;
        }
        let is_awaited = |index: usize, message: &Message| {
            let mut earlier = trace.messages[..index].iter();
            let first = earlier
                .find(|other| other.connection == message.connection)
                .unwrap_or(message);
            let mut later = trace
                .messages
                .iter()
                .filter(|other| other.sent >= message.sent && other.from == message.from);
            // Without a known habit, only a node that has fallen silent after addressing a single peer is tried.
            group.contains(&first.from)
                && (blocks == Some(true)
                    || !group.contains(&message.to) && later.all(|other| other.to == message.to))
        };
        let held = self.held(|index, message| message.connection.is_some() && is_awaited(index, message));
        held.into_iter().find(|&index| trace.is_ready(index))
    }
}

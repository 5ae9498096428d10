//! Programs that wait for the response of every peer, without a timeout. A withheld message would stop such a node, so
//! its connection is reset instead.

use super::player::Player;
use crate::search::Played;
use crate::search::log::recognise::Blocking;
use crate::trace::{Action, Call, Message};

/// After this many resets without an effect, a program is taken not to call its peers in turn.
const FUTILE_RESETS_MAX: usize = 3;

impl Player<'_> {
    /// Resets connections on which these nodes wait, until they send each other something. Returns whether they did.
    pub(crate) fn unblock(&mut self, group: &[usize]) -> Played<bool> {
        let known = self.trace().messages.len();
        // A node that goes on may call another silent peer next.
        for _ in 0..self.began.len() * group.len() {
            let Some(message) = self.blocking_message(group) else {
                break;
            };
            let Message { from, to, .. } = self.trace().messages[message];
            self.step(Action::Drop { message })?;
            let goes_on = self
                .trace()
                .sent_in(self.now() - 1)
                .any(|next| next.from == from && next.to != to);
            let blocking = &mut self.pace.blocking;
            blocking.calls_in_turn |= goes_on && !blocking.awaits_all;
            blocking.futile_resets += usize::from(!goes_on);
            if self.has_sent_within(group, known) {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// If nodes await all responses, ends their calls to outsiders. The last response of the group then has its usual
    /// effect, such as the broadcast of a new leader.
    pub(crate) fn end_outside_calls(&mut self, group: &[usize]) -> Played {
        if self.pace.blocking.awaits_all {
            self.unblock(group)?;
        }
        Ok(())
    }

    /// The last resort of a survey that has not completed any call: resets the calls of a node to outsiders, to find out
    /// whether the node awaits all responses. Returns whether it does.
    pub(crate) fn probe_outside_calls(&mut self, node: usize, group: &[usize]) -> Played<bool> {
        let has_served = |it: &Self| it.trace().calls.iter().any(Call::is_ok);
        let Blocking {
            calls_in_turn,
            awaits_all,
            ..
        } = self.pace.blocking;
        if self.pace.is_known || calls_in_turn || awaits_all || has_served(self) {
            return Ok(false);
        }
        let known = self.trace().messages.len();
        for message in self.held(|_, it| it.from == node && !group.contains(&it.to)) {
            if self.may_reset(message) {
                self.step(Action::Drop { message })?;
            }
        }
        self.pace.blocking.awaits_all = self.has_sent_within(group, known) || has_served(self);
        Ok(self.pace.blocking.awaits_all)
    }

    /// Whether a node that calls its peers in turn waits for one of them.
    pub(crate) fn is_blocked(&self, node: usize) -> bool {
        self.pace.blocking.calls_in_turn && self.blocking_message(&[node]).is_some()
    }

    fn has_sent_within(&self, group: &[usize], first_message: usize) -> bool {
        let mut new = self.trace().messages[first_message..].iter();
        new.any(|it| it.from != it.to && group.contains(&it.from) && group.contains(&it.to))
    }

    fn may_reset(&self, message: usize) -> bool {
        self.stepper().options().may_reset
            && self.uses("blocking")
            && self.trace().messages[message].connection.is_some()
            && self.trace().is_ready(message)
    }

    /// The oldest request of one of these nodes, or response to one, that TCP holds.
    fn blocking_message(&self, group: &[usize]) -> Option<usize> {
        let (trace, blocking) = (self.trace(), self.pace.blocking);
        let is_trial = !self.pace.is_known && blocking.futile_resets < FUTILE_RESETS_MAX;
        if !(blocking.calls_in_turn || blocking.awaits_all || is_trial) {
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
            group.contains(&first.from)
                && if blocking.calls_in_turn {
                    true
                } else if blocking.awaits_all {
                    !group.contains(&first.to)
                } else {
                    // Only a node that has fallen silent after addressing a single peer is tried.
                    !group.contains(&message.to) && later.all(|other| other.to == message.to)
                }
        };
        let held = self.held(|index, message| message.connection.is_some() && is_awaited(index, message));
        held.into_iter().find(|&index| self.may_reset(index))
    }
}

//! The deliveries and losses of a cut round.

use super::{CutRound, Edit, LONG_WAIT_MS, Played};
use crate::trace::{Action, Fate, Trace};

/// The most replies that continue one exchange.
const REPLIES_MAX: usize = 8;

impl CutRound<'_> {
    pub(super) fn play_delivery(&mut self, step: usize, recorded: usize) -> Played {
        let original = self.original;
        let (sent, node) = (original.messages[recorded].sent, original.messages[recorded].to);
        // A removed step must not deliver later news, which the recorded round may have held back.
        let horizon = if self.is_removed(step) {
            sent
        } else {
            self.position
        };
        let end = self.origins.partition_point(|&origin| origin <= horizon);
        if let Some(message) = self.twins.find(original, recorded, self.now(), end) {
            self.deliver_earlier(message)?;
            let first = self.now().steps.len();
            match &original.steps[step].action {
                _ if !self.now().is_ready(message) => {}
                action if self.edits[step] != Edit::Soften => self.perform(action.renumbered(|_| message))?,
                _ => self.perform(Action::Deliver { message })?,
            }
            self.pair(step, first);
            if self.now().steps.len() > first {
                self.continue_exchange(step)?;
            }
        }
        // Input also wakes timers, which are no longer overdue without the removed waits.
        let is_missing = |&it: &usize| {
            original.messages[it].to != original.messages[recorded].from
                && !self.twins.has_any(original, it, self.now())
        };
        if !self.is_removed(step)
            && !original.is_response(recorded)
            && self.awaited(step).iter().any(is_missing)
        {
            let first = self.now().steps.len();
            self.wait(&[node], LONG_WAIT_MS)?;
            self.pair(step, first);
        }
        Ok(())
    }

    /// Delivers the messages that a message has to wait for on its TCP connection.
    fn deliver_earlier(&mut self, message: usize) -> Played {
        let stream =
            |trace: &Trace, it: usize| Some((trace.messages[it].from, trace.messages[it].connection?));
        let own = stream(self.now(), message);
        for earlier in 0..message {
            if own.is_some() && stream(self.now(), earlier) == own && self.now().is_ready(earlier) {
                self.perform(Action::Deliver { message: earlier })?;
            }
        }
        Ok(())
    }

    /// Delivers the replies that the recorded exchange did not need, if their links were open.
    pub(super) fn continue_exchange(&mut self, step: usize) -> Played {
        for _ in 0..REPLIES_MAX {
            let now = self.now();
            let mut sent = now.indexes_sent_in(now.steps.len() - 1);
            let (Some(message), None) = (sent.next(), sent.next()) else {
                break;
            };
            let (from, to) = (now.messages[message].from, now.messages[message].to);
            if self.twins.is_paired(message)
                || !now.is_reply(message)
                || !now.is_ready(message)
                || !self.is_open(from, to, step)
            {
                break;
            }
            self.deliver(message)?;
        }
        Ok(())
    }

    /// Delivers a message for which the recorded round has no step.
    pub(super) fn deliver(&mut self, message: usize) -> Played {
        self.perform(Action::Deliver { message })?;
        let node = self.now().messages[message].to;
        self.poll_ms
            .map_or(Ok(()), |limit_ms| self.wait(&[node], limit_ms))
    }

    /// Whether the last recorded message on a link had arrived by a step.
    fn is_open(&self, from: usize, to: usize, step: usize) -> bool {
        let mut messages = self.original.messages.iter();
        let last = messages.rfind(|it| (it.from, it.to) == (from, to) && it.sent <= step);
        last.is_some_and(|it| matches!(it.fate, Fate::Delivered(at) if at <= step))
    }

    /// A reset has to happen as long as any message that it has lost is left.
    pub(super) fn play_loss(&mut self, step: usize, recorded: usize) -> Played {
        let (original, now) = (self.original, self.now());
        let lost = (0..original.messages.len()).filter(|&it| original.messages[it].fate == Fate::Lost(step));
        let twin = lost.filter_map(|it| self.twins.held(it, now)).next();
        let twin = twin.or_else(|| self.twins.find(original, recorded, now, now.steps.len()));
        twin.map_or(Ok(()), |twin| self.lose(twin))
    }

    /// Loses a held message, with all other messages of its connection.
    pub(super) fn lose(&mut self, twin: usize) -> Played {
        let now = self.now();
        let connection = now.messages[twin].connection;
        let message = now
            .ready()
            .find(|&it| it == twin || connection.is_some() && now.messages[it].connection == connection);
        message.map_or(Ok(()), |message| self.perform(Action::Drop { message }))
    }
}

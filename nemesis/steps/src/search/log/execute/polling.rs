//! The short waits in which a node that polls finds its input.

use super::player::{Player, Standing};
use crate::content::Content;
use crate::search::Played;
use crate::trace::Message;

/// A wait that gives a node one more turn. Python's threads take turns after 5 ms.
const TURN_MS: u64 = 6;
const SPINNING_TURNS: u64 = 3;

impl Player<'_> {
    /// Lets a node react to the message of the last step.
    pub(crate) fn let_react(&mut self, message: usize) -> Played {
        let (node, step) = (self.trace().messages[message].to, self.now() - 1);
        self.pace.polling.is_ruled_out |= self.has_output();
        if !self.pace.polling.is_ruled_out || self.stepper().is_paused(node) {
            return self.let_poll(node);
        }
        if self.has_replied(message, step) || !self.uses("late-replies") {
            return Ok(());
        }
        let (kind, is_response) = (
            Content::of(&self.trace().messages[message]).type_hash(),
            self.trace().is_response(message),
        );
        // The heartbeat of a leader with one peer looks like a reply.
        let may_learn = !self.trace().has_removals();
        let Some(limit_ms) = self.pace.polling.reply_limit_ms(kind, may_learn && !is_response) else {
            return self.let_poll(node);
        };
        self.wait(node, limit_ms)?;
        if self.has_output() && !self.has_replied(message, step) {
            // Another timer was due first.
            self.wait(node, limit_ms)?;
        }
        let (has_replied, elapsed_ms) = (self.has_replied(message, step), self.waited_ms);
        if may_learn {
            self.pace.polling.record_reply_wait(kind, has_replied, elapsed_ms);
        }
        Ok(())
    }

    /// Whether the receiver of a message has sent more to its sender than to other nodes, from a step on. An overdue
    /// timer addresses all peers alike.
    fn has_replied(&self, message: usize, step: usize) -> bool {
        let trace = self.trace();
        let Message { from, to, .. } = trace.messages[message];
        let mut counts = vec![0; trace.nodes.len()];
        for sent in (step..self.now()).flat_map(|step| self.sent_in(step)) {
            counts[sent.to] += usize::from(sent.from == to && sent.to != to);
        }
        let to_sender = std::mem::take(&mut counts[from]);
        counts.iter().all(|&count| count < to_sender)
    }

    /// Lets a node act on the call of the last step. Some leaders append or send it only with their next heartbeat.
    pub(crate) fn let_accept_call(&mut self, node: usize) -> Played {
        let step = self.now() - 1;
        self.let_poll(node)?;
        // A blocked leader is silent for another reason, and a wait would only lengthen its backlog.
        if self.standings[node] != Standing::Leading || self.is_blocked(node) || !self.uses("queued-calls") {
            return Ok(());
        }
        let has_sent = self.sent_in(step).any(|it| it.from == node);
        self.pace.polling.calls_at_leaders[usize::from(has_sent)] +=
            usize::from(!self.trace().has_removals());
        let [silent, prompt] = self.pace.polling.calls_at_leaders;
        if prompt >= silent || self.has_output() {
            return Ok(());
        }
        self.wait(node, self.pace.pulse_ms())
    }

    /// Lets a node find the input of the last step.
    pub(crate) fn let_poll(&mut self, node: usize) -> Played {
        if self.has_output() || !self.uses("polling") {
            return Ok(());
        }
        if let Some(limit_ms) = self.pace.polling.limit_ms() {
            self.wait(node, limit_ms)?;
            if self.has_output() {
                self.pace.polling.record(self.waited_ms);
            } else {
                self.pace.polling.record_miss();
            }
        } else if self.stepper().is_paused(node) {
            // The thread that spins may win the race for a lock several times, before another thread finds the input.
            self.wait(node, SPINNING_TURNS * TURN_MS)?;
        } else if (0..self.now() - 1).all(|step| self.trace().actor(step) != Some(node)) {
            // The node may still sleep after its start.
            self.wait(node, TURN_MS)?;
        }
        Ok(())
    }
}

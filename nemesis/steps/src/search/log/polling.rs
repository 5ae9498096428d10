//! Programs that react to input only after a sleep need a short wait after that input. Some sleep in a loop, and look
//! for all input when they wake up. Others notice input at once, but sleep before they reply to a request,
//! or leave the calls of clients in a queue until their next heartbeat.

use std::collections::HashMap;

use super::player::{Player, Standing};
use crate::content::Content;
use crate::search::Played;
use crate::trace::{Message, POLL_MS, SLOW_POLL_MS};

/// The number of waits from which the length of the sleep is estimated.
const SAMPLES_MIN: usize = 4;
/// The limits of the waits while no node has responded to a message.
const FIRST_LIMITS_MS: [u64; 5] = [POLL_MS, POLL_MS, POLL_MS, 5 * POLL_MS, SLOW_POLL_MS];
/// The waits for a reply that may be futile before the first late reply, and again after each late reply.
const FUTILE_WAITS: usize = 2;
/// A wait that gives a node one more turn. Python's threads take turns after 5 ms.
const TURN_MS: u64 = 6;
const SPINNING_TURNS: u64 = 3;

#[derive(Debug, Clone, Default)]
pub(super) struct Polling {
    /// Whether a node has ever reacted to a message without a wait.
    is_ruled_out: bool,
    /// The calls at leaders without and with an immediate message. A single message may be an overdue heartbeat.
    calls_at_leaders: [usize; 2],
    samples: usize,
    misses: usize,
    longest_ms: u64,
    /// The waits for a reply, in total and for each type of message.
    replies: ReplyWaits,
    replies_by_type: HashMap<u64, ReplyWaits>,
}

#[derive(Debug, Clone, Copy, Default)]
struct ReplyWaits {
    futile: usize,
    effective: usize,
}

impl ReplyWaits {
    fn are_promising(self) -> bool {
        self.futile < FUTILE_WAITS * (1 + self.effective)
    }

    fn record(&mut self, has_replied: bool) {
        self.futile += usize::from(!has_replied);
        self.effective += usize::from(has_replied);
    }
}

impl Polling {
    /// The limit of the wait after any input. A longer wait than necessary would bring heartbeats.
    fn limit_ms(&self) -> Option<u64> {
        let longest_ms = FIRST_LIMITS_MS[self.misses.min(FIRST_LIMITS_MS.len() - 1)];
        let limit_ms = if self.samples < SAMPLES_MIN {
            longest_ms
        } else {
            2 * self.longest_ms + 1
        };
        (!self.is_ruled_out).then_some(limit_ms.min(longest_ms))
    }

    /// The limit of a wait for the reply to a message of this type. Until a reply has been late, only the first
    /// requests get such a wait.
    fn reply_limit_ms(&self, kind: u64, is_response: bool) -> Option<u64> {
        let waits = self.replies_by_type.get(&kind).copied().unwrap_or_default();
        let is_promising = waits.effective > 0 || !is_response && self.replies.are_promising();
        (is_promising && waits.are_promising()).then(|| (2 * self.longest_ms).clamp(POLL_MS, SLOW_POLL_MS))
    }

    /// Learns from a wait without a response.
    fn record_miss(&mut self) {
        self.misses += usize::from(self.samples < SAMPLES_MIN);
    }

    /// Learns from a wait after which a node has responded to a message.
    fn record(&mut self, elapsed_ms: u64) {
        if self.samples < SAMPLES_MIN {
            (self.samples, self.longest_ms) = (self.samples + 1, self.longest_ms.max(elapsed_ms));
        }
    }
}

impl Player<'_> {
    /// Lets a node react to the message of the last step.
    pub(super) fn let_react(&mut self, message: usize) -> Played {
        let (node, step) = (self.trace().messages[message].to, self.now() - 1);
        self.pace.polling.is_ruled_out |= self.has_output();
        if !self.pace.polling.is_ruled_out || self.stepper().is_paused(node) {
            return self.let_poll(node);
        }
        if self.has_replied(message, step) {
            return Ok(());
        }
        let (kind, is_response) = (
            Content::of(&self.trace().messages[message]).type_hash(),
            self.trace().is_response(message),
        );
        let Some(limit_ms) = self.pace.polling.reply_limit_ms(kind, is_response) else {
            return self.let_poll(node);
        };
        self.wait(node, limit_ms)?;
        if self.has_output() && !self.has_replied(message, step) {
            // Another timer was due first.
            self.wait(node, limit_ms)?;
        }
        let (has_replied, elapsed_ms) = (self.has_replied(message, step), self.last_elapsed_ms());
        let polling = &mut self.pace.polling;
        polling.replies.record(has_replied);
        polling
            .replies_by_type
            .entry(kind)
            .or_default()
            .record(has_replied);
        if has_replied {
            polling.record(elapsed_ms);
        }
        Ok(())
    }

    /// Whether the receiver of a message has sent more to its sender than to other nodes, from a step on. An overdue
    /// timer addresses all peers alike.
    fn has_replied(&self, message: usize, step: usize) -> bool {
        let trace = self.trace();
        let Message { from, to, .. } = trace.messages[message];
        let mut counts = vec![0; trace.nodes.len()];
        for sent in (step..self.now()).flat_map(|step| trace.sent_in(step)) {
            counts[sent.to] += usize::from(sent.from == to && sent.to != to);
        }
        let to_sender = std::mem::take(&mut counts[from]);
        counts.iter().all(|&count| count < to_sender)
    }

    /// Lets a node act on the call of the last step. Some leaders append or send it only with their next heartbeat.
    pub(super) fn let_accept_call(&mut self, node: usize) -> Played {
        let step = self.now() - 1;
        self.let_poll(node)?;
        // A blocked leader is silent for another reason, and a wait would only lengthen its backlog.
        if self.standings[node] != Standing::Leading || self.is_blocked(node) {
            return Ok(());
        }
        let has_sent = self.trace().sent_in(step).any(|it| it.from == node);
        self.pace.polling.calls_at_leaders[usize::from(has_sent)] += 1;
        let [silent, prompt] = self.pace.polling.calls_at_leaders;
        if prompt >= silent || self.has_output() {
            return Ok(());
        }
        self.wait(node, self.pace.pulse_ms())
    }

    /// Lets a node find the input of the last step.
    pub(super) fn let_poll(&mut self, node: usize) -> Played {
        if self.has_output() {
            return Ok(());
        }
        if let Some(limit_ms) = self.pace.polling.limit_ms() {
            self.wait(node, limit_ms)?;
            if self.has_output() {
                self.pace.polling.record(self.last_elapsed_ms());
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

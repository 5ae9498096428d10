//! Programs that react to input only after a sleep need a short wait after that input. Some sleep in a loop, and look
//! for all input when they wake up. Others notice input at once, but sleep before they reply to a request,
//! or leave the calls of clients in a queue until their next heartbeat.

use std::collections::HashMap;

use serde::{Deserialize, Serialize};

use crate::search::merge::{Merge, merge_fields};
use crate::trace::{POLL_MS, SLOW_POLL_MS};

/// The number of waits from which the length of the sleep is estimated.
const SAMPLES_MIN: usize = 4;
/// The limits of the waits while no node has responded to a message.
const FIRST_LIMITS_MS: [u64; 5] = [POLL_MS, POLL_MS, POLL_MS, 5 * POLL_MS, SLOW_POLL_MS];
/// The waits for a reply that may be futile before the first late reply, and again after each late reply.
const FUTILE_WAITS: usize = 2;

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct Polling {
    /// Whether a node has ever reacted to a message without a wait.
    pub(crate) is_ruled_out: bool,
    /// The calls at leaders without and with an immediate message. A single message may be an overdue heartbeat.
    pub(crate) calls_at_leaders: [usize; 2],
    samples: usize,
    misses: usize,
    longest_ms: u64,
    /// The waits for a reply, in total and for each type of message.
    replies: ReplyWaits,
    replies_by_type: HashMap<u64, ReplyWaits>,
}

#[derive(Debug, Clone, Copy, Default, Serialize, Deserialize)]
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
    pub(crate) fn limit_ms(&self) -> Option<u64> {
        let longest_ms = FIRST_LIMITS_MS[self.misses.min(FIRST_LIMITS_MS.len() - 1)];
        let limit_ms = if self.samples < SAMPLES_MIN {
            longest_ms
        } else {
            2 * self.longest_ms + 1
        };
        (!self.is_ruled_out).then_some(limit_ms.min(longest_ms))
    }

    /// The limit of a wait for the reply to a message of this type. Until a reply has been late, only the first
    /// messages with `may_try` get such a wait.
    pub(crate) fn reply_limit_ms(&self, kind: u64, may_try: bool) -> Option<u64> {
        let waits = self.replies_by_type.get(&kind).copied().unwrap_or_default();
        let is_promising = waits.effective > 0 || may_try && self.replies.are_promising();
        (is_promising && waits.are_promising()).then(|| (2 * self.longest_ms).clamp(POLL_MS, SLOW_POLL_MS))
    }

    /// Learns from a wait for the reply to a message of this type.
    pub(crate) fn record_reply_wait(&mut self, kind: u64, has_replied: bool, elapsed_ms: u64) {
        self.replies.record(has_replied);
        self.replies_by_type.entry(kind).or_default().record(has_replied);
        if has_replied {
            self.record(elapsed_ms);
        }
    }

    /// Learns from a wait without a response.
    pub(crate) fn record_miss(&mut self) {
        self.misses += usize::from(self.samples < SAMPLES_MIN);
    }

    /// Learns from a wait after which a node has responded to a message.
    pub(crate) fn record(&mut self, elapsed_ms: u64) {
        if self.samples < SAMPLES_MIN {
            (self.samples, self.longest_ms) = (self.samples + 1, self.longest_ms.max(elapsed_ms));
        }
    }
}

impl Merge for ReplyWaits {
    fn merge(&mut self, before: &ReplyWaits, after: &ReplyWaits) {
        merge_fields!(self, before, after: futile, effective);
    }
}

impl Merge for Polling {
    fn merge(&mut self, before: &Polling, after: &Polling) {
        merge_fields!(self, before, after: is_ruled_out, calls_at_leaders, samples, misses, replies;
            except longest_ms, replies_by_type);
        self.longest_ms = self.longest_ms.max(after.longest_ms);
        for (kind, waits) in &after.replies_by_type {
            let known = before.replies_by_type.get(kind).copied().unwrap_or_default();
            self.replies_by_type
                .entry(*kind)
                .or_default()
                .merge(&known, waits);
        }
    }
}

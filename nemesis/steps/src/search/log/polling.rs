//! Programs that sleep in a loop, and look for input only when they wake up, need a short wait after each input.

use crate::trace::{POLL_MS, SLOW_POLL_MS};

/// The number of waits from which the period of the loop is estimated.
const SAMPLES_MIN: usize = 4;
/// The limits of the waits while no node has responded to a message.
const FIRST_LIMITS_MS: [u64; 5] = [POLL_MS, POLL_MS, POLL_MS, 5 * POLL_MS, SLOW_POLL_MS];

#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Polling {
    /// Whether a node has ever responded to a message without a wait.
    pub(super) is_ruled_out: bool,
    samples: usize,
    misses: usize,
    longest_ms: u64,
}

impl Polling {
    /// The limit of the wait after an input. A longer wait than necessary would bring heartbeats.
    pub(super) fn limit_ms(&self) -> Option<u64> {
        let longest_ms = FIRST_LIMITS_MS[self.misses.min(FIRST_LIMITS_MS.len() - 1)];
        let limit_ms = if self.samples < SAMPLES_MIN {
            longest_ms
        } else {
            2 * self.longest_ms + 1
        };
        (!self.is_ruled_out).then_some(limit_ms.min(longest_ms))
    }

    /// Learns from a wait without a response.
    pub(super) fn record_miss(&mut self) {
        self.misses += usize::from(self.samples < SAMPLES_MIN);
    }

    /// Learns from a wait after which a node has responded to a message.
    pub(super) fn record(&mut self, elapsed_ms: u64) {
        if self.samples < SAMPLES_MIN {
            (self.samples, self.longest_ms) = (self.samples + 1, self.longest_ms.max(elapsed_ms));
        }
    }
}

//! How long a program takes to react, on its own clocks. Every wait of the search follows from these measurements.

use super::blocking::Blocking;
use super::polling::Polling;

/// The limit of a wait for an election timeout, until one has been measured.
const FIRST_TIMEOUT_MS: u64 = 120_000;
/// The election timeout of a program that has shown none. Waits for a timeout may always last this long.
const ASSUMED_TIMEOUT_MS: u64 = 10_000;
/// The least limits of a wait for a heartbeat, for queued output, and for the response to a call of a survey.
const HEARTBEAT_MS_MIN: u64 = 1000;
const FLUSH_MS_MIN: u64 = 30;
const SURVEY_PATIENCE_MS_MIN: u64 = 2500;

#[derive(Debug, Clone, Default)]
pub(super) struct Pace {
    pub(super) polling: Polling,
    pub(super) blocking: Blocking,
    /// Whether the surveys are over.
    pub(super) is_known: bool,
    /// The first timeout of a new node. It may include a sleep at the start.
    first_timeout_ms: Option<u64>,
    /// How long nodes took to time out after they had heard a leader, in ascending order.
    timeouts_ms: Vec<u64>,
    /// How long the leaders of surveys had to wait until a call succeeded.
    responses_ms: Vec<u64>,
}

impl Pace {
    pub(super) fn record_first_timeout(&mut self, elapsed_ms: u64) {
        // Later first timeouts count as ordinary timeouts if they are like the others.
        if elapsed_ms
            <= 2 * self
                .timeouts_ms
                .get(self.timeouts_ms.len() * 3 / 4)
                .copied()
                .unwrap_or(0)
        {
            self.record_timeout(elapsed_ms);
        }
        self.first_timeout_ms.get_or_insert(elapsed_ms);
    }

    pub(super) fn record_timeout(&mut self, elapsed_ms: u64) {
        let position = self.timeouts_ms.partition_point(|&ms| ms < elapsed_ms);
        self.timeouts_ms.insert(position, elapsed_ms);
    }

    pub(super) fn record_response(&mut self, waited_ms: u64) {
        self.responses_ms.extend((!self.is_known).then_some(waited_ms));
    }

    /// The longest election timeout so far.
    pub(super) fn longest_timeout_ms(&self) -> Option<u64> {
        self.timeouts_ms.last().copied().max(self.first_timeout_ms)
    }

    /// A time after which a voter has given up its leader, but has seldom begun a campaign.
    pub(super) fn loyalty_ms(&self) -> u64 {
        // Election timeouts usually vary by a factor of two. Shorter waits have ended with other messages.
        let longest = self.timeouts_ms.last().copied().unwrap_or(0);
        let whole = &self.timeouts_ms[self.timeouts_ms.partition_point(|&ms| 5 * ms < 2 * longest)..];
        let quantile = whole.get(whole.len() / 5).copied();
        quantile
            .or(self.first_timeout_ms)
            .unwrap_or(ASSUMED_TIMEOUT_MS)
            .max(1)
    }

    /// A long election timeout.
    pub(super) fn election_ms(&self) -> u64 {
        // A single long wait, as of a node that is stuck, must not count.
        let usual = self
            .timeouts_ms
            .get(self.timeouts_ms.len().saturating_sub(1) * 3 / 4)
            .copied();
        usual
            .max(self.first_timeout_ms.filter(|_| self.timeouts_ms.len() < 4))
            .unwrap_or(ASSUMED_TIMEOUT_MS)
            .max(1)
    }

    /// A time in which a leader sends a heartbeat, and a candidate does not time out.
    pub(super) fn pulse_ms(&self) -> u64 {
        (self.loyalty_ms() * 2 / 3).max(FLUSH_MS_MIN)
    }

    /// The limit of a wait for an election timeout.
    pub(super) fn timeout_limit_ms(&self) -> u64 {
        self.longest_timeout_ms().map_or(FIRST_TIMEOUT_MS, |ms| {
            (4 * ms).clamp(ASSUMED_TIMEOUT_MS, FIRST_TIMEOUT_MS)
        })
    }

    /// The limit of a wait for a heartbeat or a retransmission.
    pub(super) fn heartbeat_limit_ms(&self) -> u64 {
        self.election_ms().max(HEARTBEAT_MS_MIN)
    }

    /// The time that a follower gets to send what it has queued.
    pub(super) fn flush_ms(&self) -> u64 {
        self.longest_timeout_ms()
            .map_or(0, |_| self.loyalty_ms() / 20)
            .max(FLUSH_MS_MIN)
    }

    /// How long a leader's timers run for the sake of its calls, which may sleep or wait for a batch.
    pub(super) fn patience_ms(&self) -> u64 {
        if !self.is_known {
            return self.election_ms().max(SURVEY_PATIENCE_MS_MIN);
        }
        2 * self.response_ms()
    }

    /// How long a slow call takes at a leader whose messages arrive at once.
    pub(super) fn response_ms(&self) -> u64 {
        let mut waits = self.responses_ms.clone();
        waits.sort_unstable();
        waits.get(waits.len() * 3 / 4).copied().unwrap_or(0)
    }
}

//! Converts timestamps of a host to the harness's clock.
//!
//! The remote timestamp of a ping lies between request and response. So the error of the estimated offset is
//! at most half the round-trip time.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

/// Number of recent samples to keep. Older samples are discarded because clocks drift.
const SAMPLES_MAX: usize = 64;

#[derive(Debug)]
pub struct HostClock {
    /// The local reference instant. A sample's `offset_ns` is the host's time zero relative to this instant.
    epoch: Instant,
    samples: VecDeque<Sample>,
}

#[derive(Debug, Clone, Copy)]
struct Sample {
    offset_ns: i128,
    round_trip: Duration,
}

impl HostClock {
    pub fn new(epoch: Instant) -> HostClock {
        HostClock {
            epoch,
            samples: VecDeque::new(),
        }
    }

    /// Adds a sample: the host read the time `host_ns` between `asked` and `answered`.
    pub fn add(&mut self, asked: Instant, answered: Instant, host_ns: u64) {
        let round_trip = answered.saturating_duration_since(asked);
        let middle = asked.saturating_duration_since(self.epoch) + round_trip / 2;
        if self.samples.len() == SAMPLES_MAX {
            self.samples.pop_front();
        }
        self.samples.push_back(Sample {
            offset_ns: middle.as_nanos() as i128 - i128::from(host_ns),
            round_trip,
        });
    }

    fn best(&self) -> Option<&Sample> {
        self.samples.iter().min_by_key(|sample| sample.round_trip)
    }

    /// Maximum error of converted timestamps. `None` before the first sample.
    pub fn uncertainty(&self) -> Option<Duration> {
        Some(self.best()?.round_trip / 2)
    }

    /// Converts a host timestamp to a local instant, capped at `now`.
    pub fn at(&self, host_ns: u64, now: Instant) -> Instant {
        let Some(best) = self.best() else { return now };
        let since_epoch = (i128::from(host_ns) + best.offset_ns).max(0);
        let since_epoch = Duration::from_nanos(u64::try_from(since_epoch).unwrap_or(u64::MAX));
        self.epoch.checked_add(since_epoch).map_or(now, |at| at.min(now))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_shortest_round_trip_determines_offset_and_error() {
        let epoch = Instant::now();
        let at = |ms: u64| epoch + Duration::from_millis(ms);
        let mut clock = HostClock::new(epoch);
        assert_eq!((clock.uncertainty(), clock.at(5, at(9))), (None, at(9)));
        // The host's clock started one second after the local clock.
        clock.add(at(2_000), at(2_100), 1_010_000_000);
        clock.add(at(3_000), at(3_002), 2_001_000_000);
        clock.add(at(4_000), at(4_300), 3_290_000_000);
        assert_eq!(clock.uncertainty(), Some(Duration::from_millis(1)));
        assert_eq!(clock.at(4_000_000_000, at(9_000)), at(5_000));
        assert_eq!(
            clock.at(9_000_000_000, at(9_000)),
            at(9_000),
            "nothing happens in the future"
        );
    }
}

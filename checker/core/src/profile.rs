//! A profile of a search that reached a limit: memory, configurations and progress over time.
//!
//! The number of samples is bounded. When the buffer is full, every second sample is dropped and the sampling
//! interval doubles, so a search that runs for hours keeps as many samples as a search that runs for a
//! second.

use std::time::Duration;

/// Maximum number of samples.
pub const SAMPLES_MAX: usize = 200;
/// Initial sampling interval.
const INTERVAL: Duration = Duration::from_micros(100);
/// A search that checks its budget fewer times than this is too short for a profile.
const CHECKS_MIN: u32 = 4;

/// State of a search at one time.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub struct Sample {
    /// Time since the check began, including the checks of other objects.
    pub at: Duration,
    /// Number of calls that the search had placed.
    pub placed: usize,
    /// Number of configurations that the search had visited.
    pub states: usize,
    /// Memory of the searches of this object, in bytes.
    pub held_bytes: usize,
}

#[derive(Debug)]
pub(crate) struct SearchProfile {
    checks: u32,
    interval: Duration,
    samples: Vec<Sample>,
}

impl Default for SearchProfile {
    fn default() -> SearchProfile {
        SearchProfile {
            checks: 0,
            interval: INTERVAL,
            samples: Vec::new(),
        }
    }
}

impl SearchProfile {
    /// Offers a sample, taken when the search checked its budget. It is kept if the interval has
    /// passed or `is_last` is set.
    pub(crate) fn record(&mut self, sample: Sample, is_last: bool) {
        self.checks = self.checks.saturating_add(1);
        let is_too_soon = self
            .samples
            .last()
            .is_some_and(|last| sample.at < last.at + self.interval);
        if !is_last && (self.checks < CHECKS_MIN || is_too_soon) {
            return;
        }
        if self.samples.len() == SAMPLES_MAX {
            let mut index = 0;
            self.samples.retain(|_| {
                index += 1;
                index % 2 == 1
            });
            self.interval *= 2;
        }
        self.samples.push(sample);
    }

    /// Returns the samples in chronological order, and clears the buffer.
    pub(crate) fn take(&mut self) -> Vec<Sample> {
        std::mem::take(&mut self.samples)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(micros: u64) -> Sample {
        Sample {
            at: Duration::from_micros(micros),
            states: micros as usize,
            ..Sample::default()
        }
    }

    #[test]
    fn the_number_of_samples_is_bounded_and_the_last_is_always_kept() {
        for end in [50_000, 500_000, 7_000_003] {
            let mut profile = SearchProfile::default();
            for micros in (0..end).step_by(10) {
                profile.record(at(micros), false);
            }
            profile.record(at(end), true);
            let kept = profile.take();
            assert!(
                kept.len() <= SAMPLES_MAX && kept.len() > SAMPLES_MAX / 2,
                "{}",
                kept.len()
            );
            assert!(kept.is_sorted_by_key(|sample| sample.at));
            assert_eq!(kept.last(), Some(&at(end)));
            // The samples are spread evenly.
            let gaps = kept.windows(2).map(|pair| pair[1].at - pair[0].at);
            assert!(gaps.max().unwrap() <= Duration::from_micros(end / 40));
        }
    }

    #[test]
    fn a_short_search_has_no_profile() {
        let mut profile = SearchProfile::default();
        for micros in 0..u64::from(CHECKS_MIN) - 1 {
            profile.record(at(micros * 1000), false);
        }
        assert!(profile.take().is_empty() && profile.samples.capacity() == 0);
        profile.record(at(9000), true);
        assert_eq!(profile.take(), [at(9000)]);
    }
}

//! The fault interval: the time between two transitions (start or end) of faults of one kind.
//!
//! A plain duration such as `500ms` is only a mean, and the schedule has phases, flapping partitions and
//! restart loops. A named distribution gives plain, sequential faults, for comparison with other tools: each
//! time between two transitions is drawn from the distribution. See [`crate::schedule`].

use rand::RngExt;
use rand_chacha::ChaCha8Rng;
use std::fmt;
use std::time::Duration;

/// The time between two fault transitions.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Interval {
    /// This time on average: `500ms`.
    Mean(Duration),
    /// Exactly this time: `fixed:2s`.
    Fixed(Duration),
    /// A Poisson process with this mean: `exponential:500ms`.
    Exponential(Duration),
    /// Uniformly distributed between two times: `uniform:100ms..2s`.
    Uniform(Duration, Duration),
}

/// The names of the distributions, each with an example.
pub const DISTRIBUTIONS: [(&str, &str); 3] = [
    ("fixed", "fixed:2s"),
    ("exponential", "exponential:500ms"),
    ("uniform", "uniform:100ms..2s"),
];

impl Interval {
    /// The mean time between two transitions.
    pub fn mean(self) -> Duration {
        match self {
            Interval::Mean(mean) | Interval::Fixed(mean) | Interval::Exponential(mean) => mean,
            Interval::Uniform(min, max) => (min + max) / 2,
        }
    }

    /// Whether this is a named distribution, which gives plain faults.
    pub fn is_distribution(self) -> bool {
        !matches!(self, Interval::Mean(_))
    }

    /// The interval for plain faults at the same pace: a mean becomes a fixed time.
    pub(crate) fn steady(self) -> Interval {
        match self {
            Interval::Mean(mean) => Interval::Fixed(mean),
            distribution => distribution,
        }
    }

    /// Draws a time of at least 1 ms from a named distribution. Returns `None` for a plain mean.
    pub(crate) fn draw_ms(self, rng: &mut ChaCha8Rng) -> Option<u64> {
        let seconds = match self {
            Interval::Mean(_) => return None,
            Interval::Fixed(time) => time.as_secs_f64(),
            // Inverse transform sampling; 1 - x is never 0.
            Interval::Exponential(mean) => -(1.0 - rng.random_range(0.0..1.0_f64)).ln() * mean.as_secs_f64(),
            Interval::Uniform(min, max) => rng.random_range(min.as_secs_f64()..=max.as_secs_f64()),
        };
        Some(((seconds * 1000.0).round() as u64).max(1))
    }
}

impl From<Duration> for Interval {
    fn from(mean: Duration) -> Interval {
        Interval::Mean(mean)
    }
}

/// Formats a duration in command-line syntax: `60s`, `0.25s`.
pub fn seconds(duration: &Duration) -> String {
    // `as_secs_f64` rounds twice, which turns 1.547 into 1.5470000000000002.
    format!("{}s", duration.div_duration_f64(Duration::from_secs(1)))
}

impl fmt::Display for Interval {
    /// Formats the interval in command-line syntax.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Interval::Mean(mean) => f.write_str(&seconds(mean)),
            Interval::Fixed(time) => write!(f, "fixed:{}", seconds(time)),
            Interval::Exponential(mean) => write!(f, "exponential:{}", seconds(mean)),
            Interval::Uniform(min, max) => write!(f, "uniform:{}..{}", seconds(min), seconds(max)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::random::stream;

    fn times(interval: Interval) -> Vec<u64> {
        let mut rng = stream(7, 1);
        (0..10_000).filter_map(|_| interval.draw_ms(&mut rng)).collect()
    }

    #[test]
    fn each_distribution_has_its_mean_and_its_spread() {
        let ms = Duration::from_millis;
        let mean = |times: &[u64]| times.iter().sum::<u64>() as f64 / times.len() as f64;
        assert!(
            times(Interval::Mean(ms(500))).is_empty(),
            "a mean is no distribution"
        );
        assert!(times(Interval::Fixed(ms(700))).iter().all(|time| *time == 700));
        let uniform = times(Interval::Uniform(ms(100), ms(2_000)));
        assert!(uniform.iter().all(|time| (100..=2_000).contains(time)));
        assert!((mean(&uniform) - 1_050.0).abs() < 20.0);
        let exponential = times(Interval::Exponential(ms(500)));
        assert!((mean(&exponential) - 500.0).abs() < 15.0);
        // A fraction 1/e of exponential samples exceeds the mean, and 1/e² exceeds twice the mean.
        let beyond = |bound: u64| exponential.iter().filter(|time| **time > bound).count() as f64 / 10_000.0;
        assert!((beyond(500) - 0.368).abs() < 0.02 && (beyond(1_000) - 0.135).abs() < 0.02);
        assert!(times(Interval::Exponential(ms(1))).iter().all(|time| *time >= 1));
    }
}

//! Draws random delays.

use super::link_rule::Latency;
use history::fault::Distribution;
use rand::{Rng, RngExt};
use rand_distr::{Distribution as _, Exp1, Normal, Pareto};
use std::ops::RangeInclusive;
use std::time::Duration;

/// Upper limit for delays from an unbounded distribution.
const DELAY_MAX: Duration = Duration::from_secs(120);
/// Upper limit for exponential latencies.
const LATENCY_MAX: Duration = Duration::from_secs(600);

/// A prepared distribution of delays.
#[derive(Debug)]
pub enum Sampler {
    Uniform(RangeInclusive<Duration>),
    Normal(Normal<f64>),
    Exponential(Duration),
    Pareto(Pareto<f64>),
}

impl Sampler {
    pub fn new(mean_ms: u64, jitter_ms: u64, distribution: Distribution) -> Sampler {
        let [mean, jitter] = [mean_ms, jitter_ms].map(Duration::from_millis);
        match distribution {
            _ if jitter_ms == 0 => Sampler::Uniform(mean..=mean),
            Distribution::Uniform => Sampler::Uniform(mean.saturating_sub(jitter)..=mean + jitter),
            Distribution::Normal => {
                let normal = Normal::new(mean.as_secs_f64(), jitter.as_secs_f64());
                Sampler::Normal(normal.expect("a duration is finite and not negative"))
            }
            // The mean of a Pareto distribution of shape 1.5 is three times its minimum.
            Distribution::LongTailed => {
                let min = Duration::from_millis((mean_ms / 3).max(1));
                let pareto = Pareto::new(min.as_secs_f64(), 1.5);
                Sampler::Pareto(pareto.expect("both are positive"))
            }
        }
    }

    pub fn of_latency(latency: &Latency) -> Sampler {
        match latency {
            Latency::Uniform(range) => Sampler::Uniform(range.clone()),
            Latency::Exponential(mean) => Sampler::Exponential(*mean),
        }
    }

    pub fn draw(&self, rng: &mut impl Rng) -> Duration {
        match self {
            Sampler::Uniform(range) => rng.random_range(range.clone()),
            Sampler::Normal(normal) => clamped(normal.sample(rng)),
            Sampler::Exponential(mean) => {
                let multiple: f64 = Exp1.sample(rng);
                mean.mul_f64(multiple).min(LATENCY_MAX)
            }
            Sampler::Pareto(pareto) => clamped(pareto.sample(rng)),
        }
    }
}

fn clamped(seconds: f64) -> Duration {
    // Also turns infinity, which a Pareto distribution can give, into the maximum.
    Duration::from_secs_f64(seconds.clamp(0.0, DELAY_MAX.as_secs_f64()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use rand::SeedableRng;
    use rand_chacha::ChaCha8Rng;

    /// Delays in milliseconds.
    fn draws(mean_ms: u64, jitter_ms: u64, distribution: Distribution) -> Vec<f64> {
        let sampler = Sampler::new(mean_ms, jitter_ms, distribution);
        let mut rng = ChaCha8Rng::seed_from_u64(3);
        (0..20_000)
            .map(|_| sampler.draw(&mut rng).as_secs_f64() * 1e3)
            .collect()
    }

    fn mean(draws: &[f64]) -> f64 {
        draws.iter().sum::<f64>() / draws.len() as f64
    }

    #[test]
    fn delays_without_jitter_do_not_vary() {
        for distribution in [
            Distribution::Uniform,
            Distribution::Normal,
            Distribution::LongTailed,
        ] {
            assert!(draws(3, 0, distribution).iter().all(|drawn| *drawn == 3.0));
        }
    }

    #[test]
    fn uniform_delays_stay_in_range_around_its_middle() {
        let drawn = draws(3, 1, Distribution::Uniform);
        assert!(drawn.iter().all(|drawn| (2.0..=4.0).contains(drawn)));
        assert!((mean(&drawn) - 3.0).abs() < 0.05);
        let wide = draws(10, 30, Distribution::Uniform);
        assert!(wide.iter().all(|drawn| (0.0..=40.0).contains(drawn)));
    }

    #[test]
    fn normal_delays_have_the_given_deviation_and_are_never_negative() {
        let drawn = draws(20, 2, Distribution::Normal);
        let middle = mean(&drawn);
        let squares: Vec<f64> = drawn.iter().map(|drawn| (drawn - middle).powi(2)).collect();
        assert!((middle - 20.0).abs() < 0.1 && (mean(&squares).sqrt() - 2.0).abs() < 0.1);
        let wide = draws(20, 100, Distribution::Normal);
        assert!(wide.iter().all(|drawn| *drawn >= 0.0) && wide.contains(&0.0));
    }

    #[test]
    fn exponential_latencies_have_the_given_mean_and_a_limit() {
        let times = |mean_s| {
            let sampler = Sampler::of_latency(&Latency::Exponential(Duration::from_secs(mean_s)));
            let mut rng = ChaCha8Rng::seed_from_u64(3);
            let draw = |_| sampler.draw(&mut rng).as_secs_f64();
            (0..20_000).map(draw).collect::<Vec<_>>()
        };
        assert!((mean(&times(10)) - 10.0).abs() < 0.3);
        assert!(times(300).iter().all(|drawn| *drawn <= 600.0));
        assert!(times(300).contains(&600.0));
    }

    #[test]
    fn long_tailed_delays_are_mostly_short_and_sometimes_the_longest_allowed() {
        let drawn = draws(30_000, 1, Distribution::LongTailed);
        assert!(drawn.iter().all(|drawn| (10_000.0..=120_000.0).contains(drawn)));
        let share = |longer: f64| drawn.iter().filter(|drawn| **drawn > longer).count() as f64 / 20_000.0;
        assert!((share(20_000.0) - 0.35).abs() < 0.02, "most are short");
        assert!((share(119_999.0) - 0.024).abs() < 0.005, "one in forty");
    }
}

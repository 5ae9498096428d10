//! Random streams and distributions.

use rand::{Rng, RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;

/// An independent random stream for one concern, so that adding a concern does not change the numbers of the
/// other streams.
pub fn stream(seed: u64, concern: u64) -> ChaCha8Rng {
    let mut rng = ChaCha8Rng::seed_from_u64(seed);
    rng.set_stream(concern);
    rng
}

/// `unit_ms` multiplied by a factor drawn uniformly from `min..max`.
pub fn scaled(rng: &mut impl Rng, unit_ms: u64, min: f64, max: f64) -> u64 {
    (unit_ms as f64 * rng.random_range(min..max)).round() as u64
}

/// A log-uniform number: every order of magnitude between `min` and `max` is equally likely.
pub fn log_uniform(rng: &mut impl Rng, (min, max): (f64, f64)) -> u64 {
    rng.random_range(min.ln()..max.ln()).exp().round() as u64
}

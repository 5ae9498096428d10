//! Tests across models, and helpers for the tests of each model.

mod elements;
mod initial;
pub mod random;
mod read_committed;
pub mod register;
pub mod script;

/// The number of random histories for a test: `CHECKER_RANDOM_HISTORIES`, or a default that takes a few seconds.
pub fn histories(default: u64) -> u64 {
    from_environment("CHECKER_RANDOM_HISTORIES", default)
}

/// The seed of random histories: `CHECKER_RANDOM_SEED`, or the default.
pub fn seed(default: u64) -> u64 {
    from_environment("CHECKER_RANDOM_SEED", default)
}

fn from_environment(name: &str, default: u64) -> u64 {
    let value = std::env::var(name).ok();
    value.and_then(|text| text.parse().ok()).unwrap_or(default)
}

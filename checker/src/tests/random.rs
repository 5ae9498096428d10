//! Compares the checker with brute force on small random histories, and checks that counterexamples are
//! minimal.
//!
//! Each object has a simple reference implementation in [`references`]. It generates the responses
//! and defines the legal orders, and [`compare`] generates its tests.
//!
//! `CHECKER_RANDOM_HISTORIES=1000000` raises the number of histories per object from the default of 200, and
//! `CHECKER_RANDOM_SEED=2` selects different histories. With `--nocapture`, the tests print the number of
//! illegal histories and the sizes of counterexamples.
//!
//! Read next: [`spec`] for the reference implementations, [`generate`] for the histories, [`brute`] for the
//! search, [`agree`] for verdicts, [`limits`] for verdicts under limits, [`counterexamples`] and
//! [`explanations`] for violations, [`lost`] for lost data, [`mutations`] for fields that must not be
//! ignored, [`untimed`] for histories without timestamps.

pub mod agree;
mod brute;
pub mod counterexamples;
mod explanations;
mod generate;
pub mod limits;
pub mod lost;
pub mod mutations;
mod references;
mod sizes;
mod spec;
pub mod untimed;
mod with_initial;

pub use spec::{Response, Spec};
pub use with_initial::WithInitial;

use history::{Event, History, ReadOptions, Syntax, read_bytes_as};
use rand::SeedableRng;
use rand_chacha::ChaCha8Rng;

/// Defines the tests of reference implementations, with one module for each `name: implementation;`.
macro_rules! compare {
    ($($name:ident: $spec:expr;)*) => {$(
        mod $name {
            use super::*;
            use $crate::tests::random::{agree, counterexamples, limits, lost, mutations, untimed};

            #[test]
            fn the_checker_and_brute_force_agree() {
                agree::compare(stringify!($name), &$spec);
                lost::is_classified_as_data_loss(&$spec);
                lost::needs_evidence(&$spec);
            }

            #[test]
            fn relaxing_keeps_a_legal_history_legal() {
                agree::relax(&$spec);
            }

            #[test]
            fn a_limit_makes_no_verdict_wrong() {
                limits::never_make_a_verdict_wrong(&$spec);
            }

            #[test]
            fn a_changed_field_is_noticed() {
                mutations::are_noticed(&$spec);
            }

            #[test]
            fn a_history_without_times_has_no_durations() {
                untimed::have_no_durations(&$spec);
            }

            #[test]
            fn every_counterexample_is_minimal() {
                counterexamples::of_short_histories(stringify!($name), &$spec);
            }

            #[test]
            #[ignore = "needs a long run"]
            fn soak_counterexamples_of_longer_histories_are_minimal_if_marked_so() {
                counterexamples::of_longer_histories(stringify!($name), &$spec);
            }
        }
    )*};
}
pub(crate) use compare;

/// Number of random histories for each object in the live tier.
const LIVE_HISTORIES: u64 = 1_000;

/// Number of random histories for each object.
fn histories() -> u64 {
    super::histories(200)
}

fn seed() -> u64 {
    super::seed(20_261_126)
}

/// The random number generator of one history, so that the history can be reproduced alone.
fn rng_of(seed: u64, number: u64) -> ChaCha8Rng {
    let mut rng = ChaCha8Rng::seed_from_u64(seed);
    rng.set_stream(number);
    rng
}

/// Converts events to a history with the initial value that `spec` declares.
fn history_of(spec: &dyn Spec, events: &[Event]) -> History {
    let mut history = history(events);
    if let Some(initial) = spec.declared_initial() {
        spec.model()
            .set_initial(&mut history, &crate::Initial::from(initial))
            .unwrap();
    }
    history
}

/// Converts events to a history.
fn history(events: &[Event]) -> History {
    let mut lines = Vec::with_capacity(events.len() * 128);
    for event in events {
        serde_json::to_writer(&mut lines, event).unwrap();
        lines.push(b'\n');
    }
    let options = ReadOptions {
        syntax: Some(Syntax::Json),
        ..ReadOptions::default()
    };
    read_bytes_as(&lines, options).unwrap()
}

#[test]
#[ignore = "needs a long run"]
fn soak_all_comparisons_hold_for_a_thousand_histories() {
    // Use a new process, because all tests share this process's environment.
    let mut tests = std::process::Command::new(std::env::current_exe().unwrap());
    tests
        .arg("::random::")
        // With so few histories, this test would only repeat the default tier.
        .args(["--skip", "a_limit_makes_no_verdict_wrong"])
        .env("CHECKER_RANDOM_HISTORIES", LIVE_HISTORIES.to_string());
    let output = tests.output().unwrap();
    let text = String::from_utf8_lossy(&output.stdout);
    assert!(
        output.status.success() && text.contains("::the_checker_and_brute_force_agree ... ok"),
        "{text}"
    );
}

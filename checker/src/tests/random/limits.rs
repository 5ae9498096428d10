//! A limit can make a verdict unknown, but never wrong. The report on a search that reached a limit
//! is correct.

use super::spec::Spec;
use super::{agree, generate, histories, history_of, rng_of};
use crate::{Limit, Verdict};
use history::{History, NEVER};
use rand::RngExt;
use rayon::prelude::*;
use std::time::Duration;

/// Numbers of operations and concurrent clients: enough for searches to check their limits.
const SIZE: (u64, usize) = (40, 5);
/// One history is checked here for this many short histories in the other tests.
const SHORT_PER_LONG: u64 = 4_000;
/// Memory limit for the reference verdict.
const MEMORY_BYTES: usize = 4 << 20;
const SEED: u64 = 13;

/// Checks histories with little memory and with no time, and compares the verdicts with a reference.
pub fn never_make_a_verdict_wrong(spec: &dyn Spec) {
    let (operations, clients) = SIZE;
    (0..(histories() / SHORT_PER_LONG).max(2))
        .into_par_iter()
        .for_each(|number| {
            let mut rng = rng_of(SEED, number);
            let events = generate::random_with(spec, clients, operations, &mut rng);
            let history = history_of(spec, &events);
            let mut options = agree::options(spec);
            options.limits.memory_bytes = Some(MEMORY_BYTES);
            // A semaphore has no verdict if no client states its number of permits.
            let Ok(reference) = spec.model().check(&history, &options) else {
                return;
            };
            let little = 1 << rng.random_range(0..20);
            for (memory_bytes, time) in [(little, None), (0, None), (MEMORY_BYTES, Some(Duration::ZERO))] {
                options.limits.memory_bytes = Some(memory_bytes);
                options.limits.time = time;
                let limited = spec.model().check(&history, &options).unwrap();
                let context = format!(
                    "history {number}, {memory_bytes} bytes: {limited:#?}\n{}",
                    generate::show(&events)
                );
                if limited.verdict != Verdict::Unknown {
                    assert!(
                        [limited.verdict, Verdict::Unknown].contains(&reference.verdict),
                        "{context}"
                    );
                    continue;
                }
                let undecided = &limited.undecided[0];
                let limit = if time.is_some() {
                    Limit::Time
                } else {
                    Limit::Memory
                };
                assert_eq!(undecided.limit, limit, "{context}");
                assert_eq!(limited.keys.unknown, 1, "{context}");
                assert!(
                    undecided.placed <= undecided.of && undecided.of <= completed(&history),
                    "{context}"
                );
                // Only operations that were already invoked can be blamed for the width of the search.
                let is_invoked =
                    |number: &u32| history.operations[*number as usize].invoke <= undecided.event;
                assert!(undecided.suspects.iter().all(is_invoked), "{context}");
            }
        });
}

/// Number of completed operations.
fn completed(history: &History) -> usize {
    let completed = history
        .operations
        .iter()
        .filter(|operation| operation.complete != NEVER);
    completed.count()
}

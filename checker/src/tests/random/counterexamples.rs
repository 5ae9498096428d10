//! Checks that every counterexample is minimal: removing any operation or response makes the rest legal.
//!
//! Brute force decides that for short histories. For longer histories, the checker decides, and its legal
//! orders are verified. The test therefore does not trust the search that shrinks counterexamples.

use super::sizes::Sizes;
use super::spec::Spec;
use super::{agree, brute, explanations, generate, histories, history_of, rng_of};
use crate::{Settings, Verdict, Violation};
use history::{Event, History};
use rayon::prelude::*;

/// Number of illegal histories to check per object, for every 100,000 random histories in the other tests.
const ILLEGAL: u64 = 1_000;
/// Maximum median size of a counterexample: a reader can check it on paper.
const MEDIAN_MAX: usize = 8;
/// Numbers of operations and concurrent clients of the longer histories.
const LONGER: (u64, usize) = (40, 5);
/// Number of short histories for each longer one.
const SHORT_PER_LONGER: u64 = 50;
const SEED: u64 = 11;

/// The options of the checks. The low memory limit cuts short the search for weaker consistency models, which
/// is not tested here.
fn options(spec: &dyn Spec) -> Settings {
    const MEMORY_BYTES: usize = 4 << 20;
    let mut options = agree::options(spec);
    options.limits.memory_bytes = Some(MEMORY_BYTES);
    options
}

/// Decides whether a history is legal; `None` if that is too expensive.
type Judge<'a> = &'a (dyn Fn(&History) -> Option<bool> + Sync);

/// Checks the counterexamples of histories that brute force can decide. All of them are minimal.
pub fn of_short_histories(name: &str, spec: &dyn Spec) {
    let random = |number| generate::random(spec, &mut rng_of(SEED, number));
    let is_legal = |history: &History| Some(brute::is_legal(spec, history));
    let count = histories() * ILLEGAL / 100_000;
    let (sizes, unproven) = counterexamples(spec, count, &random, &is_legal);
    println!("{name}: short illegal histories: {sizes}");
    assert_eq!(unproven, 0, "counterexamples that are not verified and minimal");
    assert!(sizes.median() <= MEDIAN_MAX, "{sizes}");
}

/// Checks that the counterexamples of longer histories are verified and minimal if they are marked as such.
/// The others reached the memory limit or a limit of the independent checker.
pub fn of_longer_histories(name: &str, spec: &dyn Spec) {
    let (operations, clients) = LONGER;
    let random = |number| generate::random_with(spec, clients, operations, &mut rng_of(SEED, number));
    let is_legal = |history: &History| {
        // A semaphore has no verdict if no client states its number of permits.
        let verdict = spec.model().check(history, &options(spec)).ok()?.verdict;
        (verdict != Verdict::Unknown).then_some(verdict == Verdict::Valid)
    };
    let count = histories().max(super::LIVE_HISTORIES) * ILLEGAL / 100_000 / SHORT_PER_LONGER;
    let (sizes, unproven) = counterexamples(spec, count, &random, &is_legal);
    println!(
        "{name}: illegal histories of {operations} operations: {sizes}; not verified and minimal: {unproven}"
    );
}

/// Checks the counterexamples of the first `count` illegal histories. Returns their sizes, and how many are
/// not verified and minimal.
fn counterexamples(
    spec: &dyn Spec,
    count: u64,
    random: &(dyn Fn(u64) -> Vec<Event> + Sync),
    is_legal: Judge<'_>,
) -> (Sizes, usize) {
    // About half of the histories are illegal.
    let batch = (2 * count).clamp(16, 128);
    let mut found = Vec::new();
    for first in (0..ILLEGAL * 100).step_by(batch as usize) {
        let illegal = (first..first + batch).into_par_iter().filter_map(|number| {
            let events = random(number);
            counterexample(spec, number, &events, is_legal)
        });
        found.extend(illegal.collect::<Vec<(usize, bool)>>());
        if found.len() as u64 >= count.max(1) {
            let unproven = found.iter().filter(|(_, is_proven)| !is_proven).count();
            let sizes = found.into_iter().map(|(size, _)| size).collect();
            return (Sizes::new(sizes), unproven);
        }
    }
    panic!("only {} histories are illegal", found.len());
}

/// Checks the counterexample of one history. Returns its size, and whether it is verified and
/// minimal; `None` if the history is legal.
fn counterexample(
    spec: &dyn Spec,
    number: u64,
    events: &[Event],
    is_legal: Judge<'_>,
) -> Option<(usize, bool)> {
    let (history, options) = (history_of(spec, events), options(spec));
    let shown = |problem: &str, subject: &dyn std::fmt::Debug| {
        let events = generate::show(events);
        format!(
            "{}, seed {SEED}, history {number}: {problem}: {subject:#?}\n{events}",
            spec.model().name()
        )
    };
    let analysis = spec
        .model()
        .check(&history, &options)
        .unwrap_or_else(|error| panic!("{}", shown("no verdict", &error)));
    let violation = analysis.violations.first()?;
    let size = violation.core.len();
    let context = || shown("wrong explanation", violation);
    explanations::agree(spec, &history, &options, violation, &context);
    if !violation.shrink.verified || !violation.shrink.minimal {
        return Some((size, false));
    }
    let is_legal = |violation: &Violation| {
        let events = spec
            .model()
            .counterexample_events(&history, &options, violation)
            .unwrap();
        if events.is_empty() {
            Some(true)
        } else {
            is_legal(&super::history(&events))
        }
    };
    assert_ne!(is_legal(violation), Some(true), "{}", shown("legal", violation));
    for index in 0..size {
        let mut smaller = violation.clone();
        smaller.core.remove(index);
        let redundant = || shown("redundant operation", &(index, violation));
        assert_ne!(is_legal(&smaller), Some(false), "{}", redundant());
        if violation.core[index].answer_counts {
            smaller = violation.clone();
            smaller.core[index].answer_counts = false;
            let redundant = || shown("redundant response", &(index, violation));
            assert_ne!(is_legal(&smaller), Some(false), "{}", redundant());
        }
    }
    Some((size, true))
}

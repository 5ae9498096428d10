//! How often the search finds each planted bug. `examples/rates.rs` prints the whole table.

use crate::run::run;
use crate::styles::{DEADLINES, SINGLE_PRE_VOTE, STYLES, Setup};

/// Each bug has to be found with five of at most seven seeds.
const FINDS: usize = 5;
const SEEDS: u64 = 7;

/// These bugs need an exact race, which only some turns of one plan draw. They get twenty seeds.
const RARE: [&str; 16] = [
    "apply-twice",
    "catch-up-sends-votes",
    "commit-old-term",
    "keep-old-ballot",
    "lease-forgotten",
    "no-snapshot-sync",
    "snapshot-not-stored",
    "stale-accepted",
    "stale-append-response",
    "stale-match",
    "stale-promise",
    "stale-response",
    "stale-vote",
    "replay-keeps-conflicts",
    "leader-log-not-stored",
    "vote-not-stored",
];
const RARE_SEEDS: u64 = 20;

/// Styles in which the search misses a bug.
const MISSES: [(&str, &str); 4] = [
    // The bug needs a request that ends before the conflicting entries of its receiver. These leaders seldom send one.
    ("textbook", "commit-past-append"),
    ("loop", "commit-past-append"),
    ("polling", "commit-past-append"),
    // The power fails in the step of the delivery, but this node replies in a later wait.
    ("polling", "reply-before-sync"),
];

#[test]
fn each_bug_is_found_with_most_seeds() {
    let is_too_rare = |setup: &Setup| {
        let seeds = 1..=if RARE.contains(&setup.bug) {
            RARE_SEEDS
        } else {
            SEEDS
        };
        seeds
            .filter(|&seed| run(*setup, seed, false).cost.is_some())
            .nth(FINDS - 1)
            .is_none()
    };
    let setups = STYLES
        .into_iter()
        .flat_map(Setup::with_bugs)
        .filter(|it| !MISSES.contains(&(it.name, it.bug)));
    let too_rare = Vec::from_iter(setups.filter(is_too_rare).map(|it| (it.name, it.bug)));
    assert!(too_rare.is_empty(), "{too_rare:?}");
}

#[test]
fn most_bugs_are_found_although_the_voters_of_a_pre_vote_time_out_too() {
    for (style, percent) in [(DEADLINES, 85), (SINGLE_PRE_VOTE, 75)] {
        let correct = run(style, 1, false);
        assert!(
            correct.cost.is_none() && correct.stall.is_none(),
            "{}",
            style.name
        );
        let is_found = |setup| [1, 2, 3].map(|seed| run(setup, seed, false).cost.is_some());
        let runs = Vec::from_iter(style.with_bugs().flat_map(is_found));
        let finds = runs.iter().filter(|&&is_found| is_found).count();
        assert!(
            100 * finds >= percent * runs.len(),
            "{}: {finds} of {}",
            style.name,
            runs.len()
        );
    }
}

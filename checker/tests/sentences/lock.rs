//! Locks with owners.

use crate::script::{analysis, assert_explained, assert_valid, violation};
use checker::{Model, Verdict};

const OVERLAP: &str = "1 invoke acquire\n 1 ok acquire\n 5 invoke acquire\n 5 ok acquire
    1 invoke release\n 1 ok release\n 5 invoke release\n 5 ok release";

const REENTRANT: &str = "1 invoke acquire\n 1 ok acquire 12\n 1 invoke acquire\n 1 ok acquire 12
    1 invoke release\n 1 ok release\n 1 invoke release\n 1 ok release\n 5 invoke acquire\n 5 ok acquire 13";

#[test]
fn the_tokens_of_a_reentrant_lock_count_if_they_are_recorded() {
    assert_valid(Model::ReentrantMutex, REENTRANT);
    let it = violation(Model::ReentrantMutex, &REENTRANT.replace("13", "11"));
    let sentence = "The fencing token of the lock went back from 12 to 11.";
    assert_explained(&it, "lock.token-went-back", sentence, 2);
    let changed = REENTRANT.replace("13", "20").replacen("12", "11", 1);
    let it = violation(Model::ReentrantMutex, &changed);
    assert_eq!(it.code, "lock.token-changed", "{}", it.sentence);
    let sentence = "Client 1 acquired the lock again without having released it.";
    assert_explained(
        &violation(Model::FencedLock, REENTRANT),
        "lock.acquired-twice",
        sentence,
        2,
    );
}

#[test]
fn status_codes_and_hold_counts_are_not_tokens() {
    // Status codes for success, and hold counts.
    for (first, again, other) in [(1, 1, 1), (200, 200, 200), (1, 2, 1)] {
        let script = REENTRANT
            .replacen("12", &first.to_string(), 1)
            .replacen("12", &again.to_string(), 1)
            .replace("13", &other.to_string());
        assert_valid(Model::ReentrantMutex, &script);
    }
}

#[test]
fn a_counterexample_omits_released_holds() {
    let mut script = String::new();
    for number in 0..500 {
        let process = number % 4;
        script += &format!("{process} invoke acquire\n {process} ok acquire\n");
        script += &format!("{process} invoke release\n {process} ok release\n");
        script += &format!("{} invoke acquire\n", 100 + number);
    }
    assert_valid(Model::OwnedMutex, &script);
    let it = violation(Model::OwnedMutex, &format!("{script}{OVERLAP}"));
    let sentence = "Clients 1 and 5 held the lock at the same time for 10 ms, until client 1 released it.";
    assert_explained(&it, "lock.two-holders", sentence, 2);
}

#[test]
fn the_result_names_the_algorithm() {
    let by = |strict| analysis(Model::OwnedMutex, "1 invoke acquire\n 1 fail acquire", strict);
    assert_eq!(by(false).stats.algorithm, "lock, intervals");
    assert_eq!(by(true).stats.algorithm, "frontier search");
    assert_eq!(by(true).verdict, Verdict::Invalid);
}

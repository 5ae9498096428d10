//! Semaphore, and mutex without owner.

use crate::script::{assert_explained, assert_valid, history, violation};
use checker::{Model, check};

#[test]
fn a_counterexample_omits_old_balanced_calls() {
    let mut script = String::new();
    for _ in 0..500 {
        script += "1 invoke acquire\n 1 ok acquire\n 1 invoke release\n 1 ok release\n";
    }
    script += "1 invoke acquire\n 1 ok acquire\n 5 invoke acquire\n 5 ok acquire\n";
    let it = violation(Model::Mutex, &script);
    let sentence = "Clients 1 and 5 held the lock at the same time.";
    assert_explained(&it, "mutex.two-holders", sentence, 2);
}

#[test]
fn the_number_of_permits_must_be_recorded() {
    let refused = |script: &str| check(&history(script), Model::Semaphore).unwrap_err().to_string();
    assert_eq!(
        refused("1 invoke acquire"),
        "event 0: the number of permits is unknown: record it with an operation `permits`"
    );
    assert_eq!(
        refused("1 invoke permits 0\n 1 ok permits 0"),
        "event 0: the argument of `permits` must be the number of permits, 1 or more"
    );
    assert_eq!(
        refused("1 invoke permits 2\n 1 ok permits 2\n 1 invoke permits 3"),
        "event 2: the number of permits of a semaphore must not change"
    );
    assert_eq!(
        refused("1 invoke permits 2\n 1 ok permits 2\n 1 invoke acquire -1"),
        "event 2: the number of permits to acquire or release must be 1 or more"
    );
}

#[test]
fn thousands_of_unknown_outcomes_are_handled() {
    let mut script = String::new();
    for number in 0..5000 {
        let process = 10 * number;
        let f = if number % 2 == 0 { "acquire" } else { "release" };
        script += &format!("{process} invoke {f}\n{process} info {f}\n");
        script += "1 invoke acquire\n1 ok acquire\n1 invoke release\n1 ok release\n";
    }
    assert_valid(Model::Mutex, &script);
}

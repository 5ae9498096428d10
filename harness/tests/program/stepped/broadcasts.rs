//! A Paxos that sends its votes to all nodes, and its decision twice.

use crate::place::{Place, ROOT};
use crate::stepped::logs::saved_steps;
use test_support::{NAMESPACES, PYTHON, require};

const SEARCH: &str = "--nemesis partition --steps only --jobs 1 --time-limit 20m --no-shrink";

fn test() -> String {
    require(&[NAMESPACES, PYTHON]);
    format!("test {ROOT}/harness/tests/subjects/broadcast/paxos.toml")
}

#[test]
#[ignore = "needs namespaces, Python"]
fn a_repeated_decision_is_not_taken_for_a_greeting() {
    let place = Place::new();
    place.expect(
        0,
        &format!("{} {SEARCH} --round-limit 2 --seed 1 --evidence off", test()),
    );
    assert_eq!(place.results()["search"]["protocol"]["auxiliary_requests"], 0);
}

#[test]
#[ignore = "needs namespaces, Python"]
fn soak_a_surplus_promise_that_changes_the_value_is_found() {
    let place = Place::new();
    place.expect(
        1,
        &format!("{} {SEARCH} --round-limit 300 --set bug=accept-again", test()),
    );
    place.expect(0, &format!("{} {}", test(), saved_steps(&place)));
}

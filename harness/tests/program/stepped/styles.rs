//! Ordinary bugs in programs whose style could hide them. `nemesis/steps/benchmark` measures the rates.

use crate::place::{Place, ROOT};
use crate::stepped::logs::{changed, example, saved_steps, tutorial};
use test_support::{NAMESPACES, PYTHON, require};

const SEARCH: &str = "--steps only --time-limit 5m --jobs 1 --no-shrink --seed 1";

fn find_in_paxos(name: &str, bug: &str, rounds: usize) {
    require(&[NAMESPACES, PYTHON]);
    let place = Place::new();
    let test = format!("test {ROOT}/harness/tests/program/stepped/styles/{name}.toml");
    place.expect(
        1,
        &format!("{test} {SEARCH} --nemesis partition,pause --set bug={bug} --round-limit {rounds}"),
    );
    place.expect(0, &format!("{test} {}", saved_steps(&place)));
}

#[test]
#[ignore = "needs namespaces, Python"]
fn soak_a_late_promise_is_found_in_nodes_that_propose_on_a_timer() {
    find_in_paxos("timers", "old-promise-counts", 40);
}

#[test]
#[ignore = "needs namespaces, Python"]
fn soak_two_calls_that_share_a_ballot_are_found_by_a_plan() {
    find_in_paxos("threads", "shared-ballot", 25);
}

const CAMPAIGNS: &str = "    def become_candidate(self) -> None:\n";
const JOINS: &str = "    def become_candidate(self) -> None:
        if NUMBER > 1 and not self.term:
            return self.reset_election_timer()
";

#[test]
#[ignore = "needs namespaces, Python"]
fn soak_a_round_begins_when_the_nodes_have_joined_the_first_node() {
    require(&[NAMESPACES, PYTHON]);
    let place = Place::new();
    let program = changed(
        example("raft.py"),
        &[(CAMPAIGNS, JOINS), ("(0.3, 0.6)", "(1.5, 3)")],
    );
    let descriptor = changed(
        example("raft.toml"),
        &[("localhost = true", "localhost = true\nfirst.args = [\"--found\"]")],
    );
    let test = tutorial(&place, &program, &descriptor);
    place.expect(1, &format!("{test} {SEARCH} --round-limit 10"));
}

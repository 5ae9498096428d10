//! One search finds several bugs, which are planted in the tutorial's Raft, and keeps steps for each.

use crate::place::Place;
use crate::stepped::logs::{changed, example, fixed_program, tutorial};
use serde_json::Value;
use test_support::{NAMESPACES, PYTHON, require};

type Bug = (&'static str, &'static str);

const SEARCH: &str = "--steps only --nemesis partition,kill --time-limit 10m --no-shrink --seed 1";

/// An append beyond the end of the log raises an `IndexError`.
const GAP_RAISES: Bug = ("prev > self.last_index or ", "");
const OVERWRITE_ASSERTS: Bug = (
    "self.log[index:] = entries[offset:]",
    "assert index > self.last_index; self.log[index:] = entries[offset:]",
);
/// A follower that lags by several entries never catches up.
const BATCH_IGNORED: Bug = (
    "        for offset, (entry_term",
    "        if len(entries) > 12:\n            return\n        for offset, (entry_term",
);

/// Returns the command that tests the program with these bugs.
fn raft(place: &Place, bugs: &[Bug]) -> String {
    tutorial(place, &changed(fixed_program(), bugs), &example("raft.toml"))
}

fn groups(place: &Place) -> Vec<Value> {
    let history = place.read("history.jsonl");
    let notes = history.lines().filter(|line| line.contains("\"finding-group\""));
    let note = |line| serde_json::from_str::<Value>(line).unwrap()["value"].clone();
    notes.map(note).collect()
}

/// Copies the first step file of the first group whose signature has this text. Returns the option that plays the copy.
fn steps_of(place: &Place, text: &str) -> String {
    let groups = groups(place);
    let group = groups
        .iter()
        .find(|it| it["signature"].to_string().contains(text));
    let file = &group.unwrap_or_else(|| panic!("{text}: {groups:?}"))["examples"][0]["file"];
    let copy = place.write(&format!("{text}.json"), &place.read(file.as_str().unwrap()));
    format!("--schedule {copy}")
}

#[test]
#[ignore = "needs namespaces, Python"]
fn each_distinct_crash_gets_steps_and_no_exit_causes_a_stall() {
    require(&[NAMESPACES, PYTHON]);
    for jobs in [1, 2] {
        let place = Place::new();
        let test = raft(&place, &[GAP_RAISES, OVERWRITE_ASSERTS]);
        place.expect(2, &format!("{test} {SEARCH} --round-limit 12 --jobs {jobs}"));
        let groups = groups(&place);
        assert!(
            groups.iter().all(|it| it["signature"]["kind"] == "crash"),
            "{groups:?}"
        );
        assert!(
            groups.iter().any(|it| it["count"].as_u64() > Some(1)),
            "{groups:?}"
        );
        let cases = [("IndexError", GAP_RAISES), ("AssertionError", OVERWRITE_ASSERTS)];
        for (error, bug, steps) in cases.map(|(error, bug)| (error, bug, steps_of(&place, error))) {
            let text = place.expect(2, &format!("{} {steps}", raft(&place, &[bug])));
            assert!(text.contains(error), "{text}");
        }
    }
}

#[test]
#[ignore = "needs namespaces, Python"]
fn soak_a_crash_does_not_hide_a_stall() {
    require(&[NAMESPACES, PYTHON]);
    let place = Place::new();
    let test = raft(&place, &[OVERWRITE_ASSERTS, BATCH_IGNORED]);
    let text = place.expect(2, &format!("{test} {SEARCH} --round-limit 30 --jobs 1"));
    assert!(text.contains("AssertionError"), "{text}");
    let steps = steps_of(&place, "stall");
    let text = place.expect(2, &format!("{} {steps}", raft(&place, &[BATCH_IGNORED])));
    assert!(text.contains("STALL"), "{text}");
}

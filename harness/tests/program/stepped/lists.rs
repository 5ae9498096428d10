//! Stepped rounds of `append`, on one log without keys. `lists/log.py` has the bugs.

use crate::place::Place;
use crate::stepped::logs::{changed, fixed_program, saved_steps};
use serde_json::json;
use test_support::{PYTHON, require};

const SEARCH: &str = "--steps only --nemesis partition,kill --jobs 1 --seed 1 --time-limit 10m";
const RETRIES: &[(&str, &str)] = &[
    ("served_by", "retries = true\nserved_by"),
    ("{value}", "{value} {client} {request}"),
];

/// Returns the command that tests the log, with changes to its descriptor.
fn log(place: &Place, bug: &str, changes: &[(&str, &str)]) -> String {
    place.write("raft.py", &fixed_program());
    place.write("log.py", include_str!("lists/log.py"));
    let descriptor = changed(include_str!("lists/log.toml").to_owned(), changes);
    let path = place.write("log.toml", &descriptor);
    format!("test {path} --network proxy --set bug={bug}")
}

/// The option for steps that read the empty log, kill the leader in its first compaction, and read again.
fn kill_in_compaction(place: &Place, file: &str, after: &str) -> String {
    let steps = json!([
        {"do": "wait", "node": "n1"},
        {"do": "deliver", "from": "n1", "to": "n2"},
        {"do": "deliver", "from": "n2", "to": "n1"},
        {"do": "call", "node": "n1", "f": "read"},
        {"do": "fill", "nodes": ["n1", "n2"], "count": 3, "key": 1},
        {"do": "hold", "node": "n1", "call": "rename", "file": file, "after": after},
        {"do": "fill", "nodes": ["n1", "n2"], "count": 12, "key": 2},
        {"do": "crash", "node": "n1"},
        {"do": "wait", "node": "n1"},
        {"do": "serve", "nodes": ["n1", "n3"]},
    ]);
    let file = json!({"starts_cold": true, "seed": 1, "conditions": {"timers_first": true}, "steps": steps});
    format!(
        "--no-shrink --schedule {}",
        place.write("proof.json", &file.to_string())
    )
}

#[test]
#[ignore = "needs Python"]
fn a_hold_passes_over_saves_that_keep_the_snapshot_and_the_list_shows_the_damage() {
    require(&[PYTHON]);
    let place = Place::new();
    let steps = kill_in_compaction(&place, "snapshot.new", "log.json");
    place.expect(0, &format!("{} {steps}", log(&place, "none", &[])));
    assert!(place.read("history.jsonl").contains(r#""value":[]"#));
    place.expect(1, &format!("{} {steps}", log(&place, "log-before-snapshot", &[])));
    assert!(!place.read("history.jsonl").contains("[2001,"));
    let steps = kill_in_compaction(&place, "log.new", "snapshot.json");
    place.expect(1, &format!("{} {steps}", log(&place, "snapshot-before-log", &[])));
    assert!(place.read("history.jsonl").contains("2009,2001,"));
}

#[test]
#[ignore = "needs Python"]
fn a_list_that_may_lag_is_read_behind_a_marker() {
    require(&[PYTHON]);
    let place = Place::new();
    let search = format!("{SEARCH} --no-shrink --evidence off --round-limit 4");
    place.expect(1, &format!("{} {search}", log(&place, "local-read", &[])));
    let may_lag = [("served_by", "reads_may_lag = true\nserved_by")];
    place.expect(0, &format!("{} {search}", log(&place, "local-read", &may_lag)));
    assert!(place.read("history.jsonl").contains(r#""value":[1"#));
}

#[test]
#[ignore = "needs Python"]
fn soak_the_search_finds_lost_repeated_and_reordered_entries() {
    require(&[PYTHON]);
    for (bug, changes) in [
        ("retry-at-new-leader", RETRIES),
        ("retry-after-restart", RETRIES),
        ("replay-after-restart", &[]),
        ("resubmit", &[]),
        ("reversed-batch", &[]),
        ("snapshot-before-log", &[]),
        ("log-before-snapshot", &[]),
    ] {
        let place = Place::new();
        let test = log(&place, bug, changes);
        place.expect(
            1,
            &format!("{test} {SEARCH} --round-limit 100 --shrink-budget 5s"),
        );
        place.expect(1, &format!("{test} --no-shrink {}", saved_steps(&place)));
    }
}

#[test]
#[ignore = "needs Python"]
fn soak_a_correct_log_is_valid_with_and_without_retries() {
    require(&[PYTHON]);
    for changes in [&[], RETRIES] {
        let place = Place::new();
        place.expect(
            0,
            &format!("{} {SEARCH} --round-limit 100", log(&place, "none", changes)),
        );
    }
}

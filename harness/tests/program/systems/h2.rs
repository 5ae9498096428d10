//! H2, a database that is not built in, tested with the example in `docs/`: fewer than 30 lines, and no
//! client program.

use crate::place::{Place, ROOT, assert_valid_history};
use test_support::{H2, JAVA, NAMESPACES, require};

/// H2 writes to disk up to half a second after a commit, so each kill follows an acknowledgement. At a fixed time, a busy
/// machine may not have restarted H2 yet.
const KILLS: &str = r#"{"every_ms": 4000, "faults": [
  {"start_ms": 1500, "end_ms": 1600, "when": "acknowledged", "fault": {"kind": "kill", "nodes": ["n1"]}}]}"#;

#[test]
#[ignore = "needs namespaces, H2, Java"]
fn soak_a_short_descriptor_tests_h2() {
    require(&[NAMESPACES, H2, JAVA]);
    let place = Place::new();
    let descriptor = format!("{ROOT}/docs/examples/h2.toml");
    let lines = std::fs::read_to_string(&descriptor).unwrap().lines().count();
    assert!(lines < 30, "{lines}");
    let load = "--node-count 1 --rate 300 --nemesis none --op-limit 200";
    let (_, results) = place.run_test(&Vec::from_iter(
        ["test", &descriptor].into_iter().chain(load.split(' ')),
    ));
    assert_valid_history(&results, &["read", "write"]);
}

#[test]
#[ignore = "needs namespaces, H2, Java, luck"]
fn soak_h2_loses_writes_when_it_is_killed() {
    require(&[NAMESPACES, H2, JAVA]);
    let place = Place::new();
    let schedule = place.write("kills.json", KILLS);
    place.hunt(4, &format!("test {ROOT}/docs/examples/h2.toml --node-count 1 --rate 300 --schedule {schedule} --fail-fast --time-limit 90"));
}

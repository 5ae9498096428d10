//! H2, a database that is not built in, tested with the example in `docs/`: fewer than 30 lines, and no
//! client program.

use crate::place::{Place, ROOT, assert_valid_history};
use test_support::{H2, JAVA, NAMESPACES, require};

/// H2 writes to disk up to half a second after a commit, so each kill follows an acknowledgement. At a fixed time, a busy
/// machine may not have restarted H2 yet.
const KILLS: &str = r#"{"every_ms": 4000, "faults": [
  {"start_ms": 1500, "end_ms": 1600, "when": "acknowledged", "fault": {"kind": "kill", "nodes": ["n1"]}}]}"#;

#[test]
#[ignore = "needs namespaces, H2, Java, luck"]
fn a_short_descriptor_shows_that_h2_loses_writes_when_it_is_killed() {
    require(&[NAMESPACES, H2, JAVA]);
    let place = Place::new();
    let descriptor = format!("{ROOT}/docs/examples/h2.toml");
    let lines = std::fs::read_to_string(&descriptor).unwrap().lines().count();
    assert!(lines < 30, "{lines}");
    let run_test = |more: &str| {
        let options = "--node-count 1 --rate 300 --progress none".split(' ');
        let arguments = ["test", &descriptor].into_iter().chain(options);
        place.run_test(&arguments.chain(more.split(' ')).collect::<Vec<_>>())
    };
    let (_, results) = run_test("--nemesis none --time-limit 2");
    assert_valid_history(&results, &["read", "write"]);
    let schedule = place.write("kills.json", KILLS);
    let (code, results) = run_test(&format!("--schedule {schedule} --fail-fast --time-limit 90"));
    assert_eq!(code, Some(1), "{results}");
}

//! Power failures: they are reported as such, and they are the only fault that detects a response sent before
//! its data was durable.

use crate::place::{Place, Run};
use serde_json::json;
use test_support::{FUSE, NAMESPACES, hunt, require};

#[test]
#[ignore = "needs namespaces, FUSE"]
fn a_power_failure_is_reported_with_the_lost_data() {
    require(&[NAMESPACES, FUSE]);
    let place = Place::new();
    let faults = json!([
        // Syncs are slow, so that some data is unsynced at every moment.
        {"end_ms": 1500, "fault": {"kind": "disk", "nodes": ["n2"], "effect": {"does": "slow", "mean_ms": 20}}},
        {"start_ms": 800, "end_ms": 1200, "fault": {"kind": "kill", "nodes": ["n2"], "power": true}},
        {"start_ms": 1300, "end_ms": 1500, "fault": {"kind": "kill", "nodes": ["n1"]}},
    ]);
    let run = place.run_schedule(&faults, &["--op-limit", "800", "--rate", "200", "--seed", "6"]);
    run.assert_no_violation();
    let (failure, kill) = (run.fault(2), run.fault(3));
    assert_eq!(
        (&failure["beginning"], &failure["ending"]),
        (&json!("power failure n2"), &json!("start n2"))
    );
    assert_eq!(kill["beginning"], "kill n1");
    let evidence = Run::evidence(failure);
    assert!(
        evidence.contains(" bytes)") || evidence.contains("the disk lost nothing"),
        "{evidence}"
    );
    assert!(
        run.text.contains("2 kills (1 power failure among them)"),
        "{}",
        run.text
    );
    assert!(run.read("report.html").contains("n2 lost power"));
}

const BUG: [&str; 2] = ["--bug", "answer-before-durable"];

#[test]
#[ignore = "needs namespaces, FUSE, luck"]
fn soak_answer_before_durable_is_found_by_power_failures() {
    require(&[NAMESPACES, FUSE]);
    let place = Place::new();

    // The system's timing varies, and a power failure may also leave a log that the node
    // refuses to read.
    hunt("answer-before-durable", 8, |seed| {
        let faults = [
            "--nemesis",
            "kill:all,disk:slow",
            "--time-limit",
            "8",
            "--recovery-time",
            "1",
        ];
        let run = place.run(&[&faults[..], &BUG, &["--fail-fast", "--seed", &seed.to_string()]].concat());
        run.code == Some(1) && run.results["reason"]["kind"] == "violation"
    });
}

#[test]
#[ignore = "needs namespaces"]
fn answer_before_durable_is_not_found_by_kills() {
    require(&[NAMESPACES]);
    let place = Place::new();
    let faults = ["--nemesis", "kill", "--op-limit", "900", "--seed", "1"];
    let run = place.run(&[&faults[..], &["--rate", "300"], &BUG].concat());
    run.assert_no_violation();
    let kills = run.faults().iter().filter(|fault| fault["confirmed"] == true);
    let evidence = Vec::from_iter(kills.map(Run::evidence));
    assert!(
        !evidence.is_empty() && evidence.iter().all(|it| !it.contains("lost")),
        "{evidence:?}"
    );
    assert!(
        run.results["coverage"]["not_exercised"]
            .as_array()
            .unwrap()
            .contains(&json!("disk"))
    );
}

//! Snapshots of the schedules for fixed seeds. A change here gives users different faults for the same
//! `--seed`.
//!
//! Each file in `tests/schedules/` is a case: a request and its faults. To add one, copy a file, change the
//! request and run `INSTA_UPDATE=always cargo test -p nemesis --test schedules`.

#![expect(clippy::unwrap_used, reason = "a test that cannot go on ends")]

use nemesis::schedule::SCHEMA;
use nemesis::{FailoverTime, Interval, Request, Schedule};
use serde_json::Value;
use std::path::Path;
use std::time::Duration;

/// Generates the faults of a request: `{"nemesis": "kill,disk", "nodes": 5, "seconds": 8, "seed": 1}`.
/// Systems with a primary have `failover_ms`.
fn generate(request: &str) -> (Schedule, Vec<String>) {
    let request: Value = serde_json::from_str(request).expect("the first line is the request");
    let nodes = 1..=request["nodes"].as_u64().unwrap();
    let nodes: Vec<String> = nodes.map(|number| format!("n{number}")).collect();
    let failover_ms = request["failover_ms"].as_u64();
    let schedule = Schedule::generate(&Request {
        packages: &nemesis::parse(request["nemesis"].as_str().unwrap()).unwrap(),
        versions: &[],
        nodes: &nodes,
        interval: Interval::Mean(Duration::from_millis(500)),
        time_limit: Duration::from_secs(request["seconds"].as_u64().unwrap()),
        seed: request["seed"].as_u64().unwrap(),
        outage: None,
        failover: failover_ms.map(|ms| FailoverTime::Declared(Duration::from_millis(ms))),
    });
    (schedule.unwrap(), nodes)
}

#[test]
fn a_seed_gives_the_same_schedule_in_every_version() {
    let directory = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/schedules");
    for (name, text) in test_support::snapshot_cases(&directory) {
        let request = text.lines().next().unwrap_or_default();
        let (schedule, nodes) = generate(request);
        let faults: Vec<String> = schedule
            .faults
            .iter()
            .map(|fault| serde_json::to_string(fault).unwrap())
            .collect();
        let now = format!("{request}\n{}\n", faults.join("\n"));
        insta::with_settings!({ snapshot_path => &directory, prepend_module_to_snapshot => false, omit_expression => true }, {
            insta::assert_snapshot!(name.as_str(), now);
        });
        let stored = format!(
            r#"{{"schema": "{SCHEMA}", "seed": {}, "faults": [{}]}}"#,
            schedule.seed,
            faults.join(",")
        );
        let read = Schedule::from_json(&stored, &nodes, Duration::from_secs(60)).unwrap();
        assert_eq!(read, schedule, "{name}");
    }
}

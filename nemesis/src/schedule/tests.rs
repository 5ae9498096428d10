//! Properties of generated schedules that hold for every seed.
//!
//! This file tests whole schedules, and has the schedule generators that the submodules share.

mod crash_points;
mod forms;
mod primary;
mod timing;

use super::*;
use crate::{Shape, parse};

fn generate(nemesis: &str, nodes: usize, interval_s: u64, limit_s: u64, seed: u64) -> Vec<PlannedFault> {
    let nodes: Vec<String> = (1..=nodes).map(|i| format!("n{i}")).collect();
    let packages = parse(nemesis).unwrap();
    let request = Request {
        packages: &packages,
        versions: &["1", "2"].map(str::to_owned),
        nodes: &nodes,
        interval: Duration::from_secs(interval_s).into(),
        time_limit: Duration::from_secs(limit_s),
        seed,
        outage: None,
        failover: None,
    };
    Schedule::generate(&request).unwrap().faults
}

fn with_interval(
    nemesis: &str,
    nodes: usize,
    interval: Interval,
    failover_s: Option<u64>,
    limit_s: u64,
    seed: u64,
) -> Vec<PlannedFault> {
    let nodes: Vec<String> = (1..=nodes).map(|i| format!("n{i}")).collect();
    let request = Request {
        packages: &parse(nemesis).unwrap(),
        versions: &["1", "2"].map(str::to_owned),
        nodes: &nodes,
        interval,
        time_limit: Duration::from_secs(limit_s),
        seed,
        outage: None,
        failover: failover_s.map(|time_s| FailoverTime::Declared(Duration::from_secs(time_s))),
    };
    Schedule::generate(&request).unwrap().faults
}

/// Removes the windows for crash points, whose power failures are not known in advance.
fn without_windows(mut faults: Vec<PlannedFault>) -> Vec<PlannedFault> {
    faults.retain(|planned| !planned.explore);
    faults
}

#[test]
fn the_seed_determines_the_faults() {
    assert_eq!(
        generate("partition,kill", 5, 2, 60, 7),
        generate("partition,kill", 5, 2, 60, 7)
    );
    assert_ne!(
        generate("partition,kill", 5, 2, 60, 7),
        generate("partition,kill", 5, 2, 60, 8)
    );
}

#[test]
fn adding_a_kind_may_remove_faults_but_never_changes_them() {
    let of_kind = |faults: Vec<PlannedFault>, kind: &str| -> Vec<(u64, u64, Fault)> {
        let faults = faults.into_iter().filter(|planned| planned.fault.kind() == kind);
        faults
            .map(|planned| (planned.start_ms, planned.end_ms, planned.fault))
            .collect()
    };
    let both = generate("kill,partition", 5, 2, 60, 7);
    for kind in ["partition", "kill"] {
        let alone = of_kind(generate(kind, 5, 2, 60, 7), kind);
        let remaining = of_kind(both.clone(), kind);
        assert!(remaining.iter().all(|fault| alone.contains(fault)), "{kind}");
        let share = remaining.len() as f64 / alone.len() as f64;
        assert!(
            (0.3..0.9).contains(&share),
            "{kind}: {share} of the faults remain"
        );
    }
}

#[test]
fn a_schedule_is_the_same_after_a_round_trip_through_json() {
    let nodes = ["n1".to_owned(), "n2".to_owned(), "n3".to_owned()];
    let packages = parse("all").unwrap();
    let request = Request {
        packages: &packages,
        versions: &["1", "2"].map(str::to_owned),
        nodes: &nodes,
        interval: Duration::from_secs(2).into(),
        time_limit: Duration::from_secs(10),
        seed: 1,
        outage: None,
        failover: None,
    };
    let schedule = Schedule::generate(&request).unwrap();
    let json = serde_json::to_string_pretty(&schedule).unwrap();
    assert_eq!(serde_json::from_str::<Schedule>(&json).unwrap(), schedule);
}

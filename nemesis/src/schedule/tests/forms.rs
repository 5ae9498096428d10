//! Which fault forms a schedule contains, and which it rejects.

use super::*;

#[test]
fn a_long_run_has_every_shape_and_kills_of_few_and_many_nodes() {
    let faults = generate("partition,kill", 5, 2, 300, 11);
    let shapes: std::collections::BTreeSet<String> = faults
        .iter()
        .filter_map(|planned| match &planned.fault {
            Fault::Partition { shape, .. } => Some(shape.clone()),
            _ => None,
        })
        .collect();
    assert_eq!(shapes.len(), Shape::USUAL.len());
    let sizes: std::collections::BTreeSet<usize> = faults
        .iter()
        .filter_map(|planned| match &planned.fault {
            Fault::Kill { nodes, .. } => Some(nodes.len()),
            _ => None,
        })
        .collect();
    assert!(sizes.contains(&1) && sizes.iter().any(|size| *size >= 3));
}

#[test]
fn a_shape_for_larger_clusters_is_refused_if_requested_by_name() {
    let generate = |nemesis: &str, nodes: &[String]| {
        let packages = parse(nemesis).unwrap();
        let (interval, time_limit) = (Duration::from_secs(2).into(), Duration::from_secs(10));
        Schedule::generate(&Request {
            packages: &packages,
            versions: &["1", "2"].map(str::to_owned),
            nodes,
            interval,
            time_limit,
            seed: 1,
            outage: None,
            failover: None,
        })
    };
    let nodes = ["n1".to_owned(), "n2".to_owned()];
    assert_eq!(
        generate("partition:bridge+one", &nodes).unwrap_err().to_string(),
        "partition `bridge` needs at least 3 nodes, but there are 2; raise --node-count"
    );
    assert!(generate("partition", &nodes).is_ok(), "the other shapes remain");
    assert!(generate("partition", &nodes[..1]).is_err());
}

#[test]
fn slow_starts_are_requested_by_name_only() {
    let slow = |nemesis: &str| -> Vec<bool> {
        let faults = generate(nemesis, 5, 1, 120, 7).into_iter();
        let slow = faults.filter_map(|planned| match planned.fault {
            Fault::Kill {
                nodes,
                flap,
                slow_start: Some(slow),
                ..
            } => {
                assert_eq!((nodes.len(), flap), (1, None));
                assert!(
                    slow.after_ms <= 100 && (50..=3_000).contains(&slow.stopped_ms),
                    "{slow:?}"
                );
                Some(true)
            }
            Fault::Kill { .. } => Some(false),
            _ => None,
        });
        slow.collect()
    };
    assert!(slow("all").iter().all(|slow| !slow));
    let alone = slow("kill:slow-start");
    assert!(alone.iter().filter(|slow| **slow).count() > 20);
    let mixed = slow("kill:one+slow-start");
    assert!(mixed.contains(&true) && mixed.contains(&false));
}

#[test]
fn only_the_form_monotonic_rate_changes_the_monotonic_clock() {
    let is_monotonic =
        |it: &crate::PlannedFault| serde_json::json!(it.fault)["effect"]["does"] == "monotonic-rate";
    let flags = |list| -> Vec<bool> {
        let faults = generate(list, 5, 2, 60, 7);
        faults.iter().map(is_monotonic).collect()
    };
    assert!(!flags("clock").contains(&true) && !flags("clock:monotonic-rate").contains(&false));
    let jump = r#"{"schema": "harness.schedule/v1", "faults": [{"end_ms": 9, "monotonic": true,
        "fault": {"kind": "clock", "nodes": ["n1"], "effect": {"does": "offset", "ms": 5}}}]}"#;
    let rate = jump.replace(r#""offset", "ms": 5"#, r#""rate", "per_mille": 500"#);
    let read = crate::Schedule::from_json(&rate, &["n1".to_owned()], std::time::Duration::from_secs(1));
    assert!(is_monotonic(&read.unwrap().faults[0]));
    let refused = crate::Schedule::from_json(jump, &["n1".to_owned()], std::time::Duration::from_secs(1));
    assert!(
        refused
            .unwrap_err()
            .to_string()
            .contains("`monotonic` is only for")
    );
}

#[test]
fn faults_report_whether_they_need_disks_or_clocks() {
    let planned = |json: &str| -> PlannedFault { serde_json::from_str(json).unwrap() };
    let kill = planned(r#"{"end_ms": 9, "fault": {"kind": "kill", "nodes": ["n1"]}}"#);
    assert!(!kill.needs_disks() && !kill.needs_clocks());
    let power = planned(r#"{"end_ms": 9, "fault": {"kind": "kill", "nodes": ["n1"], "power": true}}"#);
    assert!(power.needs_disks());
    let waits = planned(
        r#"{"end_ms": 9, "when": {"directory-change": {"node": "n1"}}, "fault": {"kind": "pause", "nodes": ["n1"]}}"#,
    );
    assert!(
        waits.needs_disks(),
        "only the disk knows when a directory changes"
    );
    let clock = planned(
        r#"{"end_ms": 9, "fault": {"kind": "clock", "nodes": ["n1"], "effect": {"does": "offset", "ms": 5}}}"#,
    );
    assert!(clock.needs_clocks() && !clock.needs_disks());
    for faults in [
        generate("disk,clock", 5, 2, 60, 7),
        generate("kill,disk", 5, 2, 60, 7),
    ] {
        assert!(faults.iter().any(PlannedFault::needs_disks));
    }
    assert!(
        !generate("partition,kill,pause,packet", 5, 2, 60, 7)
            .iter()
            .any(PlannedFault::needs_disks)
    );
}

#[test]
fn kills_are_power_failures_if_disks_can_fail() {
    let powers = |nemesis: &str| -> Vec<bool> {
        let faults = generate(nemesis, 5, 2, 60, 7).into_iter();
        let powers = faults.filter_map(|planned| match planned.fault {
            Fault::Kill { power, .. } => Some(power),
            _ => None,
        });
        powers.collect()
    };
    let (with, without) = (powers("kill,disk"), powers("kill,clock"));
    assert!(!with.is_empty() && with.iter().all(|power| *power));
    assert!(!without.is_empty() && without.iter().all(|power| !power));
}

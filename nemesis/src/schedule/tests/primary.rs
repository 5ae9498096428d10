//! Faults on the primary, and the phases of systems with a primary.

use super::*;

#[test]
fn faults_of_the_primary_name_the_role_and_no_node() {
    let nodes: Vec<String> = (1..=5).map(|i| format!("n{i}")).collect();
    for (list, count) in [
        ("kill:primary,partition:primary", 5),
        ("pause:primary,disk,kill:primary", 3),
    ] {
        let faults = generate(list, count, 2, 120, 7);
        let is_no_disk_fault = |planned: &&PlannedFault| planned.fault.kind() != "disk";
        assert!(faults.iter().filter(is_no_disk_fault).count() > 10);
        for planned in faults.iter().filter(is_no_disk_fault) {
            assert!(planned.names_primary(&nodes[..count]), "{planned:?}");
        }
    }
    // Together with `one`, half of the kills hit the primary.
    let both = generate("kill:primary+one", 5, 2, 300, 7);
    let of_primary = both
        .iter()
        .filter(|planned| planned.names_primary(&nodes))
        .count() as f64;
    let share = of_primary / both.len() as f64;
    assert!((0.3..0.7).contains(&share), "{share}");
}

#[test]
fn faults_of_the_primary_are_requested_by_name_only() {
    let nodes: Vec<String> = (1..=5).map(|i| format!("n{i}")).collect();
    for seed in 0..20 {
        let faults = generate("all", 5, 1, 60, seed);
        assert!(faults.iter().all(|planned| !planned.names_primary(&nodes)));
    }
}

#[test]
fn a_node_named_primary_is_refused_with_faults_of_the_primary() {
    let nodes = ["primary", "n2", "n3"].map(str::to_owned);
    let generate = |nemesis: &str| {
        let packages = parse(nemesis).unwrap();
        let (interval, time_limit) = (Duration::from_secs(2).into(), Duration::from_secs(10));
        Schedule::generate(&Request {
            packages: &packages,
            versions: &["1", "2"].map(str::to_owned),
            nodes: &nodes,
            interval,
            time_limit,
            seed: 1,
            outage: None,
            failover: None,
        })
    };
    let error = generate("kill:primary").unwrap_err().to_string();
    assert!(
        error.starts_with("node name `primary` has a special meaning"),
        "{error}"
    );
    assert!(generate("kill,partition").is_ok());
}

/// The faults of a system with a primary, for an interval of half a second.
fn with_primary(nemesis: &str, nodes: usize, failover_s: u64, limit_s: u64, seed: u64) -> Vec<PlannedFault> {
    with_interval(
        nemesis,
        nodes,
        Duration::from_millis(500).into(),
        Some(failover_s),
        limit_s,
        seed,
    )
}

#[test]
fn faults_of_the_primary_outlast_a_failover_and_have_calm_around_them() {
    let nodes: Vec<String> = (1..=5).map(|i| format!("n{i}")).collect();
    for nemesis in ["partition", "pause", "kill", "partition,kill,pause,packet", "all"] {
        let (mut solid, mut of_primary) = (0u32, 0u32);
        for seed in 0..40 {
            // With all kinds, crash points take a tenth of the run.
            let limit_s = if nemesis == "all" { 67 } else { 60 };
            let faults = without_windows(with_primary(nemesis, 5, 4, limit_s, seed));
            let is_solid = |planned: &&PlannedFault| planned.end_ms - planned.start_ms >= 4_600;
            assert!(
                faults.iter().filter(is_solid).count() >= 4,
                "{nemesis}, seed {seed}"
            );
            for long in faults.iter().filter(is_solid) {
                let is_of_primary = long.names_primary(&nodes);
                let waits = is_of_primary && long.fault.kind() != "kill";
                let when = waits.then_some(Trigger::Acknowledged);
                assert_eq!((long.fault.flap(), &long.when), (None, &when), "{long:?}");
                solid += 1;
                of_primary += u32::from(is_of_primary);
                // A calm period of half a failover follows. Upgrades are exempt, because they must finish.
                let near = |other: &&PlannedFault| {
                    other.id != long.id
                        && other.fault.kind() != "upgrade"
                        && other.start_ms < long.end_ms + 2_000
                        && long.start_ms < other.end_ms
                };
                assert_eq!(faults.iter().find(near), None, "{nemesis}, seed {seed}: {long:?}");
            }
        }
        let share = f64::from(of_primary) / f64::from(solid);
        assert!((0.6..0.9).contains(&share), "{nemesis}: {share}");
    }
}

#[test]
fn without_a_declared_time_a_fault_of_the_primary_lasts_until_another_node_leads() {
    let nodes: Vec<String> = (1..=5).map(|i| format!("n{i}")).collect();
    let packages = parse("partition,kill,pause").unwrap();
    let generate = |failover: fn(Duration) -> FailoverTime| {
        let request = Request {
            packages: &packages,
            versions: &["1", "2"].map(str::to_owned),
            nodes: &nodes,
            interval: Duration::from_millis(500).into(),
            time_limit: Duration::from_secs(600),
            seed: 7,
            outage: None,
            failover: Some(failover(Duration::from_secs(4))),
        };
        Schedule::generate(&request).unwrap().faults
    };
    let (declared, assumed) = (generate(FailoverTime::Declared), generate(FailoverTime::Assumed));
    assert_eq!(declared.len(), assumed.len());
    let mut learned = 0;
    let next_starts = assumed.iter().skip(1).map(|next| next.start_ms).chain([u64::MAX]);
    for ((declared, assumed), next_start_ms) in declared.iter().zip(&assumed).zip(next_starts) {
        assert_eq!(
            (declared.start_ms, &declared.fault),
            (assumed.start_ms, &assumed.fault)
        );
        if !assumed.names_primary(&nodes) {
            assert_eq!(declared, assumed);
            continue;
        }
        learned += 1;
        assert!(matches!(assumed.until, Some(Trigger::NewPrimary { then_ms }) if then_ms >= 800));
        assert!(declared.until.is_none() && assumed.end_ms > declared.end_ms + 1_000);
        assert!(next_start_ms > assumed.end_ms, "calm remains: {assumed:?}");
    }
    assert!(learned > 10, "{learned}");
}

#[test]
fn a_run_with_failovers_has_every_kind_of_fault() {
    for seed in 0..50 {
        for (failover_s, limit_s) in [(1, 30), (4, 60), (10, 60), (10, 12)] {
            let faults = with_primary("all", 5, failover_s, limit_s, seed);
            for kind in history::fault::KINDS {
                assert!(
                    faults.iter().any(|planned| planned.fault.kind() == kind),
                    "{kind}, seed {seed}, {limit_s} s"
                );
            }
        }
    }
}

#[test]
fn ordinary_phases_are_used_if_no_failover_is_possible() {
    let interval = Interval::Mean(Duration::from_millis(500));
    for (nemesis, nodes, failover_s, limit_s) in [
        ("partition,kill,pause", 2, 4, 60),
        ("partition,kill", 5, 10, 8),
        ("kill:all,disk", 3, 4, 60),
        ("packet,clock", 5, 4, 60),
    ] {
        let other = with_interval(nemesis, nodes, interval, None, limit_s, 7);
        assert_eq!(
            with_primary(nemesis, nodes, failover_s, limit_s, 7),
            other,
            "{nemesis}"
        );
    }
}

#[test]
fn plain_faults_hit_the_primary_too() {
    let nodes: Vec<String> = (1..=5).map(|i| format!("n{i}")).collect();
    let interval = Interval::Fixed(Duration::from_secs(5));
    for kind in ["partition", "pause", "kill"] {
        let faults = with_interval(kind, 5, interval, Some(4), 3_600, 7);
        let hits = faults.iter().filter(|planned| planned.names_primary(&nodes));
        let share = hits.count() as f64 / faults.len() as f64;
        assert!((0.1..0.5).contains(&share), "{kind}: {share}");
    }
}

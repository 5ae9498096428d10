//! When faults begin, how long they last, and how many a run has.

use super::*;

#[test]
fn every_run_has_every_kind_however_short_it_is() {
    for seed in 0..200 {
        for (interval_s, limit_s) in [(2, 60), (2, 5), (10, 20), (60, 10), (1, 1)] {
            let faults = generate("partition,kill", 5, interval_s, limit_s, seed);
            for kind in ["partition", "kill"] {
                assert!(
                    faults.iter().any(|planned| planned.fault.kind() == kind),
                    "{kind}, seed {seed}"
                );
            }
            assert!(faults.iter().all(|planned| planned.start_ms < limit_s * 1000));
        }
    }
}

#[test]
fn every_run_of_half_a_minute_has_several_faults_of_each_kind() {
    let nodes: Vec<String> = (1..=5).map(|i| format!("n{i}")).collect();
    let packages = parse("all").unwrap();
    for seed in 0..300 {
        let request = Request {
            packages: &packages,
            versions: &["1", "2"].map(str::to_owned),
            nodes: &nodes,
            interval: Duration::from_millis(500).into(),
            time_limit: Duration::from_secs(30),
            seed,
            outage: None,
            failover: None,
        };
        let faults = without_windows(Schedule::generate(&request).unwrap().faults);
        for kind in history::fault::KINDS {
            let of_kind = faults.iter().filter(|planned| planned.fault.kind() == kind);
            let count = of_kind.count();
            assert!(count >= 4, "{kind}: {count} faults, seed {seed}");
        }
    }
}

#[test]
fn a_single_node_is_up_for_most_of_the_run() {
    /// The startup time of a slow database.
    const START_MS: u64 = 500;
    const LIMIT_MS: u64 = 30_000;
    let interval = Interval::Mean(Duration::from_millis(500));
    for nemesis in ["kill", "terminate", "kill,pause", "kill,disk", "kill:n1"] {
        for seed in 0..200 {
            // With `disk`, crash points take half of the run.
            let limit_s = LIMIT_MS / 1000 * if nemesis == "kill,disk" { 2 } else { 1 };
            let faults = without_windows(with_interval(nemesis, 1, interval, None, limit_s, seed));
            let stops = faults
                .iter()
                .filter(|planned| matches!(planned.fault, Fault::Kill { .. } | Fault::Terminate { .. }));
            let down_ms: Vec<u64> = stops
                .map(|planned| planned.end_ms - planned.start_ms + START_MS)
                .collect();
            let total_ms: u64 = down_ms.iter().sum();
            assert!(
                down_ms.len() >= 5 && total_ms < LIMIT_MS * 2 / 5,
                "{nemesis}, seed {seed}: {total_ms} ms"
            );
        }
    }
}

#[test]
fn faults_of_one_kind_never_overlap_and_follow_the_interval() {
    let faults = generate("kill", 5, 2, 600, 3);
    for pair in faults.windows(2) {
        assert!(pair[0].end_ms < pair[1].start_ms);
    }
    let changes = faults.len() * 2;
    assert!(
        (250..=450).contains(&changes),
        "{changes} changes in 600 s, 300 or a few more expected"
    );
}

#[test]
fn an_isolated_fault_leaves_a_majority_and_outlasts_all_others() {
    let nodes: Vec<String> = (1..=5).map(|i| format!("n{i}")).collect();
    let packages = parse("all").unwrap();
    for seed in 0..50 {
        let request = Request {
            packages: &packages,
            versions: &["1", "2"].map(str::to_owned),
            nodes: &nodes,
            interval: Duration::from_millis(500).into(),
            time_limit: Duration::from_secs(60),
            seed,
            outage: None,
            failover: None,
        };
        let faults = Schedule::generate(&request).unwrap().faults;
        let window_ms = faults.iter().find(|planned| planned.explore).unwrap().end_ms;
        let faults = without_windows(faults);
        // The documented times: 2.7 s long, the first one 3.4 to 6.8 s after the window for crash points.
        let is_isolated = |fault: &&PlannedFault| {
            let mut others = faults.iter().filter(|other| other.id != fault.id);
            fault.end_ms - fault.start_ms >= 2_500
                && others.all(|other| other.end_ms <= fault.start_ms || other.start_ms >= fault.end_ms)
        };
        let isolated: Vec<&PlannedFault> = faults.iter().filter(is_isolated).collect();
        assert!(
            (2..=5).contains(&isolated.len()),
            "seed {seed}: {} isolated faults",
            isolated.len()
        );
        assert!((3_400..6_900).contains(&(isolated[0].start_ms - window_ms)));
        for planned in isolated {
            assert_eq!(planned.when, None, "a trigger could delay it beyond its phase");
            match &planned.fault {
                Fault::Kill { nodes, .. } => assert_eq!(nodes.len(), 1),
                Fault::Partition { shape, flap, .. } => {
                    assert_eq!((shape.as_str(), flap), ("one", &None));
                }
                other => panic!("isolated {other:?}"),
            }
        }
    }
}

#[test]
fn a_named_distribution_gives_plain_faults_one_after_another() {
    let nodes: Vec<String> = (1..=5).map(|i| format!("n{i}")).collect();
    let packages = parse("partition,kill,packet").unwrap();
    let generate = |interval: Interval, kind: &str| -> Vec<PlannedFault> {
        let time_limit = Duration::from_secs(60);
        let request = Request {
            packages: &packages,
            versions: &["1", "2"].map(str::to_owned),
            nodes: &nodes,
            interval,
            time_limit,
            seed: 7,
            outage: None,
            failover: None,
        };
        let faults = Schedule::generate(&request).unwrap().faults;
        faults
            .into_iter()
            .filter(|planned| planned.fault.kind() == kind)
            .collect()
    };
    let ms = Duration::from_millis;
    for kind in ["partition", "kill", "packet"] {
        let fixed = generate(Interval::Fixed(ms(500)), kind);
        for (index, fault) in (0..).zip(&fixed) {
            assert_eq!(
                (fault.start_ms, fault.end_ms),
                (500 + index * 1_000, 1_000 + index * 1_000),
                "{kind}"
            );
        }
        assert_eq!(fixed.len(), 60, "{kind}: one per second, without gaps");
        let flaps = |planned: &PlannedFault| planned.fault.flap().is_some();
        assert!(!fixed.iter().any(flaps), "{kind}: no fault is interrupted");
        let uniform = generate(Interval::Uniform(ms(200), ms(400)), kind);
        let is_in_range = |from: u64, to: u64| (200..=400).contains(&(to - from));
        assert!(
            uniform
                .iter()
                .all(|fault| is_in_range(fault.start_ms, fault.end_ms))
        );
        assert!(
            uniform
                .windows(2)
                .all(|pair| is_in_range(pair[0].end_ms, pair[1].start_ms))
        );
        let exponential = generate(Interval::Exponential(ms(250)), kind);
        assert!(
            (90..=150).contains(&exponential.len()),
            "{kind}: {}",
            exponential.len()
        );
    }
}

#[test]
fn a_steady_fault_lasts_the_whole_interval() {
    let times = |faults: &[PlannedFault], kind: &str| -> Vec<(u64, u64)> {
        let of_kind = faults.iter().filter(|planned| planned.fault.kind() == kind);
        of_kind
            .map(|planned| (planned.start_ms, planned.end_ms))
            .collect()
    };
    let expected = [(10_000, 20_000), (30_000, 40_000), (50_000, 60_000)];
    for (nemesis, kind) in [
        ("partition:steady", "partition"),
        ("kill:steady", "kill"),
        ("pause:steady", "pause"),
        ("terminate:steady+majority", "terminate"),
        ("partition:steady,kill,pause", "partition"),
    ] {
        let faults = generate(nemesis, 5, 10, 60, 7);
        assert_eq!(times(&faults, kind), expected, "{nemesis}");
        let mut of_kind = faults.iter().filter(|planned| planned.fault.kind() == kind);
        assert!(of_kind.all(|planned| planned.fault.flap().is_none()), "{nemesis}");
    }
    let shapes = |nemesis: &str, failover_s: Option<u64>| -> Vec<String> {
        let interval = Interval::Mean(Duration::from_secs(10));
        let faults = with_interval(nemesis, 5, interval, failover_s, 600, 7).into_iter();
        let shapes = faults.filter_map(|planned| match planned.fault {
            Fault::Partition { shape, .. } => Some(shape),
            _ => None,
        });
        let mut shapes: Vec<String> = shapes.collect();
        shapes.sort();
        shapes.dedup();
        shapes
    };
    assert_eq!(shapes("partition:steady", None), ["one"]);
    assert_eq!(shapes("partition:steady", Some(4)), ["one", "primary"]);
    assert_eq!(shapes("partition:halves+steady", Some(4)), ["halves"]);
}

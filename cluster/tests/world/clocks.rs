//! Nodes whose clocks are changed while they run, as they see it themselves and as `date` sees it.

use crate::processes::{get, run, serving, spec, system};
use crate::suite::tests;
use cluster::clock::check_program;
use cluster::{Cluster, NodeState};
use history::fault::ClockEffect;
use std::path::Path;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

tests![
    an_offset_is_felt_by_the_node_and_by_date_and_heals,
    a_rate_begins_and_ends_where_the_clock_is,
    a_strobe_shows_two_times_until_it_is_healed,
    a_restart_does_not_repair_a_clock,
    a_node_that_does_not_ask_for_the_time_is_found_out,
    programs_with_timers_go_on_under_every_fault,
    nodes_that_are_killed_all_the_time_start_all_the_same,
    a_program_that_cannot_be_reached_is_refused_before_the_run: [ETCD],
    without_clocks_nothing_is_preloaded,
];

const HOUR_MS: i64 = 3_600_000;
const HOUR_NS: i128 = 3_600_000_000_000;

/// Well over what it takes to ask a node on a busy machine, well under what is tested.
const NEAR_NS: i128 = 1_000_000_000;

/// Starts nodes with adjustable clocks.
async fn clocked(dir: &Path, nodes: usize) -> Cluster {
    let mut spec = spec(dir, nodes, system("serve", "timeout_ms = 10000"));
    spec.clocks = true;
    let cluster = Cluster::new(spec).unwrap();
    for node in cluster.nodes() {
        cluster.start(node).await.unwrap();
    }
    cluster
}

fn real_ns() -> i128 {
    SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_nanos() as i128
}

/// How far off a node thinks it is: at least and at most.
async fn off(cluster: &Cluster, node: &str) -> (i128, i128) {
    let before = real_ns();
    let told = get(cluster, node, "/time").await.unwrap();
    let after = real_ns();
    let shown: i128 = told.split_once(' ').unwrap().0.parse().unwrap();
    (shown - after, shown - before)
}

async fn assert_off(cluster: &Cluster, node: &str, expected_ns: i128) {
    let (least, most) = off(cluster, node).await;
    let holds = least - NEAR_NS < expected_ns && expected_ns < most + NEAR_NS;
    assert!(holds, "{node} is off by {least} to {most} ns, not {expected_ns}");
}

fn clock(cluster: &Cluster) -> &dyn cluster::NodeClock {
    cluster.clock("n1").unwrap()
}

fn an_offset_is_felt_by_the_node_and_by_date_and_heals() {
    run(async |dir| {
        let cluster = clocked(dir, 2).await;
        assert_off(&cluster, "n1", 0).await;
        for (ms, expected) in [(HOUR_MS, HOUR_NS), (-HOUR_MS, -HOUR_NS)] {
            clock(&cluster).set(ClockEffect::Offset { ms }).unwrap();
            assert_off(&cluster, "n1", expected).await;
            assert_off(&cluster, "n2", 0).await;
            let reading = clock(&cluster).measure().await.unwrap();
            assert!(reading.as_expected() && reading.node_read_clock, "{reading:?}");
            assert_eq!(i128::from(reading.expected_ns), expected);
        }
        assert_eq!(clock(&cluster).heal().unwrap(), 0, "it was no strobe");
        assert_off(&cluster, "n1", 0).await;
        let reading = clock(&cluster).measure().await.unwrap();
        assert!(reading.as_expected() && reading.expected_ns == 0, "{reading:?}");
        cluster.stop_all().await;
    });
}

fn a_rate_begins_and_ends_where_the_clock_is() {
    run(async |dir| {
        let cluster = clocked(dir, 1).await;
        let clock = clock(&cluster);
        clock.set(ClockEffect::Offset { ms: -HOUR_MS }).unwrap();
        // Every time the node and a program that was started since agree with the arithmetic.
        let agrees = async || {
            let before = off(&cluster, "n1").await;
            let reading = clock.measure().await.unwrap();
            let after = off(&cluster, "n1").await;
            let told = i128::from(reading.expected_ns);
            let (least, most) = (before.0.min(after.0), before.1.max(after.1));
            assert!(
                least - 1_000_000 < told && told < most + 1_000_000,
                "{told} {least} {most}"
            );
            assert!(reading.as_expected(), "{reading:?}");
            told
        };
        for per_mille in [4_000, 250] {
            let before = agrees().await;
            clock.set(ClockEffect::Rate { per_mille }).unwrap();
            tokio::time::sleep(Duration::from_secs(1)).await;
            let gained = agrees().await - before;
            assert!(if per_mille > 1_000 {
                gained > 2 * NEAR_NS
            } else {
                gained < -NEAR_NS / 2
            });
            clock.set(ClockEffect::Rate { per_mille: 1_000 }).unwrap();
            let stays = agrees().await;
            assert_eq!(agrees().await, stays, "it stays where it came to");
        }
        clock.heal().unwrap();
        assert_off(&cluster, "n1", 0).await;
        assert!(clock.measure().await.unwrap().as_expected());
        cluster.stop_all().await;
    });
}

fn a_strobe_shows_two_times_until_it_is_healed() {
    run(async |dir| {
        let cluster = clocked(dir, 1).await;
        let clock = clock(&cluster);
        clock
            .set(ClockEffect::Strobe {
                ms: HOUR_MS,
                period_ms: 2,
            })
            .unwrap();
        let (mut ahead, mut right) = (false, false);
        while !(ahead && right) {
            let (least, most) = off(&cluster, "n1").await;
            ahead |= least > NEAR_NS;
            right |= most < NEAR_NS;
        }
        assert!(clock.measure().await.unwrap().node_read_clock);
        assert!(clock.heal().unwrap() > 0);
        assert_off(&cluster, "n1", 0).await;
        cluster.stop_all().await;
    });
}

fn a_restart_does_not_repair_a_clock() {
    run(async |dir| {
        let cluster = clocked(dir, 1).await;
        clock(&cluster).set(ClockEffect::Offset { ms: HOUR_MS }).unwrap();
        cluster.kill("n1").await.unwrap();
        cluster.start("n1").await.unwrap();
        assert_off(&cluster, "n1", HOUR_NS).await;
        cluster.stop_all().await;
    });
}

fn a_node_that_does_not_ask_for_the_time_is_found_out() {
    run(async |dir| {
        let cluster = clocked(dir, 1).await;
        let clock = clock(&cluster);
        clock.set(ClockEffect::Offset { ms: HOUR_MS }).unwrap();
        for _ in 0..2 {
            let reading = clock.measure().await.unwrap();
            assert!(reading.as_expected() && !reading.node_read_clock, "{reading:?}");
        }
        get(&cluster, "n1", "/time").await.unwrap();
        for _ in 0..2 {
            assert!(clock.measure().await.unwrap().node_read_clock, "once is enough");
        }
        clock.heal().unwrap();
        assert!(!clock.measure().await.unwrap().node_read_clock, "that was before");
        cluster.stop_all().await;
    });
}

fn programs_with_timers_go_on_under_every_fault() {
    run(async |dir| {
        let cluster = clocked(dir, 1).await;
        let faults = [
            ClockEffect::Offset { ms: HOUR_MS },
            ClockEffect::Offset { ms: -HOUR_MS },
            ClockEffect::Rate { per_mille: 2_000 },
            ClockEffect::Rate { per_mille: 500 },
            ClockEffect::Strobe {
                ms: -HOUR_MS,
                period_ms: 1,
            },
            ClockEffect::Offset { ms: 0 },
        ];
        for fault in faults {
            clock(&cluster).set(fault).unwrap();
            let monotonic = async || -> u128 {
                let told = get(&cluster, "n1", "/time").await.unwrap();
                told.split_once(' ').unwrap().1.parse().unwrap()
            };
            let before = monotonic().await;
            let waited: u128 = get(&cluster, "n1", "/tokio").await.unwrap().parse().unwrap();
            // Timers obey the rate, so that the least is half of it.
            assert!(waited >= 25_000_000, "{fault:?} {waited}");
            let gone = monotonic().await - before;
            assert!(
                (waited..60_000_000_000).contains(&gone),
                "the monotonic clock goes on: {fault:?} {gone}"
            );
        }
        cluster.stop_all().await;
    });
}

fn nodes_that_are_killed_all_the_time_start_all_the_same() {
    run(async |dir| {
        let cluster = clocked(dir, 1).await;
        clock(&cluster)
            .set(ClockEffect::Rate { per_mille: 2_000 })
            .unwrap();
        cluster.stop_all().await;
        let mut in_the_middle = 0;
        for _ in 0..20 {
            // In the middle of a start too, where libfaketime may hold its lock.
            let (started, ()) = tokio::join!(cluster.start("n1"), async {
                while cluster.state("n1") == NodeState::Down {
                    tokio::task::yield_now().await;
                }
                cluster.stop_all().await;
            });
            // On a busy machine a node may be faster than who stops it; mostly it is not.
            in_the_middle += usize::from(started.is_err());
            cluster.start("n1").await.unwrap();
            let (least, _) = off(&cluster, "n1").await;
            assert!(least > 0, "it is the same clock");
            cluster.kill("n1").await.unwrap();
        }
        assert!(in_the_middle > 5, "{in_the_middle} starts of 20 were cut short");
    });
}

fn a_program_that_cannot_be_reached_is_refused_before_the_run() {
    run(async |dir| {
        let text = r#"
            name = "test"
            description = ""
            node = { command = ["no-such-program"], ready = { url = "http://{ip}/" } }
        "#;
        let mut spec = spec(dir, 1, descriptor::System::parse(text, "test.toml").unwrap());
        spec.clocks = true;
        let told = Cluster::new(spec).unwrap_err().to_string();
        let expected = "cannot give the nodes adjustable clocks: there is no program no-such-program";
        assert!(told.starts_with(expected), "{told}");
        let told = check_program(&["etcd".to_owned()]).unwrap_err();
        assert!(
            told.reason
                .ends_with("etcd is a Go program, which does not ask the C library for the time"),
            "{told}"
        );
        assert_eq!(check_program(&["date".to_owned(), "+%s".to_owned()]), Ok(()));
    });
}

fn without_clocks_nothing_is_preloaded() {
    run(async |dir| {
        let cluster = serving(dir, 1);
        assert!(cluster.clock("n1").is_err());
        cluster.start("n1").await.unwrap();
        let told = get(&cluster, "n1", "/surroundings").await.unwrap();
        assert!(
            !told.contains("LD_PRELOAD") && !told.contains("FAKETIME"),
            "{told}"
        );
        cluster.stop_all().await;
    });
}

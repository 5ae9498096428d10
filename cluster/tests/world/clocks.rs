//! Clock faults on running nodes, as observed by the node itself and by `date`.

pub mod programs;

use crate::processes::{get, run, serving, spec, system};
use crate::suite::tests;
use cluster::{ClockScope, Cluster, NodeState};
use history::fault::ClockEffect;
use std::path::Path;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

tests![
    an_offset_is_seen_by_the_node_and_by_date_until_healed,
    a_rate_change_does_not_make_the_clock_jump,
    a_strobe_shows_two_times_until_it_is_healed,
    a_restart_does_not_repair_a_clock,
    a_node_that_never_reads_its_clock_is_detected,
    timers_keep_working_under_every_clock_fault,
    a_node_restarts_after_being_killed_during_startup,
    without_clocks_nothing_is_traced,
];

pub const HOUR_MS: i64 = 3_600_000;
pub const HOUR_NS: i128 = 3_600_000_000_000;

/// Tolerance: far more than a request takes on a busy machine, and far less than the tested offsets.
const NEAR_NS: i128 = 1_000_000_000;

/// Starts nodes with adjustable clocks.
async fn start_with_clocks(dir: &Path, nodes: usize) -> Cluster {
    start_with(dir, nodes, ClockScope::Wall).await
}

async fn start_with(dir: &Path, nodes: usize, scope: ClockScope) -> Cluster {
    let mut spec = spec(dir, nodes, system("serve", "timeout_ms = 10000"));
    spec.clocks = Some(scope);
    let cluster = Cluster::new(spec).unwrap();
    for node in cluster.nodes() {
        cluster.start(node).await.unwrap();
    }
    cluster
}

fn real_ns() -> i128 {
    SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_nanos() as i128
}

/// Lower and upper bound of a node's clock offset, according to the node itself.
async fn offset_bounds(cluster: &Cluster, node: &str) -> (i128, i128) {
    let before = real_ns();
    let reported = get(cluster, node, "/time").await.unwrap();
    let after = real_ns();
    let shown: i128 = reported.split_once(' ').unwrap().0.parse().unwrap();
    (shown - after, shown - before)
}

pub async fn assert_offset(cluster: &Cluster, node: &str, expected_ns: i128) {
    let (least, most) = offset_bounds(cluster, node).await;
    let holds = least - NEAR_NS < expected_ns && expected_ns < most + NEAR_NS;
    assert!(holds, "{node} is off by {least} to {most} ns, not {expected_ns}");
}

fn clock(cluster: &Cluster) -> &dyn cluster::NodeClock {
    cluster.clock("n1").unwrap()
}

fn an_offset_is_seen_by_the_node_and_by_date_until_healed() {
    run(async |dir| {
        let cluster = start_with_clocks(dir, 2).await;
        assert_offset(&cluster, "n1", 0).await;
        for (ms, expected) in [(HOUR_MS, HOUR_NS), (-HOUR_MS, -HOUR_NS)] {
            clock(&cluster).set(ClockEffect::Offset { ms }).unwrap();
            assert_offset(&cluster, "n1", expected).await;
            assert_offset(&cluster, "n2", 0).await;
            let reading = clock(&cluster).measure().await.unwrap();
            assert!(reading.as_expected() && reading.node_read_clock, "{reading:?}");
            assert_eq!(i128::from(reading.expected_ns), expected);
        }
        assert_eq!(clock(&cluster).heal().unwrap(), 0, "it was no strobe");
        assert_offset(&cluster, "n1", 0).await;
        let reading = clock(&cluster).measure().await.unwrap();
        assert!(reading.as_expected() && reading.expected_ns == 0, "{reading:?}");
        cluster.stop_all().await;
    });
}

fn a_rate_change_does_not_make_the_clock_jump() {
    run(async |dir| {
        let cluster = start_with_clocks(dir, 1).await;
        let clock = clock(&cluster);
        clock.set(ClockEffect::Offset { ms: -HOUR_MS }).unwrap();
        // Checks that the node and a newly started probe both agree with the expected offset.
        let agrees = async || {
            let before = offset_bounds(&cluster, "n1").await;
            let reading = clock.measure().await.unwrap();
            let after = offset_bounds(&cluster, "n1").await;
            let reported = i128::from(reading.expected_ns);
            let (least, most) = (before.0.min(after.0), before.1.max(after.1));
            assert!(
                least - 1_000_000 < reported && reported < most + 1_000_000,
                "{reported} {least} {most}"
            );
            assert!(reading.as_expected(), "{reading:?}");
            reported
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
            assert_eq!(agrees().await, stays, "the offset no longer drifts");
        }
        clock.heal().unwrap();
        assert_offset(&cluster, "n1", 0).await;
        assert!(clock.measure().await.unwrap().as_expected());
        cluster.stop_all().await;
    });
}

fn a_strobe_shows_two_times_until_it_is_healed() {
    run(async |dir| {
        let cluster = start_with_clocks(dir, 1).await;
        let clock = clock(&cluster);
        clock
            .set(ClockEffect::Strobe {
                ms: HOUR_MS,
                period_ms: 2,
            })
            .unwrap();
        let (mut ahead, mut right) = (false, false);
        while !(ahead && right) {
            let (least, most) = offset_bounds(&cluster, "n1").await;
            ahead |= least > NEAR_NS;
            right |= most < NEAR_NS;
        }
        assert!(clock.measure().await.unwrap().node_read_clock);
        assert!(clock.heal().unwrap() > 0);
        assert_offset(&cluster, "n1", 0).await;
        cluster.stop_all().await;
    });
}

fn a_restart_does_not_repair_a_clock() {
    run(async |dir| {
        let cluster = start_with_clocks(dir, 1).await;
        clock(&cluster).set(ClockEffect::Offset { ms: HOUR_MS }).unwrap();
        cluster.kill("n1").await.unwrap();
        cluster.start("n1").await.unwrap();
        assert_offset(&cluster, "n1", HOUR_NS).await;
        cluster.stop_all().await;
    });
}

fn a_node_that_never_reads_its_clock_is_detected() {
    run(async |dir| {
        let cluster = start_with_clocks(dir, 1).await;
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

fn timers_keep_working_under_every_clock_fault() {
    run(async |dir| {
        let cluster = start_with_clocks(dir, 1).await;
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
                let reported = get(&cluster, "n1", "/time").await.unwrap();
                reported.split_once(' ').unwrap().1.parse().unwrap()
            };
            let before = monotonic().await;
            let waited: u128 = get(&cluster, "n1", "/tokio").await.unwrap().parse().unwrap();
            assert!(waited >= 50_000_000, "{fault:?} {waited}");
            let gone = monotonic().await - before;
            assert!(
                (waited..60_000_000_000).contains(&gone),
                "the monotonic clock goes on: {fault:?} {gone}"
            );
        }
        cluster.stop_all().await;
    });
}

fn a_node_restarts_after_being_killed_during_startup() {
    run(async |dir| {
        let cluster = start_with_clocks(dir, 1).await;
        clock(&cluster)
            .set(ClockEffect::Rate { per_mille: 2_000 })
            .unwrap();
        cluster.stop_all().await;
        let mut in_the_middle = 0;
        for _ in 0..20 {
            // Kill the node during its start, when it may be half traced.
            let (started, ()) = tokio::join!(cluster.start("n1"), async {
                while cluster.state("n1") == NodeState::Down {
                    tokio::task::yield_now().await;
                }
                cluster.stop_all().await;
            });
            // On a busy machine, the node occasionally becomes ready before it is killed.
            in_the_middle += usize::from(started.is_err());
            cluster.start("n1").await.unwrap();
            let (least, _) = offset_bounds(&cluster, "n1").await;
            assert!(least > 0, "it is the same clock");
            cluster.kill("n1").await.unwrap();
        }
        assert!(in_the_middle > 5, "{in_the_middle} starts of 20 were cut short");
    });
}

fn without_clocks_nothing_is_traced() {
    run(async |dir| {
        let cluster = serving(dir, 1);
        assert!(cluster.clock("n1").is_err());
        cluster.start("n1").await.unwrap();
        let reported = get(&cluster, "n1", "/surroundings").await.unwrap();
        assert!(!reported.contains("HARNESS_CLOCK"), "{reported}");
        std::fs::write(dir.join("nodes/n1/script"), "grep TracerPid /proc/self/status").unwrap();
        assert_eq!(get(&cluster, "n1", "/sh").await.unwrap(), "TracerPid:\t0\n");
        cluster.stop_all().await;
    });
}

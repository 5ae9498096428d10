//! The programs of a node whose vDSO is redirected: all see its clock, and none is disturbed by the tracer.

use super::{HOUR_MS, HOUR_NS, assert_offset, clock, real_ns, start_with};
use crate::processes::{get, is_silent, run};
use crate::suite::tests;
use cluster::{ClockScope, Cluster};
use history::fault::ClockEffect;
use std::path::Path;
use std::process::Command;

tests![
    a_static_program_reads_and_waits_by_the_clock_of_its_node,
    the_monotonic_clock_changes_its_rate_and_never_goes_back,
    pauses_signals_and_exit_statuses_are_unchanged,
];

/// Runs a shell script in n1, in the directory `dir/nodes/n1`.
async fn sh(cluster: &Cluster, dir: &Path, script: &str) -> String {
    std::fs::write(dir.join("nodes/n1/script"), script).unwrap();
    get(cluster, "n1", "/sh").await.unwrap().trim().to_owned()
}

fn a_static_program_reads_and_waits_by_the_clock_of_its_node() {
    run(async |dir| {
        let cluster = start_with(dir, 1, ClockScope::WallAndMonotonic).await;
        let source = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/world/clocks/times.c");
        let mut compiler = Command::new("cc");
        compiler
            .args(["-static", "-pthread", source, "-o"])
            .arg(dir.join("nodes/n1/times"));
        assert!(compiler.status().unwrap().success());
        // The second program cannot open the clock's page, so it loses its vDSO.
        let scripts = [
            "env -i ./times",
            "unshare -m sh -c 'mount -t tmpfs none /dev/shm && ./times'",
        ];
        for (hours, per_mille) in [(1, 1000), (-1, 1000), (1, 4000), (-1, 250)] {
            clock(&cluster)
                .set(ClockEffect::Offset { ms: hours * HOUR_MS })
                .unwrap();
            clock(&cluster)
                .set(history::fault::ClockEffect::MonotonicRate { per_mille })
                .unwrap();
            for script in scripts {
                let output = sh(&cluster, dir, script).await;
                let seconds: i128 = output
                    .parse()
                    .unwrap_or_else(|_| panic!("{script}, {per_mille}: {output}"));
                let error_ns = seconds * 1_000_000_000 - real_ns() - i128::from(hours) * HOUR_NS;
                assert!(error_ns.abs() < HOUR_NS / 2, "{script}: {error_ns}");
            }
        }
        cluster.stop_all().await;
    });
}

fn the_monotonic_clock_changes_its_rate_and_never_goes_back() {
    run(async |dir| {
        let cluster = start_with(dir, 1, ClockScope::WallAndMonotonic).await;
        let monotonic_ns = async || -> u128 {
            let reported = get(&cluster, "n1", "/time").await.unwrap();
            reported.split_once(' ').unwrap().1.parse().unwrap()
        };
        let mut last_ns = monotonic_ns().await;
        for per_mille in [4000, 250, 4000, 1000, 250] {
            clock(&cluster)
                .set(history::fault::ClockEffect::MonotonicRate { per_mille })
                .unwrap();
            // The node's two readings enclose the inner interval, and lie within the outer interval.
            let outer = std::time::Instant::now();
            let first_ns = monotonic_ns().await;
            let inner = std::time::Instant::now();
            tokio::time::sleep(std::time::Duration::from_millis(50)).await;
            let inner = inner.elapsed();
            let second_ns = monotonic_ns().await;
            let [least, most] =
                [inner, outer.elapsed()].map(|time| time.as_nanos() * u128::from(per_mille) / 1000);
            assert!(
                last_ns <= first_ns && (least..=most).contains(&(second_ns - first_ns)),
                "{per_mille}"
            );
            last_ns = second_ns;
            clock(&cluster).heal().unwrap();
        }
        assert_offset(&cluster, "n1", 0).await;
        cluster.stop_all().await;
    });
}

fn pauses_signals_and_exit_statuses_are_unchanged() {
    run(async |dir| {
        let cluster = start_with(dir, 1, ClockScope::Wall).await;
        assert!(
            clock(&cluster)
                .set(history::fault::ClockEffect::MonotonicRate { per_mille: 2000 })
                .is_err()
        );
        clock(&cluster).set(ClockEffect::Offset { ms: HOUR_MS }).unwrap();
        // Signal 40 is a real-time signal.
        let script = "for end in 'exit 7' 'kill -TERM $$' 'kill -40 $$'; do sh -c \"$end\"; echo $?; done";
        assert_eq!(sh(&cluster, dir, script).await, "7\n143\n168");
        // Pauses now hit processes in the middle of fork and exec.
        sh(&cluster, dir, "while date; do :; done >/dev/null 2>&1 &").await;
        for _ in 0..20 {
            cluster.pause("n1").await.unwrap();
            cluster.resume("n1").await.unwrap();
            assert_offset(&cluster, "n1", HOUR_NS).await;
        }
        cluster.pause("n1").await.unwrap();
        assert!(is_silent(&cluster, "n1", "/time").await);
        cluster.kill("n1").await.unwrap();
        let mut exits = cluster.exits();
        cluster.start("n1").await.unwrap();
        std::fs::write(dir.join("nodes/n1/script"), "kill -USR1 $PPID").unwrap();
        let _ = get(&cluster, "n1", "/sh").await;
        let exit = format!("{:?}", exits.recv().await.unwrap());
        assert!(exit.contains("SIGUSR1"), "{exit}");
    });
}

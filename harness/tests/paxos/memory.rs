//! A node's memory does not grow with the number of decided decrees, because they move from memory to the
//! on-disk table.
//!
//! `PAXOS_DECREES=1000000 cargo test -p harness --test paxos long_run -- --ignored --nocapture` measures a
//! node with the default settings; docs/internals/paxos.md has the figures.

use crate::nodes::{Cluster, Connection, Node, proposal};
use std::time::Instant;

const THREADS: u64 = 4;
/// Number of concurrent requests per thread.
const CONNECTIONS: u64 = 64;

/// Decides `count` new decrees, numbered from `from`.
fn decide(cluster: &Cluster, from: u64, count: u64) {
    std::thread::scope(|scope| {
        for thread in 0..THREADS {
            scope.spawn(move || {
                let mut connections: Vec<Connection> =
                    (0..CONNECTIONS).map(|_| cluster.connect(0).unwrap()).collect();
                let mut numbers = (from + thread..from + count).step_by(THREADS as usize).peekable();
                while numbers.peek().is_some() {
                    let batch: Vec<u64> = numbers.by_ref().take(connections.len()).collect();
                    for (number, connection) in batch.iter().zip(&mut connections) {
                        connection
                            .write(&proposal(&name(*number), &(*number).into()))
                            .unwrap();
                    }
                    for (number, connection) in batch.iter().zip(&mut connections) {
                        let mut response = connection.response().unwrap();
                        // The disk may have been busy for longer than the request timeout.
                        while response.status == 503 {
                            response = connection.propose(&name(*number), *number).unwrap();
                        }
                        assert_eq!(response.value(), Some(*number));
                    }
                }
            });
        }
    });
}

fn name(number: u64) -> String {
    format!("d{number}")
}

/// The current and the peak resident memory of a node, in KiB.
fn memory(node: &Node) -> (u64, u64) {
    let text = std::fs::read_to_string(format!("/proc/{}/status", node.pid())).unwrap();
    let field = |name: &str| {
        let line = text.lines().find_map(|line| line.strip_prefix(name));
        let number = line.and_then(|line| line.split_whitespace().next()?.parse().ok());
        number.unwrap_or_else(|| panic!("no {name} in {text}"))
    };
    (field("VmRSS:"), field("VmHWM:"))
}

/// A node's memory growth from 20,000 to 60,000 decrees, in KiB, and the number of decrees in its memory at
/// the end.
fn growth(checkpoint_bytes: u64) -> (u64, f64) {
    let cluster = Cluster::of(1, &["--checkpoint-bytes", &checkpoint_bytes.to_string()]);
    let mut nodes = cluster.start_all();
    decide(&cluster, 0, 20_000);
    let (before, _) = memory(&nodes[0]);
    decide(&cluster, 20_000, 40_000);
    let (after, _) = memory(&nodes[0]);
    let in_memory = cluster.metric(0, "paxos_decrees_in_memory");
    println!(
        "checkpoints every {checkpoint_bytes} bytes: {before} KiB, then {after} KiB, {in_memory} in memory"
    );
    for number in (0..60_000).step_by(997) {
        assert_eq!(cluster.read(0, &name(number)).value(), Some(number));
    }
    nodes[0].stop();
    (after.saturating_sub(before), in_memory)
}

#[test]
#[ignore = "needs a long run"]
fn soak_memory_does_not_grow_with_the_number_of_decrees_and_without_checkpoints_it_would() {
    let (with, in_memory) = growth(1 << 20);
    assert!(with < 20_000, "{with} KiB");
    assert!(in_memory < 20_000.0, "{in_memory}");
    let (without, in_memory) = growth(1 << 40);
    assert!(without > 30_000, "{without} KiB: this test would not notice");
    assert_eq!(in_memory, 60_000.0);
}

#[test]
#[ignore = "needs a long run"]
fn soak_every_decree_of_a_long_run_is_readable_after_a_restart() {
    // With `--nocapture`, this is also the measurement of memory.
    let all: u64 = std::env::var("PAXOS_DECREES").map_or(10_000, |count| count.parse().unwrap());
    let cluster = Cluster::of(1, &[]);
    let mut nodes = cluster.start_all();
    let began = Instant::now();
    let say = |node: &Node, what: &str| {
        let ((resident, most), took) = (memory(node), began.elapsed().as_secs_f64());
        println!("{what:>22}: {resident:>7} KiB resident, {most:>7} KiB at most, {took:>4.0} s");
    };
    say(&nodes[0], "started");
    let mut from = 0;
    for tenth in 1..=10 {
        let to = all * tenth / 10;
        decide(&cluster, from, to - from);
        say(&nodes[0], &format!("{to} decided"));
        from = to;
    }
    nodes[0].stop();
    nodes[0] = cluster.start(0);
    say(&nodes[0], "started again");
    for number in (0..all).step_by(97) {
        assert_eq!(cluster.read(0, &name(number)).value(), Some(number));
    }
    say(&nodes[0], "every 97th read");
}

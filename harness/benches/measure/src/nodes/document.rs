//! The results of `measure nodes`, as `--format json` prints them, with the limits derived from
//! them.
//!
//! A *decree* is one consensus instance; for etcd it is a put.

use super::disk::{Disk, FileSystem};
use super::load::Stats;
use super::system::consecutive_syncs;
use super::usage::Usage;
use crate::nodes::options::{BenchOptions, BenchSystem};
use serde::Serialize;
use std::time::Duration;

/// Utilisation threshold for reporting the processors or the logs as the bottleneck.
const SATURATED: f64 = 0.9;

/// All results.
#[derive(Clone, Debug, Serialize)]
pub struct Document {
    /// Version of this format.
    pub schema: u32,
    pub harness: String,
    pub clients: u16,
    /// Duration of each measurement, without the warm-up.
    pub time_limit_s: f64,
    pub warm_up_s: f64,
    /// Number of measurements of each system and number of nodes.
    pub rounds: u16,
    pub file_system: FileSystem,
    /// The measurements, in chronological order.
    pub measurements: Vec<Measurement>,
    /// The comparisons of `--against`, one for each number of nodes.
    pub comparisons: Vec<Comparison>,
}

/// One measurement of one system with one number of nodes.
#[derive(Clone, Debug, Serialize)]
pub struct Measurement {
    pub system: String,
    /// Version of the system, if its nodes return it.
    pub version: Option<String>,
    pub node_count: u8,
    /// Number of the round, from 1.
    pub round: u16,
    /// Number of decided proposals, or acknowledged puts.
    pub decrees: usize,
    /// Duration of the measurement.
    pub time_s: f64,
    /// Throughput: `decrees / time_s`.
    pub decrees_per_s: f64,
    /// Latency of the proposals that were decided.
    pub latency_ms: Latency,
    /// Number of failed proposals.
    pub errors: u64,
    /// The first error, even if it was during the warm-up.
    pub first_error: Option<String>,
    pub log: LogFigures,
    /// Speed of the disk right afterwards, with the nodes stopped.
    pub disk: Disk,
    pub processor: ProcessorFigures,
    pub limits: Limits,
}

/// Percentiles of the latency, in milliseconds.
#[derive(Clone, Copy, Debug, Serialize)]
pub struct Latency {
    pub p50: f64,
    pub p90: f64,
    pub p99: f64,
    pub max: f64,
}

/// Activity of the nodes' logs, from their own counters.
#[derive(Clone, Copy, Debug, Serialize)]
pub struct LogFigures {
    pub syncs_per_decree: f64,
    /// Average size of a sync, if the system reports it.
    pub bytes_per_sync: Option<f64>,
    /// Average duration of a sync.
    pub sync_ms: f64,
    /// Fraction of the time that a node's log spent on writes and syncs, from 0 to 1.
    pub busy: f64,
}

/// CPU usage.
#[derive(Clone, Copy, Debug, Serialize)]
pub struct ProcessorFigures {
    /// Number of processors.
    pub count: f64,
    /// CPU time of all nodes per decree, in microseconds.
    pub nodes_us_per_decree: f64,
    /// CPU time of the clients, which run in this program, per decree, in microseconds.
    pub clients_us_per_decree: f64,
    /// Utilisation of the machine, from 0 to 1.
    pub busy: f64,
    /// The part of `busy` that neither nodes nor clients caused: the kernel and other programs.
    pub busy_others: f64,
}

/// Theoretical limits, and how close the measurement came to them.
#[derive(Clone, Copy, Debug, Serialize)]
pub struct Limits {
    /// Decrees per second that group commit allows. Every decree waits for one or two consecutive
    /// syncs. Ideally, each sync writes the records of all clients, and takes as long as on this
    /// disk with as many concurrent writers as there are nodes.
    pub sync_decrees_per_s: f64,
    /// Throughput as a fraction of `sync_decrees_per_s`.
    pub sync_ratio: f64,
    /// Decrees per second if nodes and clients had all processors to themselves, with the measured
    /// CPU time per decree.
    pub processor_decrees_per_s: f64,
    /// Throughput as a fraction of `processor_decrees_per_s`.
    pub processor_ratio: f64,
    /// The bottleneck.
    pub bound_by: Bound,
}

/// The bottleneck of a measurement.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Bound {
    /// The processors were saturated, possibly by other programs.
    Processor,
    /// The logs synced all the time.
    Sync,
    /// Neither was saturated; more clients would increase the throughput.
    Neither,
}

/// Comparison of two systems that were measured in turns.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Comparison {
    pub node_count: u8,
    pub system: String,
    pub against: String,
    /// Throughput of `system` divided by the throughput of `against`, for each round.
    pub ratios: Vec<f64>,
    pub median: f64,
}

impl Document {
    pub fn new(options: &BenchOptions, file_system: FileSystem) -> Document {
        Document {
            schema: 1,
            harness: env!("CARGO_PKG_VERSION").to_owned(),
            clients: options.clients,
            time_limit_s: options.time_limit.as_secs_f64(),
            warm_up_s: options.warm_up.as_secs_f64(),
            // A single ratio is unreliable on a machine that is never quite idle.
            rounds: options
                .rounds
                .unwrap_or(if options.against.is_some() { 3 } else { 1 }),
            file_system,
            measurements: Vec::new(),
            comparisons: Vec::new(),
        }
    }
}

/// The parameters of a measurement.
pub struct Setup {
    pub system: BenchSystem,
    pub version: Option<String>,
    pub node_count: u8,
    pub round: u16,
}

impl Measurement {
    /// Combines the results of the clients with the usage of the machine.
    pub fn new(setup: Setup, clients: u16, stats: Stats, usage: &Usage, disk: Disk) -> Measurement {
        let Setup {
            system,
            version,
            node_count,
            round,
        } = setup;
        let decrees = stats.latencies.len();
        let time_s = stats.time.as_secs_f64();
        let decrees_per_s = decrees as f64 / time_s;
        let log = LogFigures {
            syncs_per_decree: usage.log.syncs / decrees as f64,
            bytes_per_sync: usage.log.bytes.map(|bytes| bytes / usage.log.syncs.max(1.0)),
            sync_ms: usage.log.seconds / usage.log.syncs.max(1.0) * 1e3,
            busy: usage.log.seconds / f64::from(node_count) / usage.wall_s,
        };
        let used = (usage.nodes_s + usage.clients_s) / (usage.processors * usage.wall_s);
        let processor = ProcessorFigures {
            count: usage.processors.round(),
            nodes_us_per_decree: usage.nodes_s / decrees as f64 * 1e6,
            clients_us_per_decree: usage.clients_s / decrees as f64 * 1e6,
            busy: usage.machine_busy,
            busy_others: (usage.machine_busy - used).max(0.0),
        };
        let sync_limit = f64::from(clients) * disk.side_by_side_per_s / consecutive_syncs(system);
        Measurement {
            system: system.name().to_owned(),
            version,
            node_count,
            round,
            decrees,
            time_s,
            decrees_per_s,
            latency_ms: Latency::from_sorted(&stats.latencies),
            errors: stats.errors,
            first_error: stats.first_error,
            log,
            disk,
            processor,
            limits: Limits {
                sync_decrees_per_s: sync_limit,
                sync_ratio: decrees_per_s / sync_limit,
                processor_decrees_per_s: decrees_per_s / used,
                processor_ratio: used,
                bound_by: match () {
                    () if log.busy >= SATURATED => Bound::Sync,
                    () if processor.busy >= SATURATED => Bound::Processor,
                    () => Bound::Neither,
                },
            },
        }
    }
}

impl Latency {
    fn from_sorted(latencies: &[Duration]) -> Latency {
        let percentile = |part: f64| {
            let rank = (part * latencies.len() as f64).ceil() as usize;
            latencies[rank.clamp(1, latencies.len()) - 1].as_secs_f64() * 1e3
        };
        Latency {
            p50: percentile(0.5),
            p90: percentile(0.9),
            p99: percentile(0.99),
            max: percentile(1.0),
        }
    }
}

impl Comparison {
    /// Compares the measurements of the same round.
    pub fn new(all: &[Measurement], node_count: u8, system: BenchSystem, against: BenchSystem) -> Comparison {
        let rates = |name: &'static str| {
            all.iter()
                .filter(move |measured| measured.system == name && measured.node_count == node_count)
                .map(|measured| measured.decrees_per_s)
        };
        let ratios: Vec<f64> = rates(system.name())
            .zip(rates(against.name()))
            .map(|(rate, against_rate)| rate / against_rate)
            .collect();
        Comparison {
            node_count,
            system: system.name().to_owned(),
            against: against.name().to_owned(),
            median: median(&ratios),
            ratios,
        }
    }
}

/// The median. For an even number of values, it is the mean of the middle two.
fn median(numbers: &[f64]) -> f64 {
    let mut sorted = numbers.to_vec();
    sorted.sort_unstable_by(f64::total_cmp);
    let middle = sorted.len() / 2;
    match sorted.len() % 2 {
        1 => sorted[middle],
        _ => f64::midpoint(sorted[middle - 1], sorted[middle]),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::nodes::system::LogCounters;

    fn measurement(system: BenchSystem, decrees: u64, round: u16) -> Measurement {
        let stats = Stats {
            latencies: (1..=decrees).map(Duration::from_millis).collect(),
            time: Duration::from_secs(10),
            ..Stats::default()
        };
        let usage = Usage {
            wall_s: 10.0,
            log: LogCounters {
                syncs: 3000.0,
                seconds: 15.0,
                bytes: Some(6000.0),
            },
            nodes_s: 12.0,
            clients_s: 4.0,
            machine_busy: 0.95,
            processors: 2.0,
        };
        let disk = Disk {
            write_bytes: 2,
            alone_per_s: 2000.0,
            side_by_side_per_s: 1000.0,
        };
        let setup = Setup {
            system,
            version: None,
            node_count: 3,
            round,
        };
        Measurement::new(setup, 10, stats, &usage, disk)
    }

    #[test]
    fn limits_follow_from_syncs_and_cpu_time() {
        let measured = measurement(BenchSystem::Paxos, 1000, 1);
        assert_eq!(
            (measured.decrees_per_s, measured.log.syncs_per_decree),
            (100.0, 3.0)
        );
        // 10 clients, 1000 syncs per second, 2 consecutive syncs.
        assert_eq!(
            (measured.limits.sync_decrees_per_s, measured.limits.sync_ratio),
            (5000.0, 0.02)
        );
        // 16 of 20 seconds of CPU time.
        assert!(
            (measured.limits.processor_ratio - 0.8).abs() < 1e-9,
            "{measured:?}"
        );
        assert!(
            (measured.limits.processor_decrees_per_s - 125.0).abs() < 1e-9,
            "{measured:?}"
        );
        assert!(
            (measured.processor.busy_others - 0.15).abs() < 1e-9,
            "{measured:?}"
        );
        assert_eq!(
            (measured.log.busy, measured.limits.bound_by),
            (0.5, Bound::Processor)
        );
        let latency = measured.latency_ms;
        assert_eq!(
            (latency.p50, latency.p90, latency.p99, latency.max),
            (500.0, 900.0, 990.0, 1000.0)
        );
    }

    #[test]
    fn systems_are_compared_round_by_round() {
        let mut all = Vec::new();
        for (round, (paxos, etcd)) in (1..).zip([(1000, 500), (900, 300), (800, 800)]) {
            all.push(measurement(BenchSystem::Paxos, paxos, round));
            all.push(measurement(BenchSystem::Etcd, etcd, round));
        }
        let compared = Comparison::new(&all, 3, BenchSystem::Paxos, BenchSystem::Etcd);
        assert_eq!((compared.ratios, compared.median), (vec![2.0, 3.0, 1.0], 2.0));
        assert!((median(&[1.0, 2.0]) - 1.5).abs() < 1e-9);
    }
}

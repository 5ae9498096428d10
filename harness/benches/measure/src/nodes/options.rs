//! Options of `measure nodes`.

use crate::parse_duration;
use clap::{Args, ValueEnum};
use std::path::PathBuf;
use std::time::Duration;

/// Options of `measure nodes`.
#[derive(Clone, Debug, Args)]
#[command(after_help = AFTER_HELP)]
pub struct BenchOptions {
    /// System to measure
    #[arg(default_value = "paxos")]
    pub system: BenchSystem,

    /// Numbers of nodes to measure, one after another
    #[arg(
        long,
        value_name = "LIST",
        value_delimiter = ',',
        default_value = "3,5",
        value_parser = clap::value_parser!(u8).range(1..=15),
        help_heading = "Scope"
    )]
    pub node_count: Vec<u8>,

    /// System to compare with, under the same load in alternating rounds
    #[arg(long, value_name = "SYSTEM", help_heading = "Scope")]
    pub against: Option<BenchSystem>,

    /// Number of rounds per system [default: 1, with --against 3]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=1000), help_heading = "Scope")]
    pub rounds: Option<u16>,

    /// Total number of concurrent clients; each waits for the response before its next request
    #[arg(
        long,
        value_name = "N",
        default_value_t = 64,
        value_parser = clap::value_parser!(u16).range(1..=1000),
        help_heading = "Load"
    )]
    pub clients: u16,

    /// Length of the measurement: 10, 90s, 500ms
    #[arg(long, value_name = "DUR", default_value = "10", value_parser = parse_duration, help_heading = "Load")]
    pub time_limit: Duration,

    /// Length of the load before the measurement
    #[arg(long, value_name = "DUR", default_value = "2", value_parser = parse_duration, help_heading = "Load")]
    pub warm_up: Duration,

    /// Directory for the nodes' data; it selects the disk to measure
    #[arg(long, value_name = "DIR", default_value = "store", help_heading = "Output")]
    pub store: PathBuf,

    /// Output format
    #[arg(long, default_value = "human", value_name = "KIND", help_heading = "Output")]
    pub format: BenchFormat,
}

/// The values of `--format`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum BenchFormat {
    /// Tables
    Human,
    /// JSON document
    Json,
}

const AFTER_HELP: &str = "\
Nodes are real processes on loopback that sync to disk, without faults. How to read the results:
harness docs paxos.

Exit codes: 0 success, 254 invalid arguments, 255 failed measurement, 130 and 143 stopped.";

/// Systems that `measure nodes` can measure.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum BenchSystem {
    /// Built-in Paxos
    Paxos,
    /// etcd, from the PATH
    Etcd,
}

impl BenchSystem {
    pub fn name(self) -> &'static str {
        match self {
            BenchSystem::Paxos => "paxos",
            BenchSystem::Etcd => "etcd",
        }
    }
}

//! Options of `harness paxos-node`, which only `harness test` starts.

use super::values::parse_peer;
use crate::plan::config::parse_bug;
use clap::Args;
use std::net::SocketAddr;
use std::path::PathBuf;
use tracing_subscriber::filter::LevelFilter;

/// Options of `harness paxos-node`.
#[derive(Clone, Debug, Args)]
pub struct PaxosNodeOptions {
    /// Name of the node
    #[arg(long)]
    pub id: String,
    /// Address for clients
    #[arg(long)]
    pub listen: SocketAddr,
    /// Directory of the log and the table
    #[arg(long)]
    pub data: PathBuf,
    /// Names and addresses of all nodes, including this one: n1=10.0.0.1:7001,...
    #[arg(long, value_delimiter = ',', value_parser = parse_peer)]
    pub peers: Vec<(String, SocketAddr)>,
    /// Log level on stderr: error, warn, info
    #[arg(long, value_name = "LEVEL", default_value = "info")]
    pub log: LevelFilter,
    /// Log size in bytes that triggers a checkpoint
    #[arg(long, value_name = "BYTES", default_value_t = 8 << 20, value_parser = clap::value_parser!(u64).range(4096..=1 << 40))]
    pub checkpoint_bytes: u64,
    /// Version to emulate; version 2 has a different log format
    #[arg(long, value_name = "N", default_value_t = 1, value_parser = clap::value_parser!(u8).range(1..=2))]
    pub release: u8,
    /// Bug to plant
    #[arg(long, value_parser = parse_bug)]
    pub bug: Option<paxos::Bug>,
}

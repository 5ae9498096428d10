//! A replicated key-value service on `openraft`, as an example of a system under test.
//!
//! This file starts a node. The library needs three parts from its user: [`log_store`],
//! [`state_machine`] and [`network`]. Clients use [`api`], operators also use [`operator`], and
//! `../openraft.toml` describes both to the harness.

mod api;
mod disk;
mod log_store;
mod network;
mod operator;
mod state_machine;

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;

use anyhow::{Context, bail};
use clap::{ArgAction, Parser};
use openraft::{BasicNode, Config, SnapshotPolicy};
use tokio::runtime::Builder;
use tracing_subscriber::filter::LevelFilter;

use crate::log_store::LogStore;
use crate::network::Network;
use crate::state_machine::{Command, StateMachine};

openraft::declare_raft_types!(
    /// Log entries carry a [`Command`], whose result is true if its condition held.
    Types: D = Command, R = bool
);

type Raft = openraft::Raft<Types, StateMachine>;

/// Run one node of a replicated key-value service
#[derive(Parser)]
#[command(version)]
#[cfg_attr(feature = "v0-10-2", command(version = "0.10.2"))]
struct Options {
    /// ID of this node; a node that lost its data needs a new ID
    #[arg(long)]
    id: u64,
    /// Address for clients and other nodes
    #[arg(long)]
    listen: SocketAddr,
    /// Existing directory for the log and the snapshot
    #[arg(long)]
    data: PathBuf,
    /// Initial members of the cluster; use the same list on every node
    #[arg(long, value_name = "ID=ADDRESS", value_delimiter = ',', value_parser = parse_peer, required = true)]
    peers: Vec<(u64, BasicNode)>,
    /// Wait to be added to an existing cluster instead of forming one
    #[arg(long)]
    join: bool,
    /// Longest election timeout, above 450; also the duration of the leader's lease
    #[arg(long, default_value_t = 750)]
    election_timeout_max_ms: u64,
    /// Number of log entries between snapshots
    #[arg(long, default_value_t = 5000)]
    snapshot_entries: u64,
    /// Maximum number of log entries in one message
    #[arg(long, default_value_t = 300)]
    message_entries: u64,
    /// Ask for pre-votes before an election
    #[arg(long, action = ArgAction::Set, default_value_t = false)]
    pre_vote: bool,
    /// Pause the messages of a leader that has lost its quorum
    #[arg(long, action = ArgAction::Set, default_value_t = false)]
    check_quorum: bool,
    /// Let a restarted leader try to lead again at once
    #[arg(long, action = ArgAction::Set, default_value_t = true)]
    leader_restore: bool,
    /// Run all tasks on one thread, in a repeatable order
    #[arg(long, action = ArgAction::Set, default_value_t = false)]
    single_thread: bool,
    /// Minimum level of the library's log messages
    #[arg(long, default_value = "warn")]
    log_level: LevelFilter,
}

fn parse_peer(text: &str) -> anyhow::Result<(u64, BasicNode)> {
    let (id, address) = text.split_once('=').context("expected ID=ADDRESS")?;
    Ok((id.parse()?, BasicNode::new(address)))
}

fn raft_config(options: &Options) -> Config {
    Config {
        heartbeat_interval: 150,
        election_timeout_min: 450,
        election_timeout_max: options.election_timeout_max_ms,
        install_snapshot_timeout: 2000,
        snapshot_policy: SnapshotPolicy::LogsSinceLast(options.snapshot_entries),
        max_in_snapshot_log_to_keep: options.snapshot_entries / 5,
        max_payload_entries: options.message_entries,
        enable_pre_vote: Some(options.pre_vote),
        quorum_loss_probe_interval: options
            .check_quorum
            .then_some(2 * options.election_timeout_max_ms),
        enable_leader_restore: Some(options.leader_restore),
        ..Config::default()
    }
}

fn main() -> anyhow::Result<()> {
    let options = Options::parse();
    tracing_subscriber::fmt()
        .with_ansi(false)
        .with_max_level(options.log_level)
        .init();

    // A panic ends only its own task, so exit the process to let the harness notice the crash.
    let print_panic = std::panic::take_hook();
    std::panic::set_hook(Box::new(move |panic| {
        print_panic(panic);
        std::process::exit(101);
    }));

    let mut runtime = if options.single_thread {
        Builder::new_current_thread()
    } else {
        Builder::new_multi_thread()
    };
    runtime.enable_all().build()?.block_on(serve(options))
}

async fn serve(options: Options) -> anyhow::Result<()> {
    let log = LogStore::open(&options.data).context("cannot recover the log")?;
    let machine = StateMachine::open(&options.data).context("cannot read the snapshot")?;
    let network = Network::new()?;
    let config = Arc::new(raft_config(&options).validate()?);
    let raft = Raft::new(options.id, config, network.clone(), log, machine.clone()).await?;
    if !options.join && !raft.is_initialized().await? {
        raft.initialize(BTreeMap::from_iter(options.peers)).await?;
    }

    let routes = api::routes(raft.clone(), machine, network)
        .merge(operator::routes(raft.clone()))
        .merge(network::routes(options.id, raft.clone()));
    let listener = tokio::net::TcpListener::bind(options.listen).await?;
    // The library stops at the first disk error. Exit, because only a restart can determine what the disk
    // holds.
    let wait = raft.wait(None);
    tokio::select! {
        result = axum::serve(listener, routes) => Ok(result?),
        _ = wait.metrics(|metrics| metrics.running_state.is_err(), "a fatal error") => {
            bail!("Raft has stopped after a fatal error")
        }
    }
}

//! A replicated key-value service on OmniPaxos, as an example of a system to test with harness.
//!
//! `api` turns HTTP requests into events for `replica`, which drives the library. The library keeps
//! its log in `storage` and reaches other nodes through `links`. Decided commands change `store`.

mod api;
mod links;
mod replica;
mod storage;
mod store;

use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::atomic::Ordering;
use std::sync::mpsc;

use anyhow::{Context, Result};
use clap::Parser;
use omnipaxos::util::NodeId;
use tokio::net::TcpListener;

use crate::links::Links;
use crate::replica::Replica;
use crate::storage::FileStorage;

/// A replicated key-value service on OmniPaxos
#[derive(Parser)]
#[command(version)]
struct Options {
    /// Position of this node in --peers, starting at 1
    #[arg(long)]
    id: NodeId,
    /// Address for clients
    #[arg(long)]
    listen: SocketAddr,
    /// Peer addresses of all nodes, including this node
    #[arg(long, required = true, value_delimiter = ',')]
    peers: Vec<SocketAddr>,
    /// Existing directory for the log
    #[arg(long)]
    data: PathBuf,
    /// Send snapshots instead of log entries to nodes that are behind; loses data in OmniPaxos 0.2.4
    #[arg(long, action = clap::ArgAction::Set, default_value_t = false)]
    snapshots: bool,
    /// With --snapshots, compact the log after this many decided entries; 0 is never
    #[arg(long, default_value_t = 0)]
    snapshot_entries: usize,
    /// Number of entries that a node collects before it writes them
    #[arg(long, default_value_t = 1)]
    batch_size: usize,
    /// Number of nodes that must accept an entry; 0 is a majority
    #[arg(long, default_value_t = 0)]
    write_quorum: usize,
}

fn main() -> Result<()> {
    let options = Options::parse();
    store::USE_SNAPSHOTS.store(options.snapshots, Ordering::Relaxed);
    let storage = FileStorage::open(&options.data)
        .with_context(|| format!("cannot open the log in {}", options.data.display()))?;

    let (events, inbox) = mpsc::channel();
    let links = Links::start(options.id, &options.peers, &events)?;
    let replica = Replica::new(&options, storage, links)?;
    let runtime = tokio::runtime::Runtime::new()?;
    let clients = runtime
        .block_on(TcpListener::bind(options.listen))
        .with_context(|| format!("cannot listen on {}", options.listen))?;
    runtime.spawn(axum::serve(clients, api::router(events)).into_future());

    // The library panics if the disk fails. On the main thread, that ends the process.
    replica.run(&inbox)
}

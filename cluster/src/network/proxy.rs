//! The proxies: one thread that accepts the connections of hosts, opens its own to the hosts that
//! they mean, and passes the data through the rules of its link.
//!
//! A directed link is one direction of all connections between two hosts, whichever of them
//! connected. The hosts' kernels speak TCP with the harness, not with each other, so the harness
//! simulates what is between: SYN, data, FIN and reset travel along links as *chunks*, each written
//! as the TCP segment that could have carried it ([`segment`]), and the rules treat these as
//! packets. Chunks that a cut drops are retransmitted until they arrive, as by a kernel ([`flow`]).
//!
//! On a link without rules, data goes from socket to socket, in chunks of at most 64 KiB.
//!
//! Limits: [`flow::WINDOW_BYTES`] per direction of a connection, [`BUFFERED_BYTES_MAX`] for all
//! together, and [`CONNECTIONS_MAX`] connections.
//!
//! Read next: [`loopback`] for addresses, [`listeners`] for the listening sockets, [`connection`]
//! for the connected ones, [`event_loop`] for the thread.

mod chunks;
mod connection;
mod event_loop;
mod flow;
mod listeners;
pub mod loopback;
mod outbox;
mod segment;
mod sockets;
mod transport;

pub use transport::{INFO, ProxyTransport};

use super::counters::Counters;
use super::pipeline::Pipeline;
use super::worker::Worker;
use crate::error::{Error, failure};
use connection::Connection;
use listeners::ProxyListener;
use loopback::Block;
use mio::{Events, Poll, Token, Waker};
use nix::sys::resource::{Resource, getrlimit, setrlimit};
use outbox::Outbox;
use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;
use std::time::Instant;

/// Largest number of connections. The limit on open files may allow fewer.
pub const CONNECTIONS_MAX: usize = 4096;

/// Number of bytes, buffered for all connections together, at which the proxies stop reading.
pub const BUFFERED_BYTES_MAX: u64 = 64 << 20;

/// Largest chunk on a link without rules.
const CHUNK_BYTES_MAX: usize = 64 << 10;

/// Number of open files to reserve for everything but the proxies.
const OTHER_FILES: u64 = 256;

/// Starts proxies for these hosts, the last of which is the client, on these ports.
///
/// # Errors
/// When an address is in use, or the kernel refuses a step.
pub fn start(
    block: Arc<Block>,
    names: &[String],
    ports: &[u16],
    counters: Arc<Counters>,
) -> Result<Worker, Error> {
    let listener_count = names.len().saturating_sub(1).pow(2) * ports.len();
    let connections_max = reserve_files(listener_count)?;
    let listeners = listeners::bind_all(&block, names, ports)?;
    let failed = |source| failure!("cannot start the proxies: {source}");
    let poll = Poll::new().map_err(failed)?;
    let waker = Waker::new(poll.registry(), Token(event_loop::COMMAND)).map_err(failed)?;
    let wake = move || {
        if let Err(why) = waker.wake() {
            tracing::error!("cannot wake the proxies: {why}");
        }
    };
    let hosts = names.len();
    Worker::start("proxies", wake, move |commands| {
        let proxies = Proxies {
            poll,
            block,
            pipeline: Pipeline::new(hosts),
            outbox: Outbox::new(counters),
            listeners,
            connections: HashMap::new(),
            by_key: HashMap::new(),
            retries: BTreeSet::new(),
            readable: BTreeSet::new(),
            accept_retries: BTreeSet::new(),
            buffered: 0,
            next_id: 0,
            connections_max,
            read_buffer: vec![0; CHUNK_BYTES_MAX],
        };
        proxies.run(&commands, Events::with_capacity(1024))
    })
    .map_err(failed)
}

/// Raises the limit on open files if this many listeners need it. Returns the number of connections
/// that it allows.
fn reserve_files(listeners: usize) -> Result<usize, Error> {
    let failed = |source: nix::Error| {
        failure!(
            "cannot change the limit on open files: {}",
            std::io::Error::from(source)
        )
    };
    let (mut soft, hard) = getrlimit(Resource::RLIMIT_NOFILE).map_err(failed)?;
    let taken = listeners as u64 + OTHER_FILES;
    // Nodes inherit the limit, so it stays as it is where it suffices.
    if soft < taken + 1024 {
        soft = hard.min(taken + 2 * CONNECTIONS_MAX as u64).max(soft);
        setrlimit(Resource::RLIMIT_NOFILE, soft, hard).map_err(failed)?;
    }
    // Each connection takes two sockets.
    match soft.saturating_sub(taken) / 2 {
        0..64 => Err(failure!(
            "the network needs {} open files, and the limit is {soft}: raise it with `ulimit -n`",
            taken + 128
        )),
        allowed => {
            Ok(usize::try_from(allowed).map_or(CONNECTIONS_MAX, |allowed| allowed.min(CONNECTIONS_MAX)))
        }
    }
}

/// Identifies a connection: the hosts and ports of the dialer and of the dialled.
type ConnectionKey = ([usize; 2], [u16; 2]);

/// State of the proxies' thread. Its methods are in [`event_loop`], [`chunks`] and [`sockets`].
struct Proxies {
    poll: Poll,
    block: Arc<Block>,
    pipeline: Pipeline,
    outbox: Outbox,
    listeners: Vec<ProxyListener>,
    connections: HashMap<u64, Connection>,
    by_key: HashMap<ConnectionKey, u64>,
    /// When to retransmit dropped chunks: the time, the connection, and the side that sent them.
    retries: BTreeSet<(Instant, u64, usize)>,
    /// Connections and sides that may have data to read.
    readable: BTreeSet<(u64, usize)>,
    /// Indexes of listeners that have to try again to accept a connection.
    accept_retries: BTreeSet<usize>,
    /// Number of bytes that are buffered for all connections.
    buffered: u64,
    next_id: u64,
    connections_max: usize,
    read_buffer: Vec<u8>,
}

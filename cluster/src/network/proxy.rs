//! The proxies: one thread that accepts connections from endpoints, connects to the intended destination,
//! and passes the data through the rules of its link.
//!
//! A directed link is one direction of all connections between two endpoints, regardless of which endpoint
//! connected. Programs have TCP connections to the harness, not to each other, so the harness simulates the
//! network in between. SYN, data, FIN and reset travel along links as *chunks*, each encoded as a synthetic
//! TCP segment ([`segment`]), which the rules treat as a packet. Chunks that a cut drops are retransmitted
//! until they arrive, as a kernel would do ([`flow`]).
//!
//! On a link without rules, data goes directly from socket to socket, in chunks of at most 64 KiB.
//!
//! Limits: [`flow::WINDOW_BYTES`] per direction of a connection, [`BUFFERED_BYTES_MAX`] for all connections
//! together, and [`CONNECTIONS_MAX`] connections.
//!
//! Read next: [`loopback`] for the real addresses, [`router`] for the addresses that programs see, [`routes`] and
//! [`entrances`] for the listening sockets, [`connection`] for the connected sockets, [`datagrams`] for UDP, [`held`] for
//! stepped rounds, [`event_loop`] for the thread.

mod chunks;
mod connection;
mod datagrams;
mod entrances;
mod event_loop;
mod flow;
mod held;
pub mod loopback;
mod outbox;
mod router;
mod routes;
mod segment;
mod sockets;
mod transport;

pub use router::Router;
pub use routes::Addressing;
pub use transport::{INFO, ProxyTransport};

use super::counters::Counters;
use super::pipeline::Pipeline;
use super::worker::Worker;
use crate::error::{Error, failure};
use connection::Connection;
use entrances::Entrances;
use held::HeldSockets;
use mio::{Events, Poll, Token, Waker};
use nix::sys::resource::{Resource, getrlimit, setrlimit};
use outbox::Outbox;
use routes::Routes;
use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;
use std::time::Instant;

/// Maximum number of connections. The limit on open files may allow fewer.
pub const CONNECTIONS_MAX: usize = 4096;

/// The proxies stop reading when this many bytes are buffered for all connections together.
pub const BUFFERED_BYTES_MAX: u64 = 64 << 20;

/// Largest chunk on a link without rules.
const CHUNK_BYTES_MAX: usize = 64 << 10;

/// Number of open files to reserve for everything but the proxies.
const OTHER_FILES: u64 = 256;

/// Starts the proxies. `ports` lists the ports of each node.
///
/// # Errors
/// When an address is in use, or a system call fails.
fn start(
    ports: &[Vec<u16>],
    addressing: Addressing,
    seed: u64,
    counters: Arc<Counters>,
) -> Result<(Worker, Arc<Routes>), Error> {
    let distinct_ports = BTreeSet::from_iter(ports.concat()).len();
    let connections_max = reserve_files(
        ports.len()
            * if addressing == Addressing::Real {
                ports.len() * distinct_ports
            } else {
                ports.concat().len()
            },
    )?;
    let failed = |source| failure!("cannot start the proxies: {source}");
    let poll = Poll::new().map_err(failed)?;
    let waker = Waker::new(poll.registry(), Token(event_loop::COMMAND)).map_err(failed)?;
    let wake = move || {
        if let Err(why) = waker.wake() {
            tracing::error!("cannot wake the proxies: {why}");
        }
    };
    let entrances = Entrances::new(poll.registry().try_clone().map_err(failed)?);
    let routes = Arc::new(Routes::new(ports, addressing, seed, entrances)?);
    let (endpoints, shared) = (ports.len() + 1, Arc::clone(&routes));
    Worker::start("proxies", wake, move |commands| {
        let proxies = Proxies {
            poll,
            routes,
            pipeline: Pipeline::new(endpoints),
            outbox: Outbox::new(counters),
            held: None,
            busy_entrances: BTreeSet::new(),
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
    .map(|worker| (worker, shared))
    .map_err(failed)
}

/// Raises the limit on open files if necessary for this many listeners. Returns the number of connections
/// that the limit allows.
fn reserve_files(listeners: usize) -> Result<usize, Error> {
    let failed = |source: nix::Error| {
        failure!(
            "cannot change the limit on open files: {}",
            std::io::Error::from(source)
        )
    };
    let (mut soft, hard) = getrlimit(Resource::RLIMIT_NOFILE).map_err(failed)?;
    let taken = listeners as u64 + OTHER_FILES;
    // Nodes inherit the limit, so leave it unchanged if it suffices.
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

/// Identifies a connection by the endpoints and ports of the dialer and the dialled side.
type ConnectionKey = ([usize; 2], [u16; 2]);

/// State of the proxies' thread. Its methods are in [`event_loop`], [`chunks`] and [`sockets`].
struct Proxies {
    poll: Poll,
    routes: Arc<Routes>,
    pipeline: Pipeline,
    outbox: Outbox,
    /// Replaces the connections between nodes during stepped rounds.
    held: Option<HeldSockets>,
    connections: HashMap<u64, Connection>,
    by_key: HashMap<ConnectionKey, u64>,
    /// When to retransmit dropped chunks: the time, the connection, and the side that sent them.
    retries: BTreeSet<(Instant, u64, usize)>,
    /// Connections and sides that may have data to read.
    readable: BTreeSet<(u64, usize)>,
    /// The entrances that must retry a failed `accept`.
    accept_retries: BTreeSet<Token>,
    /// The entrances with further datagrams.
    busy_entrances: BTreeSet<Token>,
    /// Number of bytes that are buffered for all connections.
    buffered: u64,
    next_id: u64,
    connections_max: usize,
    read_buffer: Vec<u8>,
}

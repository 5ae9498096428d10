//! A node: one [`crate::instance`] per decree, driven by clients, peers and timers.
//!
//! The protocol is in the pure core. This module adds durability, timers and deadlines: state is durable
//! before anything that depends on it leaves the node, and every client gets a response in time. A single
//! task drives all decrees, so there are no locks. That task never blocks on a disk, a peer or a client.
//!
//! Read next: `driver` for that task, `catch_up` for how a node learns decisions that it missed.

mod catch_up;
mod driver;
pub mod peers;
mod timers;

use crate::Error;
use crate::ballot::NodeId;
use crate::bug::Bug;
use crate::config::Config;
use crate::instance::{Outcome, Request};
use crate::metrics::{LogMetrics, Metrics, RequestLabels};
use crate::node::peers::Peers;
use crate::node::peers::frame::{Dialect, Frame};
use crate::storage::Storage;
use crate::storage::record::Format;
use driver::Driver;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;
use tokio::net::TcpListener;
use tokio::sync::{Semaphore, mpsc, oneshot};
use tokio::task::JoinHandle;

/// The options of a node.
#[derive(Clone, Debug)]
pub struct NodeOptions {
    /// ID of this node, one of `peers`.
    pub id: String,
    /// Address for clients.
    pub listen: SocketAddr,
    /// The ID and peer address of every node, including this node.
    pub peers: Vec<(String, SocketAddr)>,
    /// Directory of the log and the table.
    pub data: PathBuf,
    /// Planted bug, if any.
    pub bug: Option<Bug>,
    /// Time until a client gets the outcome `unknown` or `failed`. Default: 600 ms.
    pub request_timeout: Duration,
    /// Time until an attempt resends its requests. Default: 50 ms.
    pub resend_after: Duration,
    /// How many times an attempt resends before a new attempt with a higher ballot replaces it. Default: 20.
    pub resends_max: u32,
    /// Format of the log records that the node writes. Default: the first format.
    pub format: Format,
    /// The log size that triggers a checkpoint, which moves the log's states to the table. Default: 8 MiB.
    pub checkpoint_bytes: usize,
    /// Size of the table's cache. Default: 16 MiB.
    pub cache_bytes: usize,
}

impl NodeOptions {
    /// Creates options with default times and sizes.
    pub fn new(
        id: String,
        listen: SocketAddr,
        peers: Vec<(String, SocketAddr)>,
        data: PathBuf,
    ) -> NodeOptions {
        NodeOptions {
            id,
            listen,
            peers,
            data,
            bug: None,
            request_timeout: Duration::from_millis(600),
            resend_after: Duration::from_millis(50),
            resends_max: 20,
            format: Format::default(),
            checkpoint_bytes: 8 << 20,
            cache_bytes: 16 << 20,
        }
    }
}

/// The maximum number of requests in progress. Additional requests are rejected immediately.
const REQUESTS_MAX: usize = 4096;
/// The capacity of the driver's event queue. Senders wait when it is full.
const EVENTS_MAX: usize = 4096;

/// An event for the driver.
#[derive(Debug)]
pub enum Event {
    /// A client request.
    Client {
        /// The name of the decree.
        decree: Arc<str>,
        /// The request.
        request: Request,
        /// The channel for the outcome.
        reply: oneshot::Sender<Outcome>,
    },
    /// A frame from another node.
    Peer(NodeId, Frame),
    /// Respond to all waiting clients, sync the log and stop. The channel reports completion.
    Stop(oneshot::Sender<()>),
}

/// A handle to a running node, for its HTTP server.
#[derive(Clone, Debug)]
pub struct NodeHandle {
    /// The ID of the node.
    pub id: NodeId,
    events: mpsc::Sender<Event>,
    permits: Arc<Semaphore>,
    /// The metrics of the node.
    pub metrics: Arc<Metrics>,
}

/// The rejection of a request. The request has no effect.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Rejected {
    /// Too many requests are in progress.
    #[error("too many requests: {REQUESTS_MAX} are in progress")]
    Busy,
    /// The node is stopping.
    #[error("the node is stopping")]
    Stopping,
}

impl NodeHandle {
    /// Executes a client request. Returns within [`NodeOptions::request_timeout`].
    ///
    /// # Errors
    /// [`Rejected`] if the request was not started.
    pub async fn execute(&self, decree: &str, request: Request) -> Result<Outcome, Rejected> {
        let _permit = self.permits.try_acquire().map_err(|_| Rejected::Busy)?;
        let f = match request {
            Request::Propose(_) => "propose",
            Request::Read => "read",
        };
        let (reply, response) = oneshot::channel();
        let event = Event::Client {
            decree: decree.into(),
            request,
            reply,
        };
        self.events.send(event).await.map_err(|_| Rejected::Stopping)?;
        let waiting = WaitingGuard::new(&self.metrics);
        // The driver responds to every request, even during shutdown. If the driver has panicked, the outcome
        // is unknown.
        let outcome = response.await.unwrap_or(Outcome::Unknown);
        drop(waiting);
        let answer = match outcome {
            Outcome::Decided(_) => "decided",
            Outcome::Undecided => "undecided",
            Outcome::Failed => "failed",
            Outcome::Unknown => "unknown",
        };
        self.metrics
            .requests
            .get_or_create(&RequestLabels { f, answer })
            .inc();
        Ok(outcome)
    }

    /// Stops the node after it has responded to all waiting clients and synced its log.
    pub async fn stop(&self) {
        let (done, stopped) = oneshot::channel();
        if self.events.send(Event::Stop(done)).await.is_ok() {
            // An error means that the driver has already exited.
            let _ = stopped.await;
        }
    }
}

/// Counts a request as waiting until dropped, which also happens when its client disconnects.
struct WaitingGuard<'a>(&'a Metrics);

impl<'a> WaitingGuard<'a> {
    fn new(metrics: &'a Metrics) -> WaitingGuard<'a> {
        metrics.waiting.inc();
        WaitingGuard(metrics)
    }
}

impl Drop for WaitingGuard<'_> {
    fn drop(&mut self) {
        self.0.waiting.dec();
    }
}

/// Recovers a node from its data directory and starts its tasks, which serve peers at `listener`.
///
/// Must be called inside a Tokio runtime.
///
/// # Errors
/// If the data directory cannot be used.
pub fn start(
    options: &NodeOptions,
    listener: TcpListener,
) -> Result<(NodeHandle, Vec<JoinHandle<()>>), Error> {
    let metrics = Metrics::new();
    let planted = options.bug.into();
    let observer = LogMetrics(Arc::clone(&metrics));
    let (storage, recovered) = Storage::open(&options.data, options.cache_bytes, planted, observer)?;
    tracing::info!(
        "start {}: recovered {} records of {} decrees from {} log files, {} torn bytes dropped",
        recovered.start,
        recovered.records,
        recovered.decrees.len(),
        recovered.files,
        recovered.torn_bytes
    );
    let id = NodeId::new(&options.id);
    let addresses: Vec<_> = options
        .peers
        .iter()
        .map(|(peer, address)| (NodeId::new(peer), *address))
        .collect();
    let acceptors: Vec<NodeId> = addresses.iter().map(|(peer, _)| peer.clone()).collect();
    let config = Config {
        id: id.clone(),
        acceptors: acceptors.clone().into(),
        start: recovered.start,
        resends_max: options.resends_max,
        planted,
    };
    let (sender, events) = mpsc::channel(EVENTS_MAX);
    let connections = Peers::connect(&id, &addresses, &metrics);
    let driver = Driver::new(
        config,
        options,
        storage,
        recovered,
        connections,
        Arc::clone(&metrics),
    )?;
    let tasks = vec![
        tokio::spawn(peers::listen(
            listener,
            id.clone(),
            acceptors,
            sender.clone(),
            Dialect::new(options.format, planted),
        )),
        tokio::spawn(driver.run(events)),
    ];
    let handle = NodeHandle {
        id,
        events: sender,
        permits: Arc::new(Semaphore::new(REQUESTS_MAX)),
        metrics,
    };
    Ok((handle, tasks))
}

#[cfg(test)]
mod tests;

//! The task that drives a node. Its inputs are events, timers and loopback messages. Its outputs are log
//! records, messages and responses.
//!
//! If the log or the table fails, the node *stops as an acceptor* until it is restarted: it rejects every
//! request that would need durable state, and serves clients only from learned values, so that its memory use
//! does not grow. It does the same while its disk falls behind or hangs.
//!
//! Read next: `decrees` for the outputs of instances, `flush` for the order of durability and messages,
//! `checkpoints` and `catch_up` for the background work.

mod catch_up;
mod checkpoints;
mod decrees;
mod flush;
mod logging;

use super::catch_up::CatchUp;
use super::timers::{Timer, Timers};
use super::{Event, NodeOptions};
use crate::Error;
use crate::ballot::NodeId;
use crate::config::Config;
use crate::instance::{Input, Instance, Outcome, Output, Request, RequestId};
use crate::message::Message;
use crate::metrics::Metrics;
use crate::node::peers::Peers;
use crate::node::peers::frame::Frame;
use crate::storage::record::Format;
use crate::storage::table::PeerProgress;
use crate::storage::{Recovered, Storage};
use checkpoints::{PendingCheckpoint, checkpoint_finished};
use decrees::{Decree, StoredIn};
use flush::Deferred;
use std::collections::{BTreeMap, HashMap, VecDeque};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{Notify, mpsc, oneshot};
use tokio::time::Instant;

/// The interval between requests for a peer's new decisions.
const CATCH_UP_INTERVAL: Duration = Duration::from_millis(500);
/// The maximum number of events handled before their records are written and their messages sent.
const EVENT_BATCH_MAX: usize = 256;
/// The maximum size of records waiting for a slow disk. Beyond it, the node rejects new work.
const RECORDS_BYTES_MAX: usize = 8 << 20;
/// The maximum time to sync the log when the node stops.
const STOP_TIMEOUT: Duration = Duration::from_secs(1);
/// If earlier starts left more log files than this, the first checkpoint begins immediately.
const LOG_FILES_MAX: usize = 4;

/// The state of the task that drives a node.
pub struct Driver {
    config: Config,
    request_timeout: Duration,
    resend_after: Duration,
    checkpoint_bytes: usize,
    format: Format,
    storage: Storage,
    peers: Peers,
    metrics: Arc<Metrics>,
    /// The decrees in memory, by name.
    decrees: HashMap<Arc<str>, Decree>,
    clients: HashMap<RequestId, Client>,
    last_request: RequestId,
    last_timer: u64,
    timers: Timers,
    catch_up: CatchUp,
    /// Inputs for instances, by decree.
    inputs: VecDeque<(Arc<str>, Input)>,
    /// A reusable buffer.
    outputs: Vec<Output>,
    /// Encoded records that have not been handed to the log yet.
    records: Vec<u8>,
    /// Effects that wait until `records` are durable.
    deferred: Vec<Deferred>,
    /// The deadline for writing `records`, even if no effect waits for them.
    flush_by: Option<Instant>,
    /// Notified when the log has finished a batch.
    log_progress: Arc<Notify>,
    /// Delivers this node's messages to itself, once the state that they depend on is durable.
    loopback: mpsc::UnboundedSender<(Arc<str>, Input)>,
    log_bytes_since_checkpoint: usize,
    checkpoint: Option<PendingCheckpoint>,
}

/// A waiting client.
struct Client {
    decree: Arc<str>,
    reply: oneshot::Sender<Outcome>,
}

impl Driver {
    /// Restores a node from its recovered state.
    ///
    /// # Errors
    /// If the table cannot be read.
    pub fn new(
        config: Config,
        options: &NodeOptions,
        storage: Storage,
        recovered: Recovered,
        peers: Peers,
        metrics: Arc<Metrics>,
    ) -> Result<Driver, Error> {
        let mut progress: BTreeMap<NodeId, PeerProgress> = peers
            .names()
            .map(|peer| (peer.clone(), PeerProgress::default()))
            .collect();
        for (peer, stored) in recovered.peer_progress {
            // The cluster may have had other peers before.
            if let Some(progress) = progress.get_mut(&NodeId::new(&peer)) {
                *progress = stored;
            }
        }
        let in_table = storage.table.learned_count()?;
        let catch_up = CatchUp::new(config.start, in_table, recovered.learned, progress);
        metrics.decided.set(catch_up.learned_count() as i64);
        let decrees = recovered.decrees.into_iter().map(|(name, state)| {
            let decree = Decree {
                instance: Instance::restore(state),
                timer: 0,
                stored_in: StoredIn::Log,
            };
            (name, decree)
        });
        // Replaced in `run`, which has the receiver.
        let (loopback, _) = mpsc::unbounded_channel();
        Ok(Driver {
            config,
            request_timeout: options.request_timeout,
            resend_after: options.resend_after,
            checkpoint_bytes: options.checkpoint_bytes,
            format: options.format,
            storage,
            peers,
            metrics,
            decrees: decrees.collect(),
            clients: HashMap::new(),
            last_request: 0,
            last_timer: 0,
            timers: Timers::default(),
            catch_up,
            inputs: VecDeque::new(),
            outputs: Vec::new(),
            records: Vec::new(),
            deferred: Vec::new(),
            flush_by: None,
            log_progress: Arc::default(),
            loopback,
            log_bytes_since_checkpoint: if recovered.files > LOG_FILES_MAX {
                options.checkpoint_bytes
            } else {
                0
            },
            checkpoint: None,
        })
    }

    /// Runs the node until [`Event::Stop`], or until all senders of events are gone.
    pub async fn run(mut self, mut events: mpsc::Receiver<Event>) {
        let (loopback, mut loopback_inputs) = mpsc::unbounded_channel();
        self.loopback = loopback;
        let mut catch_up = tokio::time::interval(CATCH_UP_INTERVAL);
        let (mut event_batch, mut input_batch) = (Vec::new(), Vec::new());
        loop {
            let wake_at = self.next_wake();
            tokio::select! {
                _ = loopback_inputs.recv_many(&mut input_batch, EVENT_BATCH_MAX) => {
                    self.inputs.extend(input_batch.drain(..));
                }
                count = events.recv_many(&mut event_batch, EVENT_BATCH_MAX) => {
                    if count == 0 {
                        return;
                    }
                    for event in event_batch.drain(..) {
                        match event {
                            Event::Stop(done) => return self.stop(done).await,
                            event => self.on_event(event),
                        }
                    }
                }
                () = tokio::time::sleep_until(wake_at) => self.fire_timers(),
                // Continue with the records that wait for the disk.
                () = self.log_progress.notified(), if !self.records.is_empty() => {}
                _ = catch_up.tick() => self.request_decisions(),
                result = checkpoint_finished(&mut self.checkpoint) => self.end_checkpoint(result),
            }
            self.handle_inputs();
            self.flush();
            self.begin_checkpoint();
        }
    }

    /// The time of the next timer, or of the next flush if the log has room.
    fn next_wake(&self) -> Instant {
        let flush_by = self.flush_by.filter(|_| self.storage.log.has_room());
        let next = self.timers.next_at().into_iter().chain(flush_by).min();
        next.unwrap_or_else(|| Instant::now() + CATCH_UP_INTERVAL)
    }

    fn on_event(&mut self, event: Event) {
        match event {
            Event::Client {
                decree,
                request,
                reply,
            } => self.on_request(decree, request, reply),
            Event::Peer(from, Frame::Paxos { decree, message }) => {
                if !self.rejects_work() || self.can_handle_without_log(&decree, &message) {
                    self.inputs.push_back((decree, Input::Message(from, message)));
                }
            }
            Event::Peer(from, frame) => {
                if let Err(error) = self.on_catch_up_frame(&from, frame) {
                    self.metrics.stop_as_acceptor(&error);
                }
            }
            Event::Stop(_) => unreachable!("handled by the caller"),
        }
        self.handle_inputs();
    }

    fn on_request(&mut self, decree: Arc<str>, request: Request, reply: oneshot::Sender<Outcome>) {
        if self.rejects_work() {
            // The client may have disconnected.
            let _ = reply.send(self.learned_outcome(&decree));
            return;
        }
        self.last_request += 1;
        let id = self.last_request;
        self.timers
            .set(self.request_timeout, &decree, Timer::Deadline { request: id });
        let client = Client {
            decree: Arc::clone(&decree),
            reply,
        };
        self.clients.insert(id, client);
        self.inputs.push_back((decree, Input::Request(id, request)));
    }

    /// Whether this node has stopped as an acceptor.
    fn has_stopped(&self) -> bool {
        self.metrics.failure().is_some()
    }

    /// Whether this node rejects work that needs durable state: it has stopped, or its disk falls
    /// behind.
    fn rejects_work(&self) -> bool {
        self.has_stopped() || self.records.len() > RECORDS_BYTES_MAX
    }

    /// Whether a message can be handled without a new promise or acceptance, and without loading another
    /// decree into memory.
    fn can_handle_without_log(&self, decree: &str, message: &Message) -> bool {
        !matches!(message, Message::Prepare { .. } | Message::Accept { .. })
            && self.decrees.contains_key(decree)
    }

    /// The outcome of a request while this node rejects work: the learned value, which is final, or
    /// `Failed`, so that the client tries another node.
    fn learned_outcome(&self, name: &str) -> Outcome {
        match self.inspect(name, |instance| instance.chosen().cloned()) {
            Ok(Some(value)) => Outcome::Decided(value),
            Ok(None) | Err(_) => Outcome::Failed,
        }
    }

    fn fire_timers(&mut self) {
        let now = Instant::now();
        while let Some((name, timer)) = self.timers.pop_fired(now) {
            match timer {
                Timer::Instance { number } => {
                    if self
                        .decrees
                        .get(&name)
                        .is_some_and(|decree| decree.timer == number)
                    {
                        self.inputs.push_back((name, Input::TimerFired));
                    }
                }
                Timer::Deadline { request } => {
                    if self.clients.contains_key(&request) {
                        self.inputs.push_back((name, Input::Expire(request)));
                    }
                }
            }
        }
    }

    /// Responds to all waiting clients and syncs the log, within [`STOP_TIMEOUT`].
    async fn stop(mut self, done: oneshot::Sender<()>) {
        tracing::info!("stopping with {} waiting requests", self.clients.len());
        for (request, client) in &self.clients {
            self.inputs
                .push_back((Arc::clone(&client.decree), Input::Expire(*request)));
        }
        self.handle_inputs();
        if !self.has_stopped() {
            self.write_records();
        }
        let (synced, sync) = oneshot::channel();
        self.storage.log.append(Vec::new(), |_| {
            // The receiver is gone after the timeout.
            let _ = synced.send(());
        });
        let _ = tokio::time::timeout(STOP_TIMEOUT, sync).await;
        // The caller may be gone.
        let _ = done.send(());
    }
}

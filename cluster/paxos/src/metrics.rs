//! Metrics of a node for `GET /metrics` (OpenMetrics), and its health for `GET /health`.

use crate::Error;
use crate::storage::log::LogObserver;
use prometheus_client::encoding::EncodeLabelSet;
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::metrics::histogram::{Histogram, exponential_buckets};
use prometheus_client::registry::{Registry, Unit};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

/// The metrics and the health of a node.
#[derive(Debug)]
pub struct Metrics {
    registry: Registry,
    /// Client requests by operation and outcome.
    pub requests: Family<RequestLabels, Counter>,
    /// Client requests in progress.
    pub waiting: Gauge,
    /// Attempts started (rule 1a).
    pub attempts: Counter,
    /// Attempts overtaken by a higher ballot.
    pub overtaken: Counter,
    /// Promises given (rule 1b).
    pub promises: Counter,
    /// Proposals accepted (rule 2b).
    pub acceptances: Counter,
    /// `prepare` and `accept` requests refused.
    pub refusals: Counter,
    /// Decrees whose value this node has learned.
    pub decided: Gauge,
    /// Decrees in memory.
    pub in_memory: Gauge,
    /// Syncs of the log.
    pub syncs: Counter,
    /// Bytes written to the log.
    pub log_bytes: Counter,
    /// Duration of a write to the log with its sync.
    pub sync_seconds: Histogram,
    /// Checkpoints completed.
    pub checkpoints: Counter,
    /// Outgoing connections to other nodes.
    pub peers_connected: Gauge,
    /// Messages to other nodes dropped because of a full queue or a lost connection.
    pub peer_frames_dropped: Counter,
    /// The error that stopped this node as an acceptor.
    failure: OnceLock<String>,
}

/// The labels of [`Metrics::requests`].
#[derive(Clone, Debug, PartialEq, Eq, Hash, EncodeLabelSet)]
pub struct RequestLabels {
    /// `propose` or `read`.
    pub f: &'static str,
    /// `decided`, `undecided`, `failed` or `unknown`.
    pub answer: &'static str,
}

impl Metrics {
    /// Creates and registers all metrics.
    pub fn new() -> Arc<Metrics> {
        let mut metrics = Metrics {
            registry: Registry::with_prefix("paxos"),
            requests: Family::default(),
            waiting: Gauge::default(),
            attempts: Counter::default(),
            overtaken: Counter::default(),
            promises: Counter::default(),
            acceptances: Counter::default(),
            refusals: Counter::default(),
            decided: Gauge::default(),
            in_memory: Gauge::default(),
            syncs: Counter::default(),
            log_bytes: Counter::default(),
            sync_seconds: Histogram::new(exponential_buckets(50e-6, 2.0, 14)),
            checkpoints: Counter::default(),
            peers_connected: Gauge::default(),
            peer_frames_dropped: Counter::default(),
            failure: OnceLock::new(),
        };
        metrics.register();
        Arc::new(metrics)
    }

    fn register(&mut self) {
        let registry = &mut self.registry;
        registry.register("requests", "Client requests by outcome", self.requests.clone());
        registry.register(
            "requests_waiting",
            "Client requests in progress",
            self.waiting.clone(),
        );
        registry.register("attempts", "Attempts started (rule 1a)", self.attempts.clone());
        registry.register(
            "attempts_overtaken",
            "Attempts overtaken by a higher ballot",
            self.overtaken.clone(),
        );
        registry.register("promises", "Promises given (rule 1b)", self.promises.clone());
        registry.register(
            "acceptances",
            "Proposals accepted (rule 2b)",
            self.acceptances.clone(),
        );
        registry.register("refusals", "Prepares and accepts refused", self.refusals.clone());
        registry.register(
            "decrees_decided",
            "Decrees whose value is learned",
            self.decided.clone(),
        );
        registry.register("decrees_in_memory", "Decrees in memory", self.in_memory.clone());
        registry.register("log_syncs", "Syncs of the log", self.syncs.clone());
        registry.register(
            "log_written_bytes",
            "Bytes written to the log",
            self.log_bytes.clone(),
        );
        registry.register("checkpoints", "Checkpoints completed", self.checkpoints.clone());
        registry.register(
            "peers_connected",
            "Outgoing connections to other nodes",
            self.peers_connected.clone(),
        );
        registry.register(
            "peer_frames_dropped",
            "Messages to other nodes dropped",
            self.peer_frames_dropped.clone(),
        );
        registry.register_with_unit(
            "log_sync",
            "Duration of a log write with its sync",
            Unit::Seconds,
            self.sync_seconds.clone(),
        );
    }

    /// All metrics in OpenMetrics text format.
    pub fn text(&self) -> String {
        let mut text = String::new();
        prometheus_client::encoding::text::encode(&mut text, &self.registry)
            .expect("writing to a string cannot fail");
        text
    }

    /// The error that stopped this node as an acceptor, if any.
    pub fn failure(&self) -> Option<&str> {
        self.failure.get().map(String::as_str)
    }

    /// Stops this node as an acceptor: it can no longer store its promises, or read those it has
    /// given. Only the first error is kept and logged.
    pub fn stop_as_acceptor(&self, error: &impl std::fmt::Display) {
        if self.failure.set(error.to_string()).is_ok() {
            tracing::error!("stopped as an acceptor: {error}");
        }
    }
}

/// Records the events of the log in the metrics.
pub struct LogMetrics(pub Arc<Metrics>);

impl LogObserver for LogMetrics {
    fn synced(&self, _: usize, bytes: usize, took: Duration) {
        self.0.syncs.inc();
        self.0.log_bytes.inc_by(bytes as u64);
        self.0.sync_seconds.observe(took.as_secs_f64());
    }

    fn failed(&self, error: &Error) {
        self.0.stop_as_acceptor(error);
    }
}

//! Metrics of a node for `GET /metrics` (OpenMetrics), and its health for `GET /health`.

use crate::Error;
use crate::storage::log::LogObserver;
use prometheus_client::encoding::EncodeLabelSet;
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::metrics::histogram::{Histogram, exponential_buckets};
use prometheus_client::registry::{Metric, Registry, Unit};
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
        let mut registry = Registry::with_prefix("paxos");
        let all = &mut registry;
        let metrics = Metrics {
            requests: register(all, "requests", "Client requests by outcome"),
            waiting: register(all, "requests_waiting", "Client requests in progress"),
            attempts: register(all, "attempts", "Attempts started (rule 1a)"),
            overtaken: register(all, "attempts_overtaken", "Attempts overtaken by a higher ballot"),
            promises: register(all, "promises", "Promises given (rule 1b)"),
            acceptances: register(all, "acceptances", "Proposals accepted (rule 2b)"),
            refusals: register(all, "refusals", "Prepares and accepts refused"),
            decided: register(all, "decrees_decided", "Decrees whose value is learned"),
            in_memory: register(all, "decrees_in_memory", "Decrees in memory"),
            syncs: register(all, "log_syncs", "Syncs of the log"),
            log_bytes: register(all, "log_written_bytes", "Bytes written to the log"),
            checkpoints: register(all, "checkpoints", "Checkpoints completed"),
            peers_connected: register(all, "peers_connected", "Outgoing connections to other nodes"),
            peer_frames_dropped: register(all, "peer_frames_dropped", "Messages to other nodes dropped"),
            sync_seconds: register_sync_seconds(all),
            failure: OnceLock::new(),
            registry,
        };
        Arc::new(metrics)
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

    /// Stops this node as an acceptor, because it can no longer store new promises or read its earlier
    /// promises. Only the first error is kept and logged.
    pub fn stop_as_acceptor(&self, error: &impl std::fmt::Display) {
        if self.failure.set(error.to_string()).is_ok() {
            tracing::error!("stopped as an acceptor: {error}");
        }
    }
}

fn register<M: Metric + Clone + Default>(registry: &mut Registry, name: &str, help: &str) -> M {
    let metric = M::default();
    registry.register(name, help, metric.clone());
    metric
}

fn register_sync_seconds(registry: &mut Registry) -> Histogram {
    let histogram = Histogram::new(exponential_buckets(50e-6, 2.0, 14));
    let help = "Duration of a log write with its sync";
    registry.register_with_unit("log_sync", help, Unit::Seconds, histogram.clone());
    histogram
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

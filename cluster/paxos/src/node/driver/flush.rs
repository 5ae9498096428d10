//! Group commit: writes records to the log and defers the effects that depend on them.
//!
//! No promise or acceptance leaves the node before it is durable (rules 1b and 2b).

use super::decrees::StoredIn;
use super::{Driver, Instant};
use crate::ballot::NodeId;
use crate::instance::{DurableState, Input, Outcome};
use crate::node::peers::Peers;
use crate::storage::record::Record;
use bytes::Bytes;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{mpsc, oneshot};

/// The maximum time that records without a deferred effect wait for the next sync.
const FLUSH_WITHIN: Duration = Duration::from_millis(10);
/// Records without a deferred effect are also flushed when they reach this size.
const FLUSH_BYTES: usize = 256 << 10;

/// An effect that may have to wait until records are durable.
pub enum Deferred {
    /// Send a frame to a peer.
    Send(NodeId, Bytes),
    /// Pass an input to an instance of this node.
    Input(Arc<str>, Input),
    /// Respond to a client.
    Reply(oneshot::Sender<Outcome>, Outcome),
}

impl Driver {
    /// Runs an effect now, or defers it until the pending records are durable.
    pub(super) fn run_or_defer(&mut self, effect: Deferred, defer: bool) {
        if defer {
            self.deferred.push(effect);
        } else {
            effect.run(&self.peers, &self.loopback);
        }
    }

    /// Adds a decree's state to the pending records.
    pub(super) fn record(&mut self, name: &Arc<str>, state: &DurableState) {
        Record::decree(self.format, name, state).encode(&mut self.records);
        if let Some(decree) = self.decrees.get_mut(name) {
            decree.stored_in = StoredIn::Log;
        }
    }

    /// Writes the pending records if a flush is due and the log has room.
    ///
    /// Records without a deferred effect wait for other records, so that they do not need a separate sync.
    pub(super) fn flush(&mut self) {
        if self.has_stopped() {
            // Nothing may become durable or leave the node any more, even if the log still works.
            self.flush_by = None;
            self.records.clear();
            self.deferred.clear();
        } else if self.must_flush() && self.storage.log.has_room() {
            self.write_records();
        }
    }

    /// Whether an effect waits for the pending records, or they have waited long enough.
    fn must_flush(&mut self) -> bool {
        if self.records.is_empty() {
            return false;
        }
        let now = Instant::now();
        let flush_by = *self.flush_by.get_or_insert(now + FLUSH_WITHIN);
        !self.deferred.is_empty() || now >= flush_by || self.records.len() >= FLUSH_BYTES
    }

    /// Hands the pending records to the log. The deferred effects run once they are durable.
    pub(super) fn write_records(&mut self) {
        self.flush_by = None;
        self.log_bytes_since_checkpoint += self.records.len();
        let records = std::mem::take(&mut self.records);
        let deferred = std::mem::take(&mut self.deferred);
        let (peers, loopback) = (self.peers.clone(), self.loopback.clone());
        let log_progress = Arc::clone(&self.log_progress);
        self.storage.log.append(records, move |result| {
            // After an error the effects are dropped. The log's observer reports the error.
            if result.is_ok() {
                for effect in deferred {
                    effect.run(&peers, &loopback);
                }
            }
            log_progress.notify_one();
        });
    }
}

impl Deferred {
    fn run(self, peers: &Peers, loopback: &mpsc::UnboundedSender<(Arc<str>, Input)>) {
        match self {
            Deferred::Send(to, frame) => peers.send(&to, frame),
            // The driver may have ended.
            Deferred::Input(name, input) => drop(loopback.send((name, input))),
            // The client may have disconnected.
            Deferred::Reply(reply, outcome) => drop(reply.send(outcome)),
        }
    }
}

//! Proposals that return nothing, and functions that only some nodes serve.
//!
//! After such a proposal, the client reads until a node has a value, and the history records that value as the
//! result of the proposal. This is sound: the value was decided before the operation ended, so the proposal
//! has won or can never win. A value that no client proposed reaches the checker like any result. If no read
//! returns a value in time, the outcome is unknown, and the proposal may take effect at any later time.

use crate::client::exchange::Tap;
use crate::client::{Client, Failure, Outcome, StepSignal};
use history::EventType;
use serde_json::Value;
use std::time::Duration;
use tokio::time::{Instant, sleep, timeout_at};

/// The first and the longest pause between two reads. A read that runs a ballot must leave the proposal time.
const READ_PAUSES: (Duration, Duration) = (Duration::from_millis(2), Duration::from_millis(100));

impl Client {
    /// Sends a proposal, and learns the decision if the response lacks it.
    pub(super) async fn propose(&mut self, key: u64, value: &Value) -> Outcome {
        let deadline = Instant::now() + self.spec.timeout;
        if let Some(decrees) = &self.spec.decrees {
            decrees.begin_proposal(value);
        }
        let receipt = self.send("propose", key, value).await;
        if receipt.kind != EventType::Ok
            || receipt.value.is_some()
            || self.spec.operations.returns_value("propose")
        {
            return receipt;
        }
        // The operation keeps the proposal's exchange.
        let tap = std::mem::replace(&mut self.tap, Tap::new(false));
        let mut last_error = None;
        let decision = timeout_at(deadline, self.learn(key, &mut last_error)).await;
        self.tap = tap;
        decision.unwrap_or_else(|_| {
            let last = last_error.map_or(String::new(), |error| format!("; the last read: {error}"));
            Outcome::unknown(format!(
                "the proposal began, but no read returned a decision in time{last}"
            ))
            .caused_by(Failure::TimedOut)
        })
    }

    /// Reads through the client's node, or else through each node that serves reads, until one has a value.
    async fn learn(&mut self, key: u64, last_error: &mut Option<String>) -> Outcome {
        let (proposer, is_reader) = (self.node.clone(), self.serves("read"));
        let readers = if is_reader {
            vec![(self.node.clone(), self.ip.clone())]
        } else {
            self.servers_of("read")
        };
        let steps = self.spec.steps.clone();
        if let Some(steps) = steps.as_ref().filter(|_| !is_reader) {
            wait_for_turn(steps, Some(&proposer)).await;
        }
        let mut pause = READ_PAUSES.0;
        loop {
            for (node, ip) in &readers {
                self.move_to(node, ip);
                let read = self.send("read", key, &Value::Null).await;
                let has_value = read.value.as_ref().is_some_and(|value| !value.is_null());
                if read.kind == EventType::Ok
                    && (has_value || read.captured.is_some() && self.is_listed(&read))
                {
                    return read;
                }
                *last_error = read.error;
            }
            match &steps {
                Some(steps) => wait_for_turn(steps, (!is_reader).then_some(&proposer)).await,
                None => sleep(pause).await,
            }
            pause = (pause * 2).min(READ_PAUSES.1);
        }
    }

    /// Whether a result that looks like null is a text from the list of `values`.
    fn is_listed(&self, read: &Outcome) -> bool {
        let values = self.spec.decrees.as_ref().map(|decrees| &decrees.values);
        let value = values.and_then(|values| values.normalize(Value::Null, read.captured.as_deref()));
        value.is_some_and(|value| !value.is_null())
    }

    /// Whether the client's node serves a function.
    pub fn serves(&self, f: &str) -> bool {
        self.spec.info(&self.node).serves(f)
    }

    /// Moves the client to the next of the nodes that serve a function, unless its own node does.
    pub(in crate::client) fn move_to_server_of(&mut self, f: &str) {
        if self.serves(f) {
            return;
        }
        let servers = self.servers_of(f);
        self.workload.visits += 1;
        if let Some(index) = (self.workload.visits + self.number() as usize).checked_rem(servers.len()) {
            self.move_to(&servers[index].0, &servers[index].1);
        }
    }

    /// The names and addresses of the nodes that serve a function.
    pub(in crate::client) fn servers_of(&self, f: &str) -> Vec<(String, String)> {
        let servers = self
            .spec
            .addresses
            .hosts()
            .iter()
            .filter(|(node, _)| node.serves(f));
        servers
            .map(|(node, ip)| (node.name.clone(), ip.clone()))
            .collect()
    }
}

/// Waits for the next step that names this proposer, or for any step.
pub(super) async fn wait_for_turn(steps: &StepSignal, proposer: Option<&String>) {
    let mut receiver = steps.subscribe();
    while receiver.changed().await.is_ok() {
        if proposer.is_none_or(|proposer| receiver.borrow().contains(proposer)) {
            return;
        }
    }
}

//! A client's connection to its node, whatever the protocol: how it is opened, used, moved and closed.

use super::protocol::{Call, EXTRA_RESPONSE_WAIT};
use super::{Client, Outcome, SECRET_IN_RESPONSE};
use anyhow::Result;
use descriptor::{OperatorRequest, RequestVariables};
use serde_json::Value;
use std::sync::atomic::{AtomicU64, Ordering};

/// Number of the last request. All clients share the counter, so that a server that deduplicates requests
/// never mistakes a new request for a retry.
static LAST_REQUEST: AtomicU64 = AtomicU64::new(0);

pub(super) fn next_request() -> u64 {
    LAST_REQUEST.fetch_add(1, Ordering::Relaxed) + 1
}

impl Client {
    /// Whether [`Client::move_to`] has an effect.
    pub fn can_move(&self) -> bool {
        self.protocol.can_move()
    }

    /// Sends the next operations to another node.
    pub fn move_to(&mut self, node: &str, ip: &str) {
        if self.node == node || !self.can_move() {
            return;
        }
        self.protocol.leave_node();
        node.clone_into(&mut self.node);
        ip.clone_into(&mut self.ip);
    }

    /// Closes the connection at the end of a run, and records whether it had more responses than requests.
    pub async fn end(&mut self) {
        // Wait for the whole timeout only if the system is known to send extra responses.
        let wait = if self.spec.recorder.has_extra_responses() {
            self.spec.timeout.max(EXTRA_RESPONSE_WAIT)
        } else {
            EXTRA_RESPONSE_WAIT
        };
        self.protocol.close(wait).await;
    }

    /// Starts the client program if there is one and it is not running.
    pub async fn open(&mut self) -> Result<()> {
        self.protocol.open().await
    }

    pub(super) async fn send(&mut self, f: &'static str, key: u64, argument: &Value) -> Outcome {
        self.send_as(next_request(), f, key, argument).await
    }

    /// Sends a request with this number.
    pub(super) async fn send_as(
        &mut self,
        number: u64,
        f: &'static str,
        key: u64,
        argument: &Value,
    ) -> Outcome {
        let keys = self.spec.keys;
        let key = keys.key(key);
        let call = Call {
            f,
            key,
            variables: RequestVariables {
                node: self.spec.info(&self.node),
                has_bare_strings: self.spec.decrees.is_some()
                    || self.spec.has_model_program()
                    || f == OperatorRequest::FUNCTION,
                ip: &self.ip,
                addresses: &self.spec.addresses,
                key: &key.to_string(),
                value: &keys.argument(argument),
                client: self.process,
                request: keys.key(number),
            },
            spec: &self.spec,
            client: self.fault_control.number,
        };
        let (Ok(mut outcome) | Err(mut outcome)) = self.protocol.send(&call, &mut self.tap).await;
        if outcome.value.as_ref().is_some_and(protocols::secret::is_in_json) {
            return Outcome::unknown(SECRET_IN_RESPONSE);
        }
        outcome.value = outcome.value.map(|value| keys.result(value));
        outcome
    }
}

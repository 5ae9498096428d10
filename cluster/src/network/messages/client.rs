//! Clients of the message network, which send a request to a node and wait for the response. Late, duplicate
//! and unsolicited responses are ignored.

use super::super::EndpointId;
use super::super::queue::Link;
use super::Messages;
use crate::threads::lock;
use protocols::maelstrom::Message;
use serde_json::{Map, Value};
use std::collections::HashMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;
use tokio::sync::oneshot;

/// Name of the client that initialises nodes. Its messages bypass all faults.
pub const OPERATOR: &str = "c0";

/// A request timed out.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("no response within {} ms", .0.as_millis())]
pub struct NoResponse(Duration);

/// A named client that sends requests as Maelstrom messages.
#[derive(Debug)]
pub struct MaelstromClient {
    messages: Arc<Messages>,
    name: String,
}

impl MaelstromClient {
    /// Client 1 has the name `c1`, and so on.
    pub(in crate::network) fn new(messages: Arc<Messages>, number: u64) -> MaelstromClient {
        MaelstromClient {
            messages,
            name: format!("c{number}"),
        }
    }

    /// Sends a request to a node through the network's rules, and returns the body of the response.
    ///
    /// # Errors
    /// On timeout. The node may or may not have received the request.
    ///
    /// # Panics
    /// When no node has this name.
    pub async fn ask(
        &self,
        node: &str,
        body: Map<String, Value>,
        timeout: Duration,
    ) -> Result<Map<String, Value>, NoResponse> {
        let to = self
            .messages
            .endpoint_of(node)
            .unwrap_or_else(|| panic!("no node {node:?}"));
        let from = self.messages.names.len() - 1;
        let (messages, link) = (Arc::clone(&self.messages), Link { from, to });
        self.exchange(node, body, timeout, move |line| messages.send(link, line))
            .await
    }

    /// Like [`MaelstromClient::ask`], but bypasses all links and rules. Used to initialise nodes.
    pub(crate) async fn ask_directly(
        &self,
        node: EndpointId,
        body: Map<String, Value>,
        timeout: Duration,
    ) -> Result<Map<String, Value>, NoResponse> {
        let messages = Arc::clone(&self.messages);
        let name = self.messages.names[node].clone();
        self.exchange(&name, body, timeout, move |line| {
            // Fails if the node has no process; the request then times out.
            let _ = messages.deliver(node, line);
        })
        .await
    }

    /// Describes a node's invalid output, which may explain a missing response.
    pub(crate) fn output_problem(&self, node: EndpointId) -> Option<String> {
        self.messages.output_problem(node)
    }

    async fn exchange(
        &self,
        node: &str,
        mut body: Map<String, Value>,
        timeout: Duration,
        send: impl FnOnce(Vec<u8>),
    ) -> Result<Map<String, Value>, NoResponse> {
        let requests = &self.messages.requests;
        let number = requests.last_number.fetch_add(1, Ordering::Relaxed) + 1;
        body.insert("msg_id".to_owned(), number.into());
        let (sender, answer) = oneshot::channel();
        let key = (self.name.clone(), number);
        lock(&requests.senders).insert(key.clone(), sender);
        // Removes the pending request on every exit path, including when this future is dropped.
        let _guard = RemoveOnDrop { requests, key };
        let request = Message {
            src: self.name.clone(),
            dest: node.to_owned(),
            body,
        };
        send(request.write());
        match tokio::time::timeout(timeout, answer).await {
            Ok(Ok(body)) => Ok(body),
            Ok(Err(_)) | Err(_) => {
                self.messages.warn_missing_line_end(node);
                Err(NoResponse(timeout))
            }
        }
    }
}

/// The client's name and the request's `msg_id`. IDs are unique within the network.
type RequestKey = (String, u64);

/// Requests that are waiting for a response.
#[derive(Debug, Default)]
pub struct PendingRequests {
    last_number: AtomicU64,
    senders: Mutex<HashMap<RequestKey, oneshot::Sender<Map<String, Value>>>>,
}

impl PendingRequests {
    /// Passes a response to the client that is waiting for it.
    pub fn answer(&self, message: Message) {
        let Some(number) = message.in_reply_to() else {
            return;
        };
        if let Some(sender) = lock(&self.senders).remove(&(message.dest, number)) {
            // Fails if the client has just timed out.
            let _ = sender.send(message.body);
        }
    }
}

struct RemoveOnDrop<'a> {
    requests: &'a PendingRequests,
    key: RequestKey,
}

impl Drop for RemoveOnDrop<'_> {
    fn drop(&mut self) {
        lock(&self.requests.senders).remove(&self.key);
    }
}

//! Clients of the message network: they send a request to a node and wait for the answer. Answers
//! that come too late, a second time, or without a request are ignored.

use super::super::HostId;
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

/// A request got no answer in time.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("no answer within {} ms", .0.as_millis())]
pub struct NoAnswer(Duration);

/// A client that sends requests as messages, under a name of its own.
#[derive(Debug)]
pub struct Asking {
    messages: Arc<Messages>,
    name: String,
}

impl Asking {
    /// Client 1 has the name `c1`, and so on.
    pub(in crate::network) fn new(messages: Arc<Messages>, number: u64) -> Asking {
        Asking {
            messages,
            name: format!("c{number}"),
        }
    }

    /// Sends a request to a node through the rules of the network, and returns the body of the
    /// answer.
    ///
    /// # Errors
    /// When there is no answer in time. The node may or may not have received the request.
    ///
    /// # Panics
    /// When no node has this name.
    pub async fn ask(
        &self,
        node: &str,
        body: Map<String, Value>,
        timeout: Duration,
    ) -> Result<Map<String, Value>, NoAnswer> {
        let to = self
            .messages
            .host_of(node)
            .unwrap_or_else(|| panic!("no node {node:?}"));
        let from = self.messages.names.len() - 1;
        let (messages, link) = (Arc::clone(&self.messages), Link { from, to });
        self.exchange(node, body, timeout, move |line| messages.send(link, line))
            .await
    }

    /// Like [`Asking::ask`], but bypasses all links and rules. Initialises nodes.
    pub(crate) async fn ask_directly(
        &self,
        node: HostId,
        body: Map<String, Value>,
        timeout: Duration,
    ) -> Result<Map<String, Value>, NoAnswer> {
        let messages = Arc::clone(&self.messages);
        let name = self.messages.names[node].clone();
        self.exchange(&name, body, timeout, move |line| {
            // Fails when the node has no process, and then there is no answer either.
            let _ = messages.deliver(node, line);
        })
        .await
    }

    /// Explains why a node may not have answered: it wrote something that is no message.
    pub(crate) fn output_problem(&self, node: HostId) -> Option<String> {
        self.messages.output_problem(node)
    }

    async fn exchange(
        &self,
        node: &str,
        mut body: Map<String, Value>,
        timeout: Duration,
        send: impl FnOnce(Vec<u8>),
    ) -> Result<Map<String, Value>, NoAnswer> {
        let requests = &self.messages.requests;
        let number = requests.last_number.fetch_add(1, Ordering::Relaxed) + 1;
        body.insert("msg_id".to_owned(), number.into());
        let (sender, answer) = oneshot::channel();
        let key = (self.name.clone(), number);
        lock(&requests.senders).insert(key.clone(), sender);
        // Removes the request however the waiting ends, also when this future is dropped.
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
                Err(NoAnswer(timeout))
            }
        }
    }
}

/// Name of the client, and number of its request. Numbers are unique in the network.
type RequestKey = (String, u64);

/// Requests that wait for an answer.
#[derive(Debug, Default)]
pub struct PendingRequests {
    last_number: AtomicU64,
    senders: Mutex<HashMap<RequestKey, oneshot::Sender<Map<String, Value>>>>,
}

impl PendingRequests {
    /// Passes an answer to the client that waits for it.
    pub fn answer(&self, message: Message) {
        let Some(number) = message.in_reply_to() else {
            return;
        };
        if let Some(sender) = lock(&self.senders).remove(&(message.dest, number)) {
            // Fails when the client gave up a moment ago.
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

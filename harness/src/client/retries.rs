//! Sends an update again while its outcome is unknown, for a system that recognises repeated requests.
//!
//! All attempts have the same `{client}` and `{request}`, and are one operation in the history. A refused retry says
//! nothing about the earlier attempts, so the outcome then stays unknown.

use super::connection::next_request;
use super::{Client, Failure, Outcome, Request};
use history::EventType;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};
use tokio::time::Instant;

/// Under timed faults, a client retries for one client timeout, with this part of it between two attempts.
const PAUSES_PER_TIMEOUT: u32 = 8;

/// When a client retries.
pub enum Retries {
    /// For the operations that test a particular node.
    Never,
    /// At one node after another.
    Timed,
    /// When a step says so. This applies to one operation.
    Stepped(Orders),
}

/// The client's end of a [`RetryControl`].
pub struct Orders {
    nodes: UnboundedReceiver<usize>,
    is_waiting: Arc<AtomicBool>,
    loses_response: bool,
}

/// Steers the retries of one operation.
pub struct RetryControl {
    nodes: UnboundedSender<usize>,
    is_waiting: Arc<AtomicBool>,
}

impl RetryControl {
    /// With `loses_response`, the client does not hear of the success of its first attempt.
    pub fn new(client: &mut Client, loses_response: bool) -> RetryControl {
        let ((sender, nodes), is_waiting) = (unbounded_channel(), Arc::default());
        client.retries = Retries::Stepped(Orders {
            nodes,
            is_waiting: Arc::clone(&is_waiting),
            loses_response,
        });
        RetryControl {
            nodes: sender,
            is_waiting,
        }
    }

    /// Whether the last attempt has ended, and the outcome is still unknown.
    pub fn is_waiting(&self) -> bool {
        self.is_waiting.load(Ordering::Acquire)
    }

    /// Makes the client give up its attempt, and try this node.
    pub fn retry_at(&self, node: usize) {
        self.is_waiting.store(false, Ordering::Release);
        // A client that has ended in the meantime has its outcome.
        let _ = self.nodes.send(node);
    }
}

impl Client {
    pub(super) fn may_retry(&self, f: &str) -> bool {
        self.last_was_update && self.spec.retried_functions.iter().any(|it| it == f)
    }

    pub(super) async fn send_with_retries(&mut self, request: &Request) -> Outcome {
        match std::mem::replace(&mut self.retries, Retries::Never) {
            Retries::Never => self.attempt(next_request(), request).await,
            Retries::Timed => {
                self.retries = Retries::Timed;
                self.retry_in_turn(request).await
            }
            Retries::Stepped(orders) => self.retry_on_order(request, orders).await,
        }
    }

    async fn attempt(&mut self, number: u64, request: &Request) -> Outcome {
        self.send_as(number, request.f, request.key, &request.argument)
            .await
    }

    async fn retry_in_turn(&mut self, request: &Request) -> Outcome {
        let number = next_request();
        let first = self.attempt(number, request).await;
        if first.kind != EventType::Info {
            return first;
        }
        let (servers, deadline) = (self.servers_of(request.f), Instant::now() + self.spec.timeout);
        let position = servers
            .iter()
            .position(|(node, _)| *node == self.node)
            .unwrap_or(0);
        for (node, ip) in servers
            .iter()
            .cycle()
            .skip(position + 1)
            .take_while(|_| Instant::now() < deadline)
        {
            tokio::time::sleep(self.spec.timeout / PAUSES_PER_TIMEOUT).await;
            self.move_to(node, ip);
            let outcome = self.attempt(number, request).await;
            if has_result(&outcome) {
                return outcome;
            }
        }
        first
    }

    async fn retry_on_order(&mut self, request: &Request, mut orders: Orders) -> Outcome {
        let (number, mut is_first) = (next_request(), true);
        loop {
            let order = tokio::select! {
                order = orders.nodes.recv() => order,
                outcome = self.attempt(number, request) => {
                    let is_lost = is_first && orders.loses_response;
                    if has_result(&outcome) && !is_lost || is_first && outcome.kind == EventType::Fail {
                        return outcome;
                    }
                    orders.is_waiting.store(true, Ordering::Release);
                    match orders.nodes.recv().await {
                        None if outcome.kind == EventType::Info => return outcome,
                        order => order,
                    }
                }
            };
            let Some(node) = order else {
                return Outcome::unknown(super::ROUND_ENDED).caused_by(Failure::TimedOut);
            };
            let (node, ip) = self.spec.addresses.hosts()[node].clone();
            self.move_to(&node.name, &ip);
            is_first = false;
        }
    }
}

/// Whether the system has executed the update, in this attempt or in an earlier one.
fn has_result(outcome: &Outcome) -> bool {
    outcome.kind == EventType::Ok || outcome.failure == Failure::Mismatch
}

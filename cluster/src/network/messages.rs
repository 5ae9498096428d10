//! The network for nodes that have only stdin and stdout. Each line is a message of Maelstrom's protocol
//! ([`protocols::maelstrom`]), which the harness delivers.
//!
//! A message travels on the link from the node that *wrote* it, regardless of its `src`, to the endpoint that
//! it is addressed to. Nodes may forward a request under the client's name, and a cut must block such
//! messages too. Clients and services share the endpoint "client". In transit, a message is wrapped in a
//! datagram ([`datagram`]), so that rules, counters and captures can treat it as a packet. Messages from a
//! node to itself, and the messages that initialise nodes, bypass all links.
//!
//! Limits: [`protocols::maelstrom::MESSAGE_BYTES_MAX`] per message, [`QUEUED_MAX`] messages in the router's
//! queue (then nodes block), and [`mailbox::MAILBOX_BYTES_MAX`] of unread input per node.
//!
//! Read next: [`router`] for the thread, [`mailbox`] for delivery to nodes, [`client`] for clients.

mod client;
mod datagram;
mod mailbox;
mod router;
mod transport;

pub use transport::{INFO, MessageTransport};

pub use client::{MaelstromClient, NoResponse};

use super::EndpointId;
use super::counters::Counters;
use super::queue::Link;
use super::worker::Worker;
use crate::error::{Context, Error};
use crate::threads::lock;
use client::PendingRequests;
use history::text::visible;
use mailbox::Mailbox;
use protocols::maelstrom::{Message, is_client, is_reserved};
use std::io::PipeWriter;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::mpsc::{SyncSender, sync_channel};
use std::sync::{Arc, Mutex, OnceLock};

/// Capacity of the router's queue, in messages.
const QUEUED_MAX: usize = 4096;

/// Number of characters of an invalid line that a warning quotes.
const SHOWN_CHARS: usize = 120;

#[derive(Debug)]
enum RouterInput {
    /// A command is waiting in the queue of the [`Worker`].
    Command,
    /// A line to deliver.
    Message(Link, Vec<u8>),
}

/// The handle through which nodes and clients send messages.
#[derive(Debug)]
pub struct Messages {
    names: Arc<[String]>,
    router: SyncSender<RouterInput>,
    /// Mailbox of each node that has a process.
    mailboxes: Vec<Mutex<Option<Mailbox>>>,
    requests: PendingRequests,
    counters: Arc<Counters>,
    /// For each node, a description of its first invalid output.
    invalid_output: Vec<OnceLock<String>>,
    /// For each node, the beginning of its current unterminated line, if any.
    partial_lines: Vec<Mutex<Option<String>>>,
    /// Number of messages that nodes and services have sent each other.
    between_servers: AtomicU64,
}

/// Starts the router between these endpoints. The last endpoint is the client.
///
/// # Errors
/// When the thread cannot be started.
pub fn start(
    names: &Arc<[String]>,
    seed: u64,
    counters: Arc<Counters>,
) -> Result<(Worker, Arc<Messages>), Error> {
    let nodes = names.len() - 1;
    let (router, inputs) = sync_channel(QUEUED_MAX);
    let messages = Arc::new(Messages {
        names: Arc::clone(names),
        router: router.clone(),
        mailboxes: (0..nodes).map(|_| Mutex::default()).collect(),
        requests: PendingRequests::default(),
        counters,
        invalid_output: (0..nodes).map(|_| OnceLock::new()).collect(),
        partial_lines: (0..nodes).map(|_| Mutex::default()).collect(),
        between_servers: AtomicU64::new(0),
    });
    let wake = move || {
        // Fails if the router has stopped; waiting for the command then panics.
        let _ = router.send(RouterInput::Command);
    };
    let for_router = Arc::clone(&messages);
    let worker = Worker::start("router", wake, move |commands| {
        router::run(&inputs, &commands, for_router, seed);
        Ok(())
    });
    let worker = worker.context("cannot start the message router")?;
    Ok((worker, messages))
}

impl Messages {
    /// Delivers a node's messages to a new process from now on. Messages that were still queued for an
    /// earlier process are lost.
    ///
    /// # Errors
    /// When the thread that writes to the process cannot be started.
    pub fn attach(&self, node: EndpointId, stdin: PipeWriter) -> std::io::Result<()> {
        let mailbox = Mailbox::open(stdin, &self.names[node])?;
        *lock(&self.mailboxes[node]) = Some(mailbox);
        Ok(())
    }

    /// Removes the mailbox of a node that has exited.
    fn detach(&self, node: EndpointId) {
        *lock(&self.mailboxes[node]) = None;
    }

    /// Records an unterminated line of a node, for diagnostics.
    pub fn receive_partial_line(&self, from: EndpointId, beginning: &[u8]) {
        // Truncate first, so that a long line is cheap. A character that is cut in half is not shown.
        let shown = &beginning[..beginning.len().min(4 * SHOWN_CHARS)];
        let shown = visible(&String::from_utf8_lossy(shown), SHOWN_CHARS);
        *lock(&self.partial_lines[from]) = (!shown.trim().is_empty()).then_some(shown);
    }

    /// Handles a line that a node wrote, and sends it if it is a valid message.
    pub fn receive_line(&self, from: EndpointId, line: &[u8]) {
        *lock(&self.partial_lines[from]) = None;
        if line.iter().all(u8::is_ascii_whitespace) {
            return;
        }
        let message = match Message::read(line) {
            Ok(message) => message,
            Err(why) => {
                self.counters.not_ipv4.fetch_add(1, Ordering::Relaxed);
                return self.warn_invalid_line(from, line, &why.to_string());
            }
        };
        self.count(&message);
        if message.dest == client::OPERATOR {
            return self.requests.answer(message);
        }
        match self.endpoint_of(&message.dest) {
            None => {
                self.counters.unroutable.fetch_add(1, Ordering::Relaxed);
                self.warn_invalid_line(from, line, "its dest is not a known node, client or service");
            }
            Some(to) if to == from => {
                // Fails if the process is exiting, and so no longer needs the message.
                let _ = self.deliver(to, line.to_vec());
            }
            Some(to) => self.send(Link { from, to }, line.to_vec()),
        }
    }

    /// Counts a message as Maelstrom does, excluding messages from and to clients.
    fn count(&self, message: &Message) {
        if !is_client(&message.src) && !is_client(&message.dest) {
            self.between_servers.fetch_add(1, Ordering::Relaxed);
        }
    }

    /// Number of messages that nodes and services have sent each other, including lost ones.
    pub fn between_servers(&self) -> u64 {
        self.between_servers.load(Ordering::Relaxed)
    }

    fn send(&self, link: Link, line: Vec<u8>) {
        // Fails when the network is being dropped, and then the message is lost.
        let _ = self.router.send(RouterInput::Message(link, line));
    }

    /// Puts a line into a node's mailbox. Returns false if the node has no mailbox or the mailbox is full.
    fn deliver(&self, node: EndpointId, line: Vec<u8>) -> bool {
        let is_delivered = lock(&self.mailboxes[node])
            .as_ref()
            .is_some_and(|mailbox| mailbox.put(line));
        if !is_delivered {
            self.counters.undeliverable.fetch_add(1, Ordering::Relaxed);
        }
        is_delivered
    }

    /// The endpoint of a node, client or service.
    fn endpoint_of(&self, name: &str) -> Option<EndpointId> {
        let client = self.names.len() - 1;
        let node = self.names[..client].iter().position(|node| node == name);
        node.or_else(|| is_reserved(name).then_some(client))
    }

    /// Reports a line that cannot be sent, if it is the node's first.
    fn warn_invalid_line(&self, from: EndpointId, line: &[u8], reason: &str) {
        let line = visible(&String::from_utf8_lossy(line), SHOWN_CHARS);
        let reason = visible(reason, SHOWN_CHARS);
        self.report(
            from,
            format!(
                "{} wrote a line to stdout that is not a valid message: {reason}: {line}",
                self.names[from]
            ),
        );
    }

    /// Reports [`Messages::missing_line_end`].
    fn warn_missing_line_end(&self, node: &str) {
        if let Some(node) = self
            .endpoint_of(node)
            .filter(|endpoint| *endpoint < self.invalid_output.len())
            && let Some(problem) = self.missing_line_end(node)
        {
            self.report(node, problem);
        }
    }

    /// Logs and stores the first problem of a node. Later problems usually have the same cause.
    fn report(&self, node: EndpointId, problem: String) {
        if self.invalid_output[node].set(problem.clone()).is_ok() {
            tracing::error!("{problem} (logs belong on stderr)");
        }
    }

    /// The nodes that wrote anything other than messages to stdout, each with a description of its first
    /// invalid output.
    pub fn invalid_output(&self) -> Vec<(String, String)> {
        let nodes = self.names.iter().zip(&self.invalid_output);
        let problems = nodes.filter_map(|(node, problem)| Some((node.clone(), problem.get()?.clone())));
        problems.collect()
    }

    /// Describes a node's invalid output, which may explain a missing response.
    fn output_problem(&self, node: EndpointId) -> Option<String> {
        let reported = self.invalid_output[node].get().cloned();
        reported.or_else(|| self.missing_line_end(node))
    }

    /// Describes the node's unterminated line, if it has one.
    fn missing_line_end(&self, node: EndpointId) -> Option<String> {
        let beginning = lock(&self.partial_lines[node]).clone()?;
        let name = &self.names[node];
        Some(format!(
            "{name} wrote to stdout without a line end (\\n), which every message needs: {beginning}"
        ))
    }
}

#[cfg(test)]
mod tests;

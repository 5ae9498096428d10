//! The network of nodes that have only stdin and stdout. Each line is a message of Maelstrom's
//! protocol ([`protocols::maelstrom`]), and the harness delivers it.
//!
//! A message is on the link from the node that *wrote* it, whatever its `src`, to the host that it
//! is addressed to. Nodes may forward a request under the client's name, and a cut has to block
//! these too. Clients and services share the host "client". On its way, a message is the payload of
//! a datagram ([`datagram`]), so that rules, counters and captures treat it as a packet. Messages
//! of a node to itself, and the messages that initialise nodes, are on no link.
//!
//! Limits: [`protocols::maelstrom::MESSAGE_BYTES_MAX`] per message, [`QUEUED_MAX`] messages that wait
//! for the router (then nodes block), [`mailbox::MAILBOX_BYTES_MAX`] per node that does not read.
//!
//! Read next: [`router`] for the thread, [`mailbox`] for delivery to nodes, [`asking`] for clients.

mod asking;
mod datagram;
mod mailbox;
mod router;
mod transport;

pub use transport::{INFO, MessageTransport};

pub use asking::{Asking, NoAnswer};

use super::HostId;
use super::counters::Counters;
use super::queue::Link;
use super::worker::Worker;
use crate::error::{Context, Error};
use crate::threads::lock;
use asking::PendingRequests;
use history::text::visible;
use mailbox::Mailbox;
use protocols::maelstrom::{Message, is_client, is_reserved};
use std::io::PipeWriter;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::mpsc::{SyncSender, sync_channel};
use std::sync::{Arc, Mutex, OnceLock};

/// Largest number of messages that wait for the router.
const QUEUED_MAX: usize = 4096;

/// Number of characters that a warning shows of an invalid line.
const SHOWN_CHARS: usize = 120;

#[derive(Debug)]
enum RouterInput {
    /// A command waits in the queue of the [`Worker`].
    Command,
    /// A line that has to be delivered.
    Message(Link, Vec<u8>),
}

/// The network as nodes and clients use it.
#[derive(Debug)]
pub struct Messages {
    names: Arc<[String]>,
    router: SyncSender<RouterInput>,
    /// Mailbox of each node that has a process.
    mailboxes: Vec<Mutex<Option<Mailbox>>>,
    requests: PendingRequests,
    counters: Arc<Counters>,
    /// By node, what is wrong with the first output that is no message.
    invalid_output: Vec<OnceLock<String>>,
    /// Last output of each node, if it has no line end yet.
    partial_lines: Vec<Mutex<Option<String>>>,
    /// Number of messages that nodes and services have sent each other.
    between_servers: AtomicU64,
}

/// Starts the router between these hosts, the last of which is the client.
///
/// # Errors
/// When a node has the name of a client or a service, or the thread cannot be started.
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
        // Fails when the router has ended, and then waiting for the command panics.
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
    /// Delivers the messages of a node to a new process from now on. Messages that still waited for
    /// an earlier process are lost.
    ///
    /// # Errors
    /// When the thread that writes to the process cannot be started.
    pub fn attach(&self, node: HostId, stdin: PipeWriter) -> std::io::Result<()> {
        let mailbox = Mailbox::open(stdin, &self.names[node])?;
        *lock(&self.mailboxes[node]) = Some(mailbox);
        Ok(())
    }

    /// Notes that a node has no process any more.
    fn detach(&self, node: HostId) {
        *lock(&self.mailboxes[node]) = None;
    }

    /// Takes output of a node that has no line end yet.
    pub fn receive_partial_line(&self, from: HostId, beginning: &[u8]) {
        // Cut first, so that a long line costs little. A character that is cut in half is not
        // shown.
        let shown = &beginning[..beginning.len().min(4 * SHOWN_CHARS)];
        let shown = visible(&String::from_utf8_lossy(shown), SHOWN_CHARS);
        *lock(&self.partial_lines[from]) = (!shown.trim().is_empty()).then_some(shown);
    }

    /// Takes a line that a node wrote, and sends it if it is a valid message.
    pub fn receive_line(&self, from: HostId, line: &[u8]) {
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
        if message.dest == asking::OPERATOR {
            return self.requests.answer(message);
        }
        match self.host_of(&message.dest) {
            None => {
                self.counters.unroutable.fetch_add(1, Ordering::Relaxed);
                self.warn_invalid_line(from, line, "no host has the name in its dest");
            }
            Some(to) if to == from => {
                // Fails when the process is ending, and then nobody misses the message.
                let _ = self.deliver(to, line.to_vec());
            }
            Some(to) => self.send(Link { from, to }, line.to_vec()),
        }
    }

    /// Counts a message as Maelstrom does, which leaves out those from and to clients.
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

    /// Puts a line into the mailbox of a node. Returns false when it has none, or it is full.
    fn deliver(&self, node: HostId, line: Vec<u8>) -> bool {
        let is_delivered = lock(&self.mailboxes[node])
            .as_ref()
            .is_some_and(|mailbox| mailbox.put(line));
        if !is_delivered {
            self.counters.undeliverable.fetch_add(1, Ordering::Relaxed);
        }
        is_delivered
    }

    /// The host of a node, client or service.
    fn host_of(&self, name: &str) -> Option<HostId> {
        let client = self.names.len() - 1;
        let node = self.names[..client].iter().position(|node| node == name);
        node.or_else(|| is_reserved(name).then_some(client))
    }

    /// Reports the first line of a node that cannot be sent.
    fn warn_invalid_line(&self, from: HostId, line: &[u8], reason: &str) {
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
            .host_of(node)
            .filter(|host| *host < self.invalid_output.len())
            && let Some(problem) = self.missing_line_end(node)
        {
            self.report(node, problem);
        }
    }

    /// Prints and keeps the first problem of a node. Others have the same cause.
    fn report(&self, node: HostId, problem: String) {
        if self.invalid_output[node].set(problem.clone()).is_ok() {
            tracing::error!("{problem} (logs belong on stderr)");
        }
    }

    /// The nodes that wrote something else than messages to stdout, each with its first problem in a
    /// sentence.
    pub fn invalid_output(&self) -> Vec<(String, String)> {
        let nodes = self.names.iter().zip(&self.invalid_output);
        let problems = nodes.filter_map(|(node, problem)| Some((node.clone(), problem.get()?.clone())));
        problems.collect()
    }

    /// Explains why a node may not have answered: it wrote something that is no message.
    fn output_problem(&self, node: HostId) -> Option<String> {
        let reported = self.invalid_output[node].get().cloned();
        reported.or_else(|| self.missing_line_end(node))
    }

    /// Describes output without a line end.
    fn missing_line_end(&self, node: HostId) -> Option<String> {
        let beginning = lock(&self.partial_lines[node]).clone()?;
        let name = &self.names[node];
        Some(format!(
            "{name} wrote to stdout without a line end (\\n), which every message needs: {beginning}"
        ))
    }
}

#[cfg(test)]
mod tests;

#![doc = include_str!("../README.md")]
//!
//! This crate only implements the protocol (`docs/how-to/client-programs.md`).

use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::fmt::Display;
use std::io::{self, BufRead, BufReader, Write};
use std::time::Duration;

/// Version of the protocol that this crate implements.
pub const PROTOCOL: u32 = 1;

/// The first message from the harness.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
pub struct Start {
    /// Version of the protocol.
    pub protocol: u32,
    /// Name of the node to connect to.
    pub node: String,
    /// Address of the node.
    pub ip: String,
    /// Number of this client, from 0.
    pub client: u64,
    /// Name of the workload in the descriptor: `register/quorum`.
    pub workload: String,
    /// Time limit of an operation in milliseconds. Shortly after it, the harness records the
    /// outcome as unknown, kills the program and starts it again.
    pub deadline_ms: u64,
}

impl Start {
    /// Time limit of an operation.
    pub fn deadline(&self) -> Duration {
        Duration::from_millis(self.deadline_ms)
    }
}

/// An operation to perform.
#[derive(Debug, Clone, PartialEq, Deserialize)]
pub struct Operation {
    /// ID of the operation, which the response repeats.
    pub id: u64,
    /// Name of the function: `read`, `write`, `cas`.
    pub f: String,
    /// The key. All current workloads use numbers.
    pub key: Value,
    /// The argument, or null. For a `cas`, it is a list of the old and the new value.
    pub value: Value,
}

/// Outcome of an operation.
#[derive(Debug, Clone, PartialEq)]
pub enum Outcome {
    /// The operation took effect. Contains its result, or `None` if it returns nothing, such as a
    /// write.
    Ok(Option<Value>),
    /// The operation had no effect and never will. Contains the reason.
    Fail(String),
    /// The outcome is unknown: no response, a lost connection, or an error during the operation. Contains the
    /// reason. Use this when in doubt, because a wrong `Fail` makes the verdict wrong.
    Info(String),
}

/// A client of one node, which performs one operation at a time.
pub trait Client {
    /// Performs one operation. A panic ends the program and makes the outcome unknown.
    fn invoke(&mut self, operation: &Operation) -> Outcome;

    /// Called before the first operation of each phase of the run: `set-up`, `run`, `recover`,
    /// `final`.
    fn enter(&mut self, _phase: &str) {}

    /// Whether the broker marked the message of the last successful dequeue as redelivered.
    fn was_redelivered(&self) -> bool {
        false
    }

    /// Whether the last release failed because the lock had already expired.
    fn was_expired(&self) -> bool {
        false
    }

    /// Whether the last operation was a `cas` that failed because the key had another value. The checker verifies
    /// that claim.
    fn was_mismatch(&self) -> bool {
        false
    }

    /// The revision, offset or sequence number created by the last successful update, for workloads with
    /// subscriptions.
    fn revision(&self) -> Option<u64> {
        None
    }

    /// Subscribes to the changes from revision `from` on, or from now on if it is 0, and sends every event
    /// as it arrives. `key` is `None` for all keys. Returns when the subscription ends: `Fail` if the node
    /// refused it, otherwise `Info`. The harness ends the program when it has seen enough.
    fn watch(&mut self, _key: Option<&Value>, _from: u64, _events: &mut Events<'_>) -> Outcome {
        Outcome::Fail("this client cannot subscribe".to_owned())
    }
}

/// An event of a subscription.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct Event {
    /// The kind of event.
    #[serde(rename = "f")]
    pub kind: EventKind,
    /// The changed key. Defaults to the key of the subscription.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub key: Option<Value>,
    /// The new value.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub value: Option<Value>,
    /// The value before the change, if the node reports it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub previous: Option<Value>,
    /// The revision. Required except for [`EventKind::Subscribed`].
    #[serde(skip_serializing_if = "Option::is_none")]
    pub revision: Option<u64>,
    /// Whether the next event came in the same message.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub more: bool,
}

impl Event {
    /// Creates an event with only a kind and a revision.
    pub fn new(kind: EventKind, revision: u64) -> Event {
        Event {
            kind,
            key: None,
            value: None,
            previous: None,
            revision: Some(revision),
            more: false,
        }
    }
}

/// The kind of an event.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum EventKind {
    /// A key has a new value.
    Write,
    /// A key was deleted.
    Delete,
    /// All events up to the revision have been delivered.
    Progress,
    /// All changes after the revision will be delivered.
    Subscribed,
}

/// Sends the events of a subscription to the harness.
pub struct Events<'a> {
    id: u64,
    to: &'a mut dyn Write,
}

impl Events<'_> {
    /// Sends an event.
    ///
    /// # Errors
    /// If stdout is closed because the harness has exited.
    pub fn send(&mut self, event: &Event) -> Result<(), ServeError> {
        #[derive(Serialize)]
        struct Line<'a> {
            id: u64,
            r#type: &'a str,
            #[serde(flatten)]
            event: &'a Event,
        }
        let line = Line {
            id: self.id,
            r#type: "event",
            event,
        };
        write_line(self.to, &line)
    }
}

/// Reason why a program cannot continue.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ServeError {
    /// Reading stdin or writing stdout failed.
    #[error("cannot communicate with the harness: {0}")]
    Io(#[from] io::Error),
    /// A line from the harness does not follow the protocol.
    #[error("invalid message from the harness: {0}")]
    Protocol(#[from] serde_json::Error),
    /// The harness uses another version of the protocol.
    #[error("the harness uses version {0} of the protocol; this program supports {PROTOCOL}")]
    Version(u32),
    /// The client could not be created.
    #[error("cannot create the client: {0}")]
    Open(String),
}

/// The part of an operation's line that is not in [`Operation`].
#[derive(Deserialize)]
struct PhaseOf {
    phase: Option<String>,
}

#[derive(Serialize)]
struct Ready {
    ready: bool,
}

#[derive(Serialize)]
struct Answer<'a> {
    id: u64,
    r#type: &'a str,
    #[serde(skip_serializing_if = "Option::is_none")]
    value: Option<&'a Value>,
    #[serde(skip_serializing_if = "Option::is_none")]
    error: Option<&'a str>,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    redelivered: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    revision: Option<u64>,
}

impl<'a> Answer<'a> {
    fn new(id: u64, outcome: &'a Outcome, client: &impl Client) -> Answer<'a> {
        let (kind, value, error) = match outcome {
            Outcome::Ok(value) => ("ok", value.as_ref(), None),
            Outcome::Fail(reason) if client.was_expired() => ("expired", None, Some(reason.as_str())),
            Outcome::Fail(reason) if client.was_mismatch() => ("mismatch", None, Some(reason.as_str())),
            Outcome::Fail(reason) => ("fail", None, Some(reason.as_str())),
            Outcome::Info(reason) => ("info", None, Some(reason.as_str())),
        };
        Answer {
            id,
            r#type: kind,
            value,
            error,
            redelivered: matches!(outcome, Outcome::Ok(_)) && client.was_redelivered(),
            revision: client.revision().filter(|_| matches!(outcome, Outcome::Ok(_))),
        }
    }
}

/// Reads operations from stdin, performs them and writes the responses to stdout, until stdin closes. `open`
/// creates the client for the node that the harness names.
///
/// # Errors
/// If the client cannot be created or communication fails. Return the error from `main`: it then appears on
/// stderr, which the harness shows.
pub fn serve<C: Client, E: Display>(open: impl FnOnce(&Start) -> Result<C, E>) -> Result<(), ServeError> {
    serve_on(BufReader::new(io::stdin()), io::stdout().lock(), open)
}

/// Like [`serve`], but on the given streams, for tests.
///
/// # Errors
/// See [`serve`].
pub fn serve_on<C: Client, E: Display>(
    from: impl BufRead,
    mut to: impl Write,
    open: impl FnOnce(&Start) -> Result<C, E>,
) -> Result<(), ServeError> {
    let mut lines = from.lines();
    let Some(first) = lines.next() else { return Ok(()) };
    let start: Start = serde_json::from_str(&first?)?;
    if start.protocol != PROTOCOL {
        return Err(ServeError::Version(start.protocol));
    }
    let mut client = open(&start).map_err(|error| ServeError::Open(error.to_string()))?;
    write_line(&mut to, &Ready { ready: true })?;
    let mut current = None;
    for line in lines {
        let line = line?;
        let operation: Operation = serde_json::from_str(&line)?;
        let PhaseOf { phase } = serde_json::from_str(&line)?;
        if let Some(phase) = phase.as_deref().filter(|_| phase != current) {
            client.enter(phase);
            current = Some(phase.to_owned());
        }
        let outcome = match operation.f.as_str() {
            "watch" => watch(&mut client, &operation, &mut to),
            _ => client.invoke(&operation),
        };
        write_line(&mut to, &Answer::new(operation.id, &outcome, &client))?;
    }
    Ok(())
}

fn watch(client: &mut impl Client, operation: &Operation, to: &mut impl Write) -> Outcome {
    let key = Some(&operation.key).filter(|key| !key.is_null());
    let from = operation.value["from"].as_u64().unwrap_or(0);
    let id = operation.id;
    match client.watch(key, from, &mut Events { id, to }) {
        Outcome::Ok(_) => Outcome::Info("the subscription ended".to_owned()),
        ended => ended,
    }
}

/// Writes a message as one line, and flushes it.
fn write_line(to: &mut (impl Write + ?Sized), message: &impl Serialize) -> Result<(), ServeError> {
    let mut line = serde_json::to_string(message)?;
    line.push('\n');
    to.write_all(line.as_bytes())?;
    Ok(to.flush()?)
}

//! The lines of a history file that record client operations: the header and the events.
//!
//! The fields are the same as in Jepsen, so Jepsen users can read a file without a manual. The writer uses a
//! fixed field order, for which the reader has a fast path; the reader accepts any order. Lines that record
//! faults, phases and exits are in [`crate::note`].

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Name and version of the format, as in the header line. Within a version, fields are only added.
pub const SCHEMA: &str = "harness.history/v2";

/// The first line of a history file that a run wrote. A file without a header is a plain list of events.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Header {
    /// The format and its version. This version writes `harness.history/v2`.
    #[schemars(extend("pattern" = "^harness[.]history/v[12]$"))]
    pub schema: String,
    /// Id of the run: UTC start time and seed, such as `20261123T064512Z-8412907`.
    pub run: String,
    /// Name of the system under test.
    pub system: String,
    /// Workload that generated the operations.
    pub workload: String,
    /// Sequential object that the history is checked against.
    pub model: String,
    /// Seed of the operations and the fault schedule.
    pub seed: u64,
    /// Names of the nodes, in the order of their numbers.
    pub nodes: Vec<String>,
    /// Number of concurrent clients. Process `p` belongs to client `p % clients`.
    pub clients: u64,
    /// Requested kinds of fault (`partition`, `kill`, ...); empty for none.
    pub nemesis: Vec<String>,
    /// Client timeout for one operation, in nanoseconds.
    pub client_timeout_ns: u64,
    /// Nanoseconds that a connected majority may need after a fault before it serves again; absent
    /// if the system declares no failover time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub failover_ns: Option<u64>,
    /// Whether only the primary executes client operations and all other nodes refuse them.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub served_by_primary: bool,
    /// Start of the run, UTC, RFC 3339.
    pub started_at: String,
}

/// An event that a subscription delivered to a client. Each event is a separate line.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct WatchLine {
    /// Number of the line among all events of the file, from 0.
    pub index: u64,
    /// Nanoseconds since the run's clock started.
    pub time: u64,
    /// The process that subscribed.
    pub process: u64,
    /// Always `event`.
    #[serde(rename = "type")]
    #[schemars(extend("const" = "event"))]
    pub kind: String,
    /// `write` or `delete` for a change of a key, `progress` for a notification that all changes up to the
    /// revision have been delivered, and `subscribed` once the subscription covers all changes after the
    /// revision.
    pub f: String,
    /// The changed key.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key: Option<serde_json::Value>,
    /// The new value.
    #[serde(default)]
    pub value: serde_json::Value,
    /// The revision, offset or sequence number of the change.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub revision: Option<u64>,
    /// The value before the change, if the system reports it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub previous: Option<serde_json::Value>,
    /// Whether the next event of the subscription arrived in the same message.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub more: bool,
}

/// How an event changes the state of its operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum EventType {
    /// The operation starts; `value` is its argument.
    Invoke,
    /// The operation took effect exactly once since its invocation; `value` is its result.
    Ok,
    /// The operation had no effect and never will.
    Fail,
    /// The outcome is unknown: the operation may take effect at any later time, or never.
    Info,
}

impl EventType {
    /// Parses the name that history files use for an event type.
    pub(crate) fn from_name(name: &str) -> Option<EventType> {
        match name {
            "invoke" => Some(EventType::Invoke),
            "ok" => Some(EventType::Ok),
            "fail" => Some(EventType::Fail),
            "info" => Some(EventType::Info),
            _ => None,
        }
    }
}

/// One event of one operation, as the recorder writes it.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Event {
    /// Number of the line among all events of the file, from 0.
    pub index: u64,
    /// Nanoseconds since the run's clock started.
    pub time: u64,
    /// Logical process: runs one operation at a time, and is never used again after `info`.
    pub process: u64,
    /// Invocation, or kind of completion.
    #[serde(rename = "type")]
    pub kind: EventType,
    /// Function of the operation: `propose`, `read`, ...
    pub f: String,
    /// The target object of the operation, for models with several objects (registers, consensus instances).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key: Option<serde_json::Value>,
    /// Argument of an invocation, or result of an `ok`.
    #[serde(default)]
    pub value: serde_json::Value,
    /// Node that the client talks to.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub node: Option<String>,
    /// Why the operation failed or its outcome is unknown, as reported by the client.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub error: Option<String>,
}

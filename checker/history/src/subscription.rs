//! Subscriptions: clients that are notified of every change to a key, to a range of keys, or to all keys.
//!
//! A subscription is not an [`Operation`](crate::Operation): it spans many operations, and says nothing about
//! a system's latency. Its events are in [`History::watch_events`](crate::History), in the order in which
//! they arrived.

mod range;

pub use range::{KeyBound, KeyRange};

use crate::{Outcome, Value};

/// The function name in the invocation and the completion of a subscription.
pub const WATCH: &str = "watch";

/// One subscription of a client. Its number is its index in [`History::subscriptions`](crate::History).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Subscription {
    /// The logical process.
    pub process: u32,
    /// The watched key, or the JSON form of a [`KeyRange`]; `None` for all keys.
    pub key: Option<Value>,
    /// The first revision that the client requested; `None` to start at the current revision.
    pub from: Option<u64>,
    /// The node, as an index into [`History::nodes`](crate::History); `u16::MAX` if unknown.
    pub node: u16,
    /// Time of the invocation, in nanoseconds on the run's clock.
    pub start_ns: u64,
    /// Time of the completion; `u64::MAX` if none was recorded.
    pub end_ns: u64,
    /// Event number of the invocation.
    pub invoke: u32,
    /// Event number of the completion; [`NEVER`](crate::NEVER) if none was recorded.
    pub complete: u32,
    /// *Ok* if the client ended the subscription, *fail* if the system refused it, *info* if it was
    /// interrupted.
    pub outcome: Outcome,
    /// Why the subscription was refused or interrupted.
    pub error: Option<Box<str>>,
}

/// The kind of event that a subscriber received.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum WatchEventKind {
    /// The subscription begins: it covers every change after this revision.
    Subscribed,
    /// A key has a new value.
    Write,
    /// A key was deleted.
    Delete,
    /// A progress notification: all changes up to this revision have been sent.
    Progress,
}

impl WatchEventKind {
    /// Every kind.
    pub const ALL: [WatchEventKind; 4] = [
        WatchEventKind::Subscribed,
        WatchEventKind::Write,
        WatchEventKind::Delete,
        WatchEventKind::Progress,
    ];

    /// The name in history files. A change has the name of the function that caused it.
    pub fn name(self) -> &'static str {
        match self {
            WatchEventKind::Subscribed => "subscribed",
            WatchEventKind::Write => "write",
            WatchEventKind::Delete => "delete",
            WatchEventKind::Progress => "progress",
        }
    }

    /// The kind with this name.
    pub fn from_name(name: &str) -> Option<WatchEventKind> {
        WatchEventKind::ALL.into_iter().find(|kind| kind.name() == name)
    }

    /// Whether the event reports a change of a key.
    pub fn is_change(self) -> bool {
        matches!(self, WatchEventKind::Write | WatchEventKind::Delete)
    }
}

/// One event of a subscription.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct WatchEvent {
    /// Index in [`History::subscriptions`](crate::History).
    pub subscription: u32,
    /// Event number.
    pub event: u32,
    /// Time of arrival, in nanoseconds on the run's clock.
    pub time_ns: u64,
    /// The kind of event.
    pub kind: WatchEventKind,
    /// Whether the next event of the subscription arrived in the same message.
    pub has_more: bool,
    /// The changed key; null for events that are not changes.
    pub key: Value,
    /// The new value; null for a deletion.
    pub value: Value,
    /// The value before the change, if the system reported it; otherwise null.
    pub previous: Value,
    /// The revision, offset or sequence number of the change; 0 if a subscription was confirmed without one.
    pub revision: u64,
}

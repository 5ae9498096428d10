//! Promises: a system's guarantees for its queues, locks, accounts, subscriptions and primary, where they
//! differ from the model's.
//!
//! For example, brokers redeliver unacknowledged messages, a lock with a lease expires when its owner takes
//! too long, and some banks allow no overdraft. A run stores the promises of its system in the [header
//! line](crate::Header).

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The guarantees of a system. An absent field means the model's default.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Promises {
    /// Whether a queue may deliver a message more than once.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub redelivery: Option<Redelivery>,
    /// The delivery order of a queue.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub order: Option<DeliveryOrder>,
    /// Whether a queue may lose a message together with the response to the dequeue that took it. Such a
    /// message is not delivered again. If this field is absent, the loss makes the verdict unknown.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub at_most_once: Option<bool>,
    /// Lease time in nanoseconds: after this time, another client may acquire a lock that was not released.
    /// With 0, the lock guarantees no mutual exclusion.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lease_ns: Option<u64>,
    /// Whether accounts may have negative balances; allowed by default.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub overdraft: Option<bool>,
    /// The guarantees of subscriptions about their events.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub events: Option<Vec<EventPromise>>,
    /// Isolation level that transactions satisfy, by Elle's name.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub isolation: Option<String>,
    /// Whether the first node is permanently the primary, so that the system is unavailable without it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub fixed_primary: bool,
}

impl Promises {
    /// Whether no promise differs from the model's default.
    pub fn is_default(&self) -> bool {
        *self == Promises::default()
    }

    /// These promises, with absent fields filled in from `other`.
    #[must_use]
    pub fn or(self, other: Promises) -> Promises {
        Promises {
            redelivery: self.redelivery.or(other.redelivery),
            order: self.order.or(other.order),
            at_most_once: self.at_most_once.or(other.at_most_once),
            lease_ns: self.lease_ns.or(other.lease_ns),
            overdraft: self.overdraft.or(other.overdraft),
            events: self.events.or(other.events),
            isolation: self.isolation.or(other.isolation),
            fixed_primary: self.fixed_primary || other.fixed_primary,
        }
    }
}

/// Whether a queue may deliver a message more than once.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Redelivery {
    /// Each message is delivered once.
    Never,
    /// Further deliveries are marked as `redelivered`.
    Announced,
    /// Any message may be delivered again.
    Always,
}

impl Redelivery {
    /// Every value, strictest first.
    pub const ALL: [Redelivery; 3] = [Redelivery::Never, Redelivery::Announced, Redelivery::Always];

    /// The name in files and on the command line.
    pub fn name(self) -> &'static str {
        match self {
            Redelivery::Never => "never",
            Redelivery::Announced => "announced",
            Redelivery::Always => "always",
        }
    }
}

/// The delivery order of a queue.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum DeliveryOrder {
    /// First in, first out.
    Fifo,
    /// First in, first out, except for messages that are delivered again.
    FifoButRedelivered,
    /// Any order.
    #[serde(rename = "none")]
    Unordered,
}

impl DeliveryOrder {
    /// Every value, strictest first.
    pub const ALL: [DeliveryOrder; 3] = [
        DeliveryOrder::Fifo,
        DeliveryOrder::FifoButRedelivered,
        DeliveryOrder::Unordered,
    ];

    /// The name in files and on the command line.
    pub fn name(self) -> &'static str {
        match self {
            DeliveryOrder::Fifo => "fifo",
            DeliveryOrder::FifoButRedelivered => "fifo-but-redelivered",
            DeliveryOrder::Unordered => "none",
        }
    }
}

/// A guarantee about the events of subscriptions. Most names come from etcd's watch guarantees.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum EventPromise {
    /// Events arrive in the order of their revisions.
    Ordered,
    /// The events of each key arrive in the order of their revisions, which are counted separately for each
    /// key.
    OrderedByKey,
    /// No event is delivered twice.
    Unique,
    /// No event is missing between two delivered events.
    Reliable,
    /// The changes of one transaction arrive together, in one message.
    Atomic,
    /// A subscription from revision N begins with the first change since N.
    Resumable,
    /// All events up to revision N arrive before a progress notification for N.
    Bookmarkable,
    /// Every acknowledged change arrives once the system has recovered.
    Delivered,
    /// The revisions are an order of the changes that explains all reads and respects real time.
    Linearizable,
}

impl EventPromise {
    /// Every promise.
    pub const ALL: [EventPromise; 9] = [
        EventPromise::Ordered,
        EventPromise::OrderedByKey,
        EventPromise::Unique,
        EventPromise::Reliable,
        EventPromise::Atomic,
        EventPromise::Resumable,
        EventPromise::Bookmarkable,
        EventPromise::Delivered,
        EventPromise::Linearizable,
    ];

    /// The default promises, which match etcd's.
    pub const USUAL: [EventPromise; 8] = [
        EventPromise::Ordered,
        EventPromise::Unique,
        EventPromise::Reliable,
        EventPromise::Atomic,
        EventPromise::Resumable,
        EventPromise::Bookmarkable,
        EventPromise::Delivered,
        EventPromise::Linearizable,
    ];

    /// The name in files and on the command line.
    pub fn name(self) -> &'static str {
        match self {
            EventPromise::Ordered => "ordered",
            EventPromise::OrderedByKey => "ordered-by-key",
            EventPromise::Unique => "unique",
            EventPromise::Reliable => "reliable",
            EventPromise::Atomic => "atomic",
            EventPromise::Resumable => "resumable",
            EventPromise::Bookmarkable => "bookmarkable",
            EventPromise::Delivered => "delivered",
            EventPromise::Linearizable => "linearizable",
        }
    }

    /// The promise in a sentence, as reports state it below a violation.
    pub fn rule(self) -> &'static str {
        match self {
            EventPromise::Ordered => "Events come in the order of their revisions.",
            EventPromise::OrderedByKey => "The events of each key come in the order of their revisions.",
            EventPromise::Unique => "No event comes twice.",
            EventPromise::Reliable => "No event is missing between two that came.",
            EventPromise::Atomic => "The changes of one transaction come together.",
            EventPromise::Resumable => {
                "A subscription from a revision begins with the first change since then."
            }
            EventPromise::Bookmarkable => "A progress note comes after all events up to its revision.",
            EventPromise::Delivered => "Every acknowledged change arrives once the system has recovered.",
            EventPromise::Linearizable => {
                "The revisions are an order of the changes that explains all reads and respects real time."
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_match_the_serialised_form() {
        for redelivery in Redelivery::ALL {
            assert_eq!(serde_json::json!(redelivery), redelivery.name());
        }
        for order in DeliveryOrder::ALL {
            assert_eq!(serde_json::json!(order), order.name());
        }
        for promise in EventPromise::ALL {
            assert_eq!(serde_json::json!(promise), promise.name());
        }
    }

    #[test]
    fn an_explicit_promise_overrides_only_its_field() {
        let given = Promises {
            redelivery: Some(Redelivery::Announced),
            ..Promises::default()
        };
        let stored = Promises {
            redelivery: Some(Redelivery::Never),
            lease_ns: Some(7),
            ..Promises::default()
        };
        let both = given.clone().or(stored);
        assert_eq!((both.redelivery, both.lease_ns), (given.redelivery, Some(7)));
        assert!(Promises::default().is_default() && !both.is_default());
    }
}

//! What a system promises, where that differs from what the workload expects: `redelivery`, `order`,
//! `at_most_once`, `redelivery_ms` and `lease_ms` for queues and locks, `overdraft` for accounts,
//! `rewrites` for transactions.
//!
//! The checker decides with them, and the run waits for redelivered messages at its end.

use crate::milliseconds::Milliseconds;
use schemars::JsonSchema;
use serde::Deserialize;

/// The promises of one workload. What is absent is as the workload says.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct WorkloadPromises {
    /// Whether a queue may deliver a message more than once.
    pub redelivery: Option<Redelivery>,
    /// The order in which a queue delivers its messages.
    pub order: Option<DeliveryOrder>,
    /// Whether a message may be lost with the answer of its dequeue. Default: that leaves the verdict
    /// open.
    pub at_most_once: Option<bool>,
    /// The longest time until a message that no client acknowledged is delivered again.
    pub redelivered_within: Option<Milliseconds>,
    /// Time after which another client may acquire a lock that was not released. Zero promises
    /// growing fencing tokens alone.
    pub lease: Option<Milliseconds>,
    /// Whether accounts may have negative balances. Default: yes.
    pub overdraft: Option<bool>,
    /// Whether a transaction may write a key several times. Default: yes.
    pub rewrites: Option<bool>,
}

impl WorkloadPromises {
    /// These promises, and those of `base` where these have none.
    #[must_use]
    pub fn or(self, base: WorkloadPromises) -> WorkloadPromises {
        WorkloadPromises {
            redelivery: self.redelivery.or(base.redelivery),
            order: self.order.or(base.order),
            at_most_once: self.at_most_once.or(base.at_most_once),
            redelivered_within: self.redelivered_within.or(base.redelivered_within),
            lease: self.lease.or(base.lease),
            overdraft: self.overdraft.or(base.overdraft),
            rewrites: self.rewrites.or(base.rewrites),
        }
    }
}

/// Whether a queue may deliver a message more than once.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Redelivery {
    /// Each message is delivered once.
    Never,
    /// Answers mark further deliveries as `redelivered`.
    Announced,
    /// Any message may be delivered again.
    Always,
}

/// The order in which a queue delivers its messages.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize, JsonSchema)]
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

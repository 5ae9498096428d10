//! A system's guarantees, where they differ from the workload's defaults: `redelivery`, `order`,
//! `at_most_once`, `redelivery_ms` and `lease_ms` for queues and locks, `overdraft` for accounts, and
//! `rewrites` for transactions.
//!
//! The checker bases its verdict on them, and the run uses them to wait for redelivered messages before it
//! ends.

use crate::milliseconds::Milliseconds;
use schemars::JsonSchema;
use serde::Deserialize;

/// The guarantees for one workload. `None` means the workload's default.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct WorkloadPromises {
    /// Whether a queue may deliver a message more than once.
    pub redelivery: Option<Redelivery>,
    /// The queue's delivery order.
    pub order: Option<DeliveryOrder>,
    /// Whether a message may be lost if the response to its dequeue is lost. By default, such a loss makes
    /// the verdict inconclusive.
    pub at_most_once: Option<bool>,
    /// The maximum time until an unacknowledged message is redelivered.
    pub redelivered_within: Option<Milliseconds>,
    /// Time after which another client may acquire a lock that was not released. Zero means that the only
    /// guarantee is increasing fencing tokens.
    pub lease: Option<Milliseconds>,
    /// Whether accounts may have negative balances. Default: yes.
    pub overdraft: Option<bool>,
    /// Whether a transaction may write a key several times. Default: yes.
    pub rewrites: Option<bool>,
}

impl WorkloadPromises {
    /// Fills the unset fields from `base`.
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
    /// Responses mark repeated deliveries as `redelivered`.
    Announced,
    /// Any message may be delivered again.
    Always,
}

/// The delivery order of a queue.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum DeliveryOrder {
    /// First in, first out.
    Fifo,
    /// First in, first out, except for redelivered messages.
    FifoButRedelivered,
    /// Any order.
    #[serde(rename = "none")]
    Unordered,
}

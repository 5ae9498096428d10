//! The input of the search in process order: the calls, and the part of real time that counts.

use crate::search::erased::ErasedCall;
use history::Value;

/// A call on one of several objects.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Entry {
    pub call: ErasedCall,
    pub key: u32,
    /// `None` for a relaxed update.
    pub process: Option<u32>,
    pub is_read: bool,
    pub access: Access,
}

/// The value that an operation on a register needs, and the value that it writes if it takes effect.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Access {
    pub needs: Option<Value>,
    pub writes: Option<Value>,
}

/// The part of real time that an order has to respect, in addition to the order of each process.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum RealTime {
    /// Sequential consistency.
    Ignored,
    /// Ordered sequential consistency: an update follows the updates that completed before its invocation.
    AmongUpdates,
    /// An update follows all calls that completed more than `slack` events before its invocation, so a read
    /// may be stale but not late. This is stricter than the two models, and has far fewer orders to try.
    BeforeUpdates { slack: u32 },
    /// Linearizability: every call follows the calls that completed before its invocation.
    Whole,
}

impl RealTime {
    /// The last event at which an update that precedes this call may have been invoked.
    pub fn deadline(self, entry: &Entry) -> Option<u32> {
        match self {
            RealTime::Ignored => None,
            RealTime::AmongUpdates => (!entry.is_read).then_some(entry.call.complete),
            RealTime::BeforeUpdates { slack } => Some(entry.call.complete.saturating_add(slack)),
            RealTime::Whole => Some(entry.call.complete),
        }
    }
}

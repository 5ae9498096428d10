//! The replica that served an operation, and whether it had time to catch up. All models use these rules before they
//! conclude anything from the last reads of a history.

mod outages;

pub use outages::{Disturbance, Outages};

use crate::timeline::CATCH_UP_NS;
use crate::{History, Operation};

/// A copy of the data, which may lag behind the other copies.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Replica {
    /// An index of [`History::nodes`].
    Node(u16),
    /// If the history does not name the node, each client may have its own replica.
    Client(u64),
}

impl Replica {
    /// The replica that served an operation.
    pub fn of(history: &History, operation: &Operation) -> Replica {
        match history.node_name(operation) {
            Some(_) => Replica::Node(operation.node),
            None => Replica::Client(history.client(operation)),
        }
    }
}

/// The time after which an update is overdue, given the longest lag that reads have shown. Reads only sample the lag,
/// so it counts twice.
pub fn catch_up_ns(longest_lag_ns: u64) -> u64 {
    longest_lag_ns.saturating_mul(2).max(CATCH_UP_NS)
}

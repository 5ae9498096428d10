//! The replica that served an operation, and whether it had time to catch up. All models use these rules before they
//! conclude anything from the last reads of a history.

use crate::timeline::{self, CATCH_UP_NS};
use crate::{History, Operation};

/// A copy of the data, which may lag behind the other copies.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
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

/// The periods in which a fault may have kept a replica from catching up.
///
/// A history with phases has none: its final phase states that the system has recovered.
#[derive(Debug)]
pub struct Outages(Vec<(u64, u64)>);

impl Outages {
    /// Collects the faults, and the actions of a nemesis that were not interpreted.
    pub fn new(history: &History) -> Outages {
        if history
            .notes
            .iter()
            .any(|(_, note)| matches!(note, crate::Note::Phase(_)))
        {
            return Outages(Vec::new());
        }
        let faults = timeline::faults(history);
        let known = faults.iter().filter_map(|span| span.active_ns(u64::MAX));
        let actions = history.nemesis_actions().iter();
        let unknown = actions.filter_map(|it| Some((it.start_ns, it.unknown_until_ns?)));
        // Without times, only a fault that never ends is known to affect the last reads.
        Outages(known.chain(unknown).filter(|(_, end_ns)| *end_ns > 0).collect())
    }

    /// Whether a fault was active during a read, or less than `catch_up_ns` before it.
    pub fn may_delay(&self, read: &Operation, catch_up_ns: u64) -> bool {
        self.0.iter().any(|(start_ns, end_ns)| {
            *start_ns <= read.end_ns && read.start_ns < end_ns.saturating_add(catch_up_ns)
        })
    }
}

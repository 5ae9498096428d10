//! Ballots, which order proposals, and the size of a majority.

use serde::{Deserialize, Serialize};
use std::fmt;
use std::sync::Arc;

/// The name of a node, such as `n1`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct NodeId(Arc<str>);

impl NodeId {
    /// Creates the ID of the node with this name.
    pub fn new(name: &str) -> NodeId {
        NodeId(name.into())
    }

    /// The name as a string.
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl fmt::Display for NodeId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

/// The number of a proposal, ordered by round, node and start count.
///
/// No two proposals share a ballot: the ballot includes the proposer and the proposer's start count, and a
/// proposer raises the round with every attempt.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Ballot {
    /// Compared first.
    pub round: u64,
    /// The proposer. Breaks ties between equal rounds.
    pub node: NodeId,
    /// How many times the proposer had been started. Durable before the node proposes anything.
    pub start: u64,
}

impl fmt::Display for Ballot {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}", self.round, self.node)
    }
}

/// The size of a majority: more than half of the configured acceptors, whether or not they are up.
pub fn majority(acceptors: usize) -> usize {
    acceptors / 2 + 1
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ballots_are_ordered_by_round_then_node_then_start() {
        let ballot = |round, node: &str, start| Ballot {
            round,
            node: NodeId::new(node),
            start,
        };
        assert!(ballot(2, "n1", 1) > ballot(1, "n9", 9));
        assert!(ballot(2, "n2", 1) > ballot(2, "n1", 9));
        assert!(ballot(2, "n2", 2) > ballot(2, "n2", 1));
    }

    #[test]
    fn any_two_majorities_share_an_acceptor() {
        for acceptors in 1..100 {
            assert!(2 * majority(acceptors) > acceptors);
            assert!(majority(acceptors) <= acceptors);
        }
    }
}

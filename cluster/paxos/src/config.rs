//! Configuration of a node, shared by all its decrees.

use crate::ballot::{NodeId, majority};
use crate::bug::{Bug, PlantedBug};
use std::sync::Arc;

/// The identity of a node and its cluster.
#[derive(Clone, Debug)]
pub struct Config {
    /// This node.
    pub id: NodeId,
    /// Every acceptor, including this node.
    pub acceptors: Arc<[NodeId]>,
    /// How many times this node has been started. Durable before the node proposes anything.
    pub start: u64,
    /// How many times an attempt resends its requests before a new attempt with a higher ballot replaces it.
    pub resends_max: u32,
    /// The rule that this node breaks, if any.
    pub planted: PlantedBug,
}

impl Config {
    /// The number of acceptors that form a quorum: a majority of the configured acceptors, up or
    /// not.
    ///
    /// Only planted bugs use the arguments: the number of acceptors that have responded, and how
    /// often the requests have been resent.
    pub fn quorum(&self, responses: usize, resends: u32) -> usize {
        if self.planted.is(Bug::NeedAllAcceptors) {
            self.acceptors.len()
        } else if self.planted.is(Bug::MajorityOfTheLiving) && resends > 0 {
            majority(responses)
        } else {
            majority(self.acceptors.len())
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_quorum_is_a_majority_of_all_acceptors() {
        let config = |bug: Option<Bug>| Config {
            id: NodeId::new("n1"),
            acceptors: ["n1", "n2", "n3", "n4", "n5"].map(NodeId::new).into(),
            start: 1,
            resends_max: 3,
            planted: bug.into(),
        };
        for (responses, resends) in [(1, 0), (1, 2), (5, 2)] {
            assert_eq!(config(None).quorum(responses, resends), 3);
            assert_eq!(config(Some(Bug::NeedAllAcceptors)).quorum(responses, resends), 5);
        }
        assert_eq!(config(Some(Bug::MajorityOfTheLiving)).quorum(2, 1), 2);
    }
}

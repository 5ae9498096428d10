//! Nodes that get their proposal as an argument. They start with that proposal instead of with the cluster.
//!
//! Such a node may decide and exit at once, or never listen. It therefore counts as ready when it has a process,
//! and may exit with status 0. After a fault it restarts with the same proposal, until the cluster is reset.

use super::{Cluster, StartError, Started};
use descriptor::{NodeInfo, System};

fn is_proposer(system: &System, node: &NodeInfo) -> bool {
    system.has_start_proposals() && node.serves("propose")
}

/// Removes these nodes from the start groups.
pub(super) fn exclude(groups: &mut Vec<Vec<String>>, system: &System, layout: &[NodeInfo]) {
    for node in layout.iter().filter(|node| is_proposer(system, node)) {
        groups
            .iter_mut()
            .for_each(|group| group.retain(|name| *name != node.name));
    }
    groups.retain(|group| !group.is_empty());
}

impl Cluster {
    /// Whether a node waits for [`Cluster::start_proposer`] instead of starting with the cluster.
    ///
    /// # Panics
    /// If there is no such node.
    pub fn starts_with_proposal(&self, node: &str) -> bool {
        is_proposer(self.system(), &self.node(node).info)
    }

    /// Starts a node with the arguments of a proposal.
    ///
    /// # Errors
    /// As [`Cluster::start`].
    ///
    /// # Panics
    /// If there is no such node.
    pub async fn start_proposer(&self, node: &str, arguments: Vec<String>) -> Result<Started, StartError> {
        self.node(node).lock().proposal = Some(arguments);
        self.start(node).await
    }
}

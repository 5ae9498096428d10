//! What stands in for namespaces in a cluster, and where that has not sufficed.

use super::Cluster;
use super::node::Node;
use crate::error::Error;
use crate::network::{CLIENT, Network};
use crate::tracer::Translation;
use crate::tracer::paths::PathMap;

pub(super) fn of_nodes(nodes: &[Node]) -> impl Iterator<Item = &Translation> {
    nodes
        .iter()
        .filter_map(|node| Some(&node.machine.devices()?.translation))
}

/// Client programs, probes and hooks have the machine's files, and also find the Unix sockets of the nodes.
pub(super) fn of_clients(network: &Network, nodes: &[Node]) -> Translation {
    let socket_places = of_nodes(nodes)
        .flat_map(|it| it.paths.replacements.clone())
        .collect();
    Translation {
        router: network.router(CLIENT),
        paths: PathMap {
            socket_places,
            ..PathMap::default()
        },
        host_name: None,
    }
}

impl Cluster {
    /// The first thing that a program has done and that works only with namespaces, such as `n1 uses broadcast or multicast`.
    pub fn limit(&self) -> Option<String> {
        let of_guard = |node: &Node| Some(format!("{} {}", node.name, node.machine.guard()?.limit()?));
        self.network()
            .limit()
            .or_else(|| self.shared.nodes.iter().find_map(of_guard))
    }

    /// Checks that no node without a private `/tmp` has wanted to change the user's files there.
    ///
    /// # Errors
    /// Names the file and the remedy. The node's call has failed, so the run can have no verdict.
    pub fn check_guards(&self) -> Result<(), Error> {
        self.shared
            .nodes
            .iter()
            .filter_map(|node| node.machine.guard())
            .try_for_each(|guard| guard.check())
    }
}

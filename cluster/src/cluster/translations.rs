//! What stands in for namespaces in a cluster, and where that has not sufficed.

use super::Cluster;
use super::node::Node;
use crate::error::{Error, failure};
use crate::network::{CLIENT, Network};
use crate::tracer::Translation;
use crate::tracer::paths::{NodeSockets, PathMap};
use crate::view::View;

pub(super) fn of_nodes(nodes: &[Node]) -> impl Iterator<Item = &Translation> {
    nodes
        .iter()
        .filter_map(|node| Some(&node.machine.devices()?.translation))
}

/// Client programs, probes and hooks have the machine's files with the cluster's copies, and the Unix sockets of
/// the nodes.
pub(super) fn of_clients(network: &Network, nodes: &[Node], view: &View) -> Translation {
    let sockets = |node: &Node| NodeSockets {
        places: Vec::from_iter(
            node.machine
                .devices()
                .into_iter()
                .flat_map(|it| it.translation.paths.replacements.clone()),
        ),
        texts: node.machine.needs().map_or_default(|it| it.texts.clone()),
    };
    Translation {
        router: network.router(CLIENT),
        paths: PathMap {
            nodes: nodes.iter().map(sockets).collect(),
            kept: view.real_directories().to_vec(),
            named: of_nodes(nodes).flat_map(|it| it.paths.named.clone()).collect(),
            copies: view.method().copies().cloned(),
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

    /// Whether a node has failed to start because its private `/tmp` hides a file. The error of that start has the remedy.
    pub fn has_missed_hidden_file(&self) -> bool {
        self.shared
            .nodes
            .iter()
            .any(|node| node.lock().has_missed_hidden_entry)
    }

    /// Checks that no program had to be stopped because it would have changed the user's files.
    ///
    /// # Errors
    /// Names the file and the remedy. The program's call has failed, so the run can have no verdict.
    pub fn check_files(&self) -> Result<(), Error> {
        let shared = &self.shared;
        shared.view.check_changes().map_err(|error| failure!("{error}"))?;
        let of_nodes = shared.nodes.iter().filter_map(|node| node.machine.guard());
        of_nodes
            .chain(&shared.client_guard)
            .try_for_each(|guard| guard.check())
    }
}

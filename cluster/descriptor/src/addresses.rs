//! The cluster as its clients see it: the values of `{peers}` and similar placeholders in a request.

use crate::{NodeInfo, PeerList, System};
use std::collections::BTreeMap;

/// The addresses of all nodes, for the requests of one workload.
#[derive(Debug, Clone, Default)]
pub struct Addresses {
    hosts: Vec<(NodeInfo, String)>,
    pub(crate) format: PeerList,
    pub(crate) harness: String,
}

impl System {
    /// The addresses for a workload. `ip_of` maps the name of a node to its address, and `harness` is the path
    /// of the harness executable.
    pub fn addresses(
        &self,
        workload: &str,
        layout: &[NodeInfo],
        ip_of: impl Fn(&str) -> String,
        harness: &str,
    ) -> Addresses {
        Addresses {
            hosts: layout
                .iter()
                .map(|node| (node.clone(), ip_of(&node.name)))
                .collect(),
            format: self.peer_format(workload),
            harness: harness.to_owned(),
        }
    }

    pub(crate) fn peer_format(&self, workload: &str) -> PeerList {
        let own = self
            .workloads
            .get(workload)
            .and_then(|recipe| recipe.peers.as_ref());
        own.or(self.node.peers.as_ref()).cloned().unwrap_or_default()
    }
}

impl Addresses {
    /// The nodes with their addresses, in order.
    pub fn hosts(&self) -> &[(NodeInfo, String)] {
        &self.hosts
    }

    /// The entries of the selected nodes.
    pub(crate) fn list(&self, is_listed: impl Fn(&NodeInfo) -> bool) -> Vec<String> {
        let listed = self.hosts.iter().filter(|(node, _)| is_listed(node));
        listed
            .map(|(node, ip)| self.format.part(node, ip, &BTreeMap::new()))
            .collect()
    }

    /// The entries of the nodes of a role.
    pub(crate) fn of_role(&self, role: &str) -> Option<Vec<String>> {
        Some(self.list(|node| node.role.as_deref() == Some(role))).filter(|list| !list.is_empty())
    }

    pub(crate) fn join(&self, list: &[String]) -> String {
        list.join(&self.format.separator)
    }
}

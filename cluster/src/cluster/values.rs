//! The values of a node's template variables, such as `{data}` and `{peers}`.

use super::node::Membership;
use crate::machine::Paths;
use crate::network::Network;
use descriptor::{NodeInfo, NodeVariables};
use std::collections::BTreeMap;
use std::net::Ipv4Addr;

/// Owns the data that [`NodeVariables`] borrows. Paths refer to the node's machine.
#[derive(Debug)]
pub struct Values {
    node: NodeInfo,
    ip: Ipv4Addr,
    paths: Paths,
    hosts: Vec<(NodeInfo, Ipv4Addr)>,
    joins: BTreeMap<String, u32>,
}

impl Values {
    /// Collects the values for a node that knows the members in `joined`.
    pub fn new(network: &Network, node: &NodeInfo, paths: &Paths, joined: &Membership) -> Values {
        // With proxies, every node sees the others at different addresses.
        let with_address = |other: &NodeInfo| (other.clone(), network.address(&node.name, &other.name));
        Values {
            node: node.clone(),
            ip: with_address(node).1,
            paths: paths.clone(),
            hosts: joined.members.iter().map(with_address).collect(),
            joins: joined.joins.clone(),
        }
    }

    pub fn variables(&self) -> NodeVariables<'_> {
        NodeVariables {
            node: &self.node,

            ip: self.ip,
            data: &self.paths.data,
            harness: &self.paths.harness,
            dir: &self.paths.descriptor,
            hosts: &self.hosts,
            joins: &self.joins,
        }
    }
}

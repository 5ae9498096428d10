//! The values of the variables in the templates of a node, such as `{data}` and `{peers}`.

use super::node::Membership;
use super::{ClusterSpec, on_host};
use crate::error::{Error, failure};
use crate::hosts::agent::NODE;
use crate::network::Network;
use crate::system::NodeVariables;
use std::collections::BTreeMap;
use std::net::Ipv4Addr;
use std::path::Path;

/// Owns what [`NodeVariables`] borrows. The paths are those on the node's own machine.
#[derive(Debug)]
pub struct Values {
    node: String,
    index: usize,
    ip: Ipv4Addr,
    data: String,
    harness: String,
    dir: String,
    hosts: Vec<(String, Ipv4Addr)>,
    joins: BTreeMap<String, u32>,
}

impl Values {
    /// The values of the node with this number, from 1, when it knows these members. `dir` is its directory on
    /// this machine.
    pub fn new(
        spec: &ClusterSpec,
        network: &Network,
        number: usize,
        dir: &Path,
        joined: &Membership,
    ) -> Result<Values, Error> {
        let node = &spec.nodes[number - 1];
        let mut descriptor = spec.system.dir.clone();
        let (data, harness) = match on_host::connection(network, node).map(|host| host.greeting()) {
            None => (utf8(&dir.join("data"))?, utf8(&spec.harness)?),
            Some(host) => {
                if !descriptor.is_empty() {
                    descriptor = format!("{}/{}", host.folder, on_host::DESCRIPTOR);
                }
                (format!("{}/{NODE}/data", host.folder), host.program.clone())
            }
        };
        // With proxies, every node sees the others at different addresses.
        let with_address = |other: &String| (other.clone(), network.address(node, other));
        Ok(Values {
            node: node.clone(),
            index: number,
            ip: network.address(node, node),
            data,
            harness,
            dir: descriptor,
            hosts: joined.members.iter().map(with_address).collect(),
            joins: joined.joins.clone(),
        })
    }

    pub fn variables(&self) -> NodeVariables<'_> {
        NodeVariables {
            node: &self.node,
            index: self.index,
            ip: self.ip,
            data: &self.data,
            harness: &self.harness,
            dir: &self.dir,
            hosts: &self.hosts,
            joins: &self.joins,
        }
    }
}

/// A path as a word of a command.
pub fn utf8(path: &Path) -> Result<String, Error> {
    let text = path.to_str().map(str::to_owned);
    text.ok_or_else(|| failure!("cannot use {path:?} in a node's command: the path must be UTF-8"))
}

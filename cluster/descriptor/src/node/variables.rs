//! Template variables for a node's commands.

use crate::NodeInfo;
pub(crate) use crate::placeholders::CommandVariable;
use crate::template::Template;
use std::collections::BTreeMap;
use std::net::Ipv4Addr;

/// Values of the variables in the templates of a node.
#[derive(Debug, Clone, Copy)]
pub struct NodeVariables<'a> {
    /// For `{node}`, `{index}` and `{port}`.
    pub node: &'a NodeInfo,
    /// `{ip}`: the node's address.
    pub ip: Ipv4Addr,
    /// `{data}`: the node's data directory.
    pub data: &'a str,
    /// `{harness}`: path of the harness executable.
    pub harness: &'a str,
    /// `{dir}`: directory of the descriptor.
    pub dir: &'a str,
    /// For `{peers}` and `{first}`: all nodes with their addresses, in order.
    pub hosts: &'a [(NodeInfo, Ipv4Addr)],
    /// `{joins}`: how many times each node has joined as a new member. A missing entry means zero.
    pub joins: &'a BTreeMap<String, u32>,
}

pub type CommandTemplate = Template<CommandVariable>;

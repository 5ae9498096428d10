//! Texts with the `{variables}` of a node: words of commands, and addresses.

use crate::template::{Template, variables};
use schemars::JsonSchema;
use serde::Deserialize;
use std::collections::BTreeMap;
use std::net::Ipv4Addr;

/// Values of the variables in the templates of a node.
#[derive(Debug, Clone, Copy)]
pub struct NodeVariables<'a> {
    /// `{node}`: name of the node.
    pub node: &'a str,
    /// `{index}`: its number, from 1.
    pub index: usize,
    /// `{ip}`: its address.
    pub ip: Ipv4Addr,
    /// `{data}`: its data directory.
    pub data: &'a str,
    /// `{harness}`: path of the harness's own program.
    pub harness: &'a str,
    /// `{dir}`: directory of the descriptor.
    pub dir: &'a str,
    /// For `{peers}` and `{first}`: names and addresses of all nodes, in order.
    pub hosts: &'a [(String, Ipv4Addr)],
    /// `{joins}`: how often each node has joined as a new member. Nodes that never have may be
    /// omitted.
    pub joins: &'a BTreeMap<String, u32>,
}

/// The text of `{peers}`: one part for every node, itself included.
#[derive(Debug, Clone, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, expecting = "a table")]
pub struct PeerList {
    /// The part for one node. Variables: {node} {index} {ip} {joins}.
    each: Template<PeerVariable>,
    /// The text between two parts. Default: a comma.
    #[serde(default = "comma")]
    separator: String,
}

fn comma() -> String {
    ",".to_owned()
}

impl PeerList {
    /// The text for a run with these nodes.
    pub fn fill(&self, hosts: &[(String, Ipv4Addr)], joins: &BTreeMap<String, u32>) -> String {
        let parts = (1usize..).zip(hosts).map(|(index, (node, ip))| {
            self.each.fill(|variable| match variable {
                PeerVariable::Node => node.clone(),
                PeerVariable::Index => index.to_string(),
                PeerVariable::Ip => ip.to_string(),
                PeerVariable::Joins => joins_of(joins, node).to_string(),
            })
        });
        parts.collect::<Vec<String>>().join(&self.separator)
    }
}

pub fn joins_of(joins: &BTreeMap<String, u32>, node: &str) -> u32 {
    joins.get(node).copied().unwrap_or(0)
}

pub fn fill_address(template: &AddressTemplate, node: &str, index: usize, ip: Ipv4Addr) -> String {
    template.fill(|variable| match variable {
        AddressVariable::Node => node.to_owned(),
        AddressVariable::Index => index.to_string(),
        AddressVariable::Ip => ip.to_string(),
    })
}

pub type CommandTemplate = Template<CommandVariable>;

variables! {
    pub enum CommandVariable {
        Node = "node",
        Index = "index",
        Ip = "ip",
        Data = "data",
        Dir = "dir",
        First = "first",
        Peers = "peers",
        Harness = "harness",
        Joins = "joins",
        Brace = "brace",
    }
    const IS_WORD: bool = true;
}

pub type AddressTemplate = Template<AddressVariable>;

variables! {
    pub enum AddressVariable {
        Node = "node",
        Index = "index",
        Ip = "ip",
    }
}

variables! {
    enum PeerVariable {
        Node = "node",
        Index = "index",
        Ip = "ip",
        Joins = "joins",
    }
}

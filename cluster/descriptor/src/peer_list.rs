//! The format of a list of nodes, such as `{peers}`, in the commands of nodes and in the requests of clients.

use crate::NodeInfo;
use crate::placeholders::PeerVariable;
use crate::template::Template;
use schemars::JsonSchema;
use serde::Deserialize;
use std::collections::BTreeMap;

/// The format of `{peers}`, which has one entry for every node, including the node itself.
#[derive(Debug, Clone, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, expecting = "a table")]
pub struct PeerList {
    /// The entry for one node. Variables: {node} {index} {index0} {ip} {port} {joins}. Default: {ip}:{port}.
    #[serde(default = "ip_and_port")]
    each: Template<PeerVariable>,
    /// The separator between entries. Default: a comma.
    #[serde(default = "comma")]
    pub(crate) separator: String,
    /// Whether an argument that is only {peers}, {others} or {role.NAME} becomes one argument for each node.
    #[serde(default)]
    pub(crate) split: bool,
}

impl Default for PeerList {
    fn default() -> PeerList {
        PeerList {
            each: ip_and_port(),
            separator: comma(),
            split: false,
        }
    }
}

fn ip_and_port() -> Template<PeerVariable> {
    Template::parse("{ip}:{port}").expect("both are variables of peers")
}

fn comma() -> String {
    ",".to_owned()
}

impl PeerList {
    /// The list entry for one node.
    pub(crate) fn part(&self, node: &NodeInfo, ip: &str, joins: &BTreeMap<String, u32>) -> String {
        self.each.fill(|variable| match variable {
            PeerVariable::Node => node.name.clone(),
            PeerVariable::Index => node.index.to_string(),
            PeerVariable::Index0 => (node.index - 1).to_string(),
            PeerVariable::Ip => ip.to_owned(),
            PeerVariable::Port => node.port().to_string(),
            PeerVariable::Joins => joins_of(joins, &node.name).to_string(),
        })
    }

    pub(crate) fn needs_port(&self) -> bool {
        self.each.uses(PeerVariable::Port)
    }
}

pub fn joins_of(joins: &BTreeMap<String, u32>, node: &str) -> u32 {
    joins.get(node).copied().unwrap_or(0)
}

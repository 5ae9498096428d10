//! The identity of one node in a cluster: its name, role, number and ports.

use crate::template::{Template, variables};

/// The attributes of one node, derived from the descriptor and the node list; see [`crate::System::layout`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NodeInfo {
    /// `{node}`.
    pub name: String,
    /// `None` in a system without roles.
    pub role: Option<String>,
    /// `{index}`: the node's 1-based number within its role.
    pub index: usize,
    /// The node's `ports`. The first is `{port}`.
    pub ports: Vec<u16>,
    /// Whether clients send requests to this node.
    pub serves_clients: bool,
}

impl NodeInfo {
    /// A node without a role or ports.
    pub fn new(name: &str, index: usize) -> NodeInfo {
        NodeInfo {
            name: name.to_owned(),
            role: None,
            index,
            ports: Vec::new(),
            serves_clients: true,
        }
    }

    /// `{port}`. Without `ports` it is 0, so connections to it are refused.
    pub fn port(&self) -> u16 {
        self.ports.first().copied().unwrap_or(0)
    }

    /// Whether `name` is the node's name or role.
    pub fn is_named(&self, name: &str) -> bool {
        self.name == name || self.role.as_deref() == Some(name)
    }
}

/// A template for a per-node value, such as a URL.
pub type AddressTemplate = Template<AddressVariable>;

variables! {
    pub enum AddressVariable {
        Node = "node",
        Index = "index",
        Index0 = "index0",
        Ip = "ip",
        Port = "port",
    }
}

pub fn fill_address(template: &AddressTemplate, node: &NodeInfo, ip: &str) -> String {
    template.fill(|variable| match variable {
        AddressVariable::Node => node.name.clone(),
        AddressVariable::Index => node.index.to_string(),
        AddressVariable::Index0 => (node.index - 1).to_string(),
        AddressVariable::Ip => ip.to_owned(),
        AddressVariable::Port => node.port().to_string(),
    })
}

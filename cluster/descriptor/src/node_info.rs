//! The place of one node in a cluster: its name, role, number and ports.

use crate::template::{Template, variables};

/// What the descriptor and the list of nodes determine about one node; see [`crate::System::layout`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NodeInfo {
    /// `{node}`.
    pub name: String,
    /// `None` in a system without roles.
    pub role: Option<String>,
    /// `{index}`: its number from 1, counted within its role.
    pub index: usize,
    /// Its `ports`. The first one is `{port}`.
    pub ports: Vec<u16>,
    /// Whether clients send requests to it.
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

    /// `{port}`. Without `ports` it is 0, which refuses connections.
    pub fn port(&self) -> u16 {
        self.ports.first().copied().unwrap_or(0)
    }

    /// Whether a name is that of the node or of its role.
    pub fn is_named(&self, name: &str) -> bool {
        self.name == name || self.role.as_deref() == Some(name)
    }
}

/// A text with the variables that identify one node, such as a URL.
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

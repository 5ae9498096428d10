//! The identity of one node in a cluster: its name, role, number and ports.

pub(crate) use crate::placeholders::AddressVariable;
use crate::template::Template;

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
    /// The only functions that this node serves, if its role lists them.
    pub functions: Option<Vec<String>>,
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
            functions: None,
        }
    }

    /// `{port}`. Without `ports` it is 0, so connections to it are refused.
    pub fn port(&self) -> u16 {
        self.ports.first().copied().unwrap_or(0)
    }

    /// Whether clients may call a function through this node.
    pub fn serves(&self, function: &str) -> bool {
        let is_listed = |functions: &Vec<String>| functions.iter().any(|name| name == function);
        self.serves_clients && self.functions.as_ref().is_none_or(is_listed)
    }

    /// Whether `name` is the node's name or role.
    pub fn is_named(&self, name: &str) -> bool {
        self.name == name || self.role.as_deref() == Some(name)
    }
}

/// A template for a per-node value, such as a URL.
pub type AddressTemplate = Template<AddressVariable>;

pub fn fill_address(template: &AddressTemplate, node: &NodeInfo, ip: &str) -> String {
    template.fill(address_values(node, ip))
}

pub fn address_values(node: &NodeInfo, ip: &str) -> impl Fn(AddressVariable) -> String + Copy {
    move |variable| match variable {
        AddressVariable::Node => node.name.clone(),
        AddressVariable::Index => node.index.to_string(),
        AddressVariable::Index0 => (node.index - 1).to_string(),
        AddressVariable::Ip => ip.to_owned(),
        AddressVariable::Port => node.port().to_string(),
    }
}

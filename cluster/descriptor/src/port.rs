//! Ports in a descriptor: a number, or a template such as `"500{index}"`.

use crate::error::invalid;
use crate::placeholders::PortVariable;
use crate::template::Template;
use crate::{Invalid, NodeInfo};
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::de::{Deserialize, Deserializer, Error, Visitor};
use std::borrow::Cow;
use std::fmt;

const EXPECTED: &str = "a port from 1 to 65535, or a template such as \"500{index}\"";

/// A port that may differ between nodes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Port(Template<PortVariable>);

impl Port {
    fn parse(text: &str) -> Result<Port, Invalid> {
        let port = Port(Template::parse(text)?);
        // Validate with the second node, so that no variable is 0.
        match port.of(&NodeInfo {
            ports: vec![1],
            ..NodeInfo::new("", 2)
        }) {
            Some(_) => Ok(port),
            None => Err(invalid!("{text} is not a port; expected {EXPECTED}")),
        }
    }

    /// The port for a node, or `None` if the result is outside 1 to 65535.
    pub fn of(&self, node: &NodeInfo) -> Option<u16> {
        let text = self.0.fill(|variable| match variable {
            PortVariable::Index => node.index.to_string(),
            PortVariable::Index0 => (node.index - 1).to_string(),
            PortVariable::First => node.port().to_string(),
        });
        text.parse().ok().filter(|port| *port != 0)
    }
}

impl NodeInfo {
    /// The values of a list of ports for this node.
    pub(crate) fn ports_of(&self, ports: &[Port]) -> Vec<u16> {
        ports.iter().map(|port| self.port_or_first(Some(port))).collect()
    }

    /// The value of an optional `port` key for this node. Defaults to the node's first port.
    pub(crate) fn port_or_first(&self, port: Option<&Port>) -> u16 {
        port.map_or(self.port(), |port| port.of(self).unwrap_or(0))
    }
}

impl From<u16> for Port {
    fn from(port: u16) -> Port {
        Port(Template::literal(&port.to_string()))
    }
}

impl fmt::Display for Port {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl<'de> Deserialize<'de> for Port {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Port, D::Error> {
        deserializer.deserialize_any(PortVisitor)
    }
}

struct PortVisitor;

impl Visitor<'_> for PortVisitor {
    type Value = Port;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(EXPECTED)
    }

    fn visit_i64<E: Error>(self, number: i64) -> Result<Port, E> {
        self.visit_str(&number.to_string())
    }

    fn visit_str<E: Error>(self, text: &str) -> Result<Port, E> {
        Port::parse(text).map_err(E::custom)
    }
}

impl JsonSchema for Port {
    fn schema_name() -> Cow<'static, str> {
        "Port".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        json_schema!({
            "description": EXPECTED,
            "anyOf": [{"type": "integer", "minimum": 1, "maximum": 65535}, {"type": "string"}],
        })
    }
}

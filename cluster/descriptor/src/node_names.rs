//! Node names: validation, and the default names that `nodes` sets in a descriptor.

use crate::Invalid;
use crate::error::invalid;
use schemars::JsonSchema;
use serde::de::value::SeqAccessDeserializer;
use serde::de::{Deserialize, Deserializer, Error, SeqAccess, Visitor};
use std::collections::BTreeSet;
use std::fmt;

/// Reserved fault target names. A node with one of these names shadows the target.
pub const ROLE_NAMES: [&str; 4] = ["primary", "others", "another", "rest"];

/// The maximum number of nodes.
pub const NODES_MAX: usize = 99;
/// The maximum length of a name.
const NAME_MAX: usize = 30;

/// Checks a node name, which is also used as a directory name, as a host name and in command lines.
///
/// # Errors
/// If the name is invalid. The error describes valid names.
pub fn check_node_name(text: &str) -> Result<(), Invalid> {
    let is_plain = |c: char| c.is_ascii_alphanumeric() || c == '-' || c == '_';
    let has_valid_start = text.starts_with(|c: char| c.is_ascii_alphanumeric());
    if has_valid_start && text.len() <= NAME_MAX && text.chars().all(is_plain) {
        return Ok(());
    }
    Err(invalid!(
        "a node name must begin with a letter or digit and have at most {NAME_MAX} letters, digits, - and _"
    ))
}

/// The nodes of a system or a role: a number, or a list of names.
#[derive(Debug, Clone, JsonSchema)]
#[schemars(untagged)]
pub enum NodeNames {
    /// The number of nodes. Each name is a prefix followed by a number, starting at 1.
    Count(#[schemars(range(min = 1, max = 99))] usize),
    /// The names of the nodes.
    Names(Vec<String>),
}

impl Default for NodeNames {
    fn default() -> NodeNames {
        NodeNames::Count(0)
    }
}

impl NodeNames {
    pub(crate) fn names(&self, prefix: &str) -> Vec<String> {
        match self {
            NodeNames::Count(count) => (1..=*count).map(|number| format!("{prefix}{number}")).collect(),
            NodeNames::Names(names) => names.clone(),
        }
    }
}

impl<'de> Deserialize<'de> for NodeNames {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<NodeNames, D::Error> {
        deserializer.deserialize_any(NamesVisitor)
    }
}

struct NamesVisitor;

impl<'de> Visitor<'de> for NamesVisitor {
    type Value = NodeNames;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a list of names, or a number")
    }

    fn visit_i64<E: Error>(self, count: i64) -> Result<NodeNames, E> {
        let valid = usize::try_from(count)
            .ok()
            .filter(|count| (1..=NODES_MAX).contains(count));
        let invalid = || E::custom(format!("{count} nodes; a system has 1 to {NODES_MAX} nodes"));
        valid.map(NodeNames::Count).ok_or_else(invalid)
    }

    fn visit_seq<A: SeqAccess<'de>>(self, list: A) -> Result<NodeNames, A::Error> {
        let names = Vec::<String>::deserialize(SeqAccessDeserializer::new(list))?;
        NodeNames::try_from(names).map_err(A::Error::custom)
    }
}

impl TryFrom<Vec<String>> for NodeNames {
    type Error = Invalid;

    fn try_from(names: Vec<String>) -> Result<Self, Invalid> {
        if names.is_empty() || names.len() > NODES_MAX {
            return Err(invalid!(
                "{} names; a system has 1 to {NODES_MAX} nodes",
                names.len()
            ));
        }
        let mut seen = BTreeSet::new();
        for name in &names {
            check_node_name(name).map_err(|reason| invalid!("{name:?}: {reason}"))?;
            if !seen.insert(name) {
                return Err(invalid!("duplicate node name {name}"));
            }
        }
        Ok(NodeNames::Names(names))
    }
}

//! Names of nodes: what is allowed, and the default ones of a system, `nodes` in a descriptor.

use super::validated::validated;
use crate::Invalid;
use crate::error::invalid;
use std::collections::BTreeSet;

/// The names that stand for roles in the targets of faults. A node with such a name hides the role.
pub const ROLE_NAMES: [&str; 4] = ["primary", "others", "another", "rest"];

/// The maximum number of nodes.
pub const NODES_MAX: usize = 99;
/// The maximum length of a name.
const NAME_MAX: usize = 30;

/// Checks the name of a node. It also becomes a directory, a host name and part of command lines.
///
/// # Errors
/// What is allowed.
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

/// The nodes of a system, unless the user names others. Empty if the descriptor does not say.
#[derive(Debug, Clone, Default)]
pub struct NodeNames(pub Vec<String>);

validated!(NodeNames from Vec<String>, "a list of names");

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
        Ok(NodeNames(names))
    }
}

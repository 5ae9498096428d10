//! Roles that nodes have in turn: `primary`, `others` for all nodes but the primary, `another` for
//! one of these, and `rest` for those that remain.
//!
//! A schedule may use these words in place of node names. The executor asks for the primary when
//! the fault begins, and hits the nodes that have the roles then. In a cluster with a node that is
//! itself named `primary` or `others`, there are no roles.
//!
//! A fault by name may hit the primary by chance. The executed schedule keeps who that was, and a
//! replay exchanges it with its own primary.
//!
//! This file resolves the roles; `executor/primary.rs` finds the primary.

use history::Fault;

/// The role of the primary: the leader or master.
pub const PRIMARY: &str = descriptor::ROLE_NAMES[0];
/// The role of all other nodes.
pub const OTHERS: &str = descriptor::ROLE_NAMES[1];
/// The role of one of the others: the same one for all faults of a group, another one in the next
/// group.
pub const ANOTHER: &str = descriptor::ROLE_NAMES[2];
/// The role of all others but `another`.
pub const REST: &str = descriptor::ROLE_NAMES[3];

/// The first role that is also the name of a node.
pub fn shadowed(nodes: &[String]) -> Option<&'static str> {
    [PRIMARY, OTHERS]
        .into_iter()
        .find(|role| nodes.iter().any(|node| node == role))
}

/// Whether a name means a role, and not a node.
pub fn is_role(name: &str, nodes: &[String]) -> bool {
    match name {
        PRIMARY | OTHERS => shadowed(nodes).is_none(),
        ANOTHER | REST => shadowed(nodes).is_none() && !nodes.iter().any(|node| node == name),
        _ => false,
    }
}

/// Whether a fault still hits a node, or clients, once its roles are resolved. A link from the
/// primary to itself is removed.
pub(crate) fn hits_a_node(fault: &Fault) -> bool {
    !fault.nodes().is_empty() || fault.is_of_clients()
}

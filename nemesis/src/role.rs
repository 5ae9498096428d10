//! Roles that move between nodes: `primary`, `others` (all nodes except the primary), `another` (one of the
//! others), and `rest` (the others except `another`).
//!
//! A schedule may use roles in place of node names. The executor finds the primary when the fault begins, and
//! hits the nodes that have the roles at that time. Roles are disabled if a node is itself named `primary` or
//! `others`.
//!
//! A fault that names a node may hit the primary by chance. The executed schedule records which node was the
//! primary, and a replay swaps that node with the replay's primary.
//!
//! `schedule/roles.rs` resolves the roles; `executor/primary.rs` finds the primary.

use history::Fault;

/// The role of the primary: the leader or master.
pub const PRIMARY: &str = descriptor::ROLE_NAMES[0];
/// The role of all nodes except the primary.
pub const OTHERS: &str = descriptor::ROLE_NAMES[1];
/// The role of one non-primary node. The node is the same for all faults of a group, and changes from group
/// to group.
pub const ANOTHER: &str = descriptor::ROLE_NAMES[2];
/// The role of all nodes except the primary and `another`.
pub const REST: &str = descriptor::ROLE_NAMES[3];

/// The first role that is also the name of a node.
pub fn shadowed(nodes: &[String]) -> Option<&'static str> {
    [PRIMARY, OTHERS]
        .into_iter()
        .find(|role| nodes.iter().any(|node| node == role))
}

/// Whether a name refers to a role rather than a node.
pub fn is_role(name: &str, nodes: &[String]) -> bool {
    match name {
        PRIMARY | OTHERS => shadowed(nodes).is_none(),
        ANOTHER | REST => shadowed(nodes).is_none() && !nodes.iter().any(|node| node == name),
        _ => false,
    }
}

/// Whether a fault still hits a node or a client after its roles are resolved. Resolving removes links from
/// the primary to itself, which can leave a fault empty.
pub(crate) fn hits_a_node(fault: &Fault) -> bool {
    !fault.nodes().is_empty() || fault.is_of_clients()
}

//! Notices a program that calls a node on loopback or at its own address, although the descriptor lacks `localhost = true`.
//!
//! The network reports the local ports that each endpoint has called in vain. Such a port may also belong to a
//! process of the same node that is not up yet, or to no node, so this module looks for the port's owner.

use super::{Cluster, NodeState};
use crate::network::{CLIENT, EndpointId};
use crate::threads::lock;
use descriptor::NodeInfo;
use std::collections::{BTreeMap, BTreeSet};

/// How often the owner of a port is sought after a call. The owner may open its port later.
const LOOKUPS_PER_CALL: u32 = 8;
/// The most lookups for one cluster, so that a program that keeps calling an absent service costs little.
const LOOKUPS_MAX: u32 = 400;
/// A port from this one on may be random.
const FIRST_EPHEMERAL_PORT: u16 = 32768;

/// A call to a loopback address that was meant for a node, and did not reach it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LoopbackCall {
    /// `n1 calls port 5002 on localhost, …`, without a full stop.
    pub finding: String,
    /// The change of the descriptor.
    pub remedy: String,
}

#[derive(Debug, Default)]
pub(super) struct LoopbackCalls {
    /// The calls without a known owner, each with its remaining lookups.
    pending: BTreeMap<(EndpointId, u16), u32>,
    /// The ports that their caller has opened itself.
    own: BTreeSet<(EndpointId, u16)>,
    lookups: u32,
    found: Option<LoopbackCall>,
}

impl Cluster {
    /// The first call of a node, a client or a hook that `localhost = true` would have delivered to another node. Unlisted
    /// ports are recognised only while their node runs. A node that is not ready may still open the port itself, so its
    /// calls count only with `includes_unready`.
    pub async fn loopback_call(&self, includes_unready: bool) -> Option<LoopbackCall> {
        let layout = self.layout();
        for call @ (caller, port) in self.pending_calls(includes_unready) {
            let mut opened = Vec::new();
            for (index, node) in self.shared.nodes.iter().enumerate() {
                let process = node.lock().process.clone();
                if let Some(process) = process
                    && process.has_opened(port).await
                {
                    opened.push(index);
                }
            }
            let links = self.network().links();
            let has_reached = |node: EndpointId| {
                let mut used = links.iter().filter(|link| link.packets > 0);
                used.any(|link| link.from == self.network().hosts()[caller] && link.to == layout[node].name)
            };
            if opened.contains(&caller) {
                lock(&self.loopback_calls).own.insert(call);
            } else if let Some(owner) = owner(layout, call, &opened, has_reached) {
                let listening = self.listening(&layout[owner].name).await;
                let listening = Vec::from_iter(listening.iter().map(|it| it.port()));
                lock(&self.loopback_calls)
                    .found
                    .get_or_insert_with(|| describe(layout, call, owner, &listening, opened.len() > 1));
                break;
            }
        }
        lock(&self.loopback_calls).found.clone()
    }

    /// The calls whose owner is sought now.
    fn pending_calls(&self, includes_unready: bool) -> Vec<(EndpointId, u16)> {
        let hosts = self.network().hosts();
        let is_due = |host: &String| includes_unready || host == CLIENT || self.state(host) == NodeState::Up;
        let is_due = Vec::from_iter(hosts.iter().map(is_due));
        let calls = &mut *lock(&self.loopback_calls);
        if calls.found.is_some() || calls.lookups >= LOOKUPS_MAX {
            return Vec::new();
        }
        let refused = self.network().take_refused_loopback_calls().into_iter();
        calls.pending.extend(refused.map(|call| (call, LOOKUPS_PER_CALL)));
        calls
            .pending
            .retain(|call, left| *left > 0 && !calls.own.contains(call));
        let mut due = Vec::new();
        for (call, left) in calls
            .pending
            .iter_mut()
            .filter(|((caller, _), _)| is_due[*caller])
        {
            if calls.lookups < LOOKUPS_MAX {
                calls.lookups += 1;
                *left -= 1;
                due.push(*call);
            }
        }
        due
    }
}

fn listing_nodes(layout: &[NodeInfo], port: u16) -> Vec<EndpointId> {
    Vec::from_iter((0..layout.len()).filter(|node| layout[*node].ports.contains(&port)))
}

/// The other node that a call was meant for. The nodes in `opened` have the port open, and the caller has not.
fn owner(
    layout: &[NodeInfo],
    (caller, port): (EndpointId, u16),
    opened: &[EndpointId],
    has_reached: impl Fn(EndpointId) -> bool,
) -> Option<EndpointId> {
    let listing = listing_nodes(layout, port);
    match (&listing[..], opened) {
        _ if caller == layout.len() => opened.first().or(listing.first()).copied(),
        (&[owner], _) => (owner != caller).then_some(owner),
        // Every node may have this port at times, such as while it leads. But those nodes know each other's addresses.
        (_, &[owner]) if !has_reached(owner) => Some(owner),
        _ => None,
    }
}

/// `listening` has the TCP ports of the owner. With `is_shared`, several nodes have opened the port.
fn describe(
    layout: &[NodeInfo],
    (caller, port): (EndpointId, u16),
    owner: EndpointId,
    listening: &[u16],
    is_shared: bool,
) -> LoopbackCall {
    let is_client = caller == layout.len();
    let caller = layout.get(caller).map_or("A client or a hook", |node| &node.name);
    let mut remedy = "add `localhost = true` to [node]".to_owned();
    if is_shared {
        remedy = format!("let it call {{ip}} instead, or give each node different ports and {remedy}");
    } else if listing_nodes(layout, port) != [owner] {
        remedy += ", and list only each node's own ports in `ports`, including this one";
        // The nodes may also call each other at the owner's other unlisted ports, if those count the nodes too.
        let is_sibling = |other: &u16| {
            other % 10 == port % 10
                && (*other < FIRST_EPHEMERAL_PORT || port >= FIRST_EPHEMERAL_PORT)
                && !layout[owner].ports.contains(other)
        };
        let ports = BTreeSet::from_iter(listening.iter().copied().filter(is_sibling).chain([port]));
        let templates = ports
            .iter()
            .filter_map(|it| port_template(*it, layout[owner].index));
        let templates = Vec::from_iter(templates.map(|it| format!("\"{it}\"")));
        if !templates.is_empty() {
            remedy += &format!(": {}", templates.join(", "));
        }
    }
    if is_client && !is_shared {
        remedy = format!(
            "let it call {{ip}}:{{port}}, because a fixed port always reaches the same node; or {remedy}"
        );
    }
    LoopbackCall {
        finding: format!(
            "{caller} calls {}'s port {port} on loopback or at its own address, but the nodes do not share localhost",
            layout[owner].name
        ),
        remedy,
    }
}

/// The template that gives this port to the node with this index, if the last digit counts the nodes.
fn port_template(port: u16, index: usize) -> Option<String> {
    let placeholder = match index.checked_sub(usize::from(port % 10))? {
        0 => "{index}",
        1 => "{index0}",
        _ => return None,
    };
    Some(format!("{}{placeholder}", port / 10))
}

#[cfg(test)]
mod tests {
    use super::*;

    const CLIENT: EndpointId = 3;

    /// Each node lists its own port from 5001, and 7000.
    fn layout() -> Vec<NodeInfo> {
        let node = |index: u16| {
            let mut node = NodeInfo::new(&format!("n{index}"), index.into());
            node.ports = vec![5000 + index, 7000];
            node
        };
        (1..=3).map(node).collect()
    }

    #[test]
    fn only_the_port_of_another_node_has_an_owner() {
        for (case, call, opened, has_reached, expected) in [
            ("a listed port", (0, 5002), &[][..], true, Some(1)),
            ("the own port", (0, 5001), &[], false, None),
            ("a port that all nodes list", (0, 7000), &[], false, None),
            ("a late sidecar", (0, 9000), &[1, 2], false, None),
            ("an absent service", (0, 9000), &[], false, None),
            ("an unlisted port", (0, 9002), &[1], false, Some(1)),
            ("the leader's port", (0, 7000), &[1], true, None),
            ("a client", (CLIENT, 7000), &[], true, Some(0)),
            ("a client and an absent service", (CLIENT, 9000), &[], true, None),
        ] {
            assert_eq!(
                owner(&layout(), call, opened, |_| has_reached),
                expected,
                "{case}"
            );
        }
    }

    #[test]
    fn the_remedy_names_the_ports_that_the_key_needs() {
        for (port, is_shared, end) in [
            (5002, false, "add `localhost = true` to [node]"),
            (9002, false, ": \"900{index}\""),
            (9001, false, ": \"900{index0}\""),
            (9020, false, "including this one"),
            (7000, true, "different ports and add `localhost = true` to [node]"),
        ] {
            let remedy = describe(&layout(), (CLIENT, port), 1, &[], is_shared).remedy;
            assert!(
                remedy.starts_with("let it call {ip}") && remedy.ends_with(end),
                "{remedy}"
            );
        }
    }
}

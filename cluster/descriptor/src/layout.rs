//! Assigns roles, numbers and ports to the nodes of a run, and determines their start order.

use crate::error::invalid;
use crate::{Invalid, NODES_MAX, NodeInfo, Role, System, suggest};
use std::collections::{BTreeMap, BTreeSet};

impl System {
    /// The roles, in the order of the descriptor.
    pub fn ordered_roles(&self) -> Vec<(&str, &Role)> {
        let mut roles: Vec<_> = self
            .roles
            .iter()
            .map(|(name, role)| (name.as_str(), role))
            .collect();
        roles.sort_by_key(|(_, role)| role.position);
        roles
    }

    /// The default node names, which the user can override. Empty if the descriptor names no nodes.
    pub fn default_nodes(&self) -> Vec<String> {
        let of_roles = self.ordered_roles().into_iter();
        let of_roles = of_roles.flat_map(|(name, role)| role.nodes.names(name));
        self.nodes.names("n").into_iter().chain(of_roles).collect()
    }

    /// Whether the descriptor depends on the names or the number of its nodes.
    pub fn has_fixed_nodes(&self) -> bool {
        !self.roles.is_empty() || !self.overrides.is_empty()
    }

    /// Whether the descriptor has one of these texts outside its comment lines.
    pub fn mentions(&self, texts: &[&str]) -> bool {
        let mut lines = self
            .text
            .lines()
            .filter(|line| !line.trim_start().starts_with('#'));
        lines.any(|line| texts.iter().any(|it| line.contains(it)))
    }

    /// Describes the nodes of a run. Roles are assigned in order.
    ///
    /// # Errors
    /// If these nodes do not fit the roles, the overrides or the ports.
    pub fn layout(&self, nodes: &[String]) -> Result<Vec<NodeInfo>, Invalid> {
        let mut layout = self.assign_roles(nodes)?;
        if let Some(missing) = self.overrides.keys().find(|name| !nodes.contains(name)) {
            let nodes = nodes.join(", ");
            return Err(invalid!(
                "[override.{missing}] is for a node that does not exist; the nodes are {nodes}"
            ));
        }
        for node in &mut layout {
            node.ports = self.node.of(node).ports(node)?;
        }
        if self.node.is_on_localhost {
            check_distinct_ports(&layout)?;
        }
        self.start_groups(&layout)?;
        Ok(layout)
    }

    fn assign_roles(&self, nodes: &[String]) -> Result<Vec<NodeInfo>, Invalid> {
        let mut layout: Vec<NodeInfo> = (1..)
            .zip(nodes)
            .map(|(index, name)| NodeInfo::new(name, index))
            .collect();
        let places = self.ordered_roles().into_iter().flat_map(|(name, role)| {
            (1..=role.nodes.names(name).len()).map(move |index| (name, role, index))
        });
        let places: Vec<_> = places.collect();
        if !places.is_empty() && places.len() != nodes.len() {
            return Err(invalid!(
                "the roles have {} nodes, not {}; change `nodes` of a role instead of --node-count or --nodes",
                places.len(),
                nodes.len()
            ));
        }
        for (node, (name, role, index)) in layout.iter_mut().zip(places) {
            (node.role, node.index, node.serves_clients) =
                (Some(name.to_owned()), index, role.serves_clients());
            node.functions = role.functions().map(<[String]>::to_vec);
        }
        Ok(layout)
    }

    /// Groups the node names by start order. The nodes of a group start together, once all earlier groups are
    /// ready.
    ///
    /// # Errors
    /// If `after` names an unknown node or role, or the dependencies form a cycle.
    pub fn start_groups(&self, layout: &[NodeInfo]) -> Result<Vec<Vec<String>>, Invalid> {
        let waits_for = |node: &NodeInfo, other: &NodeInfo| {
            let recipe = self.node.of(node);
            let is_first = recipe.first.is_some() && other.role == node.role && other.index == 1;
            other != node && (is_first || recipe.after.iter().any(|name| other.is_named(name)))
        };
        let mut awaited = layout.iter().flat_map(|node| &self.node.of(node).after);
        if let Some(name) = awaited.find(|name| !layout.iter().any(|node| node.is_named(name))) {
            let known = layout.iter().map(|node| &node.name).chain(self.roles.keys());
            return Err(invalid!(
                "after: {}",
                suggest::unknown("node or role", name, known)
            ));
        }
        let (mut waiting, mut groups): (Vec<&NodeInfo>, _) = (layout.iter().collect(), Vec::new());
        while let Some(first) = waiting.first() {
            let is_blocked = |node: &&NodeInfo| waiting.iter().any(|other| waits_for(node, other));
            let (blocked, group): (Vec<_>, Vec<_>) = waiting.iter().copied().partition(is_blocked);
            if group.is_empty() {
                return Err(invalid!(
                    "after: {} can never start, because nodes wait for each other",
                    first.name
                ));
            }
            groups.push(group.iter().map(|node| node.name.clone()).collect());
            waiting = blocked;
        }
        Ok(groups)
    }

    /// Stores the recipes of all roles and overrides in `node`, and checks the references between them.
    pub(crate) fn join_roles(&mut self) -> Result<(), Invalid> {
        if !self.roles.is_empty() {
            self.check_roles()?;
            let serving = self
                .ordered_roles()
                .into_iter()
                .find(|(_, role)| role.serves_clients());
            let (_, role) =
                serving.ok_or_else(|| invalid!("no role serves clients; remove one `serves_clients`"))?;
            self.node = role.node.clone();
        }
        self.node.of_roles = self
            .roles
            .iter()
            .map(|(name, role)| (name.clone(), role.node.clone()))
            .collect();
        self.node.node_recipes = self.overrides.clone();
        self.node.check_references()?;
        match self.default_nodes() {
            nodes if nodes.is_empty() => Ok(()),
            nodes => self.layout(&nodes).map(drop),
        }
    }

    fn check_roles(&self) -> Result<(), Invalid> {
        if !self.nodes.names("n").is_empty() {
            return Err(invalid!(
                "each role has its own `nodes`; remove `nodes` at the top"
            ));
        }
        let recipes = self.workloads.values();
        let functions: BTreeSet<_> = recipes.flat_map(|recipe| recipe.operations.keys()).collect();
        for (name, role) in &self.roles {
            let mut listed = role.functions().into_iter().flatten();
            if let Some(function) = listed.find(|function| !functions.contains(function)) {
                return Err(if functions.is_empty() {
                    invalid!(
                        "role.{name}.serves_clients: a list needs a request for each function, not a client program"
                    )
                } else {
                    invalid!(
                        "role.{name}.serves_clients: {}",
                        suggest::unknown("function", function, &functions)
                    )
                });
            }
        }
        let (nodes, mut seen) = (self.default_nodes(), BTreeSet::new());
        if nodes.len() > NODES_MAX {
            return Err(invalid!(
                "the roles have {} nodes; the limit is {NODES_MAX}",
                nodes.len()
            ));
        }
        match nodes.iter().find(|name| !seen.insert(*name)) {
            Some(name) => Err(invalid!("two roles have a node named {name}")),
            None => Ok(()),
        }
    }
}

/// With `localhost = true`, the port alone identifies the destination node of a packet.
fn check_distinct_ports(layout: &[NodeInfo]) -> Result<(), Invalid> {
    let mut owners = BTreeMap::new();
    for node in layout {
        for port in &node.ports {
            if let Some(other) = owners
                .insert(port, &node.name)
                .filter(|other| **other != node.name)
            {
                return Err(invalid!(
                    "{other} and {} both have port {port}, but with `localhost = true` each node needs different \
                     ports; use a template, as in ports = [\"500{{index}}\"]",
                    node.name
                ));
            }
        }
    }
    Ok(())
}

/// The distinct ports of all nodes.
pub fn all_ports(layout: &[NodeInfo]) -> Vec<u16> {
    let mut seen = BTreeSet::new();
    let ports = layout.iter().flat_map(|node| node.ports.iter().copied());
    ports.filter(|port| seen.insert(*port)).collect()
}

//! Groups nodes into roles, and decides which roles serve clients and which vote.

use super::choice::needs;
use super::known::{BALANCERS, CLIENTS, COORDINATORS, ROUTERS, has_word};
use super::service::Service;
use crate::{ROLE_NAMES, check_node_name};
use std::cmp::Reverse;

/// Words that describe a node's replication state, which can change on failover.
const STATES: &str =
    "backup bootstrap follower leader main master primary replica secondary seed slave standby arbiter";

pub struct Role {
    pub name: String,
    pub nodes: Vec<Service>,
    pub serves_clients: bool,
    pub votes: bool,
}

/// A service name without its trailing number or letter and without state words: `redis` for
/// `redis-replica-2`.
pub fn stem(name: &str) -> String {
    let name = name.split('.').next().unwrap_or_default();
    let without_letter = name.strip_suffix(|c: char| c.is_ascii_alphabetic());
    let without_letter = without_letter.filter(|rest| !rest.ends_with(|c: char| c.is_ascii_alphabetic()));
    let name = without_letter.unwrap_or_else(|| name.trim_end_matches(|c: char| c.is_ascii_digit()));
    let words = name
        .split(['-', '_'])
        .filter(|word| !word.is_empty() && *word != "node" && !has_word(word, STATES));
    words.collect::<Vec<_>>().join("-")
}

pub fn assign(nodes: Vec<Service>) -> Vec<Role> {
    let node_names: Vec<String> = nodes.iter().map(|node| node.node.clone()).collect();
    let mut roles: Vec<Role> = Vec::new();
    for nodes in groups(nodes) {
        let is_stateless = |node: &Service| node.name_matches(BALANCERS) || node.name_matches(ROUTERS);
        roles.push(Role {
            name: name(&nodes, &node_names, &roles),
            votes: !nodes
                .iter()
                .all(|node| is_stateless(node) || has_word(&node.name, CLIENTS)),
            serves_clients: false,
            nodes,
        });
    }
    let ranks: Vec<_> = roles.iter().map(|role| rank(role, &roles)).collect();
    let best = (0..roles.len()).min_by_key(|index| Reverse((ranks[*index], roles[*index].nodes.len())));
    let best = best.expect("there is a node");
    for index in 0..roles.len() {
        let (one, other) = (&roles[best], &roles[index]);
        let is_peer =
            is_same_server(&one.nodes[0], &other.nodes[0]) && (uses(one, other) || uses(other, one));
        // Ignore the last criterion, because it differs between the first node of a cluster and the nodes
        // that join it.
        roles[index].serves_clients = index == best || is_peer && ranks[index][..4] == ranks[best][..4];
    }
    roles
}

/// Groups nodes that have the same image, program and name stem. The name separates the shards of a database,
/// or servers from agents; a majority of all these nodes together would not be enough for progress.
fn groups(nodes: Vec<Service>) -> Vec<Vec<Service>> {
    let is_alone = |node: &Service| {
        nodes
            .iter()
            .filter(|other| stem(&other.name) == stem(&node.name))
            .count()
            == 1
    };
    // Three or more names without a pattern, such as alice, bob and carol, do not indicate roles.
    let key = |node: &Service| {
        let peers = nodes
            .iter()
            .filter(|other| other.image == node.image && other.program == node.program);
        let has_pattern = peers.clone().count() < 3 || !peers.clone().all(is_alone);
        has_pattern.then(|| stem(&node.name))
    };
    let keys: Vec<_> = nodes.iter().map(key).collect();
    let mut groups: Vec<(Option<String>, Vec<Service>)> = Vec::new();
    for (node, key) in nodes.into_iter().zip(keys) {
        let fits = |members: &[Service]| members.iter().all(|member| is_same_server(member, &node));
        match groups
            .iter_mut()
            .find(|(other, members)| *other == key && fits(members))
        {
            Some((_, members)) => members.push(node),
            None => groups.push((key, vec![node])),
        }
    }
    groups.into_iter().map(|(_, members)| members).collect()
}

fn is_same_server(one: &Service, other: &Service) -> bool {
    let agree =
        |one: Option<&str>, other: Option<&str>| one.zip(other).is_none_or(|(one, other)| one == other);
    // Nodes of one role often each have a separate build directory and start script.
    let are_built =
        one.image.build.is_some() && other.image.build.is_some() && stem(&one.name) == stem(&other.name);
    let [program, other_program] =
        [one, other].map(|node| node.program.server().filter(|name| !name.ends_with(".sh")));
    let [program, other_program] = [program, other_program].map(|name| name.map(stem));
    (are_built || one.image.is_like(&other.image))
        && agree(program.as_deref(), other_program.as_deref())
        && agree(one.option("--replSet"), other.option("--replSet"))
}

fn uses(role: &Role, other: &Role) -> bool {
    role.name != other.name
        && role
            .nodes
            .iter()
            .any(|node| other.nodes.iter().any(|other| needs(node, other)))
}

/// The criteria for choosing the role that serves clients, most important first.
fn rank(role: &Role, roles: &[Role]) -> [bool; 5] {
    let name_matches = |words: &str| role.nodes.iter().all(|node| node.name_matches(words));
    [
        !name_matches(BALANCERS),
        name_matches(ROUTERS),
        !name_matches(COORDINATORS),
        role.nodes.iter().any(|node| !node.published.is_empty()),
        role.votes && roles.iter().any(|other| uses(role, other)),
    ]
}

/// Picks an unused role name. It must also differ from the names of other nodes, because `after` and fault
/// targets accept both kinds of name.
fn name(nodes: &[Service], node_names: &[String], roles: &[Role]) -> String {
    let first = &nodes[0];
    let common = Some(stem(&first.name)).filter(|own| nodes.iter().all(|node| stem(&node.name) == *own));
    let is_free = |name: &String| {
        let is_own = nodes.len() == 1 && first.node == *name;
        let is_reserved = ROLE_NAMES.contains(&name.as_str()) || name == "client";
        let is_taken = roles.iter().any(|role| role.name == *name) || node_names.contains(name) && !is_own;
        check_node_name(name).is_ok() && !is_reserved && !is_taken
    };
    let plural = common
        .as_ref()
        .filter(|name| !name.is_empty())
        .map(|name| format!("{name}-nodes"));
    let names = common
        .into_iter()
        .chain(plural)
        .chain([first.image.short_name().to_owned(), "nodes".to_owned()]);
    names
        .chain((1..).map(|number| format!("role{number}")))
        .find(is_free)
        .expect("the range is infinite")
}

#[cfg(test)]
mod tests {
    #[test]
    fn stem_strips_numbers_and_state_words() {
        let names = [
            "pd0",
            "redis-replica-2",
            "redis_master",
            "shard01-a",
            "db1.example.org",
            "node3",
        ];
        assert_eq!(
            names.map(super::stem),
            ["pd", "redis", "redis", "shard01", "db", ""]
        );
    }
}

//! Host names. Nodes can resolve each other by every name that the Compose file defines.

use super::addresses::DOCKER_HOST;
use super::file::at;
use super::service::Service;
use crate::{NODES_MAX, ROLE_NAMES, check_host_name, check_node_name};
use anyhow::Result;
use std::collections::BTreeMap;

/// Creates a node for each container. A node's name is also its host name, so `hostname` takes precedence
/// over the service name.
///
/// # Errors
/// If there are too many nodes, or a service has no usable name.
pub fn name_nodes(services: &[Service]) -> Result<Vec<Service>> {
    let mut nodes: Vec<Service> = Vec::new();
    for service in services {
        let count = service.replicas.max(1);
        if count > NODES_MAX - nodes.len() {
            return Err(at(
                service.line,
                format!("more than {NODES_MAX} nodes; choose some with --service"),
            ));
        }
        for number in 1..=count {
            let suffix = if count > 1 {
                format!("-{number}")
            } else {
                String::new()
            };
            let short = service.hostname.iter().filter_map(|name| name.split('.').next());
            let mut names = short
                .chain([&*service.name])
                .map(|name| name.replace('.', "-") + &suffix);
            let is_free = |name: &String| {
                let is_owner =
                    |other: &Service| other.name != service.name && other.names().any(|own| own == name);
                !services.iter().any(is_owner) && nodes.iter().all(|node| node.node != *name)
            };
            let Some(name) = names.find(|name| check_node_name(name).is_ok() && is_free(name)) else {
                let reason = format!(
                    "{} cannot be the name of a node; give the service a unique `hostname` of at most 30 \
                     letters, digits, - and _",
                    service.name
                );
                return Err(at(service.line, reason));
            };
            let mut node = Service {
                node: name.clone(),
                ..service.clone()
            };
            if let Some(hostname) = service.hostname.as_ref().filter(|hostname| **hostname != name) {
                node.remark(
                    node.line_of("hostname"),
                    format!("the host name is {name}, and {hostname} is an alias"),
                );
            }
            if ROLE_NAMES.contains(&name.as_str()) {
                node.remark(
                    node.line,
                    format!("a node with the name {name} hides the target {name} of faults"),
                );
            }
            nodes.push(node);
        }
    }
    Ok(nodes)
}

/// Maps each additional host name to its node.
///
/// # Errors
/// If a service uses a name that does not resolve to exactly one node.
pub fn aliases(nodes: &[Service], setups: &[Service]) -> Result<BTreeMap<String, String>> {
    let mut owners: BTreeMap<&String, Vec<&Service>> = BTreeMap::new();
    for node in nodes {
        node.names()
            .for_each(|name| owners.entry(name).or_default().push(node));
    }
    for (name, target, line) in nodes.iter().chain(setups).flat_map(|service| &service.links) {
        let linked: Vec<&Service> = nodes
            .iter()
            .filter(|node| node.name == *target || node.addresses.contains(target))
            .collect();
        if linked.is_empty() && name != target && name != DOCKER_HOST {
            let reason = format!(
                "{name} means {target:?}, which is not a node; use a network alias of a service instead"
            );
            return Err(at(*line, reason));
        }
        owners.entry(name).or_default().extend(linked);
    }
    let mut aliases = container_names(nodes, setups);
    aliases.retain(|name, _| !owners.contains_key(name));
    for (name, owners) in owners.iter().filter(|(name, _)| check_host_name(name).is_ok()) {
        let Some(first) = owners.first() else { continue };
        let is_shared = owners.iter().any(|other| other.node != first.node);
        let mut users = nodes.iter().chain(setups);
        if is_shared && let Some(user) = users.find(|service| uses_host(service, name)) {
            let reason = format!(
                "{} uses the name {name}, which has the addresses of several containers, but a name can mean only one \
                 node; use the names of single nodes, such as {}",
                user.name, first.node
            );
            return Err(at(user.line, reason));
        }
        if nodes.iter().all(|node| node.node != **name) {
            aliases.insert((*name).clone(), first.node.clone());
        }
    }
    Ok(aliases)
}

/// Maps the default container names that services refer to, such as `project-db-1`, to their nodes.
fn container_names(nodes: &[Service], setups: &[Service]) -> BTreeMap<String, String> {
    let texts = nodes.iter().chain(setups).flat_map(Service::texts);
    let words = texts.flat_map(|text| text.split(|c: char| !c.is_ascii_alphanumeric() && !"-_".contains(c)));
    let node_of = |word: &str| {
        let (start, number) = word.rsplit_once(['-', '_'])?;
        let index = number.parse::<usize>().ok()?.checked_sub(1)?;
        let is_named = |node: &&Service| {
            start
                .strip_suffix(&node.name)
                .is_some_and(|project| project.ends_with(['-', '_']))
        };
        let node = nodes.iter().filter(is_named).nth(index)?;
        check_host_name(word)
            .is_ok()
            .then(|| (word.to_owned(), node.node.clone()))
    };
    words.filter_map(node_of).collect()
}

/// Whether the configuration of `service` contains a name or static IP address of `other`.
pub fn refers_to(service: &Service, other: &Service) -> bool {
    other
        .names()
        .chain(&other.addresses)
        .any(|name| uses_host(service, name))
}

/// Whether a service uses `name` as a host name. A purely alphabetic name could be any word, such as a user
/// name, so it counts only in an address or near a hint such as `host` or `peer`.
fn uses_host(service: &Service, name: &str) -> bool {
    let has_hint = |text: &str| {
        let hints = [
            "host",
            "join",
            "peer",
            "seed",
            "node",
            "addr",
            "replicaof",
            "slaveof",
            "monitor",
            "discovery",
            "dns",
        ];
        let text = text.to_lowercase().replace(&name.to_lowercase(), "");
        hints.iter().any(|hint| text.contains(hint))
    };
    let is_in = |label: &str, text: &str| {
        occurrences(text, name).any(|(before, after)| {
            let is_address = before.ends_with("//") || before.ends_with('@') || port(after).is_some();
            let is_path = before.ends_with('/') || after.starts_with(['/', ':']);
            is_address
                || !is_path
                    && (name.contains(|c: char| !c.is_alphabetic()) || has_hint(label) || has_hint(before))
        })
    };
    let words: Vec<&String> = service.words().collect();
    words.windows(2).any(|pair| is_in(pair[0], pair[1]))
        || service.env.iter().any(|(variable, value)| is_in(variable, value))
        || service.texts().any(|text| is_in("", text))
        || service
            .health
            .iter()
            .flat_map(|health| &health.command)
            .any(|word| is_in("", word))
}

/// The text before and after each occurrence of a whole host name.
pub fn occurrences<'a>(text: &'a str, name: &'a str) -> impl Iterator<Item = (&'a str, &'a str)> {
    let is_part = |c: char| c.is_alphanumeric() || "-_.".contains(c);
    let parts = text
        .match_indices(name)
        .map(|(start, name)| (&text[..start], &text[start + name.len()..]));
    parts.filter(move |(before, after)| !before.ends_with(is_part) && !after.starts_with(is_part))
}

/// Parses the port at the start of a string such as `:80/path`.
pub fn port(text: &str) -> Option<u16> {
    let digits = text
        .strip_prefix(':')?
        .split(|c: char| !c.is_ascii_digit())
        .next()?;
    digits.parse().ok().filter(|port| *port > 0)
}

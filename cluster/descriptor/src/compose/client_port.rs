//! Collects the ports of each node, and puts the client port first.

use super::hosts::{occurrences, port};
use super::known::has_word;
use super::roles::Role;
use super::service::Service;
use crate::PORTS_MAX;

/// `all` are all nodes, before any address replacement.
pub fn arrange(role: &mut Role, all: &[Service]) {
    let own: Vec<Option<u16>> = role
        .nodes
        .iter()
        .map(|node| configured(node).or_else(|| declared(node, all)))
        .collect();
    // Often only one node publishes its port.
    let mut found = own.iter().flatten();
    let of_peers = found
        .next()
        .copied()
        .filter(|first| found.all(|port| port == first));
    for (node, own) in role.nodes.iter_mut().zip(own) {
        let used = used_ports(node, all);
        let first = own.or(of_peers).or(used.first().copied());
        let mut ports: Vec<u16> = Vec::new();
        for port in first.into_iter().chain(node.ports.iter().copied()).chain(used) {
            if !ports.contains(&port) {
                ports.push(port);
            }
        }
        let line = node.line_of("ports");
        let is_certain = node.known().is_some() || configured(node).is_some() || node.ports.len() == 1;
        match first {
            Some(port) if role.serves_clients && !is_certain && (own.is_some() || of_peers.is_none()) => {
                node.remark(
                    line,
                    format!("clients are assumed to use port {port}; otherwise change the first of `ports`"),
                );
            }
            None if role.serves_clients || node.health.is_none() => {
                node.remark(
                    line,
                    "no port is known; add `ports` to the descriptor unless the image exposes one",
                );
            }
            _ => {}
        }
        if ports.len() > PORTS_MAX {
            node.remark(
                line,
                format!(
                    "the ports after the first {PORTS_MAX} are left out; only --network proxy needs them"
                ),
            );
        }
        ports.truncate(PORTS_MAX);
        node.ports = ports;
    }
}

/// The client port that the command, the environment or a file sets.
fn configured(node: &Service) -> Option<u16> {
    let parse = |text: &str| {
        text.rsplit(':')
            .next()?
            .trim()
            .parse()
            .ok()
            .filter(|port| *port > 0)
    };
    let options = [
        "--client-port",
        "--http-port",
        "--sql-addr",
        "--listen-client-urls",
        "--port",
    ];
    let of_command = options.iter().filter_map(|name| node.option(name));
    let is_port = |name: &str| {
        let is_of_peer = has_word(name, "leader master primary peer raft");
        let ends = ["CLIENT_PORT", "HTTP_PORT", "API_PORT", "_PORT_NUMBER"];
        ["PORT", "PGPORT"].contains(&name) || !is_of_peer && ends.iter().any(|end| name.ends_with(end))
    };
    let of_env = node
        .env
        .iter()
        .filter(|(name, _)| is_port(name))
        .map(|(_, value)| value.as_str());
    let of_files = node.files.values().flat_map(|text| text.lines());
    let of_files = of_files.filter_map(|line| Some(line.strip_prefix("port ")?.trim_start_matches('=')));
    let other_ports = node.known().map_or(&[][..], |known| known.other_ports);
    let mut ports = of_command.chain(of_env).chain(of_files).filter_map(parse);
    ports.find(|port| {
        !other_ports.contains(port)
            && (node.ports.is_empty() || node.ports.contains(port) || node.known().is_some())
    })
}

/// The declared port that most likely serves clients, or the default port of a well-known server.
fn declared(node: &Service, all: &[Service]) -> Option<u16> {
    let mut ports = node.ports.iter().copied();
    match node.known() {
        Some(known) if node.ports.contains(&known.port) => Some(known.port),
        // The server listens on another port only if its configuration says so.
        Some(known) => {
            let is_set = |port: &u16| node.texts().any(|text| text.contains(&port.to_string()));
            ports
                .find(|port| !known.other_ports.contains(port) && is_set(port))
                .or(Some(known.port))
        }
        None => {
            let of_peers: Vec<u16> = all
                .iter()
                .flat_map(|other| used_ports(other, std::slice::from_ref(node)))
                .collect();
            let is_published = |port: &u16| node.published.iter().any(|published| published.contains(*port));
            ports.min_by_key(|port| (!is_published(port), of_peers.contains(port)))
        }
    }
}

/// The ports that appear as `name:port` with a name or address of this node, in the configuration of any
/// node.
fn used_ports(node: &Service, all: &[Service]) -> Vec<u16> {
    let mut ports = Vec::new();
    for text in all.iter().flat_map(Service::texts) {
        for name in node.names().chain(&node.addresses) {
            ports.extend(occurrences(text, name).filter_map(|(_, after)| port(after)));
        }
    }
    ports.sort_unstable();
    ports
}

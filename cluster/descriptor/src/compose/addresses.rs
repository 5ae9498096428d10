//! Replaces addresses that do not exist in a test: static container IP addresses, and ports published on the
//! Docker host. The conversion makes no other change to a service's configuration text.

use super::file::at;
use super::hosts::occurrences;
use super::quote::OWN_ADDRESS;
use super::service::{Service, is_comment};
use anyhow::{Result, bail};
use regex::Regex;
use std::net::Ipv4Addr;
use std::sync::LazyLock;

/// The host name under which a container reaches the Docker host.
pub const DOCKER_HOST: &str = "host.docker.internal";

/// Matches a host name or IP address that may need replacing, with an optional port.
static ADDRESS: LazyLock<Regex> = LazyLock::new(|| {
    let pattern =
        r"(?-u:\b)(localhost|host\.docker\.internal|[0-9]+\.[0-9]+\.[0-9]+\.[0-9]+)(?-u:\b)(?::([0-9]+))?";
    Regex::new(pattern).expect("the pattern is valid")
});

/// Replaces the addresses in a service. `nodes` are all nodes, before any replacement.
///
/// # Errors
/// If the service uses an address or an interface that no node has.
pub fn replace(service: &mut Service, nodes: &[Service]) -> Result<()> {
    let lines = ["command", "environment", "volumes", "healthcheck"].map(|key| service.line_of(key));
    let [of_command, of_env, of_files, of_health] = lines;
    let mut replacer = Replacer {
        own: &service.node,
        nodes,
        remarks: Vec::new(),
    };
    let mut previous = String::new();
    for word in service
        .entrypoint
        .iter_mut()
        .chain(&mut service.command)
        .flatten()
    {
        let replaced = replacer.text(&previous, word, of_command)?;
        previous = std::mem::replace(word, replaced);
    }
    for (name, value) in &mut service.env {
        *value = replacer.text(name, value, of_env)?;
    }
    for text in service.files.values_mut() {
        *text = replacer.text("", text, of_files)?;
    }
    for word in service.health.iter_mut().flat_map(|health| &mut health.command) {
        *word = replacer.text("", word, of_health)?;
    }
    let remarks = replacer.remarks;
    let has = |words: &str| service.texts().any(|text| text.contains(words));
    if !remarks.is_empty() && has("sentinel monitor") && !has("resolve-hostnames yes") {
        let reason = "fixed addresses become names, which this sentinel does not resolve; add `sentinel \
            resolve-hostnames yes`";
        return Err(at(remarks[0].0, reason));
    }
    service.remarks.extend(remarks);
    Ok(())
}

/// Rejects static IP addresses that appear nowhere in the configuration if the image is built from source,
/// because they may be hard-coded in the image.
pub fn check_fixed(nodes: &[Service]) -> Result<()> {
    let is_used = |address: &String| {
        let is_linked = nodes
            .iter()
            .flat_map(|node| &node.links)
            .any(|(_, target, _)| target == address);
        is_linked
            || nodes
                .iter()
                .flat_map(Service::texts)
                .any(|text| occurrences(text, address).next().is_some())
    };
    let mut built = nodes
        .iter()
        .filter(|node| node.image.build.is_some() && !node.addresses.is_empty());
    match built
        .next()
        .filter(|_| !nodes.iter().flat_map(|node| &node.addresses).any(is_used))
    {
        Some(node) => Err(at(
            node.line_of("networks"),
            "nodes do not get the address in ipv4_address, which may be hard-coded in the image; remove \
             ipv4_address if the program uses only host names",
        )),
        None => Ok(()),
    }
}

struct Replacer<'a> {
    own: &'a str,
    nodes: &'a [Service],
    remarks: Vec<(usize, String)>,
}

impl Replacer<'_> {
    /// Replaces the addresses in `text`, which is the value of the option or variable named `label`.
    fn text(&mut self, label: &str, text: &str, line: usize) -> Result<String> {
        let mut replaced = String::new();
        for row in text.split_inclusive('\n') {
            let mut end = 0;
            // A peer list must be identical on all nodes, so it uses node names instead of `{ip}`.
            let is_list = ADDRESS.captures_iter(row).any(|found| {
                self.nodes
                    .iter()
                    .any(|node| node.node != self.own && node.addresses.iter().any(|own| *own == found[1]))
            });
            for found in ADDRESS.captures_iter(row).filter(|_| !is_comment(row)) {
                let (whole, port) = (
                    found.get_match(),
                    found.get(2).and_then(|port| port.as_str().parse().ok()),
                );
                let option = row[..whole.start()].rsplit(" -").next().unwrap_or_default();
                let label = format!("{label} {option}").to_lowercase();
                let is_advertised = ["advertis", "announce", "public", "external"]
                    .iter()
                    .any(|word| label.contains(word));
                let address = self.address(&found[1], port, is_advertised, is_list);
                let Some((new, remark)) = address.map_err(|reason| at(line, reason))? else {
                    continue;
                };
                self.remarks.push((line, remark.to_owned()));
                replaced.extend([&row[end..whole.start()], &new]);
                end = whole.end();
            }
            replaced.push_str(&row[end..]);
        }
        Ok(replaced)
    }

    /// Returns the replacement for an address and a remark about it, or `None` if the address needs no
    /// replacement.
    fn address(
        &self,
        host: &str,
        port: Option<u16>,
        is_advertised: bool,
        is_list: bool,
    ) -> Result<Option<(String, &'static str)>> {
        let with_port =
            |host: &str, port: Option<u16>| port.map_or(host.to_owned(), |port| format!("{host}:{port}"));
        if let Some(node) = self
            .nodes
            .iter()
            .find(|node| node.addresses.iter().any(|own| own == host))
        {
            let host = if node.node == self.own && !is_list {
                OWN_ADDRESS
            } else {
                &node.node
            };
            return Ok(Some((
                with_port(host, port),
                "fixed addresses become {ip} or the names of nodes",
            )));
        }
        let ip = host.parse::<Ipv4Addr>().ok();
        let is_loopback = host == "localhost" || ip.is_some_and(|ip| ip.is_loopback());
        let is_outside = host == DOCKER_HOST || ip.is_some_and(|ip| ip.is_private()) && port.is_some();
        let published = self.nodes.iter().find_map(|node| {
            let target = node
                .published
                .iter()
                .find_map(|published| published.target(port?))?;
            Some((&node.node, target))
        });
        if let Some((node, port)) = published.filter(|_| is_outside || is_loopback && is_advertised) {
            let host = if node == self.own && is_advertised {
                OWN_ADDRESS
            } else {
                node
            };
            let remark = "published ports of this machine become {ip} or the names of nodes, with the container's port";
            return Ok(Some((with_port(host, Some(port)), remark)));
        }
        if is_outside && is_advertised {
            return Ok(Some((
                with_port(host, port),
                "the advertised address belongs to no service; clients must not follow it",
            )));
        }
        let subnet = |address: &str| address.rsplit_once('.').map(|(subnet, _)| subnet.to_owned());
        let mut fixed = self.nodes.iter().flat_map(|node| &node.addresses);
        if is_outside || fixed.any(|address| subnet(address) == subnet(host)) {
            bail!(
                "{} is not the address of a node, and a test has no other hosts; use the name of a service",
                with_port(host, port)
            );
        }
        Ok(None)
    }
}

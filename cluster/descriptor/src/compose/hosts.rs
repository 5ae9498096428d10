//! Hosts in texts. Nodes know each other by all names that the Compose file has for them, so texts keep these. Fixed
//! addresses, and ports of the machine, do not exist in a test.

use super::ports::Published;
use super::remarks::Remarks;
use super::service::Service;
use super::template::OWN_ADDRESS;
use crate::check_host_name;
use std::collections::BTreeMap;

/// The nodes by the other names that the file has for them. What runs beside a node has its address.
pub fn aliases(
    nodes: &[Service],
    companions: &[Vec<Service>],
    remarks: &mut Remarks,
) -> BTreeMap<String, String> {
    let mut aliases = BTreeMap::new();
    let companions = companions.iter().flat_map(|services| services.iter().zip(nodes));
    for (service, node) in nodes.iter().zip(nodes).chain(companions) {
        for alias in service.aliases.iter().chain([&service.name]) {
            if nodes.iter().any(|node| node.name == *alias) {
                continue;
            }
            match check_host_name(alias) {
                Err(reason) => remarks.add(service.line, reason.to_string()),
                // Compose knows several containers by one name. Here it is the first.
                Ok(()) => {
                    let of = aliases.entry(alias.clone());
                    of.or_insert_with(|| node.name.clone());
                }
            }
        }
    }
    aliases
}

/// The nodes by their fixed addresses, and those of what runs beside them.
pub fn addresses(nodes: &[Service], companions: &[Vec<Service>]) -> BTreeMap<String, String> {
    let companions = companions.iter().flat_map(|services| services.iter().zip(nodes));
    let all = companions.chain(nodes.iter().zip(nodes));
    all.flat_map(|(service, node)| {
        let addresses = service.addresses.iter();
        addresses.map(|address| (address.clone(), node.name.clone()))
    })
    .collect()
}

/// Replaces addresses by the names of their nodes. An own address stays one, unless it is in a list of nodes:
/// some programs accept no name there.
pub fn replace_addresses(service: &mut Service, names: &BTreeMap<String, String>) {
    let own = std::mem::take(&mut service.addresses);
    let with_own_address: BTreeMap<String, String> = own
        .iter()
        .map(|address| (address.clone(), OWN_ADDRESS.to_owned()))
        .collect();
    let is_list = |text: &str| {
        names
            .keys()
            .any(|other| !own.contains(other) && has_word(text, other))
    };
    for text in service.texts_mut() {
        if !is_list(text) {
            *text = rename(text, &with_own_address);
        }
        *text = rename(text, names);
    }
}

/// Replaces `localhost` with a port of the machine, such as `localhost:39092`, by the node's address with the port of
/// the container. Clients on the machine use the former, and in a test the latter.
pub fn replace_published_ports(service: &mut Service) {
    let published = std::mem::take(&mut service.published);
    let words = service
        .entrypoint
        .iter_mut()
        .chain(&mut service.command)
        .flatten();
    for text in words.chain(service.env.values_mut()) {
        *text = with_container_ports(text, &published);
    }
}

fn with_container_ports(text: &str, published: &[Published]) -> String {
    let mut replaced = String::new();
    let mut parts = text.split("localhost:");
    replaced.extend(parts.next());
    for part in parts {
        let digits = part.len() - part.trim_start_matches(|c: char| c.is_ascii_digit()).len();
        let port = part[..digits].parse().ok();
        let target = port.and_then(|port| published.iter().find_map(|ports| ports.target(port)));
        match target {
            Some(port) => replaced.push_str(&format!("{OWN_ADDRESS}:{port}{}", &part[digits..])),
            None => replaced.extend(["localhost:", part]),
        }
    }
    replaced
}

/// Replaces names of hosts. A name that is a part of a path stays: `/etc/redis/redis.conf`.
pub fn rename(text: &str, names: &BTreeMap<String, String>) -> String {
    let mut renamed = String::new();
    let mut end = 0;
    for (start, word) in words(text) {
        let (before, after) = (&text[..start], &text[start + word.len()..]);
        let is_path = !before.ends_with("//") && (before.ends_with('/') || after.starts_with('/'));
        let is_host = !is_path && !after.starts_with("://");
        if let Some(name) = names.get(word).filter(|_| is_host) {
            renamed.push_str(&text[end..start]);
            renamed.push_str(name);
            end = start + word.len();
        }
    }
    renamed.push_str(&text[end..]);
    renamed
}

/// Whether a text has an address of this host: `name:80`, `http://name`, `me@name`.
pub fn is_in(text: &str, name: &str) -> bool {
    let has_port = |after: &str| {
        let port = after.strip_prefix(':');
        port.is_some_and(|port| port.starts_with(|c: char| c.is_ascii_digit()))
    };
    words(text).any(|(start, word)| {
        let before = &text[..start];
        word == name
            && (before.ends_with("//") || before.ends_with('@') || has_port(&text[start + word.len()..]))
    })
}

/// Whether a text has this word.
pub fn has_word(text: &str, name: &str) -> bool {
    words(text).any(|(_, word)| word == name)
}

/// What could be names of hosts, with their positions.
fn words(text: &str) -> impl Iterator<Item = (usize, &str)> {
    let is_separator = |c: char| !c.is_alphanumeric() && !"-_.".contains(c);
    let words = text.split(is_separator);
    let position = move |word: &str| word.as_ptr() as usize - text.as_ptr() as usize;
    words
        .filter(|word| !word.is_empty())
        .map(move |word| (position(word), word))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hosts_are_renamed_and_paths_are_not() {
        let names = BTreeMap::from([("redis".to_owned(), "r1".to_owned())]);
        for (text, expected) in [
            ("/etc/redis/redis.conf redis", "/etc/redis/redis.conf r1"),
            ("redis://redis:6379,redis-2", "redis://r1:6379,redis-2"),
            ("é=redis", "é=r1"),
        ] {
            assert_eq!(rename(text, &names), expected);
        }
        assert!(is_in("kafka://zoo:2181/x", "zoo") && is_in("http://zoo/", "zoo") && !is_in("zoo", "zoo"));
    }
}

//! Drafts `ports` and `localhost` from the addresses in the arguments of `init`.

use regex::Regex;
use std::collections::BTreeSet;
use std::sync::LazyLock;

/// The port of a node without `--port` and `--ready`.
const DEFAULT_PORT: &str = "7000";

/// A loopback address. The group is its port, which may be a template.
static LOOPBACK: LazyLock<Regex> = LazyLock::new(|| {
    Regex::new(r"(?-u)\b(?:localhost|127(?:\.\d+){3}):((?:\d|\{(?:index0?|port)\})+)")
        .expect("the pattern is valid")
});

/// An address without a host, which is localhost for a caller. The group is its port.
static WITHOUT_HOST: LazyLock<Regex> =
    LazyLock::new(|| Regex::new(r#"(?-u)[ ,;='"]:(\d+)\b"#).expect("the pattern is valid"));

#[derive(Debug, PartialEq, Eq)]
pub struct Ports {
    /// Numbers or templates. Clients use the first.
    pub all: Vec<String>,
    pub is_on_localhost: bool,
    /// The number of nodes, if the command lists their addresses.
    pub node_count: Option<usize>,
}

impl Ports {
    /// `client_port` is from `--port` or from the URL `ready`.
    pub fn draft(start: &str, ready: &str, client_port: Option<&str>) -> Ports {
        let named = Vec::from_iter(LOOPBACK.captures_iter(start).map(|it| it[1].to_owned()));
        let uses_own_port = named.iter().any(|port| port == "{port}");
        let mut templates = Vec::from_iter(named.iter().filter(|port| port.contains("{index")).cloned());
        let mut numbers = BTreeSet::from_iter(named.iter().filter_map(|port| port.parse::<u16>().ok()));
        let without_host = WITHOUT_HOST
            .captures_iter(start)
            .filter_map(|it| it[1].parse::<u16>().ok());
        let without_host = BTreeSet::from_iter(without_host);
        // Fewer than three consecutive ports are more likely the node's own listeners than a list of peers.
        let begins_list = |first: &&u16| (1..3).all(|step| without_host.contains(&first.wrapping_add(step)));
        if let Some(first) = without_host.iter().find(begins_list) {
            numbers.extend((*first..=u16::MAX).take_while(|port| without_host.contains(port)));
        }
        // Nodes with the same command cannot have different ports, so its addresses are those of other services.
        if !["{index", "{port}", "{node}"].iter().any(|it| start.contains(it)) {
            numbers.clear();
        }
        let (mut client_port, mut node_count) = (client_port.map(str::to_owned), None);
        while let Some(first) = numbers.pop_first() {
            let count = 1
                + (first..=u16::MAX)
                    .skip(1)
                    .take_while(|next| numbers.remove(next))
                    .count();
            let fits = |template: &&String| template.split('{').next() == Some(&(first / 10).to_string());
            let known = client_port.iter().chain(&templates).find(fits).cloned();
            let template = match (known, first % 10) {
                (Some(template), _) => template,
                (None, 0) => format!("{}{{index0}}", first / 10),
                (None, 1) => format!("{}{{index}}", first / 10),
                _ => continue,
            };
            if ready.is_empty() && client_port == Some(first.to_string()) {
                client_port = Some(template.clone());
            }
            node_count = node_count.max((count > 2).then_some(count));
            templates.push(template);
        }
        let is_on_localhost = uses_own_port || !templates.is_empty() || LOOPBACK.is_match(ready);
        if client_port.is_none() && ready.is_empty() {
            let default = if uses_own_port { "700{index}" } else { DEFAULT_PORT };
            client_port = Some(templates.first().map_or(default, String::as_str).to_owned());
        }
        let mut all = Vec::from_iter(client_port);
        for template in templates {
            if !all.contains(&template) {
                all.push(template);
            }
        }
        Ports {
            all,
            is_on_localhost,
            node_count,
        }
    }

    /// The value of `ports`, and the lines that follow it.
    pub fn to_toml(&self) -> String {
        let ports = Vec::from_iter(self.all.iter().map(|port| super::protocol::port_value(port)));
        let localhost = if !self.is_on_localhost {
            ""
        } else if self.all.iter().all(|port| port.contains('{')) {
            "\n# The nodes reach each other at 127.0.0.1. `ports` must list every port on which a node listens.\nlocalhost = true"
        } else {
            "\n# To use 127.0.0.1, the nodes need this key and different ports, such as \"700{index}\".\n# localhost = true"
        };
        format!("[{}]{localhost}", ports.join(", "))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn loopback_addresses_of_nodes_draft_the_key_with_their_ports() {
        let peers = "db {index} 127.0.0.1:8001,127.0.0.1:8002,127.0.0.1:8003";
        for (start, port, all, is_on_localhost, node_count) in [
            (peers, None, "800{index}", true, Some(3)),
            (peers, Some("8001"), "800{index}", true, Some(3)),
            (peers, Some("525{index}"), "525{index} 800{index}", true, Some(3)),
            ("db localhost:800{index}", None, "800{index}", true, None),
            (
                "db {node} --join http://localhost:9000/",
                None,
                "900{index0}",
                true,
                None,
            ),
            (
                "db {port} localhost:8002",
                Some("800{index}"),
                "800{index}",
                true,
                None,
            ),
            (
                "db {index0} :202{index0} '0,:3030;1,:3031;2,:3032'",
                Some("202{index0}"),
                "202{index0} 303{index0}",
                true,
                Some(3),
            ),
            (
                "db {index} --http :8000 --raft :8001",
                Some("8000"),
                "8000",
                false,
                None,
            ),
            ("db localhost:{port}", None, "700{index}", true, None),
            ("db {index} --cache localhost:6379", None, "7000", false, None),
            ("db --agent 127.0.0.1:8001", None, "7000", false, None),
            (
                "db {index} {ip}:8001 10.127.0.1:8001",
                Some("8001"),
                "8001",
                false,
                None,
            ),
        ] {
            let expected = Ports {
                all: all.split(' ').map(str::to_owned).collect(),
                is_on_localhost,
                node_count,
            };
            assert_eq!(Ports::draft(start, "", port), expected, "{start}");
        }
    }

    #[test]
    fn the_key_is_a_comment_while_the_nodes_have_the_same_port() {
        for (port, line) in [
            ("7000", "\n# localhost = true"),
            ("700{index}", "\nlocalhost = true"),
        ] {
            let text = Ports::draft("db", &format!("http://localhost:{port}/"), Some(port)).to_toml();
            assert!(text.ends_with(line), "{text}");
        }
    }
}

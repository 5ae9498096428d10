//! The file for `--hosts`: which machines the nodes run on, and how to reach them.
//!
//! ```toml
//! transport = "ssh {host}"            # the default; or "docker exec -i {host}"
//!
//! [[host]]
//! name = "db1.example.com"            # replaces {host}; the node is called db1
//! address = "10.0.0.11"               # used by the other hosts; by default resolved from the name
//! attach = { unit = "mydb" }          # a running service; if omitted, the harness starts the node
//! ```
//!
//! A table `[pods]` with a label selector replaces `transport` and `[[host]]`.

use super::pods::Selection;
use super::protocol::{FoundBy, Service};
use crate::error::{Context, Error, failure};
use descriptor::check_node_name;
use serde::Deserialize;
use std::collections::BTreeSet;
use std::net::{IpAddr, Ipv4Addr, ToSocketAddrs};

/// Starts the unit `$0`. `reset-failed` clears systemd's rate limit, which by default refuses a sixth start
/// within ten seconds.
const START_UNIT: &str = r#"systemctl reset-failed "$0"; systemctl start "$0""#;
/// The default transport.
pub const SSH: &str = "ssh {host}";
/// Placeholder for the host name in a transport command.
const HOST: &str = "{host}";
const HOSTS_MAX: usize = 99;

/// The hosts of a run, and how to reach them.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct HostList {
    /// The command that runs a program on a host, split into words. Contains `{host}`.
    pub transport: Vec<String>,
    /// Path of the harness executable on the hosts. If `None`, the running executable is copied there.
    pub program: Option<String>,
    /// Directory on the hosts for the executable and the nodes' data.
    pub directory: Option<String>,
    /// The hosts. Never empty.
    pub hosts: Vec<HostSpec>,
}

/// The configuration of one host.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct HostSpec {
    /// The name that replaces `{host}` in the transport command.
    pub name: String,
    /// Name of the node on this host.
    pub node: String,
    /// This host's address as seen by the other hosts. If `None`, it is resolved from the name.
    pub address: Option<Ipv4Addr>,
    /// The running service to attach to. If `None`, the harness starts the node.
    pub service: Option<Service>,
}

#[derive(Default, Deserialize)]
#[serde(deny_unknown_fields, expecting = "a table")]
struct File {
    transport: Option<String>,
    program: Option<String>,
    directory: Option<String>,
    attach: Option<Attach>,
    #[serde(default)]
    host: Vec<Entry>,
    pods: Option<Selection>,
}

#[derive(Default, Deserialize)]
#[serde(deny_unknown_fields, expecting = "a table")]
struct Entry {
    name: String,
    node: Option<String>,
    address: Option<Ipv4Addr>,
    attach: Option<Attach>,
}

#[derive(Clone, Deserialize)]
#[serde(deny_unknown_fields, expecting = "a table")]
struct Attach {
    unit: Option<String>,
    pid_file: Option<String>,
    port: Option<u16>,
    start: Option<String>,
}

impl HostList {
    /// Parses a hosts file. If it has `[pods]`, looks the pods up with `kubectl`.
    ///
    /// # Errors
    /// If the TOML or one of its values is invalid, or the pods are not usable.
    pub fn parse(text: &str) -> Result<HostList, Error> {
        HostList::new(toml::from_str(text).map_err(|error| failure!("{}", error.to_string().trim_end()))?)
    }

    /// Builds a list of hosts that are reached by SSH under these names.
    ///
    /// # Errors
    /// Reports the first invalid name.
    pub fn of_names<'a>(names: impl Iterator<Item = &'a str>) -> Result<HostList, Error> {
        let entries = names.map(|name| Entry {
            name: name.to_owned(),
            ..Entry::default()
        });
        HostList::new(File {
            host: entries.collect(),
            ..File::default()
        })
    }

    /// Builds a list of the pods that match a label selector, in the current namespace of `kubectl`.
    ///
    /// # Errors
    /// If `kubectl` fails, no pod matches, or a pod is not running yet.
    pub fn of_pods(selector: &str) -> Result<HostList, Error> {
        HostList::new(File {
            pods: Some(Selection {
                selector: selector.to_owned(),
                ..Selection::default()
            }),
            ..File::default()
        })
    }

    fn new(file: File) -> Result<HostList, Error> {
        let (transport, entries) = match file.pods {
            None => {
                let transport = file.transport.as_deref().unwrap_or(SSH);
                (
                    transport.split_whitespace().map(str::to_owned).collect(),
                    file.host,
                )
            }
            Some(_) if file.transport.is_some() || !file.host.is_empty() => {
                return Err(failure!(
                    "[pods] replaces transport and [[host]]; remove them, or [pods]"
                ));
            }
            Some(selection) => {
                let found = selection.find()?;
                let entries = found.pods.into_iter().map(|pod| Entry {
                    name: pod.name,
                    node: Some(pod.node),
                    address: Some(pod.address),
                    attach: None,
                });
                (found.transport, entries.collect())
            }
        };
        let hosts = entries.into_iter().map(|entry| {
            let attach = entry.attach.or_else(|| file.attach.clone());
            let service = attach.map(Attach::into_service).transpose();
            Ok(HostSpec {
                node: entry.node.unwrap_or_else(|| node_name(&entry.name)),
                service: service.context(format_args!("{}: attach", entry.name))?,
                address: entry.address,
                name: entry.name,
            })
        });
        HostList {
            transport,
            program: file.program,
            directory: file.directory,
            hosts: hosts.collect::<Result<_, Error>>()?,
        }
        .checked()
    }

    fn checked(self) -> Result<HostList, Error> {
        if self.hosts.is_empty() {
            return Err(failure!("there is no host; add one: [[host]] name = \"db1\""));
        }
        if self.hosts.len() > HOSTS_MAX {
            return Err(failure!("there are more than {HOSTS_MAX} hosts"));
        }
        if self
            .transport
            .first()
            .is_none_or(|program| program.contains(HOST))
            || !self.transport.iter().any(|word| word.contains(HOST))
        {
            return Err(failure!(
                "transport must be a command with {HOST}, such as {SSH:?}"
            ));
        }
        for (key, path) in [("program", &self.program), ("directory", &self.directory)] {
            if path
                .as_ref()
                .is_some_and(|path| !path.starts_with('/') || path.contains('\0'))
            {
                return Err(failure!("{key} must be an absolute path on the hosts"));
            }
        }
        let (mut nodes, mut names) = (BTreeSet::new(), BTreeSet::new());
        for host in &self.hosts {
            check_host_name(&host.name)?;
            check_node_name(&host.node).context(format_args!("{}: node", host.name))?;
            if !names.insert(&host.name) {
                return Err(failure!(
                    "{} is listed twice; every node needs a separate host",
                    host.name
                ));
            }
            if !nodes.insert(&host.node) {
                let node = &host.node;
                return Err(failure!(
                    "two hosts have the node {node}; give one of them another name with `node`"
                ));
            }
        }
        Ok(self)
    }

    /// Whether every node is an attached service.
    pub fn has_only_services(&self) -> bool {
        self.hosts.iter().all(|host| host.service.is_some())
    }

    /// Whether any node is an attached service.
    pub fn has_service(&self) -> bool {
        self.hosts.iter().any(|host| host.service.is_some())
    }

    /// The transport command for a host. The caller appends the remote program.
    pub fn command(&self, host: &str) -> Vec<String> {
        self.transport
            .iter()
            .map(|word| word.replace(HOST, host))
            .collect()
    }
}

impl HostSpec {
    /// This host's address as seen by the other hosts.
    ///
    /// # Errors
    /// If no address is configured and the name does not resolve to an IPv4 address.
    pub fn find_address(&self, transport: &[String]) -> Result<Ipv4Addr, Error> {
        if let Some(address) = self.address {
            return Ok(address);
        }
        let name = self.name.rsplit('@').next().unwrap_or(&self.name);
        let name = configured_name(name, transport).unwrap_or_else(|| name.to_owned());
        let found = (name.as_str(), 0).to_socket_addrs().into_iter().flatten();
        let mut addresses = found.filter_map(|address| match address.ip() {
            IpAddr::V4(address) => Some(address),
            IpAddr::V6(_) => None,
        });
        addresses.next().ok_or_else(|| {
            failure!(
                "{name} does not resolve to an IPv4 address; add `address` to the host in the file for \
                 --hosts"
            )
        })
    }
}

/// The name or address that `~/.ssh/config` has for a host.
fn configured_name(host: &str, transport: &[String]) -> Option<String> {
    let ssh = transport
        .first()
        .filter(|program| program.rsplit('/').next() == Some("ssh"))?;
    // Pass the transport's options, which may select another configuration file.
    let options = transport[1..].iter().take_while(|word| !word.contains(HOST));
    let output = std::process::Command::new(ssh)
        .args(options)
        .args(["-G", host])
        .output()
        .ok()?;
    let text = String::from_utf8(output.stdout).ok()?;
    let name = text.lines().find_map(|line| line.strip_prefix("hostname "))?;
    Some(name.to_owned())
}

/// Rejects names that a program could mistake for an option or a path.
fn check_host_name(name: &str) -> Result<(), Error> {
    let is_plain = |c: char| c.is_ascii_alphanumeric() || "-_.@:/".contains(c);
    if name.starts_with(|c: char| c.is_ascii_alphanumeric()) && name.chars().all(is_plain) && name.len() < 254
    {
        Ok(())
    } else {
        Err(failure!(
            "{name:?} is not a valid host name; use letters, digits and, after the first character, any of -_.@:/"
        ))
    }
}

/// Derives a node name from a host name: `db1` from `root@db1.example.com`.
fn node_name(host: &str) -> String {
    let host = host.rsplit(['@', '/']).next().unwrap_or(host);
    match host.parse::<Ipv4Addr>() {
        // The first component of an IP address would not be a useful name.
        Ok(address) => format!("host-{}", address.to_string().replace('.', "-")),
        Err(_) => host.split(['.', ':']).next().unwrap_or(host).to_owned(),
    }
}

impl Attach {
    fn into_service(self) -> Result<Service, Error> {
        let mut start = self
            .start
            .map(|line| vec!["sh".to_owned(), "-c".to_owned(), line]);
        let found_by = match (self.unit, self.pid_file, self.port) {
            (Some(unit), None, None) => {
                if unit.starts_with('-') || unit.is_empty() {
                    return Err(failure!("{unit:?} is not a valid unit name"));
                }
                start.get_or_insert(["sh", "-c", START_UNIT, &unit].map(str::to_owned).to_vec());
                FoundBy::Unit(unit)
            }
            (None, Some(file), None) if file.starts_with('/') => FoundBy::PidFile(file),
            (None, Some(_), None) => return Err(failure!("pid_file must be an absolute path")),
            (None, None, Some(22)) => {
                return Err(failure!("port 22 is the SSH port, which the harness needs"));
            }
            (None, None, Some(port)) => FoundBy::Port(port),
            _ => return Err(failure!("it needs one of unit, pid_file and port")),
        };
        Ok(Service { found_by, start })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_minimal_file_derives_node_names_from_host_names() {
        let list = HostList::parse(
            "[[host]]\nname = \"root@db1.example.com\"\n[[host]]\nname = \"10.0.0.2\"\n[[host]]\n\
             name = \"db3\"\nnode = \"n3\"",
        )
        .unwrap();
        let nodes: Vec<&str> = list.hosts.iter().map(|host| host.node.as_str()).collect();
        assert_eq!(nodes, ["db1", "host-10-0-0-2", "n3"]);
        assert_eq!(list.command("db3"), ["ssh", "db3"]);
        assert_eq!(
            HostList::of_names(["db3"].into_iter()).unwrap().hosts[0].node,
            "db3"
        );
    }

    #[test]
    fn attach_can_be_set_for_all_hosts_and_overridden_per_host() {
        let list = HostList::parse(
            "attach = { unit = \"mydb\" }\n[[host]]\nname = \"a\"\n[[host]]\nname = \"b\"\n\
             attach = { port = 7000, start = \"run\" }",
        )
        .unwrap();
        let services: Vec<&Service> = list.hosts.iter().flat_map(|host| &host.service).collect();
        assert_eq!(
            services[0].start.as_ref().unwrap().join(" "),
            format!("sh -c {START_UNIT} mydb")
        );
        assert_eq!(services[1].found_by, FoundBy::Port(7000));
    }

    #[test]
    fn an_invalid_file_is_refused_with_a_helpful_error() {
        for (text, expected) in [
            ("", "there is no host"),
            ("[pods]\nselector = \" \"", "would match every pod"),
            ("[pods]\nnamespace = \"a\"", "missing field `selector`"),
            (
                "[pods]\nselector = \"a\"\n[[host]]\nname = \"a\"",
                "[pods] replaces",
            ),
            (
                "[[host]]\nname = \"-oProxyCommand=x\"",
                "is not a valid host name",
            ),
            ("[[host]]\nname = \"a b\"", "is not a valid host name"),
            ("[[host]]\nname = \"a\"\n[[host]]\nname = \"a\"", "listed twice"),
            (
                "[[host]]\nname = \"a.x\"\n[[host]]\nname = \"a.y\"",
                "another name with `node`",
            ),
            (
                "[[host]]\nname = \"a\"\nadress = \"1.2.3.4\"",
                "unknown field `adress`",
            ),
            ("transport = \"ssh\"\n[[host]]\nname = \"a\"", "with {host}"),
            ("transport = \"{host}\"\n[[host]]\nname = \"a\"", "with {host}"),
            ("program = \"harness\"\n[[host]]\nname = \"a\"", "absolute path"),
            (
                "[[host]]\nname = \"a\"\nattach = { port = 22 }",
                "is the SSH port",
            ),
            (
                "[[host]]\nname = \"a\"\nattach = { }",
                "one of unit, pid_file and port",
            ),
            (
                "[[host]]\nname = \"a\"\nattach = { port = 1, unit = \"x\" }",
                "one of unit, pid_file and port",
            ),
        ] {
            let refused = HostList::parse(text).unwrap_err();
            assert!(refused.to_string().contains(expected), "{text}\n{refused}");
        }
    }
}

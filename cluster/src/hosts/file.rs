//! The file for `--hosts`: which machines the nodes run on, and how to reach them.
//!
//! ```toml
//! transport = "ssh {host}"            # the default; or "docker exec -i {host}"
//!
//! [[host]]
//! name = "db1.example.com"            # what the transport gets; the node is called db1
//! address = "10.0.0.11"               # at which the others reach it; by default looked up by the name
//! attach = { unit = "mydb" }          # a service that runs already; without it, the harness starts the node
//! ```

use super::protocol::{FoundBy, Service};
use crate::error::{Context, Error, failure};
use descriptor::check_node_name;
use serde::Deserialize;
use std::collections::BTreeSet;
use std::net::{IpAddr, Ipv4Addr, ToSocketAddrs};

/// Starts the unit `$0`. By default, systemd refuses a sixth start within ten seconds unless it forgets the
/// earlier ones.
const START_UNIT: &str = r#"systemctl reset-failed "$0"; systemctl start "$0""#;
/// The way to a host unless the file has another one.
pub const SSH: &str = "ssh {host}";
/// Stands for the name of the host in the words of a transport.
const HOST: &str = "{host}";
const HOSTS_MAX: usize = 99;

/// The hosts of a run, and the way to them.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct HostList {
    /// The words of the command that runs a program on a host, with `{host}` in them.
    pub transport: Vec<String>,
    /// The harness's program on the hosts. Without it, this program is copied there.
    pub program: Option<String>,
    /// Folder on the hosts for the program and the data of nodes.
    pub folder: Option<String>,
    /// At least one.
    pub hosts: Vec<HostSpec>,
}

/// A host, before the harness has reached it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct HostSpec {
    /// What the transport gets.
    pub name: String,
    /// Name of its node.
    pub node: String,
    /// `None` to look it up by the name.
    pub address: Option<Ipv4Addr>,
    /// The service that is the node, if it runs already.
    pub service: Option<Service>,
}

#[derive(Default, Deserialize)]
#[serde(deny_unknown_fields, expecting = "a table")]
struct File {
    transport: Option<String>,
    program: Option<String>,
    folder: Option<String>,
    attach: Option<Attach>,
    #[serde(default)]
    host: Vec<Entry>,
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
    /// Parses the file.
    ///
    /// # Errors
    /// The line, and what is wrong there.
    pub fn parse(text: &str) -> Result<HostList, Error> {
        HostList::new(toml::from_str(text).map_err(|error| failure!("{}", error.to_string().trim_end()))?)
    }

    /// Hosts that SSH reaches by these names.
    ///
    /// # Errors
    /// The first invalid name.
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

    fn new(file: File) -> Result<HostList, Error> {
        let transport = file.transport.unwrap_or_else(|| SSH.to_owned());
        let hosts = file.host.into_iter().map(|entry| {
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
            transport: transport.split_whitespace().map(str::to_owned).collect(),
            program: file.program,
            folder: file.folder,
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
        for (key, path) in [("program", &self.program), ("folder", &self.folder)] {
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
                    "{} is listed twice; every node needs a host of its own",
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

    /// Whether every node is a service that runs already.
    pub fn has_only_services(&self) -> bool {
        self.hosts.iter().all(|host| host.service.is_some())
    }

    /// Whether any node is an attached service.
    pub fn has_service(&self) -> bool {
        self.hosts.iter().any(|host| host.service.is_some())
    }

    /// The command that runs a program on a host, without the program.
    pub fn command(&self, host: &str) -> Vec<String> {
        self.transport
            .iter()
            .map(|word| word.replace(HOST, host))
            .collect()
    }
}

impl HostSpec {
    /// The address at which other hosts reach this one.
    ///
    /// # Errors
    /// If its name has none.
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
            failure!("{name} has no IPv4 address that this machine knows; add `address` to the host in the file for --hosts")
        })
    }
}

/// The name or address that `~/.ssh/config` has for a host.
fn configured_name(host: &str, transport: &[String]) -> Option<String> {
    let ssh = transport
        .first()
        .filter(|program| program.rsplit('/').next() == Some("ssh"))?;
    // The options, such as another configuration file, count as well.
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

/// Refuses what a program could take for an option or a path.
fn check_host_name(name: &str) -> Result<(), Error> {
    let is_plain = |c: char| c.is_ascii_alphanumeric() || "-_.@:/".contains(c);
    match name.starts_with(|c: char| c.is_ascii_alphanumeric())
        && name.chars().all(is_plain)
        && name.len() < 254
    {
        true => Ok(()),
        false => Err(failure!(
            "{name:?} is no name of a host; it may have letters, digits and any of -_.@:/ after the first"
        )),
    }
}

/// `db1` for `root@db1.example.com`.
fn node_name(host: &str) -> String {
    let host = host.rsplit(['@', '/']).next().unwrap_or(host);
    match host.parse::<Ipv4Addr>() {
        // Its parts alone would be no name.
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
                    return Err(failure!("{unit:?} is no name of a unit"));
                }
                start.get_or_insert(["sh", "-c", START_UNIT, &unit].map(str::to_owned).to_vec());
                FoundBy::Unit(unit)
            }
            (None, Some(file), None) if file.starts_with('/') => FoundBy::PidFile(file),
            (None, Some(_), None) => return Err(failure!("pid_file must be an absolute path")),
            (None, None, Some(22)) => {
                return Err(failure!("port 22 is that of SSH, which the harness needs"));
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
    fn a_short_file_suffices_and_names_of_nodes_come_from_those_of_hosts() {
        let list = HostList::parse(
            "[[host]]\nname = \"root@db1.example.com\"\n[[host]]\nname = \"10.0.0.2\"\n[[host]]\nname = \"db3\"\nnode = \"n3\"",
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
    fn a_service_is_attached_by_one_trait_and_may_be_the_same_everywhere() {
        let list = HostList::parse(
            "attach = { unit = \"mydb\" }\n[[host]]\nname = \"a\"\n[[host]]\nname = \"b\"\nattach = { port = 7000, start = \"run\" }",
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
    fn a_wrong_file_is_refused_with_the_place_and_a_way_out() {
        for (text, expected) in [
            ("", "there is no host"),
            ("[[host]]\nname = \"-oProxyCommand=x\"", "is no name of a host"),
            ("[[host]]\nname = \"a b\"", "is no name of a host"),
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
            ("[[host]]\nname = \"a\"\nattach = { port = 22 }", "that of SSH"),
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

//! Nodes on other machines, in containers and in pods.
//!
//! ```text
//!   harness  --calls-->  ssh db1 sh  -->  agent on db1:  starts, kills and pauses the node,
//!            <-reports-                                   injects network, disk and clock faults
//! ```
//!
//! A [`HostList`] lists the hosts. [`Hosts::connect`] starts an agent on each host, and `machine::remote`
//! runs a node through that agent. `network` injects packet faults. No effect of an agent outlives its
//! connection.
//!
//! Read next: `file` for the hosts file, `pods` for Kubernetes, `transport` for starting an agent, `protocol`
//! for the messages, `agent` for the remote side.

pub mod agent;
mod connection;
mod file;
mod network;
mod offset;
mod pods;
mod process;
pub(crate) mod protocol;
mod transport;

use crate::error::Context;
use crate::files::digest;
use crate::process::reaper;
pub(crate) use connection::Connection;
pub use file::{HostList, HostSpec};
pub(crate) use network::HostRules;
pub(crate) use process::HostProcess;
pub use protocol::{Ability, AbilityKind, FoundBy, Healed, Service};
use std::fs::File;
use std::path::Path;
use transport::OwnProgram;

use crate::error::{Error, failure};
use crate::threads;
use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use futures_util::future::select_all;
use protocol::{Answer, CHUNK_BYTES, Call, Membership};
use std::collections::BTreeMap;
use std::net::{Ipv4Addr, UdpSocket};
use std::sync::Arc;
use std::time::{Duration, Instant};

/// The harness and the agent must have the same version.
const VERSION: &str = env!("CARGO_PKG_VERSION");
/// The name of the harness in the list of a host's peers.
const CLIENT: &str = crate::network::CLIENT;
/// Number of pings that measure a host's clock offset before a run.
const CLOCK_SAMPLES: usize = 5;

/// The hosts of a run, with an agent on each. Dropping it ends the agents, which undo all faults.
#[derive(Debug)]
pub struct Hosts {
    members: Vec<Host>,
}

#[derive(Debug)]
struct Host {
    connection: Arc<Connection>,
    address: Ipv4Addr,
}

impl Hosts {
    /// Starts the reaper, and an agent on each node's host, without injecting any fault. Must be called
    /// before
    /// any thread exists. `program` is the harness executable, which is copied to the hosts. `has_devices`
    /// enables disk and clock faults for nodes that the agents start.
    ///
    /// # Errors
    /// One line for each unusable host, with the reason.
    pub fn connect(
        list: &HostList,
        nodes: &[String],
        ports: &[u16],
        program: &Path,
        has_devices: bool,
    ) -> Result<Hosts, Error> {
        reaper::start().context("cannot use the hosts")?;
        let digest = match list.program {
            Some(_) => String::new(),
            None => {
                File::open(program)
                    .and_then(digest)
                    .context(format_args!("cannot read {}", program.display()))?
                    .1
            }
        };
        let own = OwnProgram {
            path: program,
            digest: &digest,
        };
        Hosts::start_agents(list, nodes, ports, &own, has_devices)
            .map_err(|error| failure!("cannot use the hosts:\n{error}"))
    }

    fn start_agents(
        list: &HostList,
        nodes: &[String],
        ports: &[u16],
        own: &OwnProgram<'_>,
        has_devices: bool,
    ) -> Result<Hosts, Error> {
        let specs = nodes.iter().map(|node| {
            let spec = list.hosts.iter().find(|host| host.node == *node);
            spec.ok_or_else(|| failure!("no host is listed for the node {node}"))
        });
        let specs: Vec<&HostSpec> = specs.collect::<Result<_, _>>()?;
        let epoch = Instant::now();
        let members = in_parallel(&specs, |spec| {
            let address = spec.find_address(&list.transport)?;
            let agent = transport::start_agent(list, &spec.name, own, has_devices && spec.service.is_none())?;
            let connection = Connection::new(&spec.node, agent, spec.service.is_some(), epoch);
            (0..CLOCK_SAMPLES).try_for_each(|_| connection.sample_clock())?;
            Ok(Host {
                connection: Arc::new(connection),
                address,
            })
        })?;
        let hosts = Hosts { members };
        hosts.check_machines()?;
        let mut addresses = BTreeMap::new();
        for member in &hosts.members {
            let node = member.connection.node();
            if let Some(other) = addresses.insert(member.address, node) {
                return Err(failure!(
                    "{other} and {node} have the same address, {}",
                    member.address
                ));
            }
        }
        let members: Vec<_> = specs.iter().zip(&hosts.members).collect();
        in_parallel(&members, |(spec, member)| {
            let others = addresses
                .iter()
                .filter(|(address, _)| **address != member.address);
            let mut others: BTreeMap<String, Ipv4Addr> = others
                .map(|(address, node)| ((*node).to_owned(), *address))
                .collect();
            others.extend(own_address(member.address).map(|own| (CLIENT.to_owned(), own)));
            member.connection.call_expecting_done(Call::Join(Membership {
                node: spec.node.clone(),
                address: member.address,
                others,
                ports: ports.to_vec(),
                service: spec.service.clone(),
            }))
        })?;
        Ok(hosts)
    }

    /// Rejects duplicate hosts, and a host that is this machine, where faults would hit local traffic.
    fn check_machines(&self) -> Result<(), Error> {
        let this = agent::this_machine();
        let mut known: BTreeMap<&str, &str> = BTreeMap::new();
        for member in &self.members {
            let (node, machine) = (
                member.connection.node(),
                member.connection.greeting().machine.as_str(),
            );
            if this.as_deref() == Some(machine) {
                return Err(failure!(
                    "the host of {node} is this machine, where faults would affect local traffic; omit --hosts to test here"
                ));
            }
            if let Some(other) = known.insert(machine, node) {
                return Err(failure!(
                    "{other} and {node} are on the same host; every node needs a separate host"
                ));
            }
        }
        Ok(())
    }

    /// Checks which faults each node's host supports, with a reason for each unsupported fault.
    ///
    /// # Errors
    /// If a host does not respond.
    pub fn examine(&self) -> Result<Vec<(String, Vec<Ability>)>, Error> {
        in_parallel(&self.members, |member| {
            match member.connection.call(Call::Examine {})? {
                Answer::Abilities(abilities) => Ok((member.connection.node().to_owned(), abilities)),
                _ => Err(unexpected_response()),
            }
        })
    }

    /// Maximum error of a host's timestamps after conversion to the harness's clock.
    pub fn uncertainty(&self, node: &str) -> Option<Duration> {
        self.connection(node)?.uncertainty()
    }

    /// The largest [`Hosts::uncertainty`].
    pub fn clock_error_max(&self) -> Duration {
        let errors = self
            .members
            .iter()
            .filter_map(|member| member.connection.uncertainty());
        errors.max().unwrap_or_default()
    }

    /// The address of a node's host.
    pub fn address(&self, node: &str) -> Option<Ipv4Addr> {
        let member = self
            .members
            .iter()
            .find(|member| member.connection.node() == node);
        member.map(|member| member.address)
    }

    /// Undoes all effects of this run on the hosts. The agents cannot be used afterwards.
    pub fn leave(&self) -> Vec<(String, Result<Healed, Error>)> {
        self.heal_by(&Call::Leave)
    }

    /// Undoes the effects of all runs on the hosts, and ends any run that still uses them.
    pub fn heal(&self) -> Vec<(String, Result<Healed, Error>)> {
        self.heal_by(&Call::Heal)
    }

    fn heal_by(&self, call: &Call) -> Vec<(String, Result<Healed, Error>)> {
        threads::in_parallel(&self.members, |member| {
            let healed = match member.connection.call(call.clone()) {
                Ok(Answer::Healed(healed)) => Ok(healed),
                Ok(_) => Err(unexpected_response()),
                Err(reason) => Err(reason),
            };
            (member.connection.node().to_owned(), healed)
        })
    }

    /// Waits until a connection is lost, and returns a message with the node and the reason.
    pub async fn lost(&self) -> String {
        let lost = self.members.iter().map(|member| {
            let mut lost = member.connection.lost();
            Box::pin(async move {
                let reason = lost.wait_for(Option::is_some).await.map(|reason| reason.clone());
                reason.ok().flatten().unwrap_or_default()
            })
        });
        select_all(lost).await.0
    }

    /// Ends all agents immediately, so that the remaining hosts are healed without waiting for the end of a
    /// run that has lost a host.
    pub fn close(&self) {
        self.members.iter().for_each(|member| member.connection.close());
    }

    /// The message for a lost connection, if there is one. Does not wait.
    pub fn lost_now(&self) -> Option<String> {
        self.members
            .iter()
            .find_map(|member| member.connection.lost().borrow().clone())
    }

    /// The connection to a node's host.
    pub(crate) fn connection(&self, node: &str) -> Option<&Arc<Connection>> {
        let mut connections = self.members.iter().map(|member| &member.connection);
        connections.find(|connection| connection.node() == node)
    }
}

/// The error for a response of the wrong kind, which an agent of the same version never sends.
pub(crate) fn unexpected_response() -> Error {
    failure!("unexpected response from the agent")
}

impl Connection {
    /// Makes a call that returns no value.
    pub(crate) fn call_expecting_done(&self, call: Call) -> Result<(), Error> {
        match self.call(call)? {
            Answer::Done => Ok(()),
            _ => Err(unexpected_response()),
        }
    }

    /// Writes a file below the run's directory on the host.
    pub(crate) fn write(&self, path: &str, content: &[u8], is_program: bool) -> Result<(), Error> {
        let mut chunks = content.chunks(CHUNK_BYTES);
        let first = chunks.next().unwrap_or_default();
        for (index, chunk) in std::iter::once(first).chain(chunks).enumerate() {
            self.call_expecting_done(Call::Write {
                path: path.to_owned(),
                content: BASE64_STANDARD.encode(chunk),
                is_more: index > 0,
                is_program,
            })?;
        }
        Ok(())
    }
}

/// This machine's source address for packets to `other`. No packet is sent.
fn own_address(other: Ipv4Addr) -> Option<Ipv4Addr> {
    let socket = UdpSocket::bind((Ipv4Addr::UNSPECIFIED, 0)).ok()?;
    socket.connect((other, 9)).ok()?;
    match socket.local_addr().ok()?.ip() {
        std::net::IpAddr::V4(address) => Some(address),
        std::net::IpAddr::V6(_) => None,
    }
}

/// Runs `work` for all items in parallel. The error lists all failures, one per line.
fn in_parallel<T: Sync, R: Send>(
    items: &[T],
    work: impl Fn(&T) -> Result<R, Error> + Sync,
) -> Result<Vec<R>, Error> {
    let results = threads::in_parallel(items, work);
    let errors: Vec<String> = results
        .iter()
        .filter_map(|result| result.as_ref().err())
        .map(Error::to_string)
        .collect();
    if errors.is_empty() {
        Ok(results.into_iter().flatten().collect())
    } else {
        Err(Error::new(errors.join("\n")))
    }
}

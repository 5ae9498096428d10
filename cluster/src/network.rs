//! The network between the nodes. Each node has an address of its own, and every packet between
//! two of them passes through the harness.
//!
//! ```text
//!   namespace of n1          the harness             namespace of n2
//!   10.0.0.1 on a TUN  <-->  the switch thread  <-->  10.0.0.2 on a TUN
//!                                 |
//!                   "client": 10.0.0.254 on a TUN in the harness's own namespace
//! ```
//!
//! Links are *directed*: n1 to n2 and n2 to n1 are two links with separate counters, and a rule
//! applies to any set of links, including those of the client. There is no firewall, no bridge and
//! no cooperation from the system under test. The nemesis decides which links to disturb, and when.
//!
//! Three more [`Backend`]s share the rules and counters: TCP proxies on loopback addresses, which see
//! chunks of streams instead of packets; a message router for nodes that have only stdin and
//! stdout; and the kernels of other machines on which the nodes run.
//!
//! Read next: `link_rule` for the rules, `pipeline` for how packets pass the rules, `switch`,
//! `proxy`, `messages` and `remote` for the backends, `localhost` for nodes with fixed addresses,
//! `capture` for the file that Wireshark opens.

mod backend;
mod capture;
mod corruption;
mod counters;
pub(crate) mod detour;
mod distribution;
mod effect;
mod headers;
mod host;

mod link_rule;
mod localhost;
mod matching;
mod messages;
mod names;
mod netlink;
mod on_off_link;
mod packet;
mod pcapng;
mod pipeline;
mod ports;
mod proxy;
mod queue;
mod remote;
mod reset;
mod rules;
mod switch;
mod worker;

pub(crate) use backend::Transport;
pub use backend::{Backend, BackendInfo};
pub use capture::{Capture, CaptureSummary, PacketNote};
pub(crate) use counters::{Counters, RuleStats};
pub use counters::{LinkCounters, RuleCounters, RuleLinkCounters, Strays, Traffic};
pub use link_rule::{Effect, Latency, LinkRule};
pub use messages::{Asking, NoAnswer};
pub use names::{CLIENT, NODES_MAX};
pub(crate) use queue::Link as LinkIds;
pub use rules::RuleId;
pub(crate) use rules::Rules;
pub(crate) use worker::Worker;

use crate::capabilities::{Capabilities, Need};
use crate::error::{Error, failure};
use history::fault::{Link, PacketEffect, PacketMatch};
pub(crate) use messages::Messages;
use names::{check_names, host_names};
use std::net::Ipv4Addr;
use std::os::fd::{AsFd, BorrowedFd, OwnedFd};
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use tokio::sync::watch;
use worker::Command;

/// Index into [`Network::hosts`]: the nodes in their order, then the client.
pub type HostId = usize;

/// A running network. Dropping it stops its thread; namespaces go with their last process.
#[derive(Debug)]
pub struct Network {
    names: Arc<[String]>,
    rules: Rules,
    counters: Arc<Counters>,
    is_capturing: AtomicBool,
    /// Dropped last, because the fields above may still send commands to its thread.
    transport: Box<dyn Transport>,
}

impl Network {
    /// Builds one host per node and the client, and starts the switch between them. Must be called
    /// inside the sandbox, since the client's interface is made in the caller's network namespace.
    ///
    /// `seed` determines the random choices of rules: the n-th packet that a rule acts on, on a
    /// given link, fares the same in every network with this seed. Which packet is the n-th depends
    /// on the hosts.
    ///
    /// # Errors
    /// When a name is invalid, or the machine refuses a step.
    pub fn start(nodes: &[String], seed: u64) -> Result<Network, Error> {
        Network::new(nodes, seed, |names, counters| {
            switch::SwitchTransport::start(names, None, counters)
        })
    }

    /// Starts a switch like [`Network::start`], on which all hosts have the address 127.0.0.1. `ports` has those of
    /// each node.
    ///
    /// # Errors
    /// As [`Network::start`].
    pub fn start_on_localhost(nodes: &[String], ports: &[Vec<u16>], seed: u64) -> Result<Network, Error> {
        let owners = Some(localhost::PortOwners::new(ports));
        Network::new(nodes, seed, |names, counters| {
            switch::SwitchTransport::start(names, owners, counters)
        })
    }

    /// Starts TCP proxies between nodes that listen on `ports`, and for the client. Needs no
    /// sandbox. Connections to a node are refused until [`Network::open`].
    ///
    /// `seed` is used as in [`Network::start`]. It also selects where the search for a free block
    /// of loopback addresses begins.
    ///
    /// # Errors
    /// When a name is invalid, `ports` is empty, or the machine refuses a step.
    pub fn start_proxies(nodes: &[String], ports: &[u16], seed: u64) -> Result<Network, Error> {
        Network::new(nodes, seed, |names, counters| {
            proxy::ProxyTransport::start(names, ports, seed, counters)
        })
    }

    /// Starts a message router between nodes that speak Maelstrom's protocol on stdin and stdout.
    /// Needs no sandbox.
    ///
    /// `seed` is used as in [`Network::start`], and by the services that nodes can call.
    ///
    /// # Errors
    /// When a name is invalid, or the machine refuses a step.
    pub fn start_messages(nodes: &[String], seed: u64) -> Result<Network, Error> {
        Network::new(nodes, seed, |names, counters| {
            messages::MessageTransport::start(names, seed, counters)
        })
    }

    /// Starts a backend, which gets the names of the nodes and of the client.
    pub(crate) fn new<T: Transport + 'static>(
        nodes: &[String],
        seed: u64,
        start: impl FnOnce(&Arc<[String]>, Arc<Counters>) -> Result<T, Error>,
    ) -> Result<Network, Error> {
        check_names(nodes)?;
        let names = host_names(nodes);
        let counters = Arc::new(Counters::new(Arc::clone(&names)));
        Ok(Network {
            transport: Box::new(start(&names, Arc::clone(&counters))?),
            rules: Rules::new(Arc::clone(&names), seed),
            names,
            counters,
            is_capturing: AtomicBool::new(false),
        })
    }

    /// The backend that connects the hosts.
    pub fn backend(&self) -> Backend {
        self.transport.backend()
    }

    /// A client that sends requests to nodes as messages. `number` counts from 1 and must be
    /// unique. `None` unless the backend is [`Backend::Messages`].
    pub fn asking(&self, number: u64) -> Option<Asking> {
        self.messages()
            .map(|messages| Asking::new(Arc::clone(messages), number))
    }

    /// Number of messages that nodes and Maelstrom's services have sent each other. `None` unless
    /// the backend is [`Backend::Messages`].
    pub fn server_messages(&self) -> Option<u64> {
        self.messages().map(|messages| messages.between_servers())
    }

    /// The nodes that wrote something else than messages to stdout, each with its first problem in a
    /// sentence. Empty unless the backend is [`Backend::Messages`].
    pub fn invalid_output(&self) -> Vec<(String, String)> {
        self.messages()
            .map(|messages| messages.invalid_output())
            .unwrap_or_default()
    }

    /// Delays every message between nodes, and between nodes and services, for the rest of the run
    /// (`--latency`). Clients have no latency, as in Maelstrom, since it would hide anomalies.
    ///
    /// # Errors
    /// As [`Network::install`].
    pub fn delay_servers(&self, latency: &Latency) -> Result<(), Error> {
        let (client, nodes) = self.names.split_last().expect("the client is always there");
        let (mut between_nodes, mut with_services) = (Vec::new(), Vec::new());
        for node in nodes {
            let peers = nodes.iter().filter(|peer| *peer != node);
            between_nodes.extend(peers.map(|peer| (node.clone(), peer.clone())));
            with_services.push((client.clone(), node.clone()));
            with_services.push((node.clone(), client.clone()));
        }
        // Clients use the same links as services, so this rule matches the names of services.
        let services = protocols::maelstrom::SERVICES.join("|");
        let names_service = format!(r#"(?-u)"(?:src|dest)"\s*:\s*"(?:{services})""#);
        let of_service = PacketMatch {
            payload: names_service,
            from: 1,
            count: None,
        };
        for (links, matching) in [(between_nodes, None), (with_services, Some(of_service))] {
            self.install(&LinkRule {
                links,
                matching,
                effect: Effect::Latency(latency.clone()),
            })?;
        }
        Ok(())
    }

    pub(crate) fn messages(&self) -> Option<&Arc<Messages>> {
        self.transport.messages()
    }

    /// Names of all hosts: the nodes in their order, then [`CLIENT`].
    pub fn hosts(&self) -> &[String] {
        &self.names
    }

    /// Index of the host with this name.
    pub fn host(&self, name: &str) -> Option<HostId> {
        self.names.iter().position(|known| known == name)
    }

    /// Address at which the client reaches a host.
    ///
    /// # Panics
    /// When no host has this name.
    pub fn ip(&self, name: &str) -> Ipv4Addr {
        self.address(CLIENT, name)
    }

    /// Address at which the host `viewer` reaches the host `name`. When both are the same, the
    /// address at which it listens.
    ///
    /// # Panics
    /// When no host has one of these names.
    pub fn address(&self, viewer: &str, name: &str) -> Ipv4Addr {
        self.transport
            .address(self.known_host(viewer), self.known_host(name))
    }

    /// Network namespace of a host, for `setns`.
    ///
    /// # Panics
    /// When no host has this name, or the backend is not the switch: only that one has namespaces.
    pub fn namespace(&self, name: &str) -> BorrowedFd<'_> {
        let namespace = self.transport.namespace(self.known_host(name));
        namespace
            .unwrap_or_else(|| panic!("{name} has no network namespace"))
            .as_fd()
    }

    /// [`Network::namespace`] for a process that is being started and has to keep it open. `None`
    /// without the switch.
    pub(crate) fn shared_namespace(&self, name: &str) -> Option<Arc<OwnedFd>> {
        self.transport.namespace(self.known_host(name)).cloned()
    }

    /// Notes that a node has a process. Proxies refuse connections to the node until then. The
    /// switch ignores this: the kernel refuses connections in the node's own namespace.
    ///
    /// # Panics
    /// When no host has this name.
    pub fn open(&self, name: &str) {
        self.transport.set_running(self.known_host(name), true);
    }

    /// Notes that a node has no process any more; see [`Network::open`].
    ///
    /// # Panics
    /// When no host has this name.
    pub fn close(&self, name: &str) {
        self.transport.set_running(self.known_host(name), false);
    }

    /// Delivers everything that is under way. Call it while no node runs, so that no old message reaches the next
    /// processes.
    pub(crate) fn flush(&self) {
        if let Some(worker) = self.transport.worker() {
            worker.execute(Command::Flush);
        }
    }

    /// Whether a closed connection still occupies one of these TCP ports of a node that is down. Always false without
    /// the switch.
    pub(crate) fn has_occupied_port(&self, name: &str, ports: &[u16]) -> bool {
        let namespace = self.transport.namespace(self.known_host(name));
        !ports.is_empty() && namespace.is_some_and(|namespace| host::has_occupied_port(namespace, ports))
    }

    /// Installs a rule after all others. It is in force when this returns: it applies to every
    /// packet that is sent from now on, and to those that are still under way. Blocks until the
    /// switch has taken the rule, which is well under a millisecond.
    ///
    /// # Errors
    /// When a link names an unknown host or the same host twice, the regular expression is invalid,
    /// or the backend does not support the effect. Then nothing is installed.
    pub fn install(&self, rule: &LinkRule) -> Result<RuleId, Error> {
        if let Effect::Fault(effect) = rule.effect {
            self.require(Need::PacketEffect(effect))?;
        }
        // Numbering packets across links needs one place through which all of them pass.
        let is_numbered = rule
            .matching
            .as_ref()
            .is_some_and(|matching| matching.from > 1 || matching.count.is_some());
        if rule.effect == Effect::Pass || is_numbered && rule.links.len() > 1 {
            self.require(Need::PacketInspection)?;
        }
        self.transport.install(&self.rules, rule)
    }

    fn require(&self, need: Need) -> Result<(), Error> {
        let backend = self.backend().info();
        let Some(reason) = backend.obstacle(need) else {
            return Ok(());
        };
        let alternative = backend
            .alternative()
            .map(|text| format!("; {text}"))
            .unwrap_or_default();
        Err(failure!(
            "this network does not support the rule: {reason}{alternative}"
        ))
    }

    /// Cuts directed links: no packet arrives on them until the rule is healed. When a link is cut
    /// several times, each cut counts the packets that it blocks.
    ///
    /// # Errors
    /// As [`Network::install`].
    pub fn cut(&self, links: &[Link]) -> Result<RuleId, Error> {
        self.install(&LinkRule {
            links: links.to_vec(),
            matching: None,
            effect: PacketEffect::Drop.into(),
        })
    }

    /// Counters of a rule so far, link by link in the order in which the rule names them.
    ///
    /// # Panics
    /// When the rule belongs to another network.
    pub fn rule(&self, rule: &RuleId) -> RuleCounters {
        self.rules.stats(rule).snapshot()
    }

    /// Number of packets that a rule has acted on, as it changes:
    /// `matched(&rule).wait_for(|packets| *packets >= 1)`.
    ///
    /// The number changes while the packet is still in the switch. To do something before the
    /// packet arrives, hold it and heal the rule afterwards. When the rule is healed, waiting ends
    /// with an error.
    ///
    /// # Panics
    /// When the rule belongs to another network.
    pub fn matched(&self, rule: &RuleId) -> watch::Receiver<u64> {
        self.rules.stats(rule).watch_matches()
    }

    /// Removes a rule. When this returns, the switch no longer applies it, the packets that it held
    /// are released in the order in which they came, and the counters are final. Packets that it
    /// delayed still arrive at their time.
    ///
    /// # Panics
    /// When the rule belongs to another network.
    pub fn heal(&self, rule: RuleId) -> RuleCounters {
        // First, because it panics for a rule of another network. Numbers are unique only within
        // one network, so the command would heal the wrong rule.
        let stats = self.rules.stats(&rule);
        self.transport.heal(rule.number());
        stats.snapshot()
    }

    /// Starts to write all packets to a new pcapng file. Without a capture there is no overhead.
    ///
    /// # Errors
    /// When the file exists or cannot be created, or another capture is running.
    pub fn capture(&self, path: &Path) -> Result<Capture, Error> {
        self.require(Need::PacketInspection)?;
        if self.is_capturing.swap(true, Ordering::AcqRel) {
            return Err(failure!("a capture is running already: stop it first"));
        }
        let (capture, tap) = capture::start(self.rules.network(), path, &self.names).map_err(|source| {
            self.is_capturing.store(false, Ordering::Release);
            capture::write_error(path)(source)
        })?;
        self.set_tap(Some(tap));
        Ok(capture)
    }

    /// Ends a capture, and waits until the file is complete. A capture that is not stopped ends
    /// when the network is dropped, and its file is complete then too.
    ///
    /// # Errors
    /// When the file could not be written. It keeps the packets from before the error.
    ///
    /// # Panics
    /// When the capture belongs to another network.
    pub fn stop_capture(&self, capture: Capture) -> Result<CaptureSummary, Error> {
        assert!(
            capture.network == self.rules.network(),
            "the capture belongs to another network"
        );
        self.set_tap(None);
        self.is_capturing.store(false, Ordering::Release);
        capture.finish()
    }

    fn set_tap(&self, tap: Option<capture::Tap>) {
        let worker = self
            .transport
            .worker()
            .expect("a backend that inspects packets has a thread");
        worker.execute(Command::SetTap(tap));
    }

    /// Counters of every directed link since the start, including those of the client.
    pub fn links(&self) -> Vec<LinkCounters> {
        self.transport.refresh_counters();
        self.counters.links()
    }

    /// Number of packets since the start that belong to no link.
    pub fn strays(&self) -> Strays {
        self.counters.strays()
    }

    fn known_host(&self, name: &str) -> HostId {
        self.host(name)
            .unwrap_or_else(|| panic!("unknown host {name:?}; the hosts are {}", self.names.join(", ")))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_network_is_never_built_on_the_machine_itself() {
        let refused = Network::start(&["n1".to_owned()], 1);
        assert!(refused.unwrap_err().to_string().contains("needs the sandbox"));
    }
}

//! The network between the nodes. Each node has a separate address, and every packet between two
//! nodes passes through the harness.
//!
//! ```text
//!   namespace of n1          the harness             namespace of n2
//!   10.0.0.1 on a TUN  <-->  the switch thread  <-->  10.0.0.2 on a TUN
//!                                 |
//!                   "client": 10.0.0.254 on a TUN in the harness's own namespace
//! ```
//!
//! The nodes and the client are the network's *endpoints*. Links are *directed*: n1 to n2 and n2 to n1
//! are two links with separate counters. A rule applies to any set of links, including the client's
//! links. This needs no firewall, no bridge and no cooperation from the system under test. The
//! nemesis decides which links get faults, and when.
//!
//! Three more [`Backend`]s share the rules and counters: proxies on loopback addresses, which see
//! chunks of streams instead of packets; a message router for nodes that have only stdin and
//! stdout; and the kernels of remote hosts on which the nodes run.
//!
//! Read next: `link_rule` for the rules, `pipeline` for how packets pass the rules, `switch`,
//! `proxy`, `messages` and `remote` for the backends, `localhost` for nodes with fixed addresses,
//! `capture` for packet captures, `hold` for stepped rounds.

mod backend;
mod capture;
mod corruption;
mod counters;
mod distribution;
mod effect;
mod endpoint;
mod headers;
mod hold;
pub(crate) mod userspace_path;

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
mod refusals;
mod remote;
mod reset;
mod rules;
mod switch;
mod time_wait;
mod worker;

pub(crate) use backend::Transport;
pub use backend::{Backend, BackendInfo};
pub use capture::{Capture, CaptureSummary, PacketNote};
pub(crate) use counters::{Counters, RuleStats};
pub use counters::{LinkCounters, RuleCounters, RuleLinkCounters, Strays, Traffic};
pub use headers::Protocol;
pub use hold::{HeldNetwork, HoldEvents, MessageId, SentMessage};
pub use link_rule::{Effect, Latency, LinkRule};
pub use messages::{MaelstromClient, NoResponse};
pub use names::{CLIENT, NODES_MAX, SpareAddresses};
pub use proxy::{Addressing, Router};
pub(crate) use queue::Link as LinkIds;
pub use rules::RuleId;
pub(crate) use rules::Rules;
pub(crate) use worker::Worker;

use crate::capabilities::{Capabilities, Need};
use crate::error::{Error, failure};
use history::fault::{Link, PacketEffect, PacketMatch};
pub(crate) use messages::Messages;
use names::{check_names, endpoint_names};
use std::net::{Ipv4Addr, SocketAddr, SocketAddrV4};
use std::os::fd::{AsFd, BorrowedFd, OwnedFd};
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use tokio::sync::watch;
use worker::Command;

/// Identifies an endpoint by its index in [`Network::hosts`]: the nodes in order, then the client.
pub type EndpointId = usize;

/// A running network. Dropping it stops its thread; each namespace disappears with its last process.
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
    /// Creates an endpoint for each node and for the client, and starts the switch between them. Must be
    /// called inside the sandbox, because the client's interface is created in the caller's network
    /// namespace.
    ///
    /// `seed` determines the random choices of rules: with the same seed, the n-th packet that a rule
    /// acts on, on a given link, is always treated the same. Which packet is the n-th depends on the
    /// endpoints.
    ///
    /// # Errors
    /// When a name is invalid, or a system call fails.
    pub fn start(nodes: &[String], seed: u64) -> Result<Network, Error> {
        Network::new(nodes, seed, |names, counters| {
            switch::SwitchTransport::start(names, None, counters)
        })
    }

    /// Like [`Network::start`], but all endpoints have the address 127.0.0.1. `ports` lists the ports of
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

    /// Starts proxies between the nodes, and for the client. `ports` lists the ports of each node. Needs no sandbox. With
    /// real addresses, connections to a node are refused until [`Network::open`].
    ///
    /// `seed` is used as in [`Network::start`]. It also selects where the search for a free block
    /// of loopback addresses begins.
    ///
    /// # Errors
    /// When a name is invalid, or a system call fails.
    pub fn start_proxies(
        nodes: &[String],
        ports: &[Vec<u16>],
        addressing: Addressing,
        seed: u64,
    ) -> Result<Network, Error> {
        Network::new(nodes, seed, |_, counters| {
            proxy::ProxyTransport::start(ports, addressing, seed, counters)
        })
    }

    /// Starts a message router between nodes that speak Maelstrom's protocol on stdin and stdout.
    /// Needs no sandbox.
    ///
    /// `seed` is used as in [`Network::start`], and by the services that nodes can call.
    ///
    /// # Errors
    /// When a name is invalid, or a system call fails.
    pub fn start_messages(nodes: &[String], seed: u64) -> Result<Network, Error> {
        Network::new(nodes, seed, |names, counters| {
            messages::MessageTransport::start(names, seed, counters)
        })
    }

    /// Starts a backend by calling `start` with the names of all endpoints.
    pub(crate) fn new<T: Transport + 'static>(
        nodes: &[String],
        seed: u64,
        start: impl FnOnce(&Arc<[String]>, Arc<Counters>) -> Result<T, Error>,
    ) -> Result<Network, Error> {
        check_names(nodes)?;
        let names = endpoint_names(nodes);
        let counters = Arc::new(Counters::new(Arc::clone(&names)));
        Ok(Network {
            transport: Box::new(start(&names, Arc::clone(&counters))?),
            rules: Rules::new(Arc::clone(&names), seed),
            names,
            counters,
            is_capturing: AtomicBool::new(false),
        })
    }

    /// The backend that connects the endpoints.
    pub fn backend(&self) -> Backend {
        self.transport.backend()
    }

    /// Creates a client that sends Maelstrom requests to nodes. `number` starts at 1 and must be unique.
    /// `None` unless the backend is [`Backend::Messages`].
    pub fn maelstrom_client(&self, number: u64) -> Option<MaelstromClient> {
        self.messages()
            .map(|messages| MaelstromClient::new(Arc::clone(messages), number))
    }

    /// Number of messages that nodes and Maelstrom's services have sent each other. `None` unless
    /// the backend is [`Backend::Messages`].
    pub fn server_messages(&self) -> Option<u64> {
        self.messages().map(|messages| messages.between_servers())
    }

    /// The nodes that wrote anything other than messages to stdout, each with a description of its first
    /// invalid output. Empty unless the backend is [`Backend::Messages`].
    pub fn invalid_output(&self) -> Vec<(String, String)> {
        self.messages()
            .map_or_default(|messages| messages.invalid_output())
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

    /// Names of all endpoints: the nodes in order, then [`CLIENT`].
    pub fn hosts(&self) -> &[String] {
        &self.names
    }

    /// Index of the endpoint with this name.
    pub fn host(&self, name: &str) -> Option<EndpointId> {
        self.names.iter().position(|known| known == name)
    }

    /// An endpoint's address as seen by the client.
    ///
    /// # Panics
    /// When no endpoint has this name.
    pub fn ip(&self, name: &str) -> Ipv4Addr {
        self.address(CLIENT, name)
    }

    /// The addresses that the client has besides [`Network::ip`]. `None` unless the backend is the switch.
    pub fn spare_addresses(&self) -> Option<SpareAddresses> {
        self.transport.spare_addresses()
    }

    /// The address of the endpoint `name` as seen by the endpoint `viewer`. If both are the same, this is
    /// the endpoint's listening address.
    ///
    /// # Panics
    /// When either name is unknown.
    pub fn address(&self, viewer: &str, name: &str) -> Ipv4Addr {
        self.transport
            .address(self.known_endpoint(viewer), self.known_endpoint(name))
    }

    /// The translation that all sockets of an endpoint need. `None` if the addresses of this network are real.
    ///
    /// # Panics
    /// When no endpoint has this name.
    pub fn router(&self, name: &str) -> Option<Router> {
        self.transport.router(self.known_endpoint(name))
    }

    /// The real address to which the client connects or sends, to reach an address of this network.
    ///
    /// # Errors
    /// When the address is out of reach.
    pub fn destination(&self, protocol: Protocol, address: SocketAddrV4) -> std::io::Result<SocketAddrV4> {
        Ok(self
            .router(CLIENT)
            .map_or(Ok(address), |router| router.connect(protocol, address))?)
    }

    /// See [`crate::Cluster::limit`].
    pub(crate) fn limit(&self) -> Option<String> {
        let (endpoint, limit) = self.router(CLIENT)?.first_limit()?;
        Some(format!("{} {limit}", self.names[endpoint]))
    }

    /// The closed loopback ports that each endpoint has called since the last call. Empty on a shared localhost, and if the
    /// backend cannot see such calls.
    pub(crate) fn take_refused_loopback_calls(&self) -> Vec<(EndpointId, u16)> {
        self.transport.take_refused_loopback_calls()
    }

    /// The address that programs see in place of the real address of a socket.
    pub(crate) fn shown(&self, real: SocketAddr) -> SocketAddr {
        let translated = self.router(CLIENT).zip(crate::listening::to_ipv4(real));
        translated.map_or(real, |(router, real)| router.shown(real).into())
    }

    /// Network namespace of an endpoint, for `setns`.
    ///
    /// # Panics
    /// When no endpoint has this name, or the backend is not the switch. Only the switch has namespaces.
    pub fn namespace(&self, name: &str) -> BorrowedFd<'_> {
        let namespace = self.transport.namespace(self.known_endpoint(name));
        namespace
            .unwrap_or_else(|| panic!("{name} has no network namespace"))
            .as_fd()
    }

    /// Like [`Network::namespace`], but returns a shared handle that a starting process can keep open. `None`
    /// unless the backend is the switch.
    pub(crate) fn shared_namespace(&self, name: &str) -> Option<Arc<OwnedFd>> {
        self.transport.namespace(self.known_endpoint(name)).cloned()
    }

    /// Marks a node as running. Until then, proxies refuse connections to the node. The switch ignores
    /// this, because the kernel refuses connections in the node's namespace.
    ///
    /// # Panics
    /// When no endpoint has this name.
    pub fn open(&self, name: &str) {
        self.transport.set_running(self.known_endpoint(name), true);
    }

    /// Marks a node as no longer running; see [`Network::open`].
    ///
    /// # Panics
    /// When no endpoint has this name.
    pub fn close(&self, name: &str) {
        self.transport.set_running(self.known_endpoint(name), false);
    }

    /// Lets no packet move while a node has its burst. Otherwise the node would get a response at a time that varies.
    pub(crate) fn set_paused(&self, is_paused: bool) {
        self.transport.worker().inspect(|it| it.set_paused(is_paused));
    }

    /// Delivers all packets in flight. Call this while no node is running, so that no old message reaches the
    /// next processes.
    pub(crate) fn flush(&self) {
        if let Some(worker) = self.transport.worker() {
            worker.execute(Command::Flush);
        }
    }

    /// Whether a closed connection still occupies one of these TCP ports of a node that is down. Always false without
    /// the switch.
    pub(crate) fn has_occupied_port(&self, name: &str, ports: &[u16]) -> bool {
        let namespace = self.transport.namespace(self.known_endpoint(name));
        namespace.is_some_and(|namespace| endpoint::has_occupied_port(namespace, ports))
    }

    /// Installs a rule after all other rules. The rule is active when this returns: it applies to all
    /// later packets, and to packets that are still in flight. Blocks until the switch has accepted
    /// the rule, which takes well under a millisecond.
    ///
    /// # Errors
    /// When a link names an unknown endpoint or the same endpoint twice, the regular expression is
    /// invalid, or the backend does not support the effect. Nothing is installed then.
    pub fn install(&self, rule: &LinkRule) -> Result<RuleId, Error> {
        if let Effect::Fault(effect) = rule.effect {
            self.require(Need::PacketEffect(effect))?;
        }
        // Numbering packets across several links requires that they all pass through one place.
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
        let alternative = backend.alternative().map_or_default(|text| format!("; {text}"));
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

    /// The current counters of a rule, one entry per link in the rule's order.
    ///
    /// # Panics
    /// When the rule belongs to another network.
    pub fn rule(&self, rule: &RuleId) -> RuleCounters {
        self.rules.stats(rule).snapshot()
    }

    /// Subscribes to the number of packets that a rule has acted on:
    /// `matched(&rule).wait_for(|packets| *packets >= 1)`.
    ///
    /// The number changes while the packet is still in the switch. To act before the packet arrives,
    /// hold the packet and heal the rule afterwards. Healing the rule ends the subscription with an
    /// error.
    ///
    /// # Panics
    /// When the rule belongs to another network.
    pub fn matched(&self, rule: &RuleId) -> watch::Receiver<u64> {
        self.rules.stats(rule).watch_matches()
    }

    /// Removes a rule. When this returns, the switch no longer applies the rule, its held packets have
    /// been released in arrival order, and its counters are final. Packets that it delayed still
    /// arrive at their scheduled time.
    ///
    /// # Panics
    /// When the rule belongs to another network.
    pub fn heal(&self, rule: RuleId) -> RuleCounters {
        // Do this first, because it panics for a rule of another network. Rule numbers are unique only within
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

    /// Counters of every directed link since the start, including the client's links.
    pub fn links(&self) -> Vec<LinkCounters> {
        self.transport.refresh_counters();
        self.counters.links()
    }

    /// Number of packets since the start that belong to no link.
    pub fn strays(&self) -> Strays {
        self.counters.strays()
    }

    fn known_endpoint(&self, name: &str) -> EndpointId {
        self.host(name).unwrap_or_else(|| {
            panic!(
                "unknown endpoint {name:?}; the endpoints are {}",
                self.names.join(", ")
            )
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_switch_is_refused_outside_the_sandbox() {
        let refused = Network::start(&["n1".to_owned()], 1);
        assert!(refused.unwrap_err().to_string().contains("needs the sandbox"));
    }
}

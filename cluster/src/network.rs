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
//! `proxy`, `messages` and `hosts` for the backends, `capture` for the file that Wireshark opens.

mod backend;
mod capture;
mod corruption;
mod counters;
pub(crate) mod detour;
mod distribution;
mod effect;
mod headers;
mod host;
mod hosts;
mod link_rule;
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
mod reset;
mod rules;
mod switch;
mod worker;

pub use backend::{Backend, HOSTS_CANNOT, MESSAGES_CANNOT, PROXY_CANNOT, UnsupportedEffect};
pub use capture::{Capture, CaptureSummary, PacketNote};
pub use counters::{LinkCounters, RuleCounters, RuleLinkCounters, Strays, Traffic};
pub use link_rule::{Effect, Latency, LinkRule};
pub use messages::{Asking, NoAnswer};
pub use names::{CLIENT, NODES_MAX};
pub use rules::RuleId;

use crate::error::{Error, failure};
use crate::hosts::Hosts;
use crate::sandbox::is_inside;
use counters::Counters;
use history::fault::{Link, PacketEffect, PacketMatch};
use host::Host;
use hosts::HostRules;
pub(crate) use messages::Messages;
use names::{address, check_names, host_names};
use ports::Ports;
use proxy::loopback::Block;
use rules::Rules;
use std::net::Ipv4Addr;
use std::os::fd::{AsFd, BorrowedFd, OwnedFd};
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use tokio::sync::watch;
use worker::{Command, Worker};

/// Index into [`Network::hosts`]: the nodes in their order, then the client.
pub type HostId = usize;

/// A running network. Dropping it stops its thread; namespaces go with their last process.
#[derive(Debug)]
pub struct Network {
    names: Arc<[String]>,
    endpoints: Endpoints,
    rules: Rules,
    counters: Arc<Counters>,
    is_capturing: AtomicBool,
    /// The thread that moves packets. `None` if that is not up to the harness. Dropped last, because the
    /// fields above may still send it commands.
    worker: Option<Worker>,
}

/// How the hosts are attached to the network.
#[derive(Debug)]
enum Endpoints {
    /// One network namespace per host.
    Namespaces(Vec<Arc<OwnedFd>>),
    /// Loopback addresses with proxies between them.
    Loopback(Arc<Block>),
    /// Stdin and stdout of each node. Hosts have the switch's addresses, but only in captures.
    Streams(Arc<Messages>),
    /// Other machines.
    Hosts(HostRules),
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
        if !is_inside() {
            return Err(failure!(
                "the network needs the sandbox: call sandbox::enter first thing in main"
            ));
        }
        check_names(nodes)?;
        let hosts = build_hosts(nodes)?;
        let names = host_names(nodes);
        let counters = Arc::new(Counters::new(Arc::clone(&names)));
        let (namespaces, devices): (Vec<_>, Vec<_>) = hosts
            .into_iter()
            .map(|host| (Arc::new(host.namespace), host.device))
            .unzip();
        let addresses = (0..names.len()).map(|host| address(host, nodes.len())).collect();
        let ports = Ports::new(devices, addresses, Arc::clone(&counters));
        let worker = switch::start(ports).map_err(|source| failure!("cannot start the switch: {source}"))?;
        let endpoints = Endpoints::Namespaces(namespaces);
        Ok(Network::new(names, endpoints, seed, counters, worker))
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
        check_names(nodes)?;
        check_ports_for_proxies(ports)?;
        let names = host_names(nodes);
        let block = Arc::new(Block::claim(nodes.len(), seed)?);
        let counters = Arc::new(Counters::new(Arc::clone(&names)));
        let worker = proxy::start(Arc::clone(&block), &names, ports, Arc::clone(&counters))?;
        let endpoints = Endpoints::Loopback(block);
        Ok(Network::new(names, endpoints, seed, counters, worker))
    }

    /// Starts a message router between nodes that speak Maelstrom's protocol on stdin and stdout.
    /// Needs no sandbox.
    ///
    /// `seed` is used as in [`Network::start`], and by the services that nodes can call.
    ///
    /// # Errors
    /// When a name is invalid, or the machine refuses a step.
    pub fn start_messages(nodes: &[String], seed: u64) -> Result<Network, Error> {
        check_names(nodes)?;
        let names = host_names(nodes);
        let counters = Arc::new(Counters::new(Arc::clone(&names)));
        let (worker, messages) = messages::start(&names, seed, Arc::clone(&counters))?;
        let endpoints = Endpoints::Streams(messages);
        Ok(Network::new(names, endpoints, seed, counters, worker))
    }

    /// Uses the network between other machines, which carries packets without the harness.
    ///
    /// # Errors
    /// When a name is invalid.
    pub fn between_hosts(nodes: &[String], hosts: Arc<Hosts>, seed: u64) -> Result<Network, Error> {
        check_names(nodes)?;
        let names = host_names(nodes);
        let counters = Arc::new(Counters::new(Arc::clone(&names)));
        let rules = HostRules::new(hosts, Arc::clone(&names), seed, Arc::clone(&counters));
        Ok(Network::new(names, Endpoints::Hosts(rules), seed, counters, None))
    }

    fn new(
        names: Arc<[String]>,
        endpoints: Endpoints,
        seed: u64,
        counters: Arc<Counters>,
        worker: impl Into<Option<Worker>>,
    ) -> Network {
        Network {
            rules: Rules::new(Arc::clone(&names), seed),
            names,
            endpoints,
            counters,
            is_capturing: AtomicBool::new(false),
            worker: worker.into(),
        }
    }

    /// The backend that connects the hosts.
    pub fn backend(&self) -> Backend {
        match self.endpoints {
            Endpoints::Namespaces(_) => Backend::Switch,
            Endpoints::Loopback(_) => Backend::Proxy,
            Endpoints::Streams(_) => Backend::Messages,
            Endpoints::Hosts(_) => Backend::Hosts,
        }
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
        let services = crate::maelstrom::SERVICES.join("|");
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
        match &self.endpoints {
            Endpoints::Streams(messages) => Some(messages),
            _ => None,
        }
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
        let (viewer, host) = (self.known_host(viewer), self.known_host(name));
        match &self.endpoints {
            Endpoints::Namespaces(_) | Endpoints::Streams(_) => address(host, self.names.len() - 1),
            Endpoints::Loopback(block) if viewer == host => block.own(host),
            Endpoints::Loopback(block) => block.seen(viewer, host),
            // The harness itself has no address there that matters.
            Endpoints::Hosts(rules) => rules.hosts().address(name).unwrap_or(Ipv4Addr::UNSPECIFIED),
        }
    }

    /// Network namespace of a host, for `setns`.
    ///
    /// # Panics
    /// When no host has this name, or the backend is not the switch: only that one has namespaces.
    pub fn namespace(&self, name: &str) -> BorrowedFd<'_> {
        let host = self.known_host(name);
        match &self.endpoints {
            Endpoints::Namespaces(namespaces) => namespaces[host].as_fd(),
            _ => panic!("{name} has no network namespace"),
        }
    }

    /// [`Network::namespace`] for a process that is being started and has to keep it open. `None`
    /// without the switch.
    pub(crate) fn shared_namespace(&self, name: &str) -> Option<Arc<OwnedFd>> {
        let host = self.known_host(name);
        match &self.endpoints {
            Endpoints::Namespaces(namespaces) => Some(Arc::clone(&namespaces[host])),
            _ => None,
        }
    }

    /// The other machines on which the nodes run, if they do.
    pub fn machines(&self) -> Option<&Arc<Hosts>> {
        match &self.endpoints {
            Endpoints::Hosts(rules) => Some(rules.hosts()),
            _ => None,
        }
    }

    /// Has the thread that moves packets do something, and waits for it. Does nothing without one.
    fn command(&self, command: Command) {
        if let Some(worker) = &self.worker {
            worker.send(command).wait();
        }
    }

    /// Notes that a node has a process. Proxies refuse connections to the node until then. The
    /// switch ignores this: the kernel refuses connections in the node's own namespace.
    ///
    /// # Panics
    /// When no host has this name.
    pub fn open(&self, name: &str) {
        self.command(Command::Open(self.known_host(name)));
    }

    /// Notes that a node has no process any more; see [`Network::open`].
    ///
    /// # Panics
    /// When no host has this name.
    pub fn close(&self, name: &str) {
        self.command(Command::Close(self.known_host(name)));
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
            self.backend().can(effect)?;
        }
        if let Endpoints::Hosts(hosts) = &self.endpoints {
            backend::check_for_hosts(rule)?;
            let (id, ()) = self.rules.add(rule, |_| ())?;
            hosts.install(id.number(), rule, &self.rules.stats(&id))?;
            return Ok(id);
        }
        let worker = self.worker.as_ref().expect("only other machines do without it");
        let (id, installation) = self.rules.add(rule, |rule| worker.send(Command::Install(rule)))?;
        installation.wait();
        Ok(id)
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
        match &self.endpoints {
            Endpoints::Hosts(hosts) => hosts.heal(rule.number()),
            _ => self.command(Command::Heal(rule.number())),
        }
        stats.snapshot()
    }

    /// Starts to write all packets to a new pcapng file. Without a capture there is no overhead.
    ///
    /// # Errors
    /// When the file exists or cannot be created, or another capture is running.
    pub fn capture(&self, path: &Path) -> Result<Capture, Error> {
        if self.worker.is_none() {
            return Err(backend::NOT_SEEN.into());
        }
        if self.is_capturing.swap(true, Ordering::AcqRel) {
            return Err(failure!("a capture is running already: stop it first"));
        }
        let (capture, tap) = capture::start(self.rules.network(), path, &self.names).map_err(|source| {
            self.is_capturing.store(false, Ordering::Release);
            capture::write_error(path)(source)
        })?;
        self.command(Command::SetTap(Some(tap)));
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
        self.command(Command::SetTap(None));
        self.is_capturing.store(false, Ordering::Release);
        capture.finish()
    }

    /// Counters of every directed link since the start, including those of the client.
    pub fn links(&self) -> Vec<LinkCounters> {
        if let Endpoints::Hosts(hosts) = &self.endpoints {
            hosts.count();
        }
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

/// Checks that proxies have something to listen on.
///
/// # Errors
/// If there are no ports.
pub fn check_ports_for_proxies(ports: &[u16]) -> Result<(), Error> {
    match ports {
        [] => Err(failure!(
            "--network proxy needs the ports that nodes use: add them to the descriptor, as in \
             [node] ports = [7000, 7001], or use --network switch"
        )),
        _ => Ok(()),
    }
}

/// Builds all hosts in parallel, because the kernel takes some milliseconds for each namespace.
fn build_hosts(nodes: &[String]) -> Result<Vec<Host>, Error> {
    std::thread::scope(|scope| {
        let builders: Vec<_> = nodes
            .iter()
            .enumerate()
            .map(|(i, node)| scope.spawn(move || Host::with_own_namespace(node, address(i, nodes.len()))))
            .collect();
        let client = Host::in_this_namespace(CLIENT, address(nodes.len(), nodes.len()));
        let built = builders
            .into_iter()
            .map(|builder| builder.join().expect("building a host does not panic"));
        built.chain([client]).collect()
    })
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

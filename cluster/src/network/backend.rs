//! Network backends: the interface of a running backend, and the declaration of its capabilities.
//!
//! Read next: `switch`, `proxy`, `messages` and `remote`, which each have a [`BackendInfo`].

use super::messages::Messages;
use super::names::SpareAddresses;
use super::rules::{RuleId, Rules};
use super::worker::Worker;
use super::{EndpointId, LinkRule, messages, proxy, remote, switch};
use crate::capabilities::{Capabilities, Need};
use crate::error::Error;
use std::fmt;
use std::net::{Ipv4Addr, SocketAddrV4};
use std::os::fd::OwnedFd;
use std::sync::Arc;

/// How nodes are connected.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Backend {
    /// A network namespace and a TUN device for each node; every packet passes through the harness.
    /// Needs the sandbox.
    Switch,
    /// A proxy for each directed link, on loopback addresses. Needs no privileges, and works on
    /// streams, not packets.
    Proxy,
    /// The nodes' stdin and stdout, on which they speak Maelstrom's protocol. Needs no privileges,
    /// and works on whole messages.
    Messages,
    /// The real network between remote hosts. Their kernels and agents apply the faults.
    Hosts,
}

impl Backend {
    /// The backend's capabilities.
    pub fn info(self) -> &'static BackendInfo {
        match self {
            Backend::Switch => &switch::INFO,
            Backend::Proxy => &proxy::INFO,
            Backend::Messages => &messages::INFO,
            Backend::Hosts => &remote::INFO,
        }
    }

    /// Name on the command line, as in `--network proxy`.
    pub fn name(self) -> &'static str {
        self.info().name
    }
}

impl fmt::Display for Backend {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.name())
    }
}

/// The capabilities of a backend, which are known before it starts.
#[derive(Debug)]
pub struct BackendInfo {
    pub(super) name: &'static str,
    pub(super) scope: &'static str,
    pub(super) alternative: Option<&'static str>,
    pub(super) obstacle: fn(Need) -> Option<&'static str>,
    /// Checks the names of the nodes, and the ports on which they listen.
    pub check: fn(&[String], &[u16]) -> Result<(), Error>,
    /// A one-line summary of the unsupported faults, if there are any.
    pub limits: Option<&'static str>,
    /// Whether the backend runs in the sandbox. The others need the reaper.
    pub needs_sandbox: bool,
    /// Whether nodes communicate over connections, and so exchange packets even while idle.
    pub has_connections: bool,
    /// Whether traffic on ports that the descriptor does not list escapes all faults.
    pub misses_unlisted_ports: bool,
}

impl Capabilities for BackendInfo {
    fn obstacle(&self, need: Need) -> Option<String> {
        (self.obstacle)(need).map(str::to_owned)
    }

    fn scope(&self) -> &'static str {
        self.scope
    }

    fn alternative(&self) -> Option<&'static str> {
        self.alternative
    }
}

/// The limits that all local backends have outside the sandbox.
pub(super) fn obstacle_without_sandbox(need: Need) -> Option<&'static str> {
    match need {
        Need::Disk => Some("disk faults need a file system that is mounted in the sandbox"),
        Need::Clock => Some("clock faults need the mounts of the sandbox"),
        _ => None,
    }
}

/// A running backend, which carries the packets and applies the rules.
pub(crate) trait Transport: fmt::Debug + Send + Sync {
    fn backend(&self) -> Backend;

    /// An endpoint's address as seen by the endpoint `viewer`.
    fn address(&self, viewer: EndpointId, endpoint: EndpointId) -> Ipv4Addr;

    /// See [`super::Network::router`].
    fn router(&self, _endpoint: EndpointId) -> Option<proxy::Router> {
        None
    }

    /// An endpoint, and the address outside the network that it has needed while messages were held.
    fn escape(&self) -> Option<(EndpointId, SocketAddrV4)> {
        None
    }

    /// See [`super::Network::take_refused_loopback_calls`].
    fn take_refused_loopback_calls(&self) -> Vec<(EndpointId, u16)> {
        Vec::new()
    }

    /// Further addresses of the client, if the backend has any.
    fn spare_addresses(&self) -> Option<SpareAddresses> {
        None
    }

    /// Adds a rule to `rules`. The rule is active when this returns.
    fn install(&self, rules: &Rules, rule: &LinkRule) -> Result<RuleId, Error>;

    /// Removes the rule with this number. Its counters are final when this returns.
    fn heal(&self, rule: u64);

    /// The thread that moves the packets, if they pass through the harness.
    fn worker(&self) -> Option<&Worker>;

    /// Sets whether a node is running, for backends that refuse connections on behalf of a stopped node.
    fn set_running(&self, _host: EndpointId, _is_running: bool) {}

    /// Fetches link counters that are kept on remote hosts.
    fn refresh_counters(&self) {}

    /// The network namespace of an endpoint, if the backend uses namespaces.
    fn namespace(&self, _host: EndpointId) -> Option<&Arc<OwnedFd>> {
        None
    }

    /// The router, if nodes exchange messages on stdin and stdout.
    fn messages(&self) -> Option<&Arc<Messages>> {
        None
    }
}

//! The ways to connect nodes: the interface of a running backend, and the declaration of its capabilities.
//!
//! Read next: `switch`, `proxy`, `messages` and `remote`, which each have a [`BackendInfo`].

use super::messages::Messages;
use super::rules::{RuleId, Rules};
use super::worker::Worker;
use super::{HostId, LinkRule, messages, proxy, remote, switch};
use crate::capabilities::{Capabilities, Need};
use crate::error::Error;
use std::fmt;
use std::net::Ipv4Addr;
use std::os::fd::OwnedFd;
use std::sync::Arc;

/// How nodes are connected.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Backend {
    /// A network namespace and a TUN device for each node; every packet passes through the harness.
    /// Needs the sandbox.
    Switch,
    /// A TCP proxy for each directed link, on loopback addresses. Needs no privileges, and works on
    /// streams, not packets.
    Proxy,
    /// The nodes' stdin and stdout, on which they speak Maelstrom's protocol. Needs no privileges,
    /// and works on whole messages.
    Messages,
    /// The network between other machines, whose kernels and agents disturb packets.
    Hosts,
}

impl Backend {
    /// What the backend can do.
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
    /// The unsupported faults in one line, if there are any.
    pub limits: Option<&'static str>,
    /// Whether the backend runs in the sandbox. The others need the reaper.
    pub needs_sandbox: bool,
    /// Whether nodes talk over connections, and so exchange packets even when they have nothing to say.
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

/// The obstacles that all backends on this machine have outside the sandbox.
pub(super) fn obstacle_without_sandbox(need: Need) -> Option<&'static str> {
    match need {
        Need::Disk => Some("disk faults need a file system that is mounted in the sandbox"),
        Need::Clock => Some("clock faults need a private /dev/shm, which only the sandbox has"),
        _ => None,
    }
}

/// A running backend, which carries the packets and applies the rules.
pub(crate) trait Transport: fmt::Debug + Send + Sync {
    fn backend(&self) -> Backend;

    /// The address at which `viewer` reaches `host`.
    fn address(&self, viewer: HostId, host: HostId) -> Ipv4Addr;

    /// Adds a rule to `rules`. It is in force when this returns.
    fn install(&self, rules: &Rules, rule: &LinkRule) -> Result<RuleId, Error>;

    /// Removes the rule with this number. Its counters are final when this returns.
    fn heal(&self, rule: u64);

    /// The thread that moves the packets, if they pass through the harness.
    fn worker(&self) -> Option<&Worker>;

    /// Notes whether a node has a process, for backends that refuse connections in its place.
    fn set_running(&self, _host: HostId, _is_running: bool) {}

    /// Fetches link counters that are kept elsewhere.
    fn refresh_counters(&self) {}

    /// The network namespace of a host, if each has one.
    fn namespace(&self, _host: HostId) -> Option<&Arc<OwnedFd>> {
        None
    }

    /// The router, if nodes exchange messages on stdin and stdout.
    fn messages(&self) -> Option<&Arc<Messages>> {
        None
    }
}

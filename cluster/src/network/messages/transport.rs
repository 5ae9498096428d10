//! The message router as a network backend, and its unsupported faults.

use super::Messages;
use crate::capabilities::Need;
use crate::error::{Error, failure};
use crate::network::backend::{Backend, BackendInfo, Transport, obstacle_without_sandbox};
use crate::network::counters::Counters;
use crate::network::names::address;
use crate::network::rules::{RuleId, Rules};
use crate::network::worker::{Command, Worker};
use crate::network::{EndpointId, LinkRule};
use history::fault::PacketEffect;
use protocols::maelstrom::is_reserved;
use std::net::Ipv4Addr;
use std::sync::Arc;

pub static INFO: BackendInfo = BackendInfo {
    name: "messages",
    scope: "with --maelstrom",
    alternative: None,
    obstacle,
    check: |nodes, _| check_names(nodes),
    limits: Some("no duplicated or corrupted messages, no connections to reset, no clock and disk faults"),
    needs_sandbox: false,
    has_connections: false,
    misses_unlisted_ports: false,
};

fn obstacle(need: Need) -> Option<&'static str> {
    match need {
        Need::PacketEffect(effect) => effect_obstacle(effect),
        Need::Membership => Some("nodes receive the list of members only once, when they start"),
        Need::Upgrade => Some("nodes that speak Maelstrom's protocol have one program"),
        Need::LeaveRunning => {
            Some("the nodes have no address, only the harness can reach them through stdin")
        }
        _ => obstacle_without_sandbox(need),
    }
}

fn effect_obstacle(effect: PacketEffect) -> Option<&'static str> {
    let reason = match effect {
        PacketEffect::Drop
        | PacketEffect::Loss { .. }
        | PacketEffect::Delay { .. }
        | PacketEffect::Reorder { .. }
        | PacketEffect::Rate { .. }
        | PacketEffect::Stutter { .. }
        | PacketEffect::Hold
        | PacketEffect::Late { .. } => return None,
        PacketEffect::Duplicate { .. } => {
            "Maelstrom delivers no message twice, and its nodes may rely on that: a request that is carried out twice \
             would look like a bug in the node"
        }
        PacketEffect::Corrupt { .. } => {
            "a message with flipped bits is not valid JSON, and Maelstrom's nodes need not handle that"
        }
        PacketEffect::Reset { .. } => "messages have no connections",
    };
    Some(reason)
}

fn check_names(nodes: &[String]) -> Result<(), Error> {
    match nodes.iter().find(|name| is_reserved(name)) {
        Some(name) => Err(failure!(
            "node name {name} is reserved for Maelstrom's clients (c1) and services (lin-kv); rename the node"
        )),
        None => Ok(()),
    }
}

#[derive(Debug)]
pub struct MessageTransport {
    messages: Arc<Messages>,
    worker: Worker,
}

impl MessageTransport {
    pub fn start(
        names: &Arc<[String]>,
        seed: u64,
        counters: Arc<Counters>,
    ) -> Result<MessageTransport, Error> {
        check_names(&names[..names.len() - 1])?;
        let (worker, messages) = super::start(names, seed, counters)?;
        Ok(MessageTransport { messages, worker })
    }
}

impl Transport for MessageTransport {
    fn backend(&self) -> Backend {
        Backend::Messages
    }

    /// The same addresses as on the switch. They appear only in captures.
    fn address(&self, _viewer: EndpointId, endpoint: EndpointId) -> Ipv4Addr {
        address(endpoint, self.messages.names.len() - 1)
    }

    fn install(&self, rules: &Rules, rule: &LinkRule) -> Result<RuleId, Error> {
        self.worker.install(rules, rule)
    }

    fn heal(&self, rule: u64) {
        self.worker.execute(Command::Heal(rule));
    }

    fn worker(&self) -> Option<&Worker> {
        Some(&self.worker)
    }

    fn set_running(&self, endpoint: EndpointId, is_running: bool) {
        self.worker.execute(if is_running {
            Command::Open(endpoint)
        } else {
            Command::Close(endpoint)
        });
    }

    fn messages(&self) -> Option<&Arc<Messages>> {
        Some(&self.messages)
    }
}

//! The proxies as a network backend, and their unsupported faults.

use super::loopback::Block;
use crate::capabilities::Need;
use crate::error::{Error, failure};
use crate::network::backend::{Backend, BackendInfo, Transport, obstacle_without_sandbox};
use crate::network::counters::Counters;
use crate::network::rules::{RuleId, Rules};
use crate::network::worker::{Command, Worker};
use crate::network::{EndpointId, LinkRule};
use history::fault::PacketEffect;
use std::net::Ipv4Addr;
use std::sync::Arc;

pub static INFO: BackendInfo = BackendInfo {
    name: "proxy",
    scope: "with --network proxy",
    alternative: Some("use --network switch"),
    obstacle,
    check: |_, ports| check_ports(ports),
    limits: Some(
        "no loss, duplication, reordering or caught corruption of packets (a stream has none of them), no UDP, no \
         clock and disk faults",
    ),
    needs_sandbox: false,
    has_connections: true,
    misses_unlisted_ports: false,
};

fn obstacle(need: Need) -> Option<&'static str> {
    match need {
        Need::PacketEffect(effect) => effect_obstacle(effect),
        Need::Membership => Some(
            "all nodes must know a new member by the same address, but each reaches it through another proxy",
        ),
        Need::HeldMessages => Some("the proxy network cannot hold messages"),
        _ => obstacle_without_sandbox(need),
    }
}

fn effect_obstacle(effect: PacketEffect) -> Option<&'static str> {
    let reason = match effect {
        PacketEffect::Drop
        | PacketEffect::Delay { .. }
        | PacketEffect::Rate { .. }
        | PacketEffect::Stutter { .. }
        | PacketEffect::Hold
        | PacketEffect::Late { .. }
        | PacketEffect::Reset { .. }
        | PacketEffect::Corrupt {
            past_checksum: true, ..
        } => return None,
        PacketEffect::Loss { .. } => {
            "a proxy forwards streams, and TCP makes up for losses before a program sees them"
        }
        PacketEffect::Duplicate { .. } => "a proxy forwards streams, in which nothing arrives twice",
        PacketEffect::Reorder { .. } => "a proxy forwards streams, in which data cannot be reordered",
        PacketEffect::Corrupt { .. } => {
            "a proxy forwards streams, and has no checksum that could catch a flipped bit"
        }
    };
    Some(reason)
}

fn check_ports(ports: &[u16]) -> Result<(), Error> {
    match ports {
        [] => Err(failure!(
            "--network proxy needs the ports that nodes use: add them to the descriptor, as in \
             [node] ports = [7000, 7001], or use --network switch"
        )),
        _ => Ok(()),
    }
}

#[derive(Debug)]
pub struct ProxyTransport {
    block: Arc<Block>,
    worker: Worker,
}

impl ProxyTransport {
    pub fn start(
        names: &[String],
        ports: &[u16],
        seed: u64,
        counters: Arc<Counters>,
    ) -> Result<ProxyTransport, Error> {
        check_ports(ports)?;
        let block = Arc::new(Block::claim_vacant(names.len() - 1, ports, seed)?);
        let worker = super::start(Arc::clone(&block), names, ports, counters)?;
        Ok(ProxyTransport { block, worker })
    }
}

impl Transport for ProxyTransport {
    fn backend(&self) -> Backend {
        Backend::Proxy
    }

    fn address(&self, viewer: EndpointId, endpoint: EndpointId) -> Ipv4Addr {
        if viewer == endpoint {
            self.block.own(endpoint)
        } else {
            self.block.seen(viewer, endpoint)
        }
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
}

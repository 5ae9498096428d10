//! The proxies as a network backend, and their unsupported faults.

use super::Router;
use super::routes::{Addressing, Routes};
use crate::capabilities::Need;
use crate::error::Error;
use crate::network::backend::{Backend, BackendInfo, Transport, obstacle_without_sandbox};
use crate::network::counters::Counters;
use crate::network::rules::{RuleId, Rules};
use crate::network::worker::{Command, Worker};
use crate::network::{EndpointId, LinkRule};
use crate::threads::lock;
use history::fault::PacketEffect;
use std::net::{Ipv4Addr, SocketAddrV4};
use std::sync::Arc;

pub static INFO: BackendInfo = BackendInfo {
    name: "proxy",
    scope: "with --network proxy",
    alternative: Some("use --network switch"),
    obstacle,
    check: |_, _| Ok(()),
    limits: Some("no disk or clock faults, and fewer packet faults"),
    needs_sandbox: false,
    has_connections: true,
    misses_unlisted_ports: false,
};

fn obstacle(need: Need) -> Option<&'static str> {
    match need {
        Need::PacketEffect(effect) => effect_obstacle(effect),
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

#[derive(Debug)]
pub struct ProxyTransport {
    routes: Arc<Routes>,
    worker: Worker,
}

impl ProxyTransport {
    pub fn start(
        ports: &[Vec<u16>],
        addressing: Addressing,
        seed: u64,
        counters: Arc<Counters>,
    ) -> Result<ProxyTransport, Error> {
        let (worker, routes) = super::start(ports, addressing, seed, counters)?;
        Ok(ProxyTransport { routes, worker })
    }
}

impl Transport for ProxyTransport {
    fn backend(&self) -> Backend {
        Backend::Proxy
    }

    fn address(&self, viewer: EndpointId, endpoint: EndpointId) -> Ipv4Addr {
        match self.router(endpoint) {
            Some(router) => router.ip(),
            None if viewer == endpoint => self.routes.block.own(endpoint),
            None => self.routes.block.seen(viewer, endpoint),
        }
    }

    fn router(&self, endpoint: EndpointId) -> Option<Router> {
        (self.routes.addressing != Addressing::Real).then(|| Router {
            routes: Arc::clone(&self.routes),
            endpoint,
        })
    }

    fn escape(&self) -> Option<(EndpointId, SocketAddrV4)> {
        *lock(&self.routes.escape)
    }

    fn take_refused_loopback_calls(&self) -> Vec<(EndpointId, u16)> {
        Vec::from_iter(std::mem::take(&mut *lock(&self.routes.refused)))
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

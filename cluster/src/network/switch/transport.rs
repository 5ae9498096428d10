//! The switch as a backend: a network namespace for each node. It supports every fault.

use crate::error::{Context, Error, Missing, failure};
use crate::network::backend::{Backend, BackendInfo, Transport};
use crate::network::counters::Counters;
use crate::network::endpoint::{Endpoint, INTERFACE};
use crate::network::localhost::PortOwners;
use crate::network::names::{CLIENT, SpareAddresses, address};
use crate::network::ports::Ports;
use crate::network::refusals::Refusals;
use crate::network::rules::{RuleId, Rules};
use crate::network::worker::{Command, Worker};
use crate::network::{EndpointId, LinkRule};
use crate::sandbox::is_inside;
use std::net::Ipv4Addr;
use std::os::fd::OwnedFd;
use std::sync::Arc;

pub static INFO: BackendInfo = BackendInfo {
    name: "switch",
    scope: "with --network switch",
    alternative: None,
    obstacle: |_| None,
    check: |_, _| Ok(()),
    limits: None,
    needs_sandbox: true,
    has_connections: true,
    misses_unlisted_ports: false,
};

#[derive(Debug)]
pub struct SwitchTransport {
    namespaces: Vec<Arc<OwnedFd>>,
    worker: Worker,
    shares_localhost: bool,
    refusals: Vec<(EndpointId, Refusals)>,
}

impl SwitchTransport {
    /// With `localhost`, all endpoints share 127.0.0.1.
    pub fn start(
        names: &Arc<[String]>,
        localhost: Option<PortOwners>,
        counters: Arc<Counters>,
    ) -> Result<SwitchTransport, Error> {
        if !is_inside() {
            return Err(failure!(
                "the network needs the sandbox: call sandbox::enter first thing in main"
            ));
        }
        let nodes = &names[..names.len() - 1];
        let mut endpoints = build_endpoints(nodes, localhost.as_ref())?;
        let refusals = (endpoints.iter_mut().enumerate())
            .filter_map(|(id, endpoint)| Some((id, endpoint.refusals.take()?)))
            .filter(|_| localhost.is_none())
            .collect();
        let (namespaces, devices) = endpoints
            .into_iter()
            .map(|endpoint| (Arc::new(endpoint.namespace), endpoint.device))
            .unzip();
        let addresses = (0..names.len())
            .map(|endpoint| address(endpoint, nodes.len()))
            .collect();
        let shares_localhost = localhost.is_some();
        let ports = Ports::new(devices, addresses, localhost, counters);
        let worker = super::start(ports).context("cannot start the switch")?;
        Ok(SwitchTransport {
            namespaces,
            worker,
            shares_localhost,
            refusals,
        })
    }
}

impl Transport for SwitchTransport {
    fn backend(&self) -> Backend {
        Backend::Switch
    }

    fn address(&self, _viewer: EndpointId, endpoint: EndpointId) -> Ipv4Addr {
        if self.shares_localhost {
            Ipv4Addr::LOCALHOST
        } else {
            address(endpoint, self.namespaces.len() - 1)
        }
    }

    fn take_refused_loopback_calls(&self) -> Vec<(EndpointId, u16)> {
        let mut calls = Vec::new();
        for (endpoint, refusals) in &self.refusals {
            calls.extend(refusals.take().into_iter().map(|port| (*endpoint, port)));
        }
        calls
    }

    fn spare_addresses(&self) -> Option<SpareAddresses> {
        Some(if self.shares_localhost {
            SpareAddresses::ON_LOCALHOST
        } else {
            SpareAddresses::USUAL
        })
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

    fn namespace(&self, endpoint: EndpointId) -> Option<&Arc<OwnedFd>> {
        Some(&self.namespaces[endpoint])
    }
}

/// Creates all endpoints in parallel, because each namespace takes the kernel a few milliseconds.
fn build_endpoints(nodes: &[String], localhost: Option<&PortOwners>) -> Result<Vec<Endpoint>, Error> {
    let configure = |id: EndpointId, endpoint: Endpoint| match localhost
        .map_or(Ok(()), |it| it.configure(id, INTERFACE))
    {
        Ok(()) => Ok(endpoint),
        Err(why) => Err(Error::lacking(
            "set up `localhost = true`",
            Missing::new(
                format!("the switch cannot share localhost ({why})"),
                "the switch needs policy routing and a writable /proc/sys (in Docker: --privileged); --network proxy does not",
            ),
        )),
    };
    std::thread::scope(|scope| {
        let builders: Vec<_> = nodes
            .iter()
            .enumerate()
            .map(|(i, node)| {
                scope
                    .spawn(move || configure(i, Endpoint::with_own_namespace(node, address(i, nodes.len()))?))
            })
            .collect();
        let client = Endpoint::in_this_namespace(CLIENT, address(nodes.len(), nodes.len()));
        let client = client.and_then(|endpoint| configure(nodes.len(), endpoint));
        let built = builders
            .into_iter()
            .map(|builder| builder.join().expect("building a host does not panic"));
        built.chain([client]).collect()
    })
}

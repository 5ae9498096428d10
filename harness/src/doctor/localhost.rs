//! Names a missing `localhost = true`. Call this before reporting a failure, because other hints would mislead.

use super::report::{Evidence, Report};
use super::testbed::Testbed;
use crate::client::{Exchange, Failure};
use cluster::Cluster;
use std::collections::BTreeSet;
use std::net::SocketAddr;

const FIRST_STEP: &str = "First add `localhost = true`, as the hint above says.";
/// Linux gives a program that asks for any port this one or a higher one.
const FIRST_EPHEMERAL_PORT: u16 = 32768;

/// Warns once if a program has called another node on localhost, and returns whether one has.
pub async fn check(testbed: &Testbed, report: &mut Report) -> bool {
    let Some(call) = testbed.cluster.loopback_call(true).await else {
        return false;
    };
    report.set_first_step(FIRST_STEP);
    if report.is_first("localhost".to_owned()) {
        report.warn(&call.finding, &Evidence::default().hints(vec![call.remedy]));
    }
    true
}

/// Names the key in the summary if a request was refused because its node listens only on loopback.
pub fn check_listener(exchange: &Exchange, listening: &BTreeSet<SocketAddr>, report: &mut Report) {
    let Some(address) = exchange
        .address
        .as_ref()
        .and_then(|it| it.parse::<SocketAddr>().ok())
    else {
        return;
    };
    let is_loopback = |it: &SocketAddr| it.ip().to_canonical().is_loopback();
    let listener = listening.iter().find(|it| it.port() == address.port());
    if exchange.failure == Failure::NotListening
        && !is_loopback(&address)
        && listener.is_some_and(is_loopback)
    {
        report.set_first_step(FIRST_STEP);
    }
}

/// The hint for a command or a client program that has failed, if its node listens only on loopback. The harness does not see
/// the address that such a client calls.
pub fn hint_for_own_client(listening: &BTreeSet<SocketAddr>, report: &mut Report) -> Option<String> {
    let is_unreachable = listening.iter().all(|it| it.ip().to_canonical().is_loopback());
    let listener = listening.first().filter(|_| is_unreachable)?;
    report.set_first_step(FIRST_STEP);
    Some(super::hints::for_loopback(listener, listening))
}

/// The listening ports that other nodes cannot reach, because the descriptor has `localhost = true` and does not list
/// them. Omits ports that look random, which no descriptor can list.
pub async fn unlisted_ports(cluster: &Cluster) -> Vec<(String, u16)> {
    let mut unlisted = Vec::new();
    for node in cluster
        .layout()
        .iter()
        .filter(|_| cluster.system().node.is_on_localhost)
    {
        let ports = BTreeSet::from_iter(cluster.listening(&node.name).await.iter().map(SocketAddr::port));
        unlisted.extend(
            ports
                .into_iter()
                .filter(|port| !node.ports.contains(port))
                .map(|port| (node, port)),
        );
    }
    // Fixed ports in the ephemeral range, such as 50051 and 50052, count the nodes.
    let is_fixed = |index: usize, port: u16| {
        port < FIRST_EPHEMERAL_PORT
            || unlisted.iter().any(|(other, other_port)| {
                other.index != index && usize::from(*other_port) + index == usize::from(port) + other.index
            })
    };
    let fixed = unlisted.iter().filter(|(node, port)| is_fixed(node.index, *port));
    Vec::from_iter(fixed.map(|(node, port)| (node.name.clone(), *port)))
}

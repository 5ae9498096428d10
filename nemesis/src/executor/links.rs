//! Network faults: partitions and packet faults. Late messages are in `late`.

use super::flapping::{Flapping, Toggle};
use super::{Task, effect};
use cluster::network::{CLIENT, LinkCounters, LinkRule, Network, RuleCounters};
use history::fault::{Link, PacketEffect, PacketMatch};
use history::{Fault, FaultStep};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

impl Task {
    /// Cuts links until `end`, with interruptions if the partition flaps.
    pub(super) async fn partition(&mut self, fault: &Fault, cut: &[Link], end: Instant) {
        let links = cut.len();
        let cluster = Arc::clone(&self.cluster);
        let network = cluster.network();
        let mut rule = match network.cut(cut) {
            Ok(rule) => Some(rule),
            Err(error) => return self.step(FaultStep::Failed, fault, None, Some(error.to_string())),
        };
        let delivered_before = delivered(network, cut);
        let unreachable = cut_off_from_clients(cut);
        self.coordinator.block_starts(&unreachable);
        let installed = format!("{links} of {links} links cut");
        self.step(FaultStep::Installed, fault, None, Some(installed));
        // Dropped packets per link.
        let mut dropped = vec![0; links];
        let mut flapping = Flapping::new(fault.flap(), end);
        while let Some(toggle) = self.next_toggle(&mut flapping).await {
            match toggle {
                Toggle::Off => {
                    if let Some(rule) = rule.take() {
                        add_dropped(&mut dropped, &network.heal(rule));
                    }
                }
                // The first cut of the same links succeeded, so this cut succeeds too.
                Toggle::On => rule = network.cut(cut).ok(),
            }
        }
        self.keep_for_failover(fault, end).await;
        self.step(FaultStep::Healing, fault, None, None);
        let delivered = delivered(network, cut).saturating_sub(delivered_before);
        if let Some(rule) = rule {
            add_dropped(&mut dropped, &network.heal(rule));
        }
        self.coordinator.allow_starts(&unreachable);
        let links_with_drops = dropped.iter().filter(|packets| **packets > 0).count();
        let packets: u64 = dropped.iter().sum();
        let mut evidence = format!("{packets} packets dropped on {links_with_drops} of {links} links");
        if fault.flap().is_some() {
            evidence += &format!(", cut {} times", flapping.times);
        }
        let took_effect = observed(packets > 0, packets + delivered, || may_be_idle(network));
        self.step(FaultStep::Healed, fault, took_effect, Some(evidence));
    }

    /// Applies a packet effect to `links` until `end`.
    pub(super) async fn packets(
        &mut self,
        fault: &Fault,
        links: &[Link],
        effect: PacketEffect,
        matching: Option<&PacketMatch>,
        end: Instant,
    ) {
        if let PacketEffect::Late { apart_ms } = effect {
            let apart = Duration::from_millis(apart_ms);
            return self.late_messages(fault, links, apart, matching, end).await;
        }
        let cluster = Arc::clone(&self.cluster);
        let network = cluster.network();
        let rule = LinkRule {
            links: links.to_vec(),
            matching: matching.cloned(),
            effect: effect.into(),
        };
        let rule = match network.install(&rule) {
            Ok(rule) => rule,
            Err(error) => return self.step(FaultStep::Failed, fault, None, Some(error.to_string())),
        };
        let delivered_before = delivered(network, links);
        self.step(FaultStep::Installed, fault, None, Some(on_links(links.len())));
        self.stopped_before(end).await;
        self.step(FaultStep::Healing, fault, None, None);
        let delivered = delivered(network, links).saturating_sub(delivered_before);
        let (took_effect, evidence) = effect::evidence(effect, &network.heal(rule));
        let took_effect = observed(took_effect, delivered, || may_be_idle(network));
        self.step(FaultStep::Healed, fault, took_effect, Some(evidence));
    }
}

/// The evidence that a fault was installed on `count` links.
pub(super) fn on_links(count: usize) -> String {
    match count {
        1 => "on 1 link".to_owned(),
        _ => format!("on {count} links"),
    }
}

/// Whether a network fault took effect. Returns `None` if its links carried no packets while it was active,
/// so that no effect could be observed: in many systems, only the leader talks to the other nodes.
pub(super) fn observed(took_effect: bool, carried: u64, may_be_idle: impl FnOnce() -> bool) -> Option<bool> {
    if !took_effect && carried == 0 && may_be_idle() {
        None
    } else {
        Some(took_effect)
    }
}

/// Whether idle links are normal for this cluster. Nodes on the message backend need not talk to each other.
/// Nodes that use connections but have not sent each other a packet since the start of the run are
/// suspicious.
pub(super) fn may_be_idle(network: &Network) -> bool {
    let is_between_nodes = |link: &LinkCounters| link.from != CLIENT && link.to != CLIENT;
    let is_used = |link: &LinkCounters| link.packets > 0 || link.dropped > 0;
    let mut links = network.links().into_iter();
    !network.backend().info().has_connections || links.any(|link| is_between_nodes(&link) && is_used(&link))
}

/// The number of packets that these links have delivered since the start of the run.
pub(super) fn delivered(network: &Network, links: &[Link]) -> u64 {
    let is_listed = |link: &&LinkCounters| {
        links
            .iter()
            .any(|(from, to)| *from == link.from && *to == link.to)
    };
    let counters = network.links();
    counters.iter().filter(is_listed).map(|link| link.packets).sum()
}

/// The nodes that this cut makes unreachable for the clients, and so also for the harness.
fn cut_off_from_clients(cut: &[Link]) -> Vec<String> {
    let links = cut.iter().filter(|(from, _)| from == CLIENT);
    links.map(|(_, to)| to.clone()).collect()
}

/// Adds the packets that a rule has dropped, link by link.
fn add_dropped(dropped: &mut [u64], counters: &RuleCounters) {
    for (dropped, link) in dropped.iter_mut().zip(&counters.links) {
        *dropped += link.dropped.packets;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_fault_on_an_idle_link_has_an_unknown_effect() {
        assert_eq!(observed(true, 3, || true), Some(true));
        assert_eq!(observed(false, 0, || true), None);
        assert_eq!(
            observed(false, 3, || true),
            Some(false),
            "packets arrived although it was cut"
        );
        assert_eq!(
            observed(false, 0, || false),
            Some(false),
            "the nodes never used the network"
        );
    }
}

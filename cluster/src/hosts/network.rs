//! Network rules for nodes on other machines. Each host applies faults to its own packets; this module
//! assigns the faults to hosts and collects the counters.
//!
//! The receiving host applies a fault. For packets to the harness, the sending host applies it, because the
//! harness never changes its own machine.

use crate::error::Error;
use crate::hosts::protocol::{Answer, Call, PacketCounts, PacketFault};
use crate::hosts::{Hosts, unexpected_response};
use crate::network::{
    Backend, Counters, EndpointId, LinkIds, LinkRule, RuleId, RuleStats, Rules, Transport, Worker,
};
use crate::threads::{in_parallel, lock, without_blocking};
use std::collections::BTreeMap;
use std::net::Ipv4Addr;
use std::sync::{Arc, Mutex, MutexGuard};

/// The packet faults of all hosts.
#[derive(Debug)]
pub struct HostRules {
    hosts: Arc<Hosts>,
    /// The node names in order, then the client.
    names: Arc<[String]>,
    seed: u64,
    counters: Arc<Counters>,
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    last_number: u64,
    /// The faults, keyed by the host that applies them.
    faults: BTreeMap<EndpointId, Vec<PacketFault>>,
    meters: BTreeMap<u64, Meter>,
}

/// Maps the counters of a fault to its rule and link.
#[derive(Debug, Clone)]
struct Meter {
    rule: u64,
    stats: Arc<RuleStats>,
    link_index: usize,
    dropped: u64,
}

impl HostRules {
    pub fn new(hosts: Arc<Hosts>, names: Arc<[String]>, seed: u64, counters: Arc<Counters>) -> HostRules {
        HostRules {
            hosts,
            names,
            seed,
            counters,
            state: Mutex::default(),
        }
    }

    /// Installs a rule on the hosts of its links. The rule is active when this returns.
    ///
    /// # Errors
    /// If any host fails. The rule is then removed from all hosts.
    fn add(&self, rule: u64, what: &LinkRule, stats: &Arc<RuleStats>) -> Result<(), Error> {
        let client = self.names.len() - 1;
        let mut state = self.lock();
        let mut changed = Vec::new();
        for (link_index, &LinkIds { from, to }) in stats.links.iter().enumerate() {
            let (host, other) = if to == client { (from, to) } else { (to, from) };
            state.last_number += 1;
            let number = state.last_number;
            let meter = Meter {
                rule,
                stats: Arc::clone(stats),
                link_index,
                dropped: 0,
            };
            state.meters.insert(number, meter);
            state.faults.entry(host).or_default().push(PacketFault {
                number,
                other: self.names[other].clone(),
                is_outgoing: to == client,
                effect: what.effect.clone(),
                matching: what.matching.clone(),
            });
            changed.push(host);
        }
        let result = self.apply(&mut state, &changed);
        if result.is_err() {
            let _ = self.remove(&mut state, rule);
        }
        result
    }

    fn remove(&self, state: &mut State, rule: u64) -> Result<(), Error> {
        let is_of_rule = |meters: &BTreeMap<u64, Meter>, fault: &PacketFault| {
            meters.get(&fault.number).is_some_and(|meter| meter.rule == rule)
        };
        let mut changed = Vec::new();
        for (host, faults) in &mut state.faults {
            let before = faults.len();
            faults.retain(|fault| !is_of_rule(&state.meters, fault));
            changed.extend((faults.len() < before).then_some(*host));
        }
        let result = self.apply(state, &changed);
        state.meters.retain(|_, meter| meter.rule != rule);
        result
    }

    /// Sends the current list of faults to these hosts.
    fn apply(&self, state: &mut State, hosts: &[EndpointId]) -> Result<(), Error> {
        let mut hosts = hosts.to_vec();
        hosts.sort_unstable();
        hosts.dedup();
        let results = self.call_all(&hosts, |host| Call::Disturb {
            faults: state.faults.get(&host).cloned().unwrap_or_default(),
            seed: self.seed,
        });
        let mut errors = Vec::new();
        for (host, result) in results {
            match result {
                Ok(counts) => self.record(state, host, &counts),
                Err(reason) => errors.push(format!("{}: {reason}", self.names[host])),
            }
        }
        if errors.is_empty() {
            Ok(())
        } else {
            Err(Error::new(errors.join("; ")))
        }
    }

    fn call_all(
        &self,
        hosts: &[EndpointId],
        call: impl Fn(EndpointId) -> Call + Sync,
    ) -> Vec<(EndpointId, Result<PacketCounts, Error>)> {
        let ask = |host: EndpointId| {
            let connection = self.hosts.connection(&self.names[host]);
            match connection.expect("every node has a host").call(call(host))? {
                Answer::Packets(counts) => Ok(counts),
                _ => Err(unexpected_response()),
            }
        };
        // Blocking the runtime's thread would stall the clients.
        without_blocking(|| in_parallel(hosts, |&host| (host, ask(host))))
    }

    fn record(&self, state: &mut State, host: EndpointId, counts: &PacketCounts) {
        for (number, meter) in &mut state.meters {
            let Some(counted) = counts.faults.get(number) else {
                continue;
            };
            meter.stats.set(meter.link_index, counted);
            let link = meter.stats.links[meter.link_index];
            let dropped = counted.dropped.packets;
            self.counters
                .add_drops(link, dropped.saturating_sub(meter.dropped));
            meter.dropped = dropped;
        }
        let client = self.names.len() - 1;
        for (other, name) in self.names.iter().enumerate().filter(|(other, _)| *other != host) {
            if let Some(arrived) = counts.arrived.get(name) {
                self.counters.set_delivered(LinkIds::new(other, host), *arrived);
            }
            if other == client
                && let Some(sent) = counts.sent.get(name)
            {
                self.counters.set_delivered(LinkIds::new(host, client), *sent);
            }
        }
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        // The lock is held during remote calls, so this may block for long.
        without_blocking(|| lock(&self.state))
    }
}

impl Transport for HostRules {
    fn backend(&self) -> Backend {
        Backend::Hosts
    }

    /// Returns the unspecified address for the harness itself, because no caller needs that address.
    fn address(&self, _viewer: EndpointId, host: EndpointId) -> Ipv4Addr {
        self.hosts
            .address(&self.names[host])
            .unwrap_or(Ipv4Addr::UNSPECIFIED)
    }

    fn install(&self, rules: &Rules, rule: &LinkRule) -> Result<RuleId, Error> {
        let (id, ()) = rules.add(rule, |_| ())?;
        self.add(id.number(), rule, &rules.stats(&id))?;
        Ok(id)
    }

    fn heal(&self, rule: u64) {
        if let Err(reason) = self.remove(&mut self.lock(), rule) {
            // The host heals itself when the connection is lost, and the run ends.
            tracing::warn!("a fault was not healed: {reason}");
        }
    }

    fn worker(&self) -> Option<&Worker> {
        None
    }

    fn refresh_counters(&self) {
        let mut state = self.lock();
        let hosts: Vec<EndpointId> = (0..self.names.len() - 1).collect();
        let counted = self.call_all(&hosts, |_| Call::Count);
        counted.into_iter().for_each(|(host, result)| match result {
            Ok(counts) => self.record(&mut state, host, &counts),
            Err(reason) => tracing::debug!("{reason}"),
        });
    }
}

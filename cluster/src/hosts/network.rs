//! Rules for nodes on other machines. Each host disturbs its own packets; this file decides which host has
//! to do what, and collects the counters.
//!
//! The host that receives a packet disturbs it. Packets to the harness are disturbed by the host that sends
//! them, since nothing is changed on this machine.

use crate::error::Error;
use crate::hosts::protocol::{Answer, Call, PacketCounts, PacketFault};
use crate::hosts::{Hosts, unexpected_answer};
use crate::network::{
    Backend, Counters, HostId, LinkIds, LinkRule, RuleId, RuleStats, Rules, Transport, Worker,
};
use crate::threads::{in_parallel, lock, without_blocking};
use std::collections::BTreeMap;
use std::net::Ipv4Addr;
use std::sync::{Arc, Mutex, MutexGuard};

/// The faults of all hosts.
#[derive(Debug)]
pub struct HostRules {
    hosts: Arc<Hosts>,
    /// The nodes in their order, then the client.
    names: Arc<[String]>,
    seed: u64,
    counters: Arc<Counters>,
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    last_number: u64,
    /// By the host that carries them out.
    faults: BTreeMap<HostId, Vec<PacketFault>>,
    meters: BTreeMap<u64, Meter>,
}

/// Where the counters of a fault go.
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

    /// Lets the hosts disturb packets on the links of a rule. It is in force when this returns.
    ///
    /// # Errors
    /// If a host does not do it. Then none does.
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

    /// Brings these hosts to the current faults.
    fn apply(&self, state: &mut State, hosts: &[HostId]) -> Result<(), Error> {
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
        hosts: &[HostId],
        call: impl Fn(HostId) -> Call + Sync,
    ) -> Vec<(HostId, Result<PacketCounts, Error>)> {
        let ask = |host: HostId| {
            let connection = self.hosts.connection(&self.names[host]);
            match connection.expect("every node has a host").call(call(host))? {
                Answer::Packets(counts) => Ok(counts),
                _ => Err(unexpected_answer()),
            }
        };
        // Otherwise the clients would stand still meanwhile.
        without_blocking(|| in_parallel(hosts, |&host| (host, ask(host))))
    }

    fn record(&self, state: &mut State, host: HostId, counts: &PacketCounts) {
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
        // It is held during calls.
        without_blocking(|| lock(&self.state))
    }
}

impl Transport for HostRules {
    fn backend(&self) -> Backend {
        Backend::Hosts
    }

    /// The harness itself has no address there that matters.
    fn address(&self, _viewer: HostId, host: HostId) -> Ipv4Addr {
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
            // The host heals itself, and the run ends.
            tracing::warn!("a fault was not healed: {reason}");
        }
    }

    fn worker(&self) -> Option<&Worker> {
        None
    }

    fn refresh_counters(&self) {
        let mut state = self.lock();
        let hosts: Vec<HostId> = (0..self.names.len() - 1).collect();
        let counted = self.call_all(&hosts, |_| Call::Count);
        counted.into_iter().for_each(|(host, result)| match result {
            Ok(counts) => self.record(&mut state, host, &counts),
            Err(reason) => tracing::debug!("{reason}"),
        });
    }
}

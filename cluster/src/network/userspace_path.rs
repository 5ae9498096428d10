//! The userspace path on a remote host: packets are diverted through the agent for every effect other
//! than plain loss.
//!
//! ```text
//!   kernel --> nftables rule --copy--> agent: pipeline --raw socket--> kernel --> receiver
//!                     '--> the original is dropped
//! ```
//!
//! The agent uses the same pipeline as the switch, so faults behave as they do on one machine. Unlike
//! `tc`, this needs no netem, does not change the queues of the host's interfaces, and ends when the
//! firewall's lease expires.
//!
//! Read next: `copies` for receiving packets, `segments` for segmentation and checksum offload.

mod copies;
mod segments;

use super::counters::{ActionRecord, RuleLinkCounters};
use super::packet::addresses;
use super::pipeline::{PacketSink, Pipeline};
use super::queue::Link;
use super::rules::{RuleId, Rules};
use super::{EndpointId, LinkRule};
use crate::error::Error;
use crate::threads::lock;
use copies::Copies;
use socket2::{Domain, Protocol, Socket, Type};
use std::collections::BTreeMap;
use std::io;
use std::net::{Ipv4Addr, SocketAddrV4};
use std::sync::{Arc, Mutex, Weak};
use std::time::{Duration, Instant};

/// Firewall mark of reinjected packets. It keeps the rules from diverting them again.
pub const REINJECTED_MARK: u32 = 0x68;
/// Maximum sleep of the forwarding thread, so that it notices packets that another thread has delayed.
const SLEEP_MAX: Duration = Duration::from_millis(20);

/// The userspace path of a host. Dropping it stops its thread and discards all queued packets.
#[derive(Debug)]
pub struct UserspacePath {
    group: u16,
    rules: Rules,
    /// The installed rules, by fault number.
    installed: BTreeMap<u64, RuleId>,
    forwarder: Arc<Mutex<Forwarder>>,
}

#[derive(Debug)]
struct Forwarder {
    /// Indexed by [`EndpointId`].
    addresses: Vec<Ipv4Addr>,
    pipeline: Pipeline,
    reinject_socket: ReinjectSocket,
}

impl UserspacePath {
    /// Starts the forwarding thread. No packet is diverted until an nftables rule matches it.
    ///
    /// # Errors
    /// If a socket cannot be opened.
    pub fn start(
        node: &String,
        address: Ipv4Addr,
        others: &BTreeMap<String, Ipv4Addr>,
        seed: u64,
    ) -> io::Result<UserspacePath> {
        let all = others.iter().chain([(node, &address)]);
        let (names, addresses): (Vec<String>, Vec<Ipv4Addr>) =
            all.map(|(name, address)| (name.clone(), *address)).unzip();
        let (copies, reinject_socket) = (Copies::subscribe()?, ReinjectSocket::open()?);
        let forwarder = Arc::new(Mutex::new(Forwarder {
            pipeline: Pipeline::new(addresses.len()),
            addresses,
            reinject_socket,
        }));
        let (group, shared) = (copies.group(), Arc::downgrade(&forwarder));
        let thread = std::thread::Builder::new().name("forwarder".to_owned());
        thread.spawn(move || forward_packets(copies, &shared))?;
        Ok(UserspacePath {
            group,
            rules: Rules::new(names.into(), seed ^ u64::from(address.to_bits())),
            installed: BTreeMap::new(),
            forwarder,
        })
    }

    /// The group number for the nftables `log group` statement.
    pub fn group(&self) -> u16 {
        self.group
    }

    /// Installs a fault after all other faults.
    ///
    /// # Errors
    /// If the rule names an unknown host, or its pattern is invalid.
    pub fn install(&mut self, number: u64, rule: &LinkRule) -> Result<(), Error> {
        let install = |rule: Box<_>| lock(&self.forwarder).pipeline.install(*rule);
        let (id, ()) = self.rules.add(rule, install)?;
        self.installed.insert(number, id);
        Ok(())
    }

    /// Ends a fault and releases the packets that it holds. Returns its counters, if it was installed.
    pub fn heal(&mut self, number: u64) -> Option<RuleLinkCounters> {
        let id = self.installed.remove(&number)?;
        let Forwarder {
            pipeline,
            reinject_socket,
            ..
        } = &mut *lock(&self.forwarder);
        pipeline.heal(id.number(), Instant::now(), reinject_socket);
        Some(self.counters_of(&id))
    }

    /// The counters of the active faults, by fault number.
    pub fn counters(&self) -> impl Iterator<Item = (u64, RuleLinkCounters)> {
        let installed = self.installed.iter();
        installed.map(|(number, id)| (*number, self.counters_of(id)))
    }

    fn counters_of(&self, id: &RuleId) -> RuleLinkCounters {
        self.rules.stats(id).snapshot().links.remove(0)
    }
}

/// Passes packets through the pipeline until the [`UserspacePath`] is dropped.
fn forward_packets(mut copies: Copies, forwarder: &Weak<Mutex<Forwarder>>) {
    let mut sleep = SLEEP_MAX;
    loop {
        let packets = copies.receive(sleep);
        let Some(forwarder) = forwarder.upgrade() else {
            return;
        };
        let mut forwarder = lock(&forwarder);
        packets.for_each(|packet| forwarder.enter(packet));
        sleep = forwarder.pass_due().min(SLEEP_MAX);
    }
}

impl Forwarder {
    fn enter(&mut self, packet: &[u8]) {
        let Some(link) = self.link_of(packet) else { return };
        for segment in segments::wire_segments(packet) {
            self.pipeline
                .enter(link, &segment, Instant::now(), &mut self.reinject_socket);
        }
    }

    fn link_of(&self, packet: &[u8]) -> Option<Link> {
        let endpoint =
            |address| -> Option<EndpointId> { self.addresses.iter().position(|known| *known == address) };
        let (source, destination) = addresses(packet)?;
        Some(Link::new(endpoint(source)?, endpoint(destination)?))
    }

    /// Forwards the packets that are due, and returns the time until the next packet is due.
    fn pass_due(&mut self) -> Duration {
        self.pipeline.pass_due(Instant::now(), &mut self.reinject_socket);
        let due = self.pipeline.next_due();
        due.map_or(Duration::MAX, |due| due.saturating_duration_since(Instant::now()))
    }
}

/// A raw socket that reinjects IP packets into the kernel, with any source address.
#[derive(Debug)]
struct ReinjectSocket(Socket);

impl ReinjectSocket {
    fn open() -> io::Result<ReinjectSocket> {
        let raw = Protocol::from(nix::libc::IPPROTO_RAW);
        let socket = Socket::new(Domain::IPV4, Type::RAW, Some(raw))?;
        socket.set_mark(REINJECTED_MARK)?;
        Ok(ReinjectSocket(socket))
    }
}

impl PacketSink for ReinjectSocket {
    fn deliver(&mut self, _: Link, bytes: &[u8], _: &[ActionRecord]) {
        if let Some((_, destination)) = addresses(bytes) {
            // Fails if the link was cut meanwhile.
            let _ = self.0.send_to(bytes, &SocketAddrV4::new(destination, 0).into());
        }
    }

    fn discard(&mut self, _: Link, _: &[u8], _: &[ActionRecord]) {}
}

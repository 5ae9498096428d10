//! The detour of packets through the agent on another machine, for every effect but a plain loss.
//!
//! ```text
//!   kernel --> rule of nftables --copy--> agent: pipeline --raw socket--> kernel --> receiver
//!                     '--> the original is dropped
//! ```
//!
//! The pipeline is that of the switch, so faults are the same as on one machine. Unlike `tc`, this needs no
//! netem and leaves the queues of the host's interfaces alone, and it ends with the lease of the rules.
//!
//! Read next: `copies` for the way in, `segments` for what the kernel had left to the network card.

mod copies;
mod segments;

use super::counters::{ActionRecord, RuleLinkCounters};
use super::packet::addresses;
use super::pipeline::{PacketSink, Pipeline};
use super::queue::Link;
use super::rules::{RuleId, Rules};
use super::{HostId, LinkRule};
use crate::error::Error;
use crate::threads::lock;
use copies::Copies;
use socket2::{Domain, Protocol, Socket, Type};
use std::collections::BTreeMap;
use std::io;
use std::net::{Ipv4Addr, SocketAddrV4};
use std::sync::{Arc, Mutex, Weak};
use std::time::{Duration, Instant};

/// Mark of the packets that return from the detour, by which the rules let them pass.
pub const RETURNED: u32 = 0x68;
/// Longest sleep of the thread, after which it notices packets that another one has delayed.
const SLEEP_MAX: Duration = Duration::from_millis(20);

/// The detour of a host. Dropping it ends its thread, and loses the packets that wait.
#[derive(Debug)]
pub struct Detour {
    group: u16,
    rules: Rules,
    /// By the number of their fault.
    installed: BTreeMap<u64, RuleId>,
    mover: Arc<Mutex<Mover>>,
}

#[derive(Debug)]
struct Mover {
    /// By [`HostId`].
    addresses: Vec<Ipv4Addr>,
    pipeline: Pipeline,
    way_back: WayBack,
}

impl Detour {
    /// Starts the thread. No packet takes the detour until a rule of nftables says so.
    ///
    /// # Errors
    /// If the kernel refuses a socket.
    pub fn start(
        node: &String,
        address: Ipv4Addr,
        others: &BTreeMap<String, Ipv4Addr>,
        seed: u64,
    ) -> io::Result<Detour> {
        let all = others.iter().chain([(node, &address)]);
        let (names, addresses): (Vec<String>, Vec<Ipv4Addr>) =
            all.map(|(name, address)| (name.clone(), *address)).unzip();
        let (copies, way_back) = (Copies::subscribe()?, WayBack::open()?);
        let mover = Arc::new(Mutex::new(Mover {
            pipeline: Pipeline::new(addresses.len()),
            addresses,
            way_back,
        }));
        let (group, shared) = (copies.group(), Arc::downgrade(&mover));
        let thread = std::thread::Builder::new().name("detour".to_owned());
        thread.spawn(move || move_packets(copies, &shared))?;
        Ok(Detour {
            group,
            rules: Rules::new(names.into(), seed ^ u64::from(address.to_bits())),
            installed: BTreeMap::new(),
            mover,
        })
    }

    /// The group for `log group` of nftables.
    pub fn group(&self) -> u16 {
        self.group
    }

    /// Applies a fault after all others.
    ///
    /// # Errors
    /// If it names an unknown host, or its pattern is invalid.
    pub fn install(&mut self, number: u64, rule: &LinkRule) -> Result<(), Error> {
        let install = |rule: Box<_>| lock(&self.mover).pipeline.install(*rule);
        let (id, ()) = self.rules.add(rule, install)?;
        self.installed.insert(number, id);
        Ok(())
    }

    /// Ends a fault and releases the packets that it holds. Returns its counters, if it was installed.
    pub fn heal(&mut self, number: u64) -> Option<RuleLinkCounters> {
        let id = self.installed.remove(&number)?;
        let Mover {
            pipeline, way_back, ..
        } = &mut *lock(&self.mover);
        pipeline.heal(id.number(), Instant::now(), way_back);
        Some(self.counters_of(&id))
    }

    /// The counters of the faults in force, by their number.
    pub fn counters(&self) -> impl Iterator<Item = (u64, RuleLinkCounters)> {
        let installed = self.installed.iter();
        installed.map(|(number, id)| (*number, self.counters_of(id)))
    }

    fn counters_of(&self, id: &RuleId) -> RuleLinkCounters {
        self.rules.stats(id).snapshot().links.remove(0)
    }
}

/// Passes packets through the pipeline until the [`Detour`] is dropped.
fn move_packets(mut copies: Copies, mover: &Weak<Mutex<Mover>>) {
    let mut sleep = SLEEP_MAX;
    loop {
        let packets = copies.receive(sleep);
        let Some(mover) = mover.upgrade() else { return };
        let mut mover = lock(&mover);
        packets.for_each(|packet| mover.enter(packet));
        sleep = mover.pass_due().min(SLEEP_MAX);
    }
}

impl Mover {
    fn enter(&mut self, packet: &[u8]) {
        let Some(link) = self.link_of(packet) else { return };
        for segment in segments::as_on_the_wire(packet) {
            self.pipeline
                .enter(link, &segment, Instant::now(), &mut self.way_back);
        }
    }

    fn link_of(&self, packet: &[u8]) -> Option<Link> {
        let host = |address| -> Option<HostId> { self.addresses.iter().position(|known| *known == address) };
        let (source, destination) = addresses(packet)?;
        Some(Link::new(host(source)?, host(destination)?))
    }

    /// Returns the time until the next packet is due.
    fn pass_due(&mut self) -> Duration {
        self.pipeline.pass_due(Instant::now(), &mut self.way_back);
        let due = self.pipeline.next_due();
        due.map_or(Duration::MAX, |due| due.saturating_duration_since(Instant::now()))
    }
}

/// A socket that hands whole packets to the kernel, with any source.
#[derive(Debug)]
struct WayBack(Socket);

impl WayBack {
    fn open() -> io::Result<WayBack> {
        let raw = Protocol::from(nix::libc::IPPROTO_RAW);
        let socket = Socket::new(Domain::IPV4, Type::RAW, Some(raw))?;
        socket.set_mark(RETURNED)?;
        Ok(WayBack(socket))
    }
}

impl PacketSink for WayBack {
    fn deliver(&mut self, _: Link, bytes: &[u8], _: &[ActionRecord]) {
        if let Some((_, destination)) = addresses(bytes) {
            // Fails if the link was cut meanwhile.
            let _ = self.0.send_to(bytes, &SocketAddrV4::new(destination, 0).into());
        }
    }

    fn discard(&mut self, _: Link, _: &[u8], _: &[ActionRecord]) {}
}

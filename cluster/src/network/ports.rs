//! The switch's ports: the TUN devices through which packets enter and leave the switch, and where they are
//! counted.

use super::capture::{StrayReason, Tap};
use super::counters::{ActionRecord, Counters};
use super::headers::{Headers, Protocol};
use super::localhost::PortOwners;
use super::names::SpareAddresses;
use super::pipeline::PacketSink;
use super::queue::Link;
use super::{EndpointId, packet};
use nix::errno::Errno;
use nix::unistd::{read, write};
use std::fs::File;
use std::net::Ipv4Addr;
use std::sync::Arc;
use std::sync::atomic::Ordering;

/// One port per endpoint.
#[derive(Debug)]
pub struct Ports {
    devices: Vec<File>,
    addresses: Vec<Ipv4Addr>,
    /// The endpoint of each address in 10.0.0.0/24, indexed by the last byte.
    by_last_byte: [Option<EndpointId>; 256],
    localhost: Option<PortOwners>,
    counters: Arc<Counters>,
    /// Capture that gets a copy of every packet.
    pub tap: Option<Tap>,
}

impl Ports {
    /// `devices` and `addresses` are indexed by endpoint.
    pub fn new(
        devices: Vec<File>,
        addresses: Vec<Ipv4Addr>,
        localhost: Option<PortOwners>,
        counters: Arc<Counters>,
    ) -> Ports {
        let mut by_last_byte = [None; 256];
        for (endpoint, address) in addresses.iter().enumerate() {
            let [.., last] = address.octets();
            by_last_byte[usize::from(last)] = Some(endpoint);
        }
        Ports {
            devices,
            addresses,
            by_last_byte,
            localhost,
            counters,
            tap: None,
        }
    }

    pub fn devices(&self) -> &[File] {
        &self.devices
    }

    /// Reads the next packet from an endpoint and returns its length, or `None` if no packet is waiting.
    ///
    /// # Errors
    /// When the interface is gone. A node that is root in its namespace can remove it.
    pub fn receive(&self, from: EndpointId, packet: &mut [u8]) -> nix::Result<Option<usize>> {
        loop {
            match read(&self.devices[from], packet) {
                Ok(bytes) => return Ok(Some(bytes)),
                Err(Errno::EAGAIN) => return Ok(None),
                Err(Errno::EINTR) => {}
                Err(why) => return Err(why),
            }
        }
    }

    /// The links of a UDP broadcast or multicast: one to each other node, whose kernel knows which groups it has
    /// joined. The sender's kernel delivers the sender's copy. `None` for all other packets.
    pub fn group_links(&self, from: EndpointId, packet: &[u8]) -> Option<impl Iterator<Item = Link> + use<>> {
        let (source, destination) = packet::addresses(packet)?;
        let subnet_broadcast = self.addresses[from] | Ipv4Addr::new(0, 0, 0, 255);
        let is_group =
            destination.is_multicast() || destination.is_broadcast() || destination == subnet_broadcast;
        let is_datagram = || Headers::parse(packet).protocol == Some(Protocol::Udp);
        // The last endpoint is the client.
        let others = (0..self.devices.len() - 1).filter(move |to| *to != from);
        (is_group && source == self.addresses[from] && is_datagram())
            .then(|| others.map(move |to| Link { from, to }))
    }

    /// Determines the link of a packet that an endpoint sent. A packet that belongs to no link is counted as
    /// a stray. On a shared localhost, the link can lead from an endpoint to itself.
    pub fn link_of(&self, from: EndpointId, packet: &[u8]) -> Option<Link> {
        let counters = &self.counters;
        let Some((source, destination)) = packet::addresses(packet) else {
            counters.not_ipv4.fetch_add(1, Ordering::Relaxed);
            return None;
        };
        if let Some(owners) = self.localhost.as_ref().filter(|_| destination.is_loopback()) {
            return Some(Link::new(from, owners.receiver(from, packet)));
        }
        if self.owner(source) != Some(from) {
            // Drop spoofed packets, which the receiver would attribute to a different link than the rules do.
            counters.spoofed.fetch_add(1, Ordering::Relaxed);
            self.capture_stray(from, packet, StrayReason::Spoofed);
            return None;
        }
        let Some(to) = self.owner(destination).filter(|to| *to != from) else {
            counters.unroutable.fetch_add(1, Ordering::Relaxed);
            self.capture_stray(from, packet, StrayReason::Unroutable);
            return None;
        };
        Some(Link { from, to })
    }

    fn owner(&self, address: Ipv4Addr) -> Option<EndpointId> {
        if SpareAddresses::USUAL.contains(address) {
            return Some(self.devices.len() - 1);
        }
        let [.., last] = address.octets();
        self.by_last_byte[usize::from(last)].filter(|owner| self.addresses[*owner] == address)
    }

    /// Returns a packet to its sender. Rules, counters and captures do not see such packets.
    pub fn loop_back(&self, endpoint: EndpointId, packet: &[u8]) {
        if write(&self.devices[endpoint], packet).is_err() {
            self.counters.undeliverable.fetch_add(1, Ordering::Relaxed);
        }
    }

    fn capture_stray(&self, from: EndpointId, packet: &[u8], reason: StrayReason) {
        if let Some(tap) = &self.tap {
            tap.strayed(from, packet, reason);
        }
    }
}

impl PacketSink for Ports {
    fn deliver(&mut self, link: Link, bytes: &[u8], actions: &[ActionRecord]) {
        // Capture before writing, so that the receiver's reply comes later in the file.
        if let Some(tap) = &self.tap {
            tap.delivered(link, bytes, actions);
        }
        if write(&self.devices[link.to], bytes).is_ok() {
            self.counters.record_delivery(link, bytes.len());
        } else {
            self.counters.undeliverable.fetch_add(1, Ordering::Relaxed);
            self.capture_stray(link.from, bytes, StrayReason::Undeliverable);
        }
    }

    fn discard(&mut self, link: Link, bytes: &[u8], actions: &[ActionRecord]) {
        self.counters.record_drop(link);
        if let Some(tap) = &self.tap {
            tap.dropped(link, bytes, actions);
        }
    }
}

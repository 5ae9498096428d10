//! The switch's ends of all interfaces. Packets enter and leave the switch here, and are counted.

use super::capture::{StrayReason, Tap};
use super::counters::{ActionRecord, Counters};
use super::localhost::PortOwners;
use super::pipeline::PacketSink;
use super::queue::Link;
use super::{HostId, packet};
use nix::errno::Errno;
use nix::unistd::{read, write};
use std::fs::File;
use std::net::Ipv4Addr;
use std::sync::Arc;
use std::sync::atomic::Ordering;

/// One port per host.
#[derive(Debug)]
pub struct Ports {
    devices: Vec<File>,
    addresses: Vec<Ipv4Addr>,
    /// Host of each address in 10.0.0.0/24, by its last byte.
    by_last_byte: [Option<HostId>; 256],
    localhost: Option<PortOwners>,
    counters: Arc<Counters>,
    /// Capture that gets a copy of every packet.
    pub tap: Option<Tap>,
}

impl Ports {
    /// `devices` and `addresses` are indexed by host.
    pub fn new(
        devices: Vec<File>,
        addresses: Vec<Ipv4Addr>,
        localhost: Option<PortOwners>,
        counters: Arc<Counters>,
    ) -> Ports {
        let mut by_last_byte = [None; 256];
        for (host, address) in addresses.iter().enumerate() {
            let [.., last] = address.octets();
            by_last_byte[usize::from(last)] = Some(host);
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

    /// Reads the next packet of a host and returns its length. `None` when there is none at
    /// present.
    ///
    /// # Errors
    /// When the interface is gone: a node that is root in its own namespace can remove it.
    pub fn receive(&self, from: HostId, packet: &mut [u8]) -> nix::Result<Option<usize>> {
        loop {
            match read(&self.devices[from], packet) {
                Ok(bytes) => return Ok(Some(bytes)),
                Err(Errno::EAGAIN) => return Ok(None),
                Err(Errno::EINTR) => {}
                Err(why) => return Err(why),
            }
        }
    }

    /// The link of a packet that a host sent. A packet that belongs to no link is counted as a
    /// stray. One that a host sends to itself on a shared localhost is delivered at once.
    pub fn link_of(&self, from: HostId, packet: &[u8]) -> Option<Link> {
        let counters = &self.counters;
        let Some((source, destination)) = packet::addresses(packet) else {
            counters.not_ipv4.fetch_add(1, Ordering::Relaxed);
            return None;
        };
        if let Some(owners) = self.localhost.as_ref().filter(|_| destination.is_loopback()) {
            let to = owners.receiver(from, packet);
            if to == from && write(&self.devices[to], packet).is_err() {
                counters.undeliverable.fetch_add(1, Ordering::Relaxed);
            }
            return (to != from).then_some(Link { from, to });
        }
        if source != self.addresses[from] {
            // Going by its source, the packet would count, and be cut, on the link of another host.
            counters.spoofed.fetch_add(1, Ordering::Relaxed);
            self.capture_stray(from, packet, StrayReason::Spoofed);
            return None;
        }
        let [.., last] = destination.octets();
        let to = self.by_last_byte[usize::from(last)]
            .filter(|to| self.addresses[*to] == destination && *to != from);
        let Some(to) = to else {
            counters.unroutable.fetch_add(1, Ordering::Relaxed);
            self.capture_stray(from, packet, StrayReason::Unroutable);
            return None;
        };
        Some(Link { from, to })
    }

    fn capture_stray(&self, from: HostId, packet: &[u8], reason: StrayReason) {
        if let Some(tap) = &self.tap {
            tap.strayed(from, packet, reason);
        }
    }
}

impl PacketSink for Ports {
    fn deliver(&mut self, link: Link, bytes: &[u8], actions: &[ActionRecord]) {
        // Captured before it is written, so that the receiver's answer comes later in the file.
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

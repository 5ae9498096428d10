//! UDP: wraps each datagram in a packet for the rules or the holder, and sends the packets that leave them.

use super::super::headers::Headers;
use super::super::packet;
use super::super::queue::Link;
use super::Proxies;
use super::entrances::Entrance;
use super::routes::{Addressing, Routes};
use crate::limit::Limit;
use etherparse::PacketBuilder;
use nix::errno::Errno;
use nix::sys::socket::{MsgFlags, SockaddrIn, recv, recvfrom};
use std::net::{Ipv4Addr, SocketAddrV4};
use std::os::fd::AsRawFd;
use std::time::Instant;

/// Number of datagrams from one entrance before the others get a turn.
const BATCH: usize = 256;

impl Proxies {
    pub(super) fn receive_datagrams(&mut self, entrance: &Entrance) {
        let (link, target) = (entrance.route.link, entrance.route.target);
        for _ in 0..BATCH {
            let (bytes, sender) =
                match recvfrom::<SockaddrIn>(entrance.socket.as_raw_fd(), &mut self.read_buffer) {
                    Ok((bytes, Some(sender))) => (bytes, sender),
                    Err(Errno::EAGAIN) => return,
                    // The error is about an earlier datagram from this socket.
                    _ => continue,
                };
            let [from, to] = [sender.port(), target.port()].map(|port| self.routes.swap_port(port));
            let builder = PacketBuilder::ipv4(sender.ip().octets(), target.ip().octets(), 64).udp(from, to);
            let mut packet = Vec::new();
            builder
                .write(&mut packet, &self.read_buffer[..bytes])
                .expect("the datagram has come in a packet");
            match &mut self.held {
                // A datagram of a node to itself comes from the address to which it goes.
                _ if link.from == link.to && self.routes.addressing == Addressing::Translated => {
                    send_from(Some(*entrance.route.entrance.ip()), &self.routes, link, &packet);
                }
                Some(held) if held.takes(link) => held.enter(link, packet),
                _ if link.from == link.to => drop(send(&self.routes, link, &packet)),
                _ => self
                    .pipeline
                    .enter(link, &packet, Instant::now(), &mut self.outbox),
            }
            self.handle_outbox();
        }
        self.busy_entrances.insert(entrance.token);
    }
}

/// `None` if no socket has taken the datagram.
pub fn send(routes: &Routes, link: Link, packet: &[u8]) -> Option<()> {
    send_from(None, routes, link, packet)
}

fn send_from(source: Option<Ipv4Addr>, routes: &Routes, link: Link, packet: &[u8]) -> Option<()> {
    let (headers, ips) = (Headers::parse(packet), packet::addresses(packet)?);
    let ends = [(ips.0, headers.ports?.0), (ips.1, headers.ports?.1)];
    let [sender, target] = ends.map(|(ip, port)| SocketAddrV4::new(ip, routes.swap_port(port)));
    let socket = routes
        .return_entrance(link, sender, source.unwrap_or(routes.source(link, target)))
        .inspect_err(|_| routes.note_limit(link.from, Limit::Resources))
        .ok()?
        .socket;
    let sent = socket.send_to(&packet[headers.payload], &target.into());
    // On the loopback interface, the error for a closed port arrives during the call.
    let errors = std::iter::from_fn(|| recv(socket.as_raw_fd(), &mut [], MsgFlags::MSG_ERRQUEUE).ok());
    (errors.count() == 0 && sent.is_ok()).then_some(())
}

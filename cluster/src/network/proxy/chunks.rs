//! Chunks on links: sends them through the rules, and handles those that arrive and those that are
//! dropped.

use super::super::headers::{Headers, Protocol};
use super::super::queue::Link;
use super::connection::{DIALER, DIALLED, Stage};
use super::flow::Chunk;
use super::outbox::Outcome;
use super::segment::{self, Header, Kind};
use super::{Proxies, datagrams};
use std::sync::atomic::Ordering;
use std::time::Instant;

impl Proxies {
    /// Sends a chunk from a side of a connection.
    pub(super) fn send(&mut self, id: u64, side: usize, kind: Kind, payload: &[u8]) {
        let Some(connection) = self.connections.get_mut(&id) else {
            return;
        };
        let length = match kind {
            Kind::Data => payload.len() as u64,
            Kind::Reset => 0,
            Kind::Syn | Kind::SynAck | Kind::Fin => 1,
        };
        self.buffered += length;
        let acknowledged = connection.flows[1 - side].next_expected();
        let header = Header {
            kind,
            ports: connection.ports_of(side),
            sequence: connection.flows[side].send(length),
        };
        let link = connection.link(side);
        self.enter(link, header, acknowledged, payload);
    }

    fn enter(&mut self, link: Link, header: Header, acknowledged: u32, payload: &[u8]) {
        let addresses = (self.routes.block.own(link.from), self.routes.block.own(link.to));
        let packet = segment::write(addresses, header, acknowledged, payload);
        self.pipeline
            .enter(link, &packet, Instant::now(), &mut self.outbox);
    }

    /// Retransmits the dropped chunks of a side, until one is dropped again.
    pub(super) fn retransmit(&mut self, id: u64, side: usize) {
        while let Some(connection) = self.connections.get_mut(&id) {
            let link = connection.link(side);
            let Some((position, packet)) = connection.flows[side].take_lost() else {
                return;
            };
            self.pipeline
                .enter(link, &packet, Instant::now(), &mut self.outbox);
            self.handle_outbox();
            let connection = self.connections.get(&id);
            if connection.is_none_or(|connection| connection.flows[side].is_lost(position)) {
                return;
            }
            self.readable.insert((id, side));
        }
    }

    /// Handles all chunks that have left the pipeline.
    pub(super) fn handle_outbox(&mut self) {
        while let Some((outcome, link, packet)) = self.outbox.chunks.pop_front() {
            if Headers::parse(&packet).protocol == Some(Protocol::Udp) {
                if let Outcome::Delivered = outcome {
                    datagrams::send(&self.routes, link, &packet);
                }
                continue;
            }
            let Some((header, payload)) = segment::read(&packet) else {
                continue;
            };
            let sender = self.find_sender(link, header.ports);
            match (outcome, sender) {
                (Outcome::Dropped, Some((id, side))) => self.handle_dropped(id, side, header, packet),
                (Outcome::Dropped, None) => {}
                (Outcome::Delivered, Some((id, side))) => {
                    self.handle_delivered(id, side, header, &packet[payload])
                }
                (Outcome::Delivered, None) => self.refuse_unknown(link, header),
            }
        }
    }

    /// The connection that a chunk belongs to, and the side that sent it.
    fn find_sender(&self, link: Link, (from, to): (u16, u16)) -> Option<(u64, usize)> {
        if let Some(id) = self.by_key.get(&([link.from, link.to], [from, to])) {
            return Some((*id, DIALER));
        }
        let id = self.by_key.get(&([link.to, link.from], [to, from]))?;
        Some((*id, DIALLED))
    }

    fn handle_dropped(&mut self, id: u64, side: usize, header: Header, packet: Vec<u8>) {
        let Some(connection) = self.connections.get_mut(&id) else {
            return;
        };
        // A reset is not retransmitted: a peer that keeps sending gets another reset. The exception is a
        // refused connection, because a retransmitted SYN would be refused again.
        if header.kind == Kind::Reset && connection.stage != Stage::Dialling {
            return;
        }
        connection.lost_handshake |= connection.stage != Stage::Open;
        if let Some(at) = connection.flows[side].lose(header.sequence, packet, Instant::now()) {
            self.retries.insert((at, id, side));
        }
    }

    /// Replies to a chunk of an unknown connection with a reset, as a kernel does.
    fn refuse_unknown(&mut self, link: Link, header: Header) {
        if header.kind == Kind::Reset {
            return;
        }
        let counters = &self.outbox.counters;
        counters.undeliverable.fetch_add(1, Ordering::Relaxed);
        let (from, to) = header.ports;
        let reset = Header {
            kind: Kind::Reset,
            ports: (to, from),
            sequence: 0,
        };
        self.enter(link.opposite(), reset, header.sequence, &[]);
    }

    /// Handles a chunk from `side` that reaches the other side.
    fn handle_delivered(&mut self, id: u64, side: usize, header: Header, payload: &[u8]) {
        let Some(connection) = self.connections.get_mut(&id) else {
            return;
        };
        let chunk = match header.kind {
            Kind::Reset => {
                if let Some(socket) = connection.sockets[1 - side].take() {
                    socket.reset();
                }
                return self.remove_if_over(id);
            }
            Kind::Syn | Kind::SynAck => Chunk::Begin,
            Kind::Data => Chunk::Bytes(payload.to_vec()),
            Kind::Fin => Chunk::End,
        };
        for chunk in connection.flows[side].arrive(header.sequence, chunk) {
            self.hand_over(id, side, &chunk);
        }
    }

    /// Delivers the next in-order chunk from `side` to the program on the other side.
    pub(super) fn hand_over(&mut self, id: u64, side: usize, chunk: &Chunk) {
        let Some(connection) = self.connections.get_mut(&id) else {
            return;
        };
        if let (Chunk::Begin, DIALER) = (chunk, side) {
            self.record_written(id, side, 1);
            return self.dial(id);
        }
        let (link, ports) = (connection.link(side), connection.ports_of(side));
        let Some(socket) = &mut connection.sockets[1 - side] else {
            self.record_written(id, side, chunk.length());
            let header = Header {
                kind: Kind::Data,
                ports,
                sequence: 0,
            };
            return self.refuse_unknown(link, header);
        };
        let written = match chunk {
            Chunk::Begin => {
                connection.stage = Stage::Open;
                self.readable.extend([(id, DIALER), (id, DIALLED)]);
                Ok(1)
            }
            Chunk::Bytes(bytes) => socket.write(bytes),
            Chunk::End => {
                socket.finish();
                Ok(1)
            }
        };
        match written {
            Ok(written) => self.record_written(id, side, written as u64),
            Err(_) => self.handle_broken(id, 1 - side),
        }
        self.remove_if_over(id);
    }

    /// Counts bytes from `side` that no longer need to be buffered.
    pub(super) fn record_written(&mut self, id: u64, side: usize, length: u64) {
        if let Some(connection) = self.connections.get_mut(&id) {
            connection.flows[side].record_written(length);
            self.buffered -= length;
        }
    }
}

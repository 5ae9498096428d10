//! Socket I/O of the proxies: connects to programs, reads and writes their data, and detects closed
//! connections.

use super::connection::{DIALER, DIALLED, ProgramSocket, Stage, dial};
use super::flow::Chunk;
use super::segment::{HEADER_BYTES, Kind, PAYLOAD_BYTES_MAX};
use super::{BUFFERED_BYTES_MAX, CHUNK_BYTES_MAX, Proxies};
use mio::Interest;
use std::io::{ErrorKind, Read};

/// Number of reads from one side before the others get a turn.
const READS_MAX: usize = 16;

impl Proxies {
    /// Connects to the dialled program, after the SYN has reached its endpoint.
    pub(super) fn dial(&mut self, id: u64) {
        let Some(connection) = self.connections.get_mut(&id) else {
            return;
        };
        let route = connection.route;
        connection.stage = Stage::Dialling;
        let token = super::event_loop::token(id, DIALLED);
        let started = dial(&self.routes, route, connection.ports[DIALER]).and_then(|mut stream| {
            let interest = Interest::READABLE | Interest::WRITABLE;
            self.poll.registry().register(&mut stream, token, interest)?;
            Ok(stream)
        });
        match started {
            Ok(stream) => {
                if let Some(connection) = self.connections.get_mut(&id) {
                    connection.sockets[DIALLED] = Some(ProgramSocket::new(stream));
                }
            }
            Err(_) => self.send(id, DIALLED, Kind::Reset, &[]),
        }
    }

    /// Handles an event of the dialled program's socket while it is connecting.
    pub(super) fn handle_dial_event(&mut self, id: u64) {
        let Some(connection) = self.connections.get_mut(&id) else {
            return;
        };
        let Some(socket) = &mut connection.sockets[DIALLED] else {
            return;
        };
        if let Ok(Some(_)) | Err(_) = socket.stream.take_error() {
            // No program listens there, so send a reset as a kernel would.
            connection.sockets[DIALLED] = None;
            return self.send(id, DIALLED, Kind::Reset, &[]);
        }
        if socket.stream.peer_addr().is_ok() {
            connection.stage = Stage::Accepted;
            self.send(id, DIALLED, Kind::SynAck, &[]);
        }
    }

    /// Gives each readable side a turn.
    pub(super) fn read_sides(&mut self) {
        for (id, side) in std::mem::take(&mut self.readable) {
            if self.buffered >= BUFFERED_BYTES_MAX {
                self.readable.insert((id, side));
                continue;
            }
            let mut reads = 0;
            while self.read_side(id, side) {
                self.handle_outbox();
                reads += 1;
                if reads == READS_MAX {
                    self.readable.insert((id, side));
                    break;
                }
            }
        }
    }

    /// Reads and sends the next data of a side. Returns false if no data is available or the side has to
    /// wait.
    fn read_side(&mut self, id: u64, side: usize) -> bool {
        let Some(connection) = self.connections.get_mut(&id) else {
            return false;
        };
        let link = connection.link(side);
        let flow = &mut connection.flows[side];
        let [dialer, dialled] = &mut connection.sockets;
        let (socket, peer) = if side == DIALER {
            (dialer, dialled)
        } else {
            (dialled, dialer)
        };
        let Some(socket) = socket else {
            return false;
        };
        let may_send = connection.stage == Stage::Open && !flow.has_ended && !flow.is_blocked();
        if !may_send || !socket.is_readable {
            return false;
        }
        // Data can bypass the pipeline if there are no rules, no capture and no earlier data in flight.
        let at_once = flow.is_idle() && self.pipeline.is_clear(link) && self.outbox.tap.is_none();
        let bytes_max = if at_once {
            CHUNK_BYTES_MAX
        } else {
            PAYLOAD_BYTES_MAX
        };
        let bytes = match socket.stream.read(&mut self.read_buffer[..bytes_max]) {
            Ok(bytes) => bytes,
            Err(why) if why.kind() == ErrorKind::WouldBlock => {
                socket.is_readable = false;
                return false;
            }
            Err(why) if why.kind() == ErrorKind::Interrupted => return true,
            Err(_) => {
                self.handle_broken(id, side);
                return true;
            }
        };
        flow.has_ended = bytes == 0;
        if !at_once {
            let payload = self.read_buffer[..bytes].to_vec();
            let kind = if bytes == 0 { Kind::Fin } else { Kind::Data };
            self.send(id, side, kind, &payload);
            return true;
        }
        let length = bytes.max(1) as u64;
        flow.send_at_once(length);
        self.buffered += length;
        self.outbox.counters.record_delivery(link, bytes + HEADER_BYTES);
        if bytes == 0 {
            self.hand_over(id, side, &Chunk::End);
            return true;
        }
        let Some(peer) = peer else {
            let payload = self.read_buffer[..bytes].to_vec();
            self.hand_over(id, side, &Chunk::Bytes(payload));
            return true;
        };
        // The same as `hand_over`, without a copy of the data.
        match peer.write(&self.read_buffer[..bytes]) {
            Ok(written) => self.record_written(id, side, written as u64),
            Err(_) => self.handle_broken(id, 1 - side),
        }
        true
    }

    /// Writes buffered data to a side after its socket has become writable again.
    pub(super) fn flush(&mut self, id: u64, side: usize) {
        let Some(connection) = self.connections.get_mut(&id) else {
            return;
        };
        let Some(socket) = &mut connection.sockets[side] else {
            return;
        };
        match socket.flush() {
            Ok(written) => {
                self.record_written(id, 1 - side, written as u64);
                self.readable.insert((id, 1 - side));
                self.remove_if_over(id);
            }
            Err(_) => self.handle_broken(id, side),
        }
    }

    /// Closes the socket of a program that has dropped its connection, and resets the other side.
    pub(super) fn handle_broken(&mut self, id: u64, side: usize) {
        let Some(connection) = self.connections.get_mut(&id) else {
            return;
        };
        if connection.sockets[side].take().is_some() {
            self.send(id, side, Kind::Reset, &[]);
            self.remove_if_over(id);
        }
    }
}

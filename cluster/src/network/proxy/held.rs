//! Connects the sockets of the proxies to the [`Holder`], which decides everything about held messages, as on the switch.
//!
//! The holder exchanges TCP segments with the two ends of a connection. Here, each [`End`] plays the kernel of its program: it
//! turns the events of a socket into segments, and segments into calls. The receiver is dialled when the holder completes
//! the handshake.

use super::super::hold::{Control, Holder, Segment};
use super::super::queue::Link;
use super::connection::{ProgramSocket, dial};
use super::datagrams;
use super::entrances::Route;
use super::outbox::Outbox;
use super::routes::Routes;
use crate::threads::lock;
use mio::{Interest, Registry, Token};
use socket2::SockRef;
use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, ErrorKind, Read};
use std::net::SocketAddrV4;
use std::sync::{Arc, Mutex};

/// The first token of an end.
pub const TOKENS: usize = usize::MAX / 2;

const SEGMENT_BYTES_MAX: usize = 32 << 10;

/// The port of an end in its segments. It is even for a dialer, and the other end has the next number.
type EndId = u16;

pub struct HeldSockets {
    holder: Arc<Mutex<Holder>>,
    routes: Arc<Routes>,
    ends: BTreeMap<EndId, End>,
    last_dialer: EndId,
    /// The packets from a node to itself, which the holder only observes.
    own_packets: Vec<(Link, Vec<u8>)>,
    /// The ends that are not read until the holder has room.
    stalled: BTreeSet<EndId>,
}

struct End {
    route: Route,
    dialer_port: u16,
    /// `None` until the program is dialled.
    socket: Option<ProgramSocket>,
    /// The next sequence numbers.
    sent: u32,
    received: u32,
    /// The data of several segments is written at once, because many programs expect a whole message from one read.
    arrived: Vec<u8>,
    /// Whether the program has closed its direction.
    has_ended: bool,
}

impl HeldSockets {
    pub fn new(holder: Arc<Mutex<Holder>>, routes: Arc<Routes>) -> HeldSockets {
        HeldSockets {
            holder,
            routes,
            ends: BTreeMap::new(),
            last_dialer: 0,
            own_packets: Vec::new(),
            stalled: BTreeSet::new(),
        }
    }

    /// Whether the link is between nodes.
    pub fn takes(&self, link: Link) -> bool {
        ![link.from, link.to].contains(&self.routes.block.client())
    }

    pub fn enter(&mut self, link: Link, packet: Vec<u8>) {
        if link.from == link.to {
            lock(&self.holder).observe(link.from, &packet);
            self.own_packets.push((link, packet));
        } else {
            lock(&self.holder).enter(link, &packet);
        }
    }

    /// Takes a connection that an entrance has accepted.
    pub fn accept(
        &mut self,
        route: Route,
        dialer_port: u16,
        mut socket: ProgramSocket,
        registry: &Registry,
    ) -> io::Result<()> {
        let mut ids = (1..=EndId::MAX / 2).map(|step| self.last_dialer.wrapping_add(2 * step));
        let free = ids.find(|id| self.ends.range(*id..=id + 1).next().is_none());
        let id = free.ok_or(ErrorKind::QuotaExceeded)?;
        register(id, &mut socket, registry)?;
        self.last_dialer = id;
        for (id, socket) in [(id, Some(socket)), (id + 1, None)] {
            self.ends.insert(
                id,
                End {
                    route,
                    dialer_port,
                    socket,
                    sent: 0,
                    received: 0,
                    arrived: Vec::new(),
                    has_ended: false,
                },
            );
        }
        self.send(id, Control::Syn, &[]);
        Ok(())
    }

    pub fn handle_event(&mut self, token: Token) {
        let id = (token.0 - TOKENS) as EndId;
        let result = self.read(id).and_then(|()| self.write(id));
        self.finish(id, result);
    }

    /// Passes on all packets that the holder has released.
    pub fn exchange(&mut self, registry: &Registry, outbox: &Outbox) {
        for id in std::mem::take(&mut self.stalled) {
            self.handle_event(Token(TOKENS + usize::from(id)));
        }
        loop {
            let released = lock(&self.holder).take_outbox();
            released
                .iter()
                .for_each(|(link, packet)| outbox.record_delivery(*link, packet, &[]));
            let packets = Vec::from_iter(released.into_iter().chain(self.own_packets.drain(..)));
            if packets.is_empty() {
                return;
            }
            let mut receivers = Vec::new();
            for (link, packet) in &packets {
                if let Some(segment) = Segment::parse(packet) {
                    let (id, result) = (segment.destination.port(), self.receive(&segment, registry));
                    self.finish(id, result);
                    receivers.extend((!segment.payload.is_empty()).then_some(id));
                } else if datagrams::send(&self.routes, *link, packet).is_none() && link.from != link.to {
                    lock(&self.holder).note_discarded_datagram();
                }
            }
            receivers.dedup();
            for id in receivers {
                let result = self.write(id);
                self.finish(id, result);
            }
        }
    }

    fn receive(&mut self, segment: &Segment<'_>, registry: &Registry) -> io::Result<()> {
        let id = segment.destination.port();
        let Some(end) = self.ends.get_mut(&id) else {
            return Ok(());
        };
        match segment.control {
            Control::Syn => {
                end.received = segment.sequence.wrapping_add(1);
                self.send(
                    id,
                    if is_dialer(id) {
                        Control::None
                    } else {
                        Control::Syn
                    },
                    &[],
                );
            }
            Control::Reset => {
                self.write(id)?;
                self.reset(id);
            }
            Control::None | Control::Fin => {
                if end.socket.is_none() {
                    let socket = ProgramSocket::new(dial(&self.routes, end.route, end.dialer_port)?);
                    register(id, end.socket.insert(socket), registry)?;
                }
                end.arrived.extend(segment.payload);
                if segment.control == Control::Fin {
                    self.write(id)?;
                    self.socket(id).into_iter().for_each(ProgramSocket::finish);
                }
            }
        }
        Ok(())
    }

    fn socket(&mut self, id: EndId) -> Option<&mut ProgramSocket> {
        self.ends.get_mut(&id)?.socket.as_mut()
    }

    fn read(&mut self, id: EndId) -> io::Result<()> {
        let mut buffer = [0; SEGMENT_BYTES_MAX];
        while let Some(End {
            socket: Some(socket),
            has_ended: has_ended @ false,
            ..
        }) = self.ends.get_mut(&id)
        {
            if lock(&self.holder).is_full(id) {
                self.stalled.insert(id);
                break;
            }
            let bytes = match socket.stream.read(&mut buffer) {
                Err(error) if error.kind() == ErrorKind::WouldBlock => break,
                read => read?,
            };
            // Nagle's algorithm holds a second write until the first is acknowledged, which would take true time.
            SockRef::from(&socket.stream).set_tcp_quickack(true)?;
            *has_ended = bytes == 0;
            self.send(
                id,
                if bytes == 0 { Control::Fin } else { Control::None },
                &buffer[..bytes],
            );
        }
        Ok(())
    }

    /// Writes the data that has arrived, and acknowledges it unless the program has closed its socket.
    fn write(&mut self, id: EndId) -> io::Result<()> {
        let Some(End {
            socket: Some(socket),
            arrived,
            received,
            has_ended,
            ..
        }) = self.ends.get_mut(&id)
        else {
            return Ok(());
        };
        let data = std::mem::take(arrived);
        socket.flush()?;
        socket.write(&data)?;
        if *has_ended && let Some(error) = socket.stream.take_error()? {
            return Err(error);
        }
        if !data.is_empty() {
            *received = received.wrapping_add(data.len() as u32);
            self.send(id, Control::None, &[]);
        }
        Ok(())
    }

    /// Forgets an end whose socket has failed, or is closed in both directions.
    fn finish(&mut self, id: EndId, result: io::Result<()>) {
        if result.is_err() {
            self.send(id, Control::Reset, &[]);
            self.reset(id);
        } else if self.socket(id).is_some_and(|socket| socket.is_shut_down) && self.ends[&id].has_ended {
            self.ends.remove(&id);
        }
    }

    fn reset(&mut self, id: EndId) {
        if let Some(End {
            socket: Some(socket), ..
        }) = self.ends.remove(&id)
        {
            socket.reset();
        }
    }

    /// Sends a segment in the name of a program.
    fn send(&mut self, id: EndId, control: Control, payload: &[u8]) {
        let Some(end) = self.ends.get_mut(&id) else { return };
        let link = if is_dialer(id) {
            end.route.link
        } else {
            end.route.link.opposite()
        };
        let segment = Segment {
            source: SocketAddrV4::new(self.routes.block.own(link.from), id),
            destination: SocketAddrV4::new(self.routes.block.own(link.to), id ^ 1),
            control,
            sequence: end.sent,
            acknowledgment: (control != Control::Syn || !is_dialer(id)).then_some(end.received),
            window: u16::MAX,
            payload,
        };
        end.sent = end
            .sent
            .wrapping_add(payload.len() as u32 + u32::from(control != Control::None));
        self.enter(link, segment.to_packet());
    }
}

fn is_dialer(id: EndId) -> bool {
    id.is_multiple_of(2)
}

fn register(id: EndId, socket: &mut ProgramSocket, registry: &Registry) -> io::Result<()> {
    registry.register(
        &mut socket.stream,
        Token(TOKENS + usize::from(id)),
        Interest::READABLE | Interest::WRITABLE,
    )
}

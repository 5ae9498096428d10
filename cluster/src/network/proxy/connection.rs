//! A proxied connection between two programs, each of which has a socket to the harness. The *dialer* is the
//! program that connected, and the *dialled* side is the program that the harness then connected to.

use super::super::EndpointId;
use super::super::queue::Link;
use super::entrances::Route;
use super::flow::Flow;
use super::routes::Routes;
use crate::limit::Limit;
use mio::net::TcpStream;
use nix::sys::socket::{setsockopt, sockopt};
use socket2::{Domain, Protocol, SockRef, Socket, Type};
use std::collections::VecDeque;
use std::io::{self, ErrorKind, Write};
use std::net::SocketAddrV4;
use std::time::Duration;

/// Index of the dialer's side in the arrays of a [`Connection`].
pub const DIALER: usize = 0;
/// Index of the dialled side.
pub const DIALLED: usize = 1;

/// Progress of the handshake.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Stage {
    /// The SYN is in flight to the dialled endpoint.
    SynSent,
    /// The harness is connecting to the dialled program.
    Dialling,
    /// The dialled program has accepted, and the SYN-ACK is in flight to the dialer.
    Accepted,
    /// Data can go both ways.
    Open,
}

/// A connection. Arrays are indexed by side, [`DIALER`] or [`DIALLED`].
#[derive(Debug)]
pub struct Connection {
    pub route: Route,
    pub endpoints: [EndpointId; 2],
    pub ports: [u16; 2],
    pub stage: Stage,
    /// Whether a part of the handshake was dropped.
    pub lost_handshake: bool,
    /// Data from each side to the other.
    pub flows: [Flow; 2],
    /// Socket to the program of each side, while it is open.
    pub sockets: [Option<ProgramSocket>; 2],
}

impl Connection {
    /// The link on which a side sends.
    pub fn link(&self, side: usize) -> Link {
        Link::new(self.endpoints[side], self.endpoints[1 - side])
    }

    /// The ports of a side and of its peer.
    pub fn ports_of(&self, side: usize) -> (u16, u16) {
        (self.ports[side], self.ports[1 - side])
    }

    /// Whether both directions have ended, or both programs are gone.
    pub fn is_over(&self) -> bool {
        if self.sockets.iter().all(Option::is_none) {
            return true;
        }
        let mut sockets = self.sockets.iter().flatten();
        sockets.all(|socket| socket.is_shut_down)
            && self.flows.iter().all(|flow| flow.has_ended && flow.is_idle())
    }
}

/// A non-blocking socket to a program, with a buffer for data that the kernel has not accepted yet.
#[derive(Debug)]
pub struct ProgramSocket {
    pub stream: TcpStream,
    /// Whether there may be data to read.
    pub is_readable: bool,
    is_writable: bool,
    /// Data that does not fit into the kernel's buffer.
    unwritten: VecDeque<u8>,
    /// Whether no more data will come for the program.
    has_finished: bool,
    /// Whether the socket has been shut down for writing.
    pub is_shut_down: bool,
}

impl ProgramSocket {
    pub fn new(stream: TcpStream) -> ProgramSocket {
        ProgramSocket {
            stream,
            is_readable: true,
            is_writable: true,
            unwritten: VecDeque::new(),
            has_finished: false,
            is_shut_down: false,
        }
    }

    /// Writes data to the program and buffers the remainder. Returns the number of bytes that the kernel
    /// accepted.
    pub fn write(&mut self, mut bytes: &[u8]) -> io::Result<usize> {
        let mut taken = 0;
        if self.unwritten.is_empty() {
            while self.is_writable && taken < bytes.len() {
                taken += write(&mut self.stream, &mut self.is_writable, &bytes[taken..])?;
            }
            bytes = &bytes[taken..];
        }
        self.unwritten.extend(bytes);
        Ok(taken)
    }

    /// Marks the end of the data. The socket is shut down for writing once the buffer is empty.
    pub fn finish(&mut self) {
        self.has_finished = true;
        self.shut_down_if_done();
    }

    /// Writes buffered data after the socket has become writable again. Returns the number of bytes that the
    /// kernel accepted.
    pub fn flush(&mut self) -> io::Result<usize> {
        self.is_writable = true;
        let mut taken = 0;
        while self.is_writable && !self.unwritten.is_empty() {
            let (front, _) = self.unwritten.as_slices();
            let bytes = write(&mut self.stream, &mut self.is_writable, front)?;
            self.unwritten.drain(..bytes);
            taken += bytes;
        }
        self.shut_down_if_done();
        Ok(taken)
    }

    fn shut_down_if_done(&mut self) {
        if self.has_finished && !self.is_shut_down && self.unwritten.is_empty() {
            // Fails when the program has closed the connection already.
            let _ = self.stream.shutdown(std::net::Shutdown::Write);
            self.is_shut_down = true;
        }
    }

    /// Closes the socket so that the program sees a reset.
    pub fn reset(self) {
        // If this fails, the program sees a normal close instead of a reset.
        let _ = SockRef::from(&self.stream).set_linger(Some(Duration::ZERO));
    }
}

fn write(stream: &mut TcpStream, is_writable: &mut bool, bytes: &[u8]) -> io::Result<usize> {
    loop {
        match stream.write(bytes) {
            Ok(taken) => return Ok(taken),
            Err(why) if why.kind() == ErrorKind::WouldBlock => {
                *is_writable = false;
                return Ok(0);
            }
            Err(why) if why.kind() == ErrorKind::Interrupted => {}
            Err(why) => return Err(why),
        }
    }
}

/// Starts connecting to the target of a route, from the real port of the dialer if that is free.
///
/// # Errors
/// When the kernel refuses the connection immediately.
pub fn dial(routes: &Routes, route: Route, dialer_port: u16) -> io::Result<TcpStream> {
    dial_from(routes, route, dialer_port).or_else(|why| {
        let is_taken = matches!(why.kind(), ErrorKind::AddrInUse | ErrorKind::AddrNotAvailable);
        if is_taken && routes.is_listed(dialer_port) {
            routes.note_limit(route.link.from, Limit::SourcePort);
        }
        dial_from(routes, route, 0)
    })
}

fn dial_from(routes: &Routes, route: Route, port: u16) -> io::Result<TcpStream> {
    let socket = Socket::new(Domain::IPV4, Type::STREAM.nonblocking(), Some(Protocol::TCP))?;
    // Defer the choice of the local port until the destination is known, which makes more ports available.
    setsockopt(&socket, sockopt::IpBindAddressNoPort, &true)?;
    // An entrance may need the same port later.
    socket.set_reuse_address(true)?;
    socket.bind(&SocketAddrV4::new(routes.source(route.link, route.target), port).into())?;
    socket.set_tcp_nodelay(true)?;
    match socket.connect(&route.target.into()) {
        Err(why) if why.raw_os_error() != Some(nix::libc::EINPROGRESS) => Err(why),
        _ => Ok(TcpStream::from_std(socket.into())),
    }
}

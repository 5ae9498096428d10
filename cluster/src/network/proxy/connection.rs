//! A connection between two programs. Each of them has a socket to the harness, not to the other:
//! the program that connected (the dialer), and the one that the harness then connected to (the
//! dialled).

use super::super::HostId;
use super::super::queue::Link;
use super::flow::Flow;
use super::loopback::Block;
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
    /// The SYN is under way to the dialled host.
    SynSent,
    /// The harness is connecting to the dialled program.
    Dialling,
    /// The dialled program has accepted, and the answer is under way to the dialer.
    Accepted,
    /// Data can go both ways.
    Open,
}

/// A connection. Arrays are indexed by side, [`DIALER`] or [`DIALLED`].
#[derive(Debug)]
pub struct Connection {
    pub hosts: [HostId; 2],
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
        Link::new(self.hosts[side], self.hosts[1 - side])
    }

    /// The port of a side, and that of the other.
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

/// A non-blocking socket to a program, with a buffer for data that the kernel does not take yet.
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
    /// Whether the program has been notified of that.
    is_shut_down: bool,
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

    /// Writes data to the program, and buffers what the kernel does not take. Returns the number of
    /// bytes that it took.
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

    /// Notes that no more data will come for the program.
    pub fn finish(&mut self) {
        self.has_finished = true;
        self.shut_down_if_done();
    }

    /// Writes buffered data, now that the socket is writable again. Returns the number of bytes
    /// that the kernel took.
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
        // If this fails, the program sees an ordinary end, as for every closed socket.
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

/// Starts to connect to the host `dialled` on behalf of the host `dialer`: from the address at
/// which `dialled` would reach it.
///
/// # Errors
/// When the kernel refuses the connection at once.
pub fn dial(block: &Block, dialer: HostId, dialled: HostId, port: u16) -> io::Result<TcpStream> {
    let socket = Socket::new(Domain::IPV4, Type::STREAM.nonblocking(), Some(Protocol::TCP))?;
    // The kernel then selects the local port when it knows the destination, and so has more to
    // choose from.
    setsockopt(&socket, sockopt::IpBindAddressNoPort, &true)?;
    socket.bind(&SocketAddrV4::new(block.seen(dialled, dialer), 0).into())?;
    socket.set_tcp_nodelay(true)?;
    let to = SocketAddrV4::new(block.own(dialled), port);
    match socket.connect(&to.into()) {
        Err(why) if why.raw_os_error() != Some(nix::libc::EINPROGRESS) => Err(why),
        _ => Ok(TcpStream::from_std(socket.into())),
    }
}

//! The sockets at which the proxies take connections and datagrams. Each *entrance* belongs to one directed link, and leads
//! to one socket of a program.

use super::super::headers::Protocol;
use super::super::queue::Link;
use mio::unix::SourceFd;
use mio::{Interest, Registry, Token};
use nix::sys::socket::{setsockopt, sockopt};
use socket2::{Domain, Socket, Type};
use std::io;
use std::net::SocketAddrV4;
use std::os::fd::AsRawFd;
use std::sync::Arc;

/// The first token of an entrance.
pub const TOKENS: usize = usize::MAX / 4;

/// The most entrances for ports that the descriptor does not list. Beyond that, the least recently used one is closed.
pub const TEMPORARY_MAX: usize = 512;

const BACKLOG: i32 = 1024;
/// The kernel lowers this to its limit.
const RECEIVE_BUFFER_BYTES: usize = 4 << 20;

/// The way from a program to a socket of another program. All addresses are real.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Route {
    pub protocol: Protocol,
    pub link: Link,
    pub entrance: SocketAddrV4,
    pub target: SocketAddrV4,
}

#[derive(Debug, Clone)]
pub struct Entrance {
    pub route: Route,
    pub socket: Arc<Socket>,
    pub token: Token,
    pub is_temporary: bool,
}

#[derive(Debug)]
pub struct Entrances {
    registry: Registry,
    /// The most recently used entrance comes last.
    open: Vec<Entrance>,
    next_token: usize,
}

impl Entrances {
    pub fn new(registry: Registry) -> Entrances {
        Entrances {
            registry,
            open: Vec::new(),
            next_token: TOKENS,
        }
    }

    pub fn find(&mut self, is_wanted: impl Fn(&Entrance) -> bool) -> Option<&mut Entrance> {
        let position = self.open.iter().rposition(is_wanted)?;
        self.open[position..].rotate_left(1);
        self.open.last_mut()
    }

    pub fn at(&mut self, protocol: Protocol, address: SocketAddrV4) -> Option<&mut Entrance> {
        self.find(|it| (it.route.entrance, it.route.protocol) == (address, protocol))
    }

    /// With the port 0, the kernel chooses the port of the entrance.
    pub fn open(&mut self, mut route: Route, is_temporary: bool) -> io::Result<Entrance> {
        let socket = bind(route.protocol, route.entrance)?;
        match route.protocol {
            Protocol::Tcp => socket.listen(BACKLOG)?,
            Protocol::Udp => {
                socket.set_recv_buffer_size(RECEIVE_BUFFER_BYTES)?;
                setsockopt(&socket, sockopt::Ipv4RecvErr, &true)?;
            }
        }
        route.entrance = local_address(&socket)?;
        self.next_token += 1;
        let token = Token(self.next_token);
        self.registry
            .register(&mut SourceFd(&socket.as_raw_fd()), token, Interest::READABLE)?;
        let mut temporary = (0..self.open.len()).filter(|position| self.open[*position].is_temporary);
        if let (Some(oldest), TEMPORARY_MAX..) = (temporary.next(), temporary.count()) {
            self.open.remove(oldest);
        }
        let entrance = Entrance {
            route,
            socket: Arc::new(socket),
            token,
            is_temporary,
        };
        self.open.push(entrance.clone());
        Ok(entrance)
    }

    /// The kernel then refuses connections, including those in the backlog.
    pub fn close(&mut self, is_closed: impl Fn(&Route) -> bool) {
        self.open.retain(|entrance| !is_closed(&entrance.route));
    }
}

/// For TCP, this fails only if a socket listens at the address, and does not keep a program from binding it.
pub fn bind(protocol: Protocol, address: SocketAddrV4) -> io::Result<Socket> {
    let kind = if protocol == Protocol::Tcp {
        Type::STREAM
    } else {
        Type::DGRAM
    };
    let socket = Socket::new(Domain::IPV4, kind.nonblocking(), None)?;
    socket.set_reuse_address(protocol == Protocol::Tcp)?;
    socket.bind(&address.into())?;
    Ok(socket)
}

pub fn local_address(socket: &Socket) -> io::Result<SocketAddrV4> {
    Ok(socket
        .local_addr()?
        .as_socket_ipv4()
        .expect("the socket is for IPv4"))
}

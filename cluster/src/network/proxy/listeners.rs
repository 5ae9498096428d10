//! The listening sockets of the proxies: one per directed link and port.
//!
//! A listener is open while its node has a process. A closed listener stays bound to its address, and the
//! kernel refuses connections to it, as it would without a proxy.

use super::super::EndpointId;
use super::loopback::Block;
use crate::error::{Error, failure};
use mio::net::TcpListener;
use socket2::{Domain, Protocol, Socket, Type};
use std::io;
use std::net::{Ipv4Addr, SocketAddrV4};

/// The listen backlog of each socket.
const BACKLOG: i32 = 1024;

/// The socket of a link and port.
#[derive(Debug)]
pub struct ProxyListener {
    /// The endpoint that connects to this listener.
    pub viewer: EndpointId,
    /// The destination endpoint of the connections.
    pub endpoint: EndpointId,
    /// The port of both the listener and the destination.
    pub port: u16,
    address: Ipv4Addr,
    state: State,
}

#[derive(Debug)]
enum State {
    /// Bound, but not listening.
    Closed(Socket),
    Open(TcpListener),
    /// Not bound, because binding the address again failed.
    Unbound,
}

/// Binds a listener for each port and each link that leads to a node. The listeners start closed.
///
/// # Errors
/// When another program listens on one of the ports on all addresses.
pub fn bind_all(block: &Block, names: &[String], ports: &[u16]) -> Result<Vec<ProxyListener>, Error> {
    let mut listeners = Vec::new();
    for viewer in 0..names.len() {
        for endpoint in (0..names.len() - 1).filter(|endpoint| *endpoint != viewer) {
            for &port in ports {
                let address = block.seen(viewer, endpoint);
                let socket = bind(address, port).map_err(|source| {
                    failure!(
                        "cannot listen on {address}:{port}, for {}: {source}; is a program using this port \
                         on all addresses (0.0.0.0)?",
                        names[endpoint]
                    )
                })?;
                listeners.push(ProxyListener {
                    viewer,
                    endpoint,
                    port,
                    address,
                    state: State::Closed(socket),
                });
            }
        }
    }
    Ok(listeners)
}

pub fn bind(address: Ipv4Addr, port: u16) -> io::Result<Socket> {
    let socket = Socket::new(Domain::IPV4, Type::STREAM.nonblocking(), Some(Protocol::TCP))?;
    // Connections from before the listener was closed may still be in TIME_WAIT.
    socket.set_reuse_address(true)?;
    socket.bind(&SocketAddrV4::new(address, port).into())?;
    Ok(socket)
}

impl ProxyListener {
    /// Starts to accept connections. Returns the socket to poll, or `None` if it was open already.
    pub fn open(&mut self) -> io::Result<Option<&mut TcpListener>> {
        let socket = match std::mem::replace(&mut self.state, State::Unbound) {
            State::Closed(socket) => socket,
            State::Unbound => bind(self.address, self.port)?,
            open @ State::Open(_) => {
                self.state = open;
                return Ok(None);
            }
        };
        socket.listen(BACKLOG)?;
        self.state = State::Open(TcpListener::from_std(socket.into()));
        Ok(self.socket())
    }

    /// Refuses connections from now on, including connections in the backlog.
    pub fn close(&mut self) -> io::Result<()> {
        if matches!(self.state, State::Open(_)) {
            // Closes the old socket first, which frees the address.
            self.state = State::Unbound;
            self.state = State::Closed(bind(self.address, self.port)?);
        }
        Ok(())
    }

    /// The socket that accepts connections, while the listener is open.
    pub fn socket(&mut self) -> Option<&mut TcpListener> {
        match &mut self.state {
            State::Open(listener) => Some(listener),
            _ => None,
        }
    }
}

//! The sockets on which proxies listen: one per directed link and port.
//!
//! A listener is open while the node behind it has a process. A closed one keeps its address, and
//! the kernel refuses connections to it, as it would without a proxy.

use super::super::HostId;
use super::loopback::Block;
use crate::error::{Error, failure};
use mio::net::TcpListener;
use socket2::{Domain, Protocol, Socket, Type};
use std::io;
use std::net::{Ipv4Addr, SocketAddrV4};

/// Largest number of connections that wait to be accepted by one listener.
const BACKLOG: i32 = 1024;

/// The socket of a link and port.
#[derive(Debug)]
pub struct ProxyListener {
    /// Host that connects here.
    pub viewer: HostId,
    /// Host that it means to reach.
    pub host: HostId,
    /// Port of both the listener and that host.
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

/// Binds the listeners of all nodes for all other hosts, closed.
///
/// # Errors
/// When a program listens on one of the ports on all addresses.
pub fn bind_all(block: &Block, names: &[String], ports: &[u16]) -> Result<Vec<ProxyListener>, Error> {
    let mut listeners = Vec::new();
    for viewer in 0..names.len() {
        for host in (0..names.len() - 1).filter(|host| *host != viewer) {
            for &port in ports {
                let address = block.seen(viewer, host);
                let socket = bind(address, port).map_err(|source| {
                    failure!(
                        "cannot listen on {address}:{port}, for {}: {source}; is a program using this port on all \
                         addresses (0.0.0.0)?",
                        names[host]
                    )
                })?;
                listeners.push(ProxyListener {
                    viewer,
                    host,
                    port,
                    address,
                    state: State::Closed(socket),
                });
            }
        }
    }
    Ok(listeners)
}

fn bind(address: Ipv4Addr, port: u16) -> io::Result<Socket> {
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

    /// Refuses connections from now on, including those that were not accepted yet.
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

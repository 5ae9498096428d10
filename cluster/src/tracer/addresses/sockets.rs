//! What a program has asked of each socket. A real address alone does not show that, for example for 0.0.0.0.

use super::super::descriptors::in_proc;
use super::socket_address::SocketAddress;
use crate::kernel::trace::{self, Tracee};
use nix::errno::Errno;
use nix::sys::stat::stat;
use std::net::SocketAddrV4;

/// A socket is forgotten when a later one needs its slot. Its names then follow from its real addresses.
const SLOTS: usize = 4093;
const BINDINGS_MAX: usize = 256;

pub struct Sockets {
    /// By inode. The first entry of a slot is the last socket that a program has bound itself.
    slots: Vec<[Socket; 2]>,
    /// The latest sockets with a port that the program knows. Some are closed.
    bindings: Vec<Binding>,
}

#[derive(Clone, Copy, Default)]
pub struct Socket {
    inode: u64,
    pub is_stream: bool,
    pub is_ipv6: bool,
    pub is_raw: bool,
    /// False if that is not known.
    pub is_bound: bool,
    /// The address from the program's `bind`.
    pub local: Option<SocketAddress>,
    pub peer: Option<SocketAddrV4>,
    /// Whether the socket is receiving a list of interfaces or of their addresses.
    pub lists_interfaces: bool,
}

struct Binding {
    thread: Tracee,
    descriptor: u64,
    socket: Socket,
    address: SocketAddrV4,
}

impl Sockets {
    /// The only function that allocates.
    pub fn new() -> Sockets {
        Sockets {
            slots: Vec::with_capacity(SLOTS),
            bindings: Vec::with_capacity(BINDINGS_MAX),
        }
    }

    pub fn get(&self, thread: Tracee, descriptor: u64) -> Result<Socket, Errno> {
        let inode = inode(thread, descriptor)?;
        if let Some(known) = self
            .slots
            .get(inode as usize % SLOTS)
            .and_then(|slot| slot.iter().find(|it| it.inode == inode))
        {
            return Ok(*known);
        }
        let name =
            in_proc(thread, "fd", descriptor as i32, trace::socket_protocol).map_err(|_| Errno::ENOTSOCK)?;
        // Go listens with Multipath TCP.
        let name = name.strip_prefix(b"MP").unwrap_or(&name);
        Ok(Socket {
            inode,
            is_stream: name.starts_with(b"TCP"),
            is_raw: name.starts_with(b"RAW") || name.starts_with(b"PING"),
            is_ipv6: name[3..].starts_with(b"v6"),
            ..Socket::default()
        })
    }

    pub fn put(&mut self, socket: Socket) {
        self.slots.resize(SLOTS, Default::default());
        self.slots[socket.inode as usize % SLOTS][usize::from(socket.local.is_none())] = socket;
    }

    pub fn disconnect(&mut self, thread: Tracee, descriptor: u64) -> Result<(), Errno> {
        let mut socket = self.get(thread, descriptor)?;
        if socket.peer.take().is_some() {
            // The kernel releases a port that it has chosen.
            socket.is_bound = socket.local.is_some();
            self.put(socket);
        }
        Ok(())
    }

    /// Call this when a thread has exited, because another program may get its ID.
    pub fn forget(&mut self, thread: Tracee) {
        self.bindings.retain(|it| it.thread != thread);
    }

    pub fn note_port(&mut self, thread: Tracee, descriptor: u64, socket: Socket, address: SocketAddrV4) {
        if self.bindings.len() == BINDINGS_MAX {
            self.bindings.retain(Binding::is_open);
            self.bindings.truncate(BINDINGS_MAX / 2);
        }
        self.bindings.push(Binding {
            thread,
            descriptor,
            socket,
            address,
        });
    }

    /// The addresses of the other open sockets with this protocol and port.
    pub fn rivals(&self, socket: Socket, port: u16) -> impl Iterator<Item = SocketAddrV4> {
        let is_rival = move |it: &&Binding| {
            it.address.port() == port
                && it.socket.is_stream == socket.is_stream
                && it.socket.inode != socket.inode
        };
        self.bindings
            .iter()
            .filter(is_rival)
            .filter(|it| it.is_open())
            .map(|it| it.address)
    }
}

impl Binding {
    fn is_open(&self) -> bool {
        inode(self.thread, self.descriptor) == Ok(self.socket.inode)
    }
}

fn inode(thread: Tracee, descriptor: u64) -> Result<u64, Errno> {
    match in_proc(thread, "fd", descriptor as i32, stat) {
        Err(Errno::ENOENT) => Err(Errno::EBADF),
        file => Ok(file?.st_ino),
    }
}

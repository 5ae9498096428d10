//! Replaces the real addresses in the results of calls.

use super::channel::Purpose;
use super::interfaces::{self, Received};
use super::socket_address::SocketAddress;
use super::{Addresses, ENTRIES_MAX, ENTRY_BYTES};
use crate::kernel::trace::{Registers, Tracee};
use crate::syscalls::sys;
use nix::errno::Errno;
use nix::libc;
use std::net::{Ipv4Addr, SocketAddrV4};

/// The pointers at which a call with this result returns addresses.
pub fn pointers(thread: Tracee, registers: &Registers, result: u64) -> impl Iterator<Item = u64> {
    let arguments = registers.arguments();
    let (direct, headers) = match registers.call as u32 {
        sys::accept | sys::accept4 | sys::getsockname | sys::getpeername => (arguments[1], 0),
        sys::recvfrom => (arguments[4], 0),
        sys::recvmsg => (0, 1),
        sys::recvmmsg => (0, result.min(arguments[2]).min(ENTRIES_MAX)),
        _ => (0, 0),
    };
    let named = (0..headers)
        .filter_map(move |index| thread.read(arguments[1].wrapping_add(index * ENTRY_BYTES)).ok());
    named.chain([direct]).filter(|pointer| *pointer != 0)
}

impl Addresses {
    /// Returns the result that the program is to get.
    pub fn translate_results(&mut self, thread: Tracee, original: &Registers, result: i64) -> i64 {
        let Ok(mut result) = u64::try_from(result) else {
            return result;
        };
        self.check_destinations(thread, original, result);
        for pointer in pointers(thread, original, result) {
            match SocketAddress::read(thread, pointer) {
                // Fails if the thread was killed, or the socket closed meanwhile.
                Ok(Some(real)) => drop(self.show_address(thread, original, result, real, pointer)),
                Ok(None) if thread.read_bytes(pointer) == Ok((libc::AF_NETLINK as u16).to_ne_bytes()) => {
                    result = self.show_interfaces(thread, original, result).unwrap_or(result);
                }
                _ => {}
            }
        }
        result as i64
    }

    fn show_address(
        &mut self,
        thread: Tracee,
        original: &Registers,
        result: u64,
        address: SocketAddress,
        pointer: u64,
    ) -> Result<(), Errno> {
        let descriptor = original.arguments()[0];
        let call = original.call as u32;
        if call == sys::getsockname && address.is_hidden() {
            let asked = self.sockets.get(thread, descriptor)?.local;
            return asked.map_or(Ok(()), |it| it.or_port_of(address).write_start(thread, pointer));
        }
        let Some(real) = address.to_ipv4().filter(|it| it.ip().is_loopback()) else {
            return Ok(());
        };
        let mut shown = self
            .router
            .try_shown(real)
            .map_or_else(|| self.ask(Purpose::Show, real), Ok)?;
        match call {
            sys::getsockname => shown = self.own_name(thread, descriptor, shown)?,
            sys::getpeername => shown = self.sockets.get(thread, descriptor)?.peer.unwrap_or(shown),
            sys::accept | sys::accept4 if shown.ip().is_loopback() && !self.router.ip().is_loopback() => {
                let mut accepted = self.sockets.get(thread, result)?;
                accepted.peer = Some(shown);
                self.sockets.put(accepted);
            }
            _ => {}
        }
        address.with(shown).write_start(thread, pointer)
    }

    /// `usual` follows from the real address.
    fn own_name(
        &mut self,
        thread: Tracee,
        descriptor: u64,
        usual: SocketAddrV4,
    ) -> Result<SocketAddrV4, Errno> {
        let mut socket = self.sockets.get(thread, descriptor)?;
        let asked = socket.local.and_then(SocketAddress::to_ipv4);
        let ip = match (asked, socket.peer) {
            (Some(asked), _) if !asked.ip().is_unspecified() => *asked.ip(),
            (_, Some(peer)) if peer.ip().is_loopback() => Ipv4Addr::LOCALHOST,
            (_, Some(_)) => self.router.interface_ip(),
            _ if socket.is_bound => Ipv4Addr::UNSPECIFIED,
            _ => *usual.ip(),
        };
        if let Some(mut asked) = asked.filter(|it| it.port() == 0) {
            asked.set_port(usual.port());
            socket.local = socket.local.map(|it| it.with(asked));
            self.sockets.put(socket);
            self.sockets.note_port(thread, descriptor, socket, asked);
        }
        Ok(SocketAddrV4::new(ip, usual.port()))
    }

    fn show_interfaces(&mut self, thread: Tracee, original: &Registers, length: u64) -> Option<u64> {
        let [descriptor, second, third, fourth, ..] = original.arguments();
        let (pointer, capacity, flags) = match original.call as u32 {
            sys::recvfrom => (second, third, fourth),
            sys::recvmsg => {
                let vector = thread.read(second + 16).ok()?;
                (thread.read(vector).ok()?, thread.read(vector + 8).ok()?, third)
            }
            _ => return None,
        };
        let mut socket = self.sockets.get(thread, descriptor).ok()?;
        let received = Received {
            pointer,
            length,
            capacity,
        };
        if length == 0 {
            return None;
        }
        if interfaces::is_about_one_interface(thread, &received) {
            self.note_limit(crate::limit::Limit::OneInterface);
        }
        let length = interfaces::replace_list(
            thread,
            &received,
            &mut socket.lists_interfaces,
            self.router.interface_ip(),
        );
        if flags as i32 & libc::MSG_PEEK == 0 {
            self.sockets.put(socket);
        }
        length
    }
}

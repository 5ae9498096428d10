//! The socket options that involve the real interfaces or addresses.
//!
//! Many libraries set these options on sockets that are never used. So an option is no [`Limit`] by itself. The limit is
//! noted when a call returns something that the program would not get with namespaces.

use super::{Addresses, ENTRIES_MAX, ENTRY_BYTES};
use crate::kernel::trace::{Registers, Tracee};
use crate::limit::Limit;
use crate::syscalls::sys;
use crate::tracer::emulation::Handled;
use nix::errno::Errno;
use nix::libc;

/// The offset of `msg_control` in a `struct msghdr`. `msg_controllen` follows.
const CONTROL_OFFSET: u64 = 32;
/// The size of a `struct cmsghdr`: its length, its level and its type.
const CONTROL_HEADER_BYTES: u64 = 16;
const CONTROL_MESSAGES_MAX: usize = 32;

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    /// Joins a multicast group, or chooses the interface for one. The router notes a datagram to a group.
    Group,
    /// Asks for the destination of each datagram, in a control message of this type.
    Destination(i32),
    Device,
}

/// The levels and names of the options.
pub const WATCHED: [(i32, i32, Kind); 8] = [
    (libc::SOL_IP, libc::IP_ADD_MEMBERSHIP, Kind::Group),
    (libc::SOL_IP, libc::IP_MULTICAST_IF, Kind::Group),
    (libc::SOL_IP, libc::MCAST_JOIN_GROUP, Kind::Group),
    (
        libc::SOL_IP,
        libc::IP_PKTINFO,
        Kind::Destination(libc::IP_PKTINFO),
    ),
    (
        libc::SOL_IP,
        libc::IP_RECVORIGDSTADDR,
        Kind::Destination(libc::IP_ORIGDSTADDR),
    ),
    (
        libc::SOL_IPV6,
        libc::IPV6_RECVPKTINFO,
        Kind::Destination(libc::IPV6_PKTINFO),
    ),
    (
        libc::SOL_IPV6,
        libc::IPV6_RECVORIGDSTADDR,
        Kind::Destination(libc::IPV6_ORIGDSTADDR),
    ),
    (libc::SOL_SOCKET, libc::SO_BINDTODEVICE, Kind::Device),
];

/// The options that any socket of the node has had.
#[derive(Default)]
pub struct Used {
    pub asks_destinations: bool,
    has_device: bool,
}

fn kind(registers: &Registers) -> Option<Kind> {
    let [_, level, name, ..] = registers.arguments();
    let mut options = WATCHED.iter();
    options
        .find(|it| (it.0, it.1) == (level as i32, name as i32))
        .map(|it| it.2)
}

impl Addresses {
    /// Begins a `setsockopt`, like [`Addresses::begin_call`].
    pub(super) fn begin_option(
        &mut self,
        thread: Tracee,
        registers: Registers,
    ) -> Result<Option<Handled>, Errno> {
        let [.., value, length, _] = registers.arguments();
        match kind(&registers) {
            Some(Kind::Group) => return Ok(Some(Handled::UntilEnd)),
            // Java turns one of these off for every socket.
            Some(Kind::Destination(_)) => {
                self.used_options.asks_destinations |= thread.read_bytes(value) != Ok([0])
            }
            // All real traffic passes the loopback interface, so the kernel must not tie the socket to anything.
            Some(Kind::Device) => {
                let has_name = |name: &[u8]| {
                    let byte = |index: u64| {
                        if index < u64::from(length as u32) {
                            thread.read_bytes(value.wrapping_add(index))
                        } else {
                            Ok([0])
                        }
                    };
                    (0..)
                        .zip(name)
                        .all(|(index, expected)| byte(index) == Ok([*expected]))
                };
                if !has_name(b"\0") {
                    let exists = has_name(b"lo\0") || has_name(b"eth0\0");
                    self.used_options.has_device |= exists;
                    let result = if exists { 0 } else { -(Errno::ENODEV as i64) };
                    return thread
                        .skip_call(registers, result)
                        .map(|()| Some(Handled::Completely));
                }
            }
            None => {}
        }
        Ok(None)
    }

    /// Notes the errors that an option has caused only because the interfaces are not real.
    pub(super) fn end_option(&self, original: &Registers, result: i64) {
        let has_failed_with = |error: Errno| result == -(error as i64);
        match original.call as u32 {
            sys::setsockopt if has_failed_with(Errno::ENODEV) || has_failed_with(Errno::EADDRNOTAVAIL) => {
                self.note_limit(Limit::Group);
            }
            // Sockets on different interfaces could have shared the port.
            sys::bind if self.used_options.has_device && has_failed_with(Errno::EADDRINUSE) => {
                self.note_limit(Limit::InterfaceOption);
            }
            _ => {}
        }
    }

    /// Notes a limit if a call with this result has returned the real destination of a datagram.
    pub(super) fn check_destinations(&self, thread: Tracee, original: &Registers, result: u64) {
        let headers = match original.call as u32 {
            _ if !self.used_options.asks_destinations => 0,
            sys::recvmsg => 1,
            sys::recvmmsg => result.min(ENTRIES_MAX),
            _ => 0,
        };
        let header = |index: u64| original.arguments()[1].wrapping_add(index * ENTRY_BYTES);
        if (0..headers).any(|index| has_destination(thread, header(index)) == Ok(true)) {
            self.note_limit(Limit::InterfaceOption);
        }
    }
}

/// Whether the kernel has added a destination to the `struct msghdr` at `header`.
fn has_destination(thread: Tracee, header: u64) -> Result<bool, Errno> {
    let control = thread.read(header.wrapping_add(CONTROL_OFFSET))?;
    let length = thread.read(header.wrapping_add(CONTROL_OFFSET + 8))?;
    let mut offset = 0;
    for _ in 0..CONTROL_MESSAGES_MAX {
        if length.saturating_sub(offset) < CONTROL_HEADER_BYTES {
            break;
        }
        let message = control.wrapping_add(offset);
        let level = i32::from_ne_bytes(thread.read_bytes(message.wrapping_add(8))?);
        let kind = Kind::Destination(i32::from_ne_bytes(thread.read_bytes(message.wrapping_add(12))?));
        if WATCHED.iter().any(|it| (it.0, it.2) == (level, kind)) {
            return Ok(true);
        }
        offset = offset.saturating_add(thread.read(message)?.saturating_add(7) & !7);
    }
    Ok(false)
}

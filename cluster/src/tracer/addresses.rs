//! Translates the IP addresses in system calls, for the proxy network. A [`Router`] in the harness chooses the real addresses.
//!
//! An address of the program may be constant or shared, so the kernel gets a copy below the stack pointer. Addresses in
//! results are changed in place. As on the switch, IPv6 sockets reach only IPv4 addresses.

mod channel;
mod socket_address;

pub use channel::serve;

use super::descriptors::in_proc;
use super::emulation::Handled;
use super::table::{insert, table, take};
use crate::kernel::trace::{self, Registers, Tracee};
use crate::network::Router;
use crate::syscalls::sys;
use channel::Purpose;
use nix::errno::Errno;
use nix::libc;
use nix::sys::stat::stat;
use socket_address::SocketAddress;
use std::net::{Ipv4Addr, SocketAddrV4};
use std::os::unix::net::UnixStream;

/// `struct msghdr` begins with the pointer to its address. `struct mmsghdr` adds the number of transferred bytes.
const HEADER_BYTES: usize = 56;
const ENTRY_BYTES: u64 = 64;
const ENTRIES_MAX: u64 = 1024;

/// Room for an entry, and then for an address.
const SCRATCH_BYTES: usize = ENTRY_BYTES as usize + 32;

pub struct Addresses {
    router: Router,
    /// From [`serve`].
    pub harness: Option<UnixStream>,
    binds: Vec<(Tracee, Stage)>,
    /// The inodes of the latest sockets that have sent a datagram, and so have an address.
    bound: [u64; 64],
}

/// The calls that bind a socket. The thread repeats its own call between them.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Stage {
    /// Without a network namespace, TIME_WAIT cannot be turned off, and would keep a node from restarting.
    SetReuse,
    Bind,
    /// A socket for IPv6 only gets an address that no program knows.
    Hide,
    /// Before the first datagram of the socket with this inode. The kernel would bind it to 0.0.0.0, where a late reply of
    /// another cluster could reach it.
    BindSender(u64),
}

impl Addresses {
    /// The only function that allocates.
    pub fn new(router: Router) -> Addresses {
        Addresses {
            router,
            harness: None,
            binds: table(),
            bound: [0; 64],
        }
    }

    pub fn forget(&mut self, thread: Tracee) {
        take(&mut self.binds, |(id, _)| *id == thread);
    }

    /// `None` if the call is unchanged. After an error, the call must not reach the kernel.
    pub fn begin_call(&mut self, thread: Tracee, mut registers: Registers) -> Result<Option<Handled>, Errno> {
        let (arguments, header) = (registers.arguments(), registers.scratch(SCRATCH_BYTES));
        let copy = header + ENTRY_BYTES;
        if matches!(
            registers.call as u32,
            sys::bind | sys::connect | sys::sendto | sys::sendmsg | sys::sendmmsg
        ) {
            // Unlike `write_bytes`, this lets the stack grow.
            thread.write(header, 0)?;
        }
        match registers.call as u32 {
            // The tracer cannot see the addresses in a ring.
            sys::io_uring_setup => return Err(Errno::ENOSYS),
            call @ (sys::bind | sys::connect | sys::sendto) => {
                let index = if call == sys::sendto { 4 } else { 1 };
                let Some(address) = SocketAddress::read(thread, arguments[index])? else {
                    return Ok(None);
                };
                let real = match call {
                    sys::bind => match self.stage(thread, arguments[0])? {
                        Stage::SetReuse => return set_reuse(thread, registers).map(Some),
                        Stage::Bind | Stage::BindSender(_) => self.route(Purpose::Bind, address)?,
                        Stage::Hide => SocketAddress::HIDDEN,
                    },
                    sys::connect if is_stream(thread, arguments[0])? => {
                        self.route(Purpose::Stream, address)?
                    }
                    _ => self.route(Purpose::Datagram, address)?,
                };
                if call == sys::sendto && real != address && self.bind_sender(thread, registers, address)? {
                    return Ok(Some(Handled::UntilEnd));
                }
                real.write(thread, copy)?;
                registers.set_argument(index, copy);
            }
            call @ (sys::sendmsg | sys::sendmmsg) => {
                let mut fields = thread.read_bytes::<HEADER_BYTES>(arguments[1])?;
                let name = &mut fields.as_chunks_mut().0[0];
                if let Some(address) = SocketAddress::read(thread, u64::from_ne_bytes(*name))? {
                    let real = self.route(Purpose::Datagram, address)?;
                    if real != address && self.bind_sender(thread, registers, address)? {
                        return Ok(Some(Handled::UntilEnd));
                    }
                    real.write(thread, copy)?;
                    *name = copy.to_ne_bytes();
                } else if call == sys::sendmsg {
                    return Ok(None);
                }
                thread.write_bytes(header, &fields)?;
                registers.set_argument(1, header);
                if call == sys::sendmmsg {
                    // The call may send fewer messages, and the program then sends the rest.
                    registers.set_argument(2, u64::from(arguments[2] as u32).min(1));
                }
            }
            _ => {
                return Ok(result_addresses(thread, &registers, 1)
                    .next()
                    .map(|_| Handled::UntilEnd));
            }
        }
        thread.set_registers(registers).map(|()| Some(Handled::UntilEnd))
    }

    /// Replaces a call with a `bind`, which fails if the socket has an address. Returns false if that is known.
    fn bind_sender(
        &mut self,
        thread: Tracee,
        registers: Registers,
        destination: SocketAddress,
    ) -> Result<bool, Errno> {
        let (socket, copy) = (registers.arguments()[0], registers.scratch(SCRATCH_BYTES));
        let inode = in_proc(thread, "fd", socket as i32, stat)
            .map_err(|_| Errno::EBADF)?
            .st_ino;
        if self.bound.contains(&inode) {
            return Ok(false);
        }
        self.route(
            Purpose::Bind,
            destination.with(SocketAddrV4::new(Ipv4Addr::UNSPECIFIED, 0)),
        )?
        .write(thread, copy)?;
        self.forget(thread);
        insert(&mut self.binds, (thread, Stage::BindSender(inode))).ok_or(Errno::ENOMEM)?;
        thread
            .set_registers(registers.with_call(sys::bind, &[socket, copy, socket_address::BYTES as u64]))
            .map(|()| true)
    }

    fn stage(&mut self, thread: Tracee, socket: u64) -> Result<Stage, Errno> {
        if let Some((_, stage)) = self.binds.iter().find(|(id, _)| *id == thread) {
            return Ok(*stage);
        }
        let first = if is_stream(thread, socket)? {
            Stage::SetReuse
        } else {
            Stage::Bind
        };
        insert(&mut self.binds, (thread, first))
            .map(|()| first)
            .ok_or(Errno::ENOMEM)
    }

    fn route(&self, purpose: Purpose, address: SocketAddress) -> Result<SocketAddress, Errno> {
        let (harness, shown) = (
            self.harness.as_ref().ok_or(Errno::ENETDOWN)?,
            address.to_ipv4().ok_or(Errno::EADDRNOTAVAIL)?,
        );
        Ok(address.with(channel::ask(harness, purpose, shown)?))
    }

    /// Restores the registers after a call that [`Addresses::begin_call`] has taken.
    pub fn end_call(
        &mut self,
        thread: Tracee,
        mut original: Registers,
        mut result: i64,
    ) -> Result<(), Errno> {
        let pointer = original.arguments()[1];
        let is_ipv6_wildcard = || {
            SocketAddress::read(thread, pointer)
                .is_ok_and(|it| it.is_some_and(SocketAddress::is_ipv6_wildcard))
        };
        let stage = take(&mut self.binds, |(id, _)| *id == thread);
        let next = match stage.map(|(_, stage)| stage) {
            Some(Stage::BindSender(inode)) => {
                self.bound.rotate_right(1);
                self.bound[0] = inode;
                original.repeat_call();
                return thread.set_registers(original);
            }
            // A signal handler has come between two stages, so the `bind` begins again.
            _ if original.call as u32 != sys::bind => None,
            Some(Stage::SetReuse) => Some(Stage::Bind),
            Some(Stage::Bind) if result == -(Errno::EINVAL as i64) && is_ipv6_wildcard() => Some(Stage::Hide),
            // On a machine without IPv6 addresses, nothing can reach the socket anyway.
            Some(Stage::Hide) if result == -(Errno::EADDRNOTAVAIL as i64) => {
                result = 0;
                None
            }
            _ => None,
        };
        if let Some(stage) = next {
            insert(&mut self.binds, (thread, stage));
            original.repeat_call();
            return thread.set_registers(original);
        }
        thread.set_registers(original.with_result(result as u64))?;
        if original.call as u32 == sys::sendmmsg && result == 1 {
            let sent = thread.read_bytes::<4>(original.scratch(SCRATCH_BYTES) + HEADER_BYTES as u64)?;
            thread.write_bytes(pointer + HEADER_BYTES as u64, &sent)?;
        }
        Ok(())
    }

    /// Replaces the real addresses that a successful call has returned.
    pub fn translate_results(&self, thread: Tracee, original: &Registers, result: u64) {
        for pointer in result_addresses(thread, original, result) {
            let Ok(Some(address)) = SocketAddress::read(thread, pointer) else {
                continue;
            };
            let Some(real) = address.to_ipv4() else { continue };
            let mut shown = self.router.shown(real);
            // The kernel gives this address to a socket that connects without a `bind`.
            if original.call as u32 == sys::getsockname && *real.ip() == Ipv4Addr::LOCALHOST {
                shown.set_ip(self.router.ip());
            }
            if shown != real {
                // Fails if the thread was killed meanwhile.
                let _ = address.with(shown).write_start(thread, pointer);
            }
        }
    }
}

/// The pointers at which a call with this result returns addresses.
fn result_addresses(thread: Tracee, registers: &Registers, result: u64) -> impl Iterator<Item = u64> {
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

fn set_reuse(thread: Tracee, registers: Registers) -> Result<Handled, Errno> {
    let value = registers.scratch(SCRATCH_BYTES);
    thread.write(value, 1)?;
    let arguments = [
        registers.arguments()[0],
        libc::SOL_SOCKET as u64,
        libc::SO_REUSEADDR as u64,
        value,
        4,
    ];
    thread
        .set_registers(registers.with_call(sys::setsockopt, &arguments))
        .map(|()| Handled::UntilEnd)
}

/// Go listens with Multipath TCP.
fn is_stream(thread: Tracee, socket: u64) -> Result<bool, Errno> {
    match in_proc(thread, "fd", socket as i32, trace::socket_protocol) {
        Err(Errno::ENOENT) => Err(Errno::EBADF),
        protocol => Ok(matches!(&protocol?, b"TCP" | b"MPT")),
    }
}

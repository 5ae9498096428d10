//! Translates the IP addresses in system calls, for the proxy network. A [`Router`] in the harness chooses the real addresses.
//!
//! An address of the program may be constant or shared, so the kernel gets a copy below the stack pointer. Addresses in
//! results are changed in place. As on the switch, IPv6 sockets reach only IPv4 addresses.
//!
//! Read next: `binding` for local addresses, `results` and `interfaces` for what a program sees, `options` for
//! socket options.

mod binding;
mod channel;
mod interfaces;
mod options;
mod results;
mod socket_address;
mod sockets;

pub use channel::serve;

use super::calls::{Call, Format};
use super::emulation::Handled;
use super::table::{insert, table, take};
use crate::kernel::trace::{Registers, Tracee};
use crate::limit::Limit;
use crate::network::Router;
use crate::syscalls::{self, NETWORK, sys};
use binding::Stage;
use channel::Purpose;
use nix::errno::Errno;
use nix::libc;
use socket_address::SocketAddress;
use sockets::Sockets;
use std::net::{Ipv4Addr, SocketAddrV4};
use std::os::unix::net::UnixStream;

/// `struct msghdr` begins with the pointer to its address. `struct mmsghdr` adds the number of transferred bytes.
pub const HEADER_BYTES: usize = 56;
const ENTRY_BYTES: u64 = 64;
const ENTRIES_MAX: u64 = 1024;

/// Room for an entry, and then for an address.
const SCRATCH_BYTES: usize = ENTRY_BYTES as usize + 32;

/// The calls with an IP address or an interface.
pub fn calls() -> impl Iterator<Item = Call> {
    let equals = |index, value| (index, u32::MAX, value);
    let urgent = Call::work(sys::sendto, &[(3, libc::MSG_OOB as u32, libc::MSG_OOB as u32)]);
    syscalls::numbers(NETWORK)
        .flat_map(move |number| match number {
            sys::sendto | sys::recvfrom => vec![Call {
                argument: 4,
                format: Format::Pointer,
                ..Call::work(number, &[])
            }],
            sys::ioctl => interfaces::REQUESTS
                .map(|request| Call::work(number, &[equals(1, request)]))
                .into(),
            sys::setsockopt => options::WATCHED
                .map(|(level, name, _)| {
                    Call::work(number, &[equals(1, level as u32), equals(2, name as u32)])
                })
                .into(),
            sys::uname => Vec::new(),
            _ => vec![Call::work(number, &[])],
        })
        .chain([urgent])
}

pub struct Addresses {
    router: Router,
    /// From [`serve`].
    pub harness: Option<UnixStream>,
    sockets: Sockets,
    stages: Vec<(Tracee, Stage)>,
    /// The kernel gets one message of a `sendmmsg` at a time. These threads have sent so many.
    batches: Vec<(Tracee, u64)>,
    used_options: options::Used,
}

impl Addresses {
    /// The only function that allocates.
    pub fn new(router: Router) -> Addresses {
        Addresses {
            router,
            harness: None,
            sockets: Sockets::new(),
            stages: table(),
            batches: table(),
            used_options: options::Used::default(),
        }
    }

    pub fn forget(&mut self, thread: Tracee) {
        take(&mut self.stages, |(id, _)| *id == thread);
        take(&mut self.batches, |(id, _)| *id == thread);
        self.sockets.forget(thread);
    }

    pub fn note_limit(&self, limit: Limit) {
        // Fails if the harness has exited.
        let _ = self.ask(
            Purpose::Limit,
            SocketAddrV4::new(Ipv4Addr::UNSPECIFIED, limit as u16),
        );
    }

    fn ask(&self, purpose: Purpose, address: SocketAddrV4) -> Result<SocketAddrV4, Errno> {
        channel::ask(self.harness.as_ref().ok_or(Errno::ENETDOWN)?, purpose, address)
    }

    /// `None` if the call is unchanged. After an error, the call must not reach the kernel.
    pub fn begin_call(&mut self, thread: Tracee, registers: Registers) -> Result<Option<Handled>, Errno> {
        let [_, second, third, fourth, ..] = registers.arguments();
        let needs_end = match registers.call as u32 {
            // The tracer cannot see the addresses in a ring.
            sys::io_uring_setup => return Err(Errno::ENOSYS),
            sys::ioctl if interfaces::REQUESTS.contains(&(second as u32)) => {
                if interfaces::serve_request(thread, second as u32, third, self.router.interface_ip())? {
                    return thread.skip_call(registers, 0).map(|()| Some(Handled::Completely));
                }
                false
            }
            sys::setsockopt => return self.begin_option(thread, registers),
            sys::bind => self.translate_argument(thread, registers, 1)? || is_abstract(thread, second),
            sys::connect => self.translate_argument(thread, registers, 1)?,
            sys::sendto if fourth as i32 & libc::MSG_OOB != 0 => {
                self.note_limit(Limit::RawOrUrgent);
                self.translate_argument(thread, registers, 4)?
            }
            sys::sendto => self.translate_argument(thread, registers, 4)?,
            sys::sendmsg if thread.read_bytes(second)? == [0; 8] => false,
            sys::sendmsg => self.translate_header(thread, registers, second).map(|()| true)?,
            sys::sendmmsg => return self.begin_batch(thread, registers),
            sys::recvmsg | sys::recvmmsg if self.used_options.asks_destinations => true,
            _ => results::pointers(thread, &registers, 1).next().is_some(),
        };
        Ok(needs_end.then_some(Handled::UntilEnd))
    }

    /// Returns whether the call has changed.
    fn translate_argument(
        &mut self,
        thread: Tracee,
        mut registers: Registers,
        index: usize,
    ) -> Result<bool, Errno> {
        let Some(address) = SocketAddress::read(thread, registers.arguments()[index])? else {
            if registers.call as u32 == sys::connect {
                self.sockets.disconnect(thread, registers.arguments()[0])?;
            }
            return Ok(false);
        };
        let real = match registers.call as u32 {
            sys::bind => self.begin_bind(thread, registers, address)?,
            _ => self.destination(thread, registers, address)?,
        };
        if let Some(real) = real {
            let copy = registers.scratch(SCRATCH_BYTES);
            real.write(thread, copy)?;
            registers.set_argument(index, copy);
            thread.set_registers(registers)?;
        }
        Ok(true)
    }

    /// Lets the call send a copy of the header at `pointer`.
    fn translate_header(
        &mut self,
        thread: Tracee,
        mut registers: Registers,
        pointer: u64,
    ) -> Result<(), Errno> {
        let header = registers.scratch(SCRATCH_BYTES);
        let mut fields = thread.read_bytes::<HEADER_BYTES>(pointer)?;
        let name = &mut fields.as_chunks_mut().0[0];
        if let Some(address) = SocketAddress::read(thread, u64::from_ne_bytes(*name))? {
            let Some(real) = self.destination(thread, registers, address)? else {
                return Ok(());
            };
            real.write(thread, header + ENTRY_BYTES)?;
            *name = (header + ENTRY_BYTES).to_ne_bytes();
        }
        thread.write_scratch(header, &fields)?;
        registers.set_argument(1, header);
        thread.set_registers(registers)
    }

    fn begin_batch(&mut self, thread: Tracee, original: Registers) -> Result<Option<Handled>, Errno> {
        let entry = |index: u64| original.arguments()[1].wrapping_add(index * ENTRY_BYTES);
        let sent = self.take_sent(thread);
        if sent == 0 && (0..batch_length(&original)).all(|index| thread.read(entry(index)) == Ok(0)) {
            return Ok(None);
        }
        let mut single = original;
        single.set_argument(2, 1);
        match self.translate_header(thread, single, entry(sent)) {
            Err(_) if sent > 0 => {
                return thread
                    .skip_call(original, sent as i64)
                    .map(|()| Some(Handled::Completely));
            }
            translated => translated?,
        }
        insert(&mut self.batches, (thread, sent)).ok_or(Errno::ENOMEM)?;
        Ok(Some(Handled::UntilEnd))
    }

    fn take_sent(&mut self, thread: Tracee) -> u64 {
        take(&mut self.batches, |(id, _)| *id == thread).map_or(0, |(_, sent)| sent)
    }

    /// The real destination of a call. `None` if a `bind` has replaced the call.
    fn destination(
        &mut self,
        thread: Tracee,
        registers: Registers,
        address: SocketAddress,
    ) -> Result<Option<SocketAddress>, Errno> {
        let mut socket = self.sockets.get(thread, registers.arguments()[0])?;
        let mut shown = address.to_ipv4().ok_or(Errno::EADDRNOTAVAIL)?;
        if shown.ip().is_unspecified() {
            shown.set_ip(Ipv4Addr::LOCALHOST);
        }
        if socket.is_raw {
            self.note_limit(Limit::RawOrUrgent);
        }
        let mut real = self.ask(
            if socket.is_stream {
                Purpose::Stream
            } else {
                Purpose::Datagram
            },
            shown,
        )?;
        // A listener on the node's address has the same real address as one on 0.0.0.0. The port 0 is always closed.
        let outer = SocketAddrV4::new(self.router.interface_ip(), shown.port());
        if shown.ip().is_loopback()
            && self.sockets.rivals(socket, shown.port()).any(|it| it == outer)
            && self.ask(Purpose::Bind, outer) == Ok(real)
        {
            real.set_port(0);
        }
        // With TCP Fast Open, sending connects.
        let connects = socket.is_stream || registers.call as u32 == sys::connect;
        // A connection of a node to itself passes no proxy, which could choose its source.
        let is_to_itself = socket.is_stream && *shown.ip() == self.router.interface_ip();
        if !socket.is_bound && real != shown && (!connects || is_to_itself) {
            return self.bind_implicitly(thread, registers, socket).map(|()| None);
        }
        let source = socket.local.and_then(SocketAddress::to_ipv4).map(|it| *it.ip());
        if source.is_some_and(|ip| ip.is_loopback() && ip != Ipv4Addr::LOCALHOST) {
            self.note_limit(Limit::SecondAddress);
        }
        if connects {
            socket.peer = Some(shown);
            self.sockets.put(socket);
        }
        Ok(Some(address.with(real)))
    }

    /// Restores the registers after a call that [`Addresses::begin_call`] has taken.
    pub fn end_call(&mut self, thread: Tracee, mut original: Registers, result: i64) -> Result<(), Errno> {
        self.end_option(&original, result);
        let result = match (
            take(&mut self.stages, |(id, _)| *id == thread),
            original.call as u32,
        ) {
            (Some((_, stage)), _) => self.end_stage(thread, &original, stage, result),
            (None, sys::sendmmsg) => self.end_batch(thread, &original, result),
            (None, sys::bind) if result == -(Errno::EADDRINUSE as i64) => {
                self.note_limit(Limit::AbstractSocket);
                Some(result)
            }
            _ => Some(result),
        };
        match result {
            Some(result) => original.result = result as u64,
            None => original.repeat_call(),
        }
        thread.set_registers(original)
    }

    /// Returns the result for the program. `None` if the thread has to repeat its call.
    fn end_batch(&mut self, thread: Tracee, original: &Registers, result: i64) -> Option<i64> {
        let earlier = self.take_sent(thread);
        if result != 1 {
            return Some(if earlier == 0 { result } else { earlier as i64 });
        }
        let entry = original.arguments()[1] + earlier * ENTRY_BYTES;
        let bytes = thread.read_bytes::<4>(original.scratch(SCRATCH_BYTES) + HEADER_BYTES as u64);
        let copied = bytes.and_then(|bytes| thread.write_bytes(entry + HEADER_BYTES as u64, &bytes));
        let sent = earlier + 1;
        let continues = copied.is_ok()
            && sent < batch_length(original)
            && insert(&mut self.batches, (thread, sent)).is_some();
        (!continues).then_some(sent as i64)
    }
}

fn batch_length(registers: &Registers) -> u64 {
    u64::from(registers.arguments()[2] as u32).min(ENTRIES_MAX)
}

/// Whether the address is a Unix socket without a file. All programs of the machine share these names.
fn is_abstract(thread: Tracee, pointer: u64) -> bool {
    let [low, high] = (libc::AF_UNIX as u16).to_ne_bytes();
    thread.read_bytes(pointer) == Ok([low, high, 0])
}

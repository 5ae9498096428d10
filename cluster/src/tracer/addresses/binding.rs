//! Binds the sockets of a program. That can take several calls, between which the thread repeats its own call.

use super::super::table::{insert, take};
use super::channel::Purpose;
use super::socket_address::{self, SocketAddress};
use super::sockets::Socket;
use super::{Addresses, SCRATCH_BYTES};
use crate::kernel::trace::{Registers, Tracee};
use crate::limit::Limit;
use crate::syscalls::sys;
use nix::errno::Errno;
use nix::libc;
use std::net::{Ipv4Addr, SocketAddrV4};

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Stage {
    /// Without a network namespace, TIME_WAIT cannot be turned off, and would keep a node from restarting.
    SetReuse,
    Bind,
    /// The socket asks for the real address of a socket that overlaps with it, so that the kernel sees the conflict.
    Collide,
    /// A socket for IPv6 only gets an address that no program knows.
    Hide,
    /// Before a call in which the kernel would bind the socket to 0.0.0.0, where other clusters could reach it.
    Implicit,
}

impl Addresses {
    /// The real address for the program's `bind`. `None` if another call has replaced it.
    pub(super) fn begin_bind(
        &mut self,
        thread: Tracee,
        registers: Registers,
        address: SocketAddress,
    ) -> Result<Option<SocketAddress>, Errno> {
        let stage = take(&mut self.stages, |(id, _)| *id == thread).map(|(_, stage)| stage);
        if stage == Some(Stage::Hide) {
            return self
                .enter(thread, Stage::Hide)
                .map(|()| Some(SocketAddress::HIDDEN));
        }
        let asked = address.to_ipv4().ok_or(Errno::EADDRNOTAVAIL)?;
        let socket = self.sockets.get(thread, registers.arguments()[0])?;
        if stage.is_none() && socket.is_stream && self.sockets.rivals(socket, asked.port()).next().is_none() {
            self.enter(thread, Stage::SetReuse)?;
            return set_reuse(thread, registers).map(|()| None);
        }
        let own = self.ask(Purpose::Bind, asked)?;
        let mut real = own;
        for rival in self.sockets.rivals(socket, asked.port()) {
            let taken = self.ask(Purpose::Bind, rival)?;
            if rival == asked || rival.ip().is_unspecified() || asked.ip().is_unspecified() {
                real = taken;
            } else if taken == own {
                self.note_limit(Limit::SecondAddress);
            }
        }
        self.enter(thread, if real == own { Stage::Bind } else { Stage::Collide })?;
        Ok(Some(address.with(real)))
    }

    /// Replaces a `listen` with a `bind`, if the socket may need that. Returns whether it has.
    pub fn bind_listener(&mut self, thread: Tracee, registers: Registers) -> Result<bool, Errno> {
        let socket = self.sockets.get(thread, registers.arguments()[0])?;
        if !socket.is_stream || socket.is_bound {
            return Ok(false);
        }
        self.bind_implicitly(thread, registers, socket).map(|()| true)
    }

    /// Replaces a call with a `bind`, which fails if the socket has an address.
    pub(super) fn bind_implicitly(
        &mut self,
        thread: Tracee,
        registers: Registers,
        mut socket: Socket,
    ) -> Result<(), Errno> {
        let real = self.ask(Purpose::Bind, SocketAddrV4::new(Ipv4Addr::UNSPECIFIED, 0))?;
        let copy = registers.scratch(SCRATCH_BYTES);
        SocketAddress::new(real, socket.is_ipv6).write(thread, copy)?;
        socket.is_bound = true;
        self.sockets.put(socket);
        self.enter(thread, Stage::Implicit)?;
        let arguments = [registers.arguments()[0], copy, socket_address::BYTES as u64];
        thread.set_registers(registers.with_call(sys::bind, &arguments))
    }

    fn enter(&mut self, thread: Tracee, stage: Stage) -> Result<(), Errno> {
        take(&mut self.stages, |(id, _)| *id == thread);
        insert(&mut self.stages, (thread, stage)).ok_or(Errno::ENOMEM)
    }

    /// Returns the result for the program. `None` if the thread has to repeat its call.
    pub(super) fn end_stage(
        &mut self,
        thread: Tracee,
        original: &Registers,
        stage: Stage,
        result: i64,
    ) -> Option<i64> {
        let [descriptor, pointer, ..] = original.arguments();
        if stage == Stage::Implicit {
            return None;
        }
        // If a signal handler has come between two stages, the `bind` begins again.
        let (sys::bind, Ok(Some(address))) = (original.call as u32, SocketAddress::read(thread, pointer))
        else {
            return Some(result);
        };
        let has_failed_with = |error: Errno| result == -(error as i64);
        let next = match stage {
            Stage::SetReuse => Stage::Bind,
            Stage::Bind | Stage::Collide if has_failed_with(Errno::EINVAL) && address.is_ipv6_wildcard() => {
                Stage::Hide
            }
            // On a machine without IPv6 addresses, nothing can reach the socket anyway.
            _ if result == 0 || stage == Stage::Hide && has_failed_with(Errno::EADDRNOTAVAIL) => {
                self.note_bound(thread, descriptor, address, stage);
                return Some(0);
            }
            _ => return Some(result),
        };
        self.enter(thread, next).err().map(|error| -(error as i64))
    }

    fn note_bound(&mut self, thread: Tracee, descriptor: u64, address: SocketAddress, stage: Stage) {
        if stage == Stage::Collide {
            self.note_limit(Limit::SecondAddress);
        }
        let Ok(mut socket) = self.sockets.get(thread, descriptor) else {
            return;
        };
        socket.local = Some(address);
        socket.is_bound = true;
        self.sockets.put(socket);
        if let Some(asked) = address.to_ipv4()
            && asked.port() != 0
            && stage != Stage::Hide
        {
            self.sockets.note_port(thread, descriptor, socket, asked);
        }
    }
}

fn set_reuse(thread: Tracee, registers: Registers) -> Result<(), Errno> {
    let value = registers.scratch(SCRATCH_BYTES);
    thread.write(value, 1)?;
    let arguments = [
        registers.arguments()[0],
        libc::SOL_SOCKET as u64,
        libc::SO_REUSEADDR as u64,
        value,
        4,
    ];
    thread.set_registers(registers.with_call(sys::setsockopt, &arguments))
}

//! Adds further seccomp filters to a running process.
//!
//! Stopping at every `read` and every `stat` would slow all programs down, so a process gets the filters for these
//! calls only when it needs them. The tracer replaces a call of the program with the calls that add the filter, and
//! lets the thread repeat its call after each of them.

use super::seccomp::Filter;
use super::table::{insert, table, take};
use crate::kernel::trace::{Registers, Tracee};
use crate::syscalls::sys;
use nix::errno::Errno;
use nix::libc;

/// The threads that are adding a filter.
pub struct Filters(Vec<Injection>);

struct Injection {
    thread: Tracee,
    filter: Filter,
    /// The registers of the program's call.
    original: Registers,
    stage: Stage,
    is_in_call: bool,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Stage {
    FirstTry,
    /// A process without privileges must first give up the effect of setuid programs.
    NoNewPrivileges,
    SecondTry,
}

/// The result of one call that has replaced the program's call.
pub enum Progress {
    Pending,
    Added(Filter),
    Refused,
}

impl Filters {
    pub fn new() -> Filters {
        Filters(table())
    }

    pub fn forget(&mut self, thread: Tracee) {
        take(&mut self.0, |injection| injection.thread == thread);
    }

    /// Replaces the program's call with the next call that the filter needs.
    pub fn add(&mut self, thread: Tracee, original: Registers, filter: Filter) -> Option<()> {
        let previous = take(&mut self.0, |injection| injection.thread == thread);
        let stage = previous.map_or(Stage::FirstTry, |injection| injection.stage);
        let (call, arguments) = if stage == Stage::NoNewPrivileges {
            (sys::prctl, [libc::PR_SET_NO_NEW_PRIVS as u64, 1, 0, 0, 0])
        } else {
            let flags = libc::SECCOMP_FILTER_FLAG_TSYNC | libc::SECCOMP_FILTER_FLAG_SPEC_ALLOW;
            let program = write_filter(thread, &original, filter)?;
            (
                sys::seccomp,
                [libc::SECCOMP_SET_MODE_FILTER.into(), flags as _, program, 0, 0],
            )
        };
        let registers = original.with_call(call, &arguments);
        let injection = Injection {
            thread,
            filter,
            original,
            stage,
            is_in_call: true,
        };
        insert(&mut self.0, injection)?;
        thread.set_registers(registers).ok()
    }

    /// Handles the end of a call. `None` if the call has not replaced a call of the program.
    pub fn end_call(&mut self, thread: Tracee) -> Option<Progress> {
        let mut injection = take(&mut self.0, |it| it.thread == thread && it.is_in_call)?;
        let result = thread.registers().ok()?.result as i64;
        let mut registers = injection.original;
        registers.repeat_call();
        thread.set_registers(registers).ok()?;
        injection.stage = match injection.stage {
            Stage::NoNewPrivileges => Stage::SecondTry,
            _ if result == 0 => return Some(Progress::Added(injection.filter)),
            Stage::FirstTry if result == -(Errno::EACCES as i64) => Stage::NoNewPrivileges,
            Stage::FirstTry | Stage::SecondTry => return Some(Progress::Refused),
        };
        injection.is_in_call = false;
        insert(&mut self.0, injection);
        Some(Progress::Pending)
    }
}

/// Writes the filter below the stack pointer, and returns the address of its `struct sock_fprog`.
fn write_filter(thread: Tracee, registers: &Registers, filter: Filter) -> Option<u64> {
    let instructions = filter.program().map(|it| {
        u64::from(it.code) | u64::from(it.jt) << 16 | u64::from(it.jf) << 24 | u64::from(it.k) << 32
    });
    let count = instructions.len() as u64;
    let program = registers.scratch(8 * (2 + instructions.len()));
    let words = [count, program + 16].into_iter().chain(instructions);
    for (word, address) in words.zip((program..).step_by(8)) {
        thread.write(address, word).ok()?;
    }
    Some(program)
}

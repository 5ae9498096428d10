//! Keeps a program's handler and mask for SIGSEGV when it reads the time stamp counter.
//!
//! That instruction raises SIGSEGV. If the thread blocks or ignores the signal, Linux unblocks it and resets its
//! handler before the tracer hears of it. So the tracer follows every change of both, and restores them.

use super::table::{insert, table, take};
use crate::kernel::arch::SAVED_MASK;
use crate::kernel::trace::{Registers, Tracee};
use crate::syscalls::sys;
use nix::libc::{self, SIGSEGV};

/// The size of a set of signals, which each call has as its last argument.
const SET_BYTES: u64 = 8;
const DEFAULT: u64 = libc::SIG_DFL as u64;
const IGNORE: u64 = libc::SIG_IGN as u64;

pub struct Signals {
    processes: Vec<(Tracee, Handlers)>,
    threads: Vec<(Tracee, Thread)>,
    repairs: Vec<Repair>,
}

#[derive(Clone, Copy, Default)]
struct Handlers {
    /// The kernel's `struct sigaction` for SIGSEGV: handler, flags, restorer and mask.
    action: [u64; 4],
    /// The address of the instruction that has set the action.
    call_site: u64,
    /// The set of the signals whose handlers run with SIGSEGV blocked.
    blocking: u64,
}

#[derive(Clone, Copy, Default)]
struct Thread {
    blocks: bool,
    /// The thread's process, once the thread has made it lose its handler.
    has_reset: Option<Tracee>,
}

/// A thread that sets the handler again, and the state in which it then continues.
struct Repair {
    thread: Tracee,
    registers: Registers,
    mask: u64,
}

fn bit(signal: i32) -> u64 {
    1_u64.checked_shl(signal.wrapping_sub(1) as u32).unwrap_or(0)
}

fn has_segv(set: u64) -> bool {
    set & bit(SIGSEGV) != 0
}

/// The entry for a thread or process, which begins as `initial`. `None` if the table is full.
fn entry<T>(table: &mut Vec<(Tracee, T)>, id: Tracee, initial: T) -> Option<&mut T> {
    let index = table.iter().position(|it| it.0 == id).unwrap_or(table.len());
    if index == table.len() {
        insert(table, (id, initial))?;
    }
    Some(&mut table[index].1)
}

impl Signals {
    pub fn new() -> Signals {
        Signals {
            processes: table(),
            threads: table(),
            repairs: table(),
        }
    }

    fn handlers(&mut self, process: Tracee) -> Option<&mut Handlers> {
        entry(&mut self.processes, process, Handlers::default())
    }

    fn thread(&mut self, thread: Tracee) -> Option<&mut Thread> {
        entry(&mut self.threads, thread, Thread::default())
    }

    /// Records the inherited mask of a stopped thread. Returns whether the thread is new.
    pub fn note_thread(&mut self, thread: Tracee) -> bool {
        let is_new = self.threads.iter().all(|it| it.0 != thread);
        if is_new && let Some(state) = self.thread(thread) {
            state.blocks = thread.signal_mask().is_ok_and(has_segv);
        }
        is_new
    }

    /// Lets a new process inherit the handlers. Only the first call for a child has an effect.
    pub fn note_fork(&mut self, parent: Tracee, child: Tracee) {
        if let Some(&(_, handlers)) = self.processes.iter().find(|it| it.0 == parent) {
            entry(&mut self.processes, child, handlers);
        }
    }

    /// An exec resets the handlers, and keeps the mask.
    pub fn note_exec(&mut self, process: Tracee) {
        self.forget(process);
        self.handlers(process);
        self.note_thread(process);
    }

    /// Records that a thread is about to exit. A thread that joins it may continue before the exit is reported.
    pub fn note_exit(&mut self, thread: Tracee) {
        take(&mut self.threads, |it| it.0 == thread);
    }

    pub fn forget(&mut self, thread: Tracee) {
        take(&mut self.processes, |it| it.0 == thread);
        take(&mut self.threads, |it| it.0 == thread);
        take(&mut self.repairs, |it| it.thread == thread);
    }

    /// Follows an `rt_sigaction`, `rt_sigprocmask` or `rt_sigreturn` that is about to execute.
    pub fn note_call(&mut self, thread: Tracee, process: Tracee, mut registers: Registers) -> Option<()> {
        let [first, address, _, set_bytes, ..] = registers.arguments();
        match registers.call as u32 {
            sys::rt_sigaction | sys::rt_sigprocmask if set_bytes != SET_BYTES => {}
            sys::rt_sigaction => {
                let (signal, handlers) = (first as i32, self.handlers(process)?);
                let bytes = thread.read_bytes::<32>(address).ok()?;
                let action @ [handler, flags, _, mask] =
                    [0, 1, 2, 3].map(|index| u64::from_ne_bytes(bytes.as_chunks().0[index]));
                let is_deferred = signal == SIGSEGV && flags as i32 & libc::SA_NODEFER == 0;
                handlers.blocking &= !bit(signal);
                if handler > IGNORE && (is_deferred || has_segv(mask)) {
                    handlers.blocking |= bit(signal);
                }
                if signal == SIGSEGV {
                    registers.repeat_call();
                    (handlers.action, handlers.call_site) = (action, registers.instruction);
                }
            }
            sys::rt_sigprocmask => {
                self.thread(thread)?.blocks = match (first as i32, has_segv(thread.read(address).ok()?)) {
                    (libc::SIG_BLOCK | libc::SIG_SETMASK, true) => true,
                    (libc::SIG_UNBLOCK, true) | (libc::SIG_SETMASK, false) => false,
                    _ => return None,
                };
            }
            _ => {
                let mask = thread.read(registers.stack.wrapping_add(SAVED_MASK)).ok()?;
                self.thread(thread)?.blocks = has_segv(mask);
            }
        }
        Some(())
    }

    /// Follows a signal that a thread is about to get.
    pub fn note_delivery(&mut self, thread: Tracee, process: Tracee, signal: i32) -> Option<()> {
        let handlers = self.handlers(process)?;
        let [handler, flags, ..] = &mut handlers.action;
        if signal == SIGSEGV && *flags as i32 & libc::SA_RESETHAND != 0 {
            *handler = DEFAULT;
        }
        let blocks = handlers.blocking & bit(signal) != 0;
        self.thread(thread)?.blocks |= blocks;
        Some(())
    }

    /// Whether another thread may reset the handler at any moment, so that a SIGSEGV could kill the process.
    pub fn is_handler_at_risk(&self, thread: Tracee, process: Tracee) -> bool {
        let mut others = self.threads.iter().filter(|it| it.0 != thread);
        others.any(|(_, other)| other.blocks && other.has_reset == Some(process))
    }

    /// Undoes the kernel's changes after a thread has read the counter. Only the thread itself can set a handler,
    /// so it is sent to the instruction of its process's last `rt_sigaction`, with all signals blocked.
    pub fn repair(&mut self, thread: Tracee, process: Tracee) -> Option<()> {
        let (handlers, blocks) = (*self.handlers(process)?, self.thread(thread)?.blocks);
        let [handler, ..] = handlers.action;
        if !blocks && handler != IGNORE {
            return Some(());
        }
        let mask = thread.signal_mask().ok()? | if blocks { bit(SIGSEGV) } else { 0 };
        if handler == DEFAULT {
            return thread.set_signal_mask(mask).ok();
        }
        self.thread(thread)?.has_reset = Some(process);
        let registers = thread.registers().ok()?;
        let action = registers.scratch(size_of_val(&handlers.action));
        for (word, address) in handlers.action.into_iter().zip((action..).step_by(8)) {
            thread.write(address, word).ok()?;
        }
        let mut call = registers;
        call.call_at(handlers.call_site, sys::rt_sigaction);
        call.set_arguments(&[SIGSEGV as u64, action, 0, SET_BYTES]);
        insert(
            &mut self.repairs,
            Repair {
                thread,
                registers,
                mask,
            },
        )?;
        thread.set_signal_mask(u64::MAX).ok()?;
        thread.set_registers(call).ok()
    }

    pub fn is_repairing(&self, thread: Tracee) -> bool {
        self.repairs.iter().any(|it| it.thread == thread)
    }

    /// Handles the end of a call. `None` unless [`Signals::repair`] has caused that call.
    pub fn end_repair(&mut self, thread: Tracee) -> Option<()> {
        let repair = take(&mut self.repairs, |it| it.thread == thread)?;
        thread.set_signal_mask(repair.mask).ok()?;
        thread.set_registers(repair.registers).ok()
    }
}

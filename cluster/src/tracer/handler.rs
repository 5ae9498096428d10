//! Decides what the tracer does when a thread stops.

use super::calls::{Call, Meaning};
use super::emulation::{Emulation, Handled};
use super::file_calls;
use super::page::PageReader;
use super::redirect::{MARKER, Redirection};
use super::sources::TimeSource;
use super::translate;
use crate::kernel::trace::{Registers, Tracee};
use nix::errno::Errno;
use nix::libc;
use std::os::unix::net::UnixStream;

/// The stop signal at the end of a system call.
const CALL_ENDED: i32 = libc::SIGTRAP | 0x80;

pub struct StopHandler<'a> {
    pub page: PageReader,
    pub redirection: &'a Redirection,
    pub calls: &'a [Call],
    /// `None` unless the clock is stopped.
    pub emulation: Option<&'a mut Emulation>,
}

/// Handles a wait status for a tracer without a clock.
pub fn observe(tracee: Tracee, status: i32, reports: Option<&UnixStream>) -> Result<(), Errno> {
    match (status >> 16, libc::WSTOPSIG(status)) {
        _ if !libc::WIFSTOPPED(status) => Ok(()),
        (0, signal) => tracee.resume(signal),
        (libc::PTRACE_EVENT_STOP, signal) if signal != libc::SIGTRAP => tracee.listen(),
        (libc::PTRACE_EVENT_SECCOMP, _) if is_refused(tracee, reports) => Ok(()),
        _ => tracee.resume(0),
    }
}

fn is_refused(tracee: Tracee, reports: Option<&UnixStream>) -> bool {
    reports.is_some_and(|harness| !file_calls::report(harness, tracee))
}

impl<'a> StopHandler<'a> {
    /// Handles a wait status, and lets the thread continue.
    pub fn handle(&mut self, tracee: Tracee, status: i32, reports: Option<&UnixStream>) -> Result<(), Errno> {
        if !libc::WIFSTOPPED(status) {
            self.emulate(|emulation, _| emulation.forget(tracee));
            return Ok(());
        }
        let handled = match (status >> 16, libc::WSTOPSIG(status)) {
            (0, CALL_ENDED) => self.end_call(tracee),
            (0, signal) => match self.emulate(|emulation, page| emulation.intercept(tracee, signal, page)) {
                Some(Some(handled)) => Some(handled),
                _ => return tracee.resume(signal),
            },
            (libc::PTRACE_EVENT_STOP, signal) => {
                // Every new thread and process begins with this event.
                self.emulate(|emulation, _| emulation.note_thread(tracee));
                if signal != libc::SIGTRAP {
                    return tracee.listen();
                }
                None
            }
            (libc::PTRACE_EVENT_CLONE, _) => {
                // The parent can name its new thread in `timer_create` before that thread has reported itself.
                if let Ok(child) = tracee.new_child() {
                    self.emulate(|emulation, _| emulation.note_clone(child));
                }
                None
            }
            (libc::PTRACE_EVENT_FORK | libc::PTRACE_EVENT_VFORK, _) => {
                if let Ok(child) = tracee.new_child() {
                    self.emulate(|emulation, _| emulation.note_fork(tracee, child));
                }
                None
            }
            (libc::PTRACE_EVENT_EXEC, _) => {
                self.emulate(|emulation, _| emulation.note_exec(tracee));
                // After an error the program has the true time.
                let is_foreign = self.redirection.begin(tracee) == Err(Errno::ENOEXEC);
                (is_foreign && self.emulation.is_some()).then_some(Handled::Never(TimeSource::ForeignProgram))
            }
            (libc::PTRACE_EVENT_SECCOMP, _) => match self.begin_call(tracee) {
                None if is_refused(tracee, reports) => return Ok(()),
                handled => handled,
            },
            _ => None,
        };
        match handled {
            Some(Handled::Completely) | None => tracee.resume(0),
            Some(Handled::UntilEnd) => tracee.finish_call(),
            Some(Handled::Never(source)) => {
                self.page.report_unserved(source);
                Ok(())
            }
        }
    }

    fn emulate<T>(&mut self, act: impl FnOnce(&mut Emulation, &PageReader) -> T) -> Option<T> {
        Some(act(self.emulation.as_mut()?, &self.page))
    }

    fn begin_call(&mut self, tracee: Tracee) -> Option<Handled> {
        let (registers, call) = self.current_call(tracee)?;
        if let Meaning::Reading(clock) = call.meaning {
            if registers.arguments()[0] == MARKER {
                // This is the first call of a new program.
                let added = self.emulate(|emulation, _| emulation.add_stat_filter(tracee, registers));
                if let Some(Some(handled)) = added {
                    return Some(handled);
                }
                self.redirection.finish(tracee, &registers).ok()?;
            } else if self.redirection.calling_vdso(tracee, &registers).is_none() {
                // With some clock sources the vDSO makes a system call itself, and needs the true time.
                translate::serve(tracee, registers, call, clock, &self.page);
            }
            return None;
        }
        let handled = self.emulate(|emulation, page| emulation.begin_call(tracee, registers, call, page));
        handled.flatten().or_else(|| match call.meaning {
            Meaning::Deadline(_) | Meaning::Timeout { .. } => {
                translate::begin_wait(tracee, registers, call, &self.page).map(|()| Handled::UntilEnd)
            }
            _ => None,
        })
    }

    fn end_call(&mut self, tracee: Tracee) -> Option<Handled> {
        if let Some(Some(handled)) = self.emulate(|emulation, page| emulation.end_changed_call(tracee, page))
        {
            return Some(handled);
        }
        let (registers, call) = self.current_call(tracee)?;
        if matches!(call.meaning, Meaning::Deadline(_) | Meaning::Timeout { .. }) {
            translate::end_wait(tracee, registers, call, &self.page);
            return None;
        }
        self.emulate(|emulation, page| emulation.end_call(tracee, registers, call, page))?
    }

    fn current_call(&self, tracee: Tracee) -> Option<(Registers, &'a Call)> {
        let registers = tracee.registers().ok()?;
        let arguments = registers.arguments();
        let first = self
            .calls
            .partition_point(|call| u64::from(call.number) < registers.call);
        let mut calls = self.calls[first..].iter();
        Some((
            registers,
            calls.find(|call| call.matches(registers.call, &arguments))?,
        ))
    }
}

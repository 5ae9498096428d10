//! Decides what the tracer does when a thread stops.

use super::clock_calls::ClockCalls;
use super::emulation::{Emulation, Handled};
use super::file_calls::{self, Decision};
use super::page::PageReader;
use super::sources::TimeSource;
use super::syscalls::{self, UNSUPPORTED};
use super::table::{insert, table, take};
use crate::kernel::trace::{self, Registers, Tracee};
use nix::errno::Errno;
use nix::libc;
use std::os::unix::net::UnixStream;

/// The stop signal at the end of a system call.
const CALL_ENDED: i32 = libc::SIGTRAP | 0x80;

pub struct StopHandler<'a> {
    /// A tracer with a clock gets its page before the first program starts.
    pub clock: Option<ClockCalls<'a>>,
    /// Leads to the private view.
    pub reports: Option<UnixStream>,
    /// The threads that stop again at the end of their call, with the registers at its start.
    in_call: Vec<(Tracee, Registers)>,
}

impl StopHandler<'_> {
    /// The only function that allocates.
    pub fn new() -> Self {
        StopHandler {
            clock: None,
            reports: None,
            in_call: table(),
        }
    }

    /// Handles a wait status, and lets the thread continue.
    pub fn handle(&mut self, tracee: Tracee, status: i32) -> Result<(), Errno> {
        let original =
            take(&mut self.in_call, |(thread, _)| *thread == tracee).map(|(_, registers)| registers);
        if !libc::WIFSTOPPED(status) {
            self.emulate(|emulation, _| emulation.forget(tracee));
            return Ok(());
        }
        let handled = match (status >> 16, libc::WSTOPSIG(status)) {
            (0, CALL_ENDED) => original.and_then(|original| self.end_call(tracee, original)),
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
                let is_stopped = self.emulate(|emulation, _| emulation.note_exec(tracee)).is_some();
                // After an error the program has the true time.
                let redirected = self.clock.as_ref().map(|clock| clock.redirection.begin(tracee));
                (is_stopped && redirected == Some(Err(Errno::ENOEXEC)))
                    .then_some(Handled::Never(TimeSource::ForeignProgram))
            }
            (libc::PTRACE_EVENT_SECCOMP, _) => {
                let registers = tracee.registers()?;
                let handled = self.begin_call(tracee, registers);
                let is_lost = matches!(handled, Some(Handled::UntilEnd))
                    && insert(&mut self.in_call, (tracee, registers)).is_none();
                if is_lost {
                    Some(Handled::Never(TimeSource::TooManyTimeouts))
                } else {
                    handled
                }
            }
            _ => None,
        };
        match handled {
            _ if self.report_refusal() => Ok(()),
            Some(Handled::Completely) | None => tracee.resume(0),
            Some(Handled::UntilEnd) => tracee.finish_call(),
            Some(Handled::Held) => Ok(()),
            Some(Handled::Never(source)) => {
                self.emulate(|_, page| page.report_unserved(source));
                Ok(())
            }
        }
    }

    /// Returns whether the kernel has refused a stopped clock access to a program, which may then have the true time.
    pub fn report_refusal(&mut self) -> bool {
        trace::take_refusal()
            && self
                .emulate(|_, page| page.report_unserved(TimeSource::Inaccessible))
                .is_some()
    }

    /// `None` unless the tracer has a stopped clock.
    pub fn emulate<T>(&mut self, act: impl FnOnce(&mut Emulation, &PageReader) -> T) -> Option<T> {
        self.clock.as_mut()?.emulate(act)
    }

    fn begin_call(&mut self, tracee: Tracee, registers: Registers) -> Option<Handled> {
        if let Some(handled) = self
            .clock
            .as_mut()
            .and_then(|clock| clock.begin_call(tracee, registers))
        {
            return Some(handled);
        }
        let decision = self
            .reports
            .as_ref()
            .map(|view| file_calls::report(view, tracee, &registers));
        let error = match decision {
            _ if syscalls::has_class(registers.call as u32, UNSUPPORTED) => Errno::ENOSYS,
            Some(Decision::Deny) => Errno::EROFS,
            Some(Decision::Hold) => return Some(Handled::Held),
            Some(Decision::Proceed) | None => return None,
        };
        Some(
            tracee
                .skip_call(registers, -(error as i64))
                .map_or(Handled::Held, |()| Handled::Completely),
        )
    }

    fn end_call(&mut self, tracee: Tracee, original: Registers) -> Option<Handled> {
        self.clock.as_mut()?.end_call(tracee, original)
    }
}

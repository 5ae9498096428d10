//! Decides what the tracer does when a thread stops.

use super::addresses::Addresses;
use super::clock_calls::ClockCalls;
use super::emulation::{Emulation, Handled};
use super::file_calls::{self, Decision};
use super::page::PageReader;
use super::sources::TimeSource;
use super::table::{insert, table, take};
use crate::kernel::trace::{self, Registers, Tracee};
use crate::syscalls::{self, NETWORK, UNSUPPORTED};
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
    pub addresses: Option<Addresses>,
    in_call: Vec<OpenCall>,
}

/// A call at whose end the thread stops again.
struct OpenCall {
    thread: Tracee,
    /// The registers at its start.
    original: Registers,
    /// Whether the clock has taken the call.
    is_timed: bool,
}

impl StopHandler<'_> {
    /// The only function that allocates.
    pub fn new(addresses: Option<Addresses>) -> Self {
        StopHandler {
            clock: None,
            reports: None,
            addresses,
            in_call: table(),
        }
    }

    /// Handles a wait status, and lets the thread continue.
    pub fn handle(&mut self, tracee: Tracee, status: i32) -> Result<(), Errno> {
        let call = take(&mut self.in_call, |call| call.thread == tracee);
        if !libc::WIFSTOPPED(status) {
            self.emulate(|emulation, _| emulation.forget(tracee));
            self.addresses.iter_mut().for_each(|it| it.forget(tracee));
            return Ok(());
        }
        let handled = match (status >> 16, libc::WSTOPSIG(status)) {
            (0, CALL_ENDED) => call.and_then(|call| self.end_call(call)),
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
                if !is_stopped
                    && self.addresses.is_some()
                    && tracee.registers().is_err_and(|it| it == Errno::ENOEXEC)
                {
                    // The filter misses the calls of a 32-bit program, which would therefore leave the network.
                    return tracee.signal(nix::sys::signal::Signal::SIGKILL);
                }
                // After an error the program has the true time.
                let redirected = self.clock.as_ref().map(|clock| clock.redirection.begin(tracee));
                (is_stopped && redirected == Some(Err(Errno::ENOEXEC)))
                    .then_some(Handled::Never(TimeSource::ForeignProgram))
            }
            (libc::PTRACE_EVENT_SECCOMP, _) => self.begin_call(tracee, tracee.registers()?),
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

    /// Offers a call to the clock, then to the private view, and then to the translation of addresses.
    fn begin_call(&mut self, thread: Tracee, original: Registers) -> Option<Handled> {
        let timed = self
            .clock
            .as_mut()
            .and_then(|clock| clock.begin_call(thread, original));
        let call = OpenCall {
            thread,
            original,
            is_timed: timed.is_some(),
        };
        let handled = timed.or_else(|| {
            self.begin_other_call(thread, original).unwrap_or_else(|error| {
                Some(
                    thread
                        .skip_call(original, -(error as i64))
                        .map_or(Handled::Held, |()| Handled::Completely),
                )
            })
        })?;
        let is_lost = matches!(handled, Handled::UntilEnd) && insert(&mut self.in_call, call).is_none();
        Some(if is_lost {
            Handled::Never(TimeSource::TooManyTimeouts)
        } else {
            handled
        })
    }

    /// The error becomes the result of the call.
    fn begin_other_call(&mut self, thread: Tracee, registers: Registers) -> Result<Option<Handled>, Errno> {
        let has_class = |class| syscalls::has_class(registers.call as u32, class);
        let decision = self
            .reports
            .as_ref()
            .map(|view| file_calls::report(view, thread, &registers));
        match (decision, &mut self.addresses) {
            _ if has_class(UNSUPPORTED) => Err(Errno::ENOSYS),
            (Some(Decision::Deny), _) if registers.call as u32 == syscalls::sys::io_uring_setup => {
                Err(Errno::ENOSYS)
            }
            (Some(Decision::Deny), _) => Err(Errno::EROFS),
            (Some(Decision::Hold), _) => Ok(Some(Handled::Held)),
            (_, Some(addresses)) if has_class(NETWORK) => addresses
                .begin_call(thread, registers)
                .inspect_err(|_| addresses.forget(thread)),
            _ => Ok(None),
        }
    }

    fn end_call(
        &mut self,
        OpenCall {
            thread,
            original,
            is_timed,
        }: OpenCall,
    ) -> Option<Handled> {
        if let Some(addresses) = self
            .addresses
            .as_mut()
            .filter(|_| syscalls::has_class(original.call as u32, NETWORK))
        {
            let result = thread.registers().ok()?.result as i64;
            if result >= 0 {
                addresses.translate_results(thread, &original, result as u64);
            }
            if !is_timed {
                return addresses.end_call(thread, original, result).ok().and(None);
            }
        }
        self.clock.as_mut()?.end_call(thread, original)
    }
}

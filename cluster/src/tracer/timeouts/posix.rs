//! POSIX timers (`timer_create`). The kernel creates them, but the tracer keeps their deadlines and sends their
//! signals. Timers on clocks of processor time stay with the kernel.

use crate::clock_setting::ClockScope;
use crate::kernel::trace::{Registers, TimerSignal, Tracee};
use crate::syscalls::sys;
use crate::tracer::calls::Format;
use crate::tracer::emulation::Handled;
use crate::tracer::page::{self, PageReader};
use crate::tracer::processes::Processes;
use crate::tracer::table::{insert, is_full, table};
use crate::tracer::translate::{read_time, write_time};
use nix::libc;

/// The offsets of the period and of the time that is left in `struct itimerspec`.
const FIELDS: [u64; 2] = [0, 16];

pub struct PosixTimers(Vec<Timer>);

struct Timer {
    process: Tracee,
    clock: usize,
    /// The thread that gets the signal, unless any thread may get it.
    thread: Option<Tracee>,
    /// The signal number is zero for a timer without a signal.
    signal: TimerSignal,
    /// `None` while the timer is disarmed.
    deadline_ns: Option<i128>,
    /// Zero for a timer that expires once.
    period_ns: i128,
}

impl PosixTimers {
    pub fn new() -> PosixTimers {
        PosixTimers(table())
    }

    pub fn is_full(&self) -> bool {
        is_full(&self.0)
    }

    pub fn forget(&mut self, process: Tracee) {
        self.0.retain(|timer| timer.process != process);
    }

    /// On `None`, the kernel executes the call.
    pub fn serve(
        &mut self,
        thread: Tracee,
        process: Tracee,
        mut registers: Registers,
        page: &PageReader,
    ) -> Option<Handled> {
        let (call, arguments) = (registers.call as u32, registers.arguments());
        if call == sys::timer_create {
            let mut clocks = page::clocks_in(ClockScope::WallAndMonotonic);
            let is_stopped = clocks.any(|clock| clock == arguments[0] as u32 as usize);
            return is_stopped.then_some(Handled::UntilEnd);
        }
        let is_meant = |timer: &Timer| timer.process == process && timer.signal.timer == arguments[0] as i32;
        let index = self.0.iter().position(is_meant)?;
        let timer = &mut self.0[index];
        registers.result = 0;
        match call {
            sys::timer_settime => timer.set(thread, arguments, page)?,
            sys::timer_gettime => timer.write_setting(thread, arguments[1], page.elapsed_ns()?)?,
            sys::timer_delete => {
                self.0.swap_remove(index);
                return None;
            }
            _ => registers.result = timer.signal.overrun as u64,
        }
        registers.call = u64::MAX;
        thread.set_registers(registers).ok()?;
        Some(Handled::Completely)
    }

    /// Records the timer of a successful `timer_create`. `None` if the tracer cannot serve the timer.
    pub fn add(&mut self, thread: Tracee, registers: &Registers, processes: &Processes) -> Option<()> {
        let [clock, event, id_address, ..] = registers.arguments();
        let (process, id) = (processes.of(thread)?, thread.read(id_address).ok()? as i32);
        let mut timer = Timer {
            process,
            clock: clock as u32 as usize,
            thread: None,
            signal: TimerSignal {
                number: libc::SIGALRM,
                timer: id,
                overrun: 0,
                value: id as u64,
            },
            deadline_ns: None,
            period_ns: 0,
        };
        if event != 0 {
            // `struct sigevent` has the value, the signal, the kind of notification and the thread.
            let word = |offset| thread.read(event + offset).ok();
            (timer.signal.value, timer.signal.number) = (word(0)?, word(8)? as i32);
            match (word(8)? >> 32) as i32 {
                libc::SIGEV_NONE => timer.signal.number = 0,
                libc::SIGEV_THREAD_ID => {
                    timer.thread = Some(processes.thread_known_as(process, word(16)? as i32)?);
                }
                _ => {}
            }
        }
        insert(&mut self.0, timer)
    }

    pub fn expire(&mut self, now_ns: i128) {
        self.0.iter_mut().for_each(|timer| timer.expire(now_ns));
    }

    pub fn deadlines_ns(&self) -> impl Iterator<Item = i128> {
        self.0.iter().filter_map(|timer| timer.deadline_ns)
    }
}

impl Timer {
    /// Serves `timer_settime`.
    fn set(&mut self, thread: Tracee, arguments: [u64; 6], page: &PageReader) -> Option<()> {
        let [_, flags, new, old, ..] = arguments;
        let clock = page.snapshot(self.clock)?;
        let now_ns = clock.elapsed_ns();
        let [period_ns, time_ns] =
            FIELDS.map(|field| read_time(thread, new.wrapping_add(field), Format::Timespec));
        let (period_ns, time_ns) = (period_ns?, time_ns?);
        if old != 0 {
            self.write_setting(thread, old, now_ns)?;
        }
        let is_absolute = flags as i32 & libc::TIMER_ABSTIME != 0;
        let length_ns = if is_absolute {
            time_ns - clock.shown_ns()
        } else {
            time_ns
        };
        self.deadline_ns = (time_ns > 0).then_some(now_ns + length_ns);
        self.period_ns = if time_ns > 0 { period_ns } else { 0 };
        self.signal.overrun = 0;
        self.expire(now_ns);
        Some(())
    }

    fn write_setting(&self, thread: Tracee, address: u64, now_ns: i128) -> Option<()> {
        let left_ns = self
            .deadline_ns
            .map_or(0, |deadline_ns| (deadline_ns - now_ns).max(1));
        let mut fields = FIELDS.into_iter().zip([self.period_ns, left_ns]);
        fields
            .try_for_each(|(field, ns)| write_time(thread, address.wrapping_add(field), Format::Timespec, ns))
    }

    /// As in the kernel, missed periods give one signal, and count as its overrun.
    fn expire(&mut self, now_ns: i128) {
        let Some(deadline_ns) = self.deadline_ns.filter(|deadline_ns| *deadline_ns <= now_ns) else {
            return;
        };
        let missed = (now_ns - deadline_ns).checked_div(self.period_ns);
        self.deadline_ns = missed.map(|missed| deadline_ns + (missed + 1) * self.period_ns);
        self.signal.overrun = missed.unwrap_or(0).try_into().unwrap_or(i32::MAX);
        if self.signal.number != 0 {
            // Fails if the receiver has exited.
            let _ = self.process.signal_timer(self.thread, self.signal);
        }
    }
}

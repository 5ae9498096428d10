//! Timers that a program reads as files (timerfd).
//!
//! The tracer serves `timerfd_settime` and `timerfd_gettime`, and makes the file readable at the deadline. It
//! keeps no copy of the descriptor, because a closed timer would then stay in the program's epoll sets. To
//! recognise the file later, it sets the kernel's timer to a distant time, with an ID in place of the period.

use crate::kernel::trace::{Registers, TimerFile, Tracee};
use crate::syscalls::sys;
use crate::tracer::calls::{Call, Format};
use crate::tracer::page::PageReader;
use crate::tracer::processes::Processes;
use crate::tracer::table::{insert, is_full, table, take};
use crate::tracer::translate::{self, read_time, write_time};
use nix::poll::{PollFd, PollFlags, PollTimeout, poll};
use std::ops::Range;
use std::os::fd::{AsFd, RawFd};

/// About a century, in seconds. IDs begin here too, so that no real period is an ID.
const DISTANT: i64 = 3_000_000_000;

/// The descriptors that are searched for a timer whose first descriptor is closed.
const MOVED_DESCRIPTORS: Range<RawFd> = 0..256;

pub struct Timers {
    armed: Vec<Timer>,
    last_id: i64,
}

struct Timer {
    id: i64,
    /// The descriptor through which the program has set the timer.
    number: RawFd,
    deadline_ns: i128,
    /// Zero for a timer that expires once.
    period_ns: i128,
    /// The count that the tracer has last given to the file.
    expirations: u64,
}

pub fn is_timer_call(call: &Call) -> bool {
    matches!(call.number, sys::timerfd_settime | sys::timerfd_gettime)
}

impl Timers {
    pub fn new() -> Timers {
        Timers {
            armed: table(),
            last_id: DISTANT,
        }
    }

    pub fn is_full(&self) -> bool {
        is_full(&self.armed)
    }

    /// Serves one of the two calls. On `None`, the kernel executes the call.
    pub fn serve(
        &mut self,
        thread: Tracee,
        mut registers: Registers,
        call: &Call,
        processes: &Processes,
        page: &PageReader,
    ) -> Option<()> {
        let arguments = registers.arguments();
        let number = arguments[0] as RawFd;
        let file = TimerFile(processes.file(thread, number)?);
        let [id, ..] = file.get().ok()?;
        let now_ns = page.elapsed_ns()?;
        let old = self.armed.iter().find(|timer| timer.id == id);
        let old = old.map_or([0, 0], |timer| {
            [timer.period_ns, (timer.deadline_ns - now_ns).max(1)]
        });
        let mut old_address = arguments[1];
        if call.number == sys::timerfd_settime {
            old_address = arguments[3];
            let period_ns = read_time(thread, arguments[2], Format::Timespec)?;
            let is_disarmed = read_time(thread, arguments[2].wrapping_add(16), Format::Timespec)? == 0;
            // An earlier timer with this number may have been closed.
            self.armed.retain(|timer| {
                timer.id != id && (timer.number != number || timer.file(processes).is_some())
            });
            if is_disarmed {
                file.set([0; 4]).ok()?;
            } else {
                let time = translate::wait_time(thread, &registers, call, page)?;
                self.last_id += 1;
                let mut timer = Timer {
                    id: self.last_id,
                    number,
                    deadline_ns: time.clock.elapsed_ns() + time.length_ns,
                    period_ns,
                    expirations: 0,
                };
                file.set([timer.id, 0, DISTANT, 0]).ok()?;
                if time.length_ns > 0 || timer.expire(&file, time.clock.elapsed_ns()) {
                    insert(&mut self.armed, timer)?;
                }
            }
        }
        if old_address != 0 {
            for (offset, ns) in [0, 16].into_iter().zip(old) {
                write_time(thread, old_address.wrapping_add(offset), Format::Timespec, ns)?;
            }
        }
        (registers.call, registers.result) = (u64::MAX, 0);
        thread.set_registers(registers).ok()
    }

    /// Makes the timers readable whose deadlines have passed.
    pub fn expire(&mut self, now_ns: i128, processes: &Processes) {
        while let Some(mut timer) = take(&mut self.armed, |timer| timer.deadline_ns <= now_ns) {
            if timer
                .file(processes)
                .is_some_and(|file| timer.expire(&file, now_ns))
            {
                insert(&mut self.armed, timer);
            }
        }
    }

    pub fn forget_closed(&mut self, processes: &Processes) {
        self.armed.retain(|timer| timer.file(processes).is_some());
    }

    pub fn deadlines_ns(&self) -> impl Iterator<Item = i128> {
        self.armed.iter().map(|timer| timer.deadline_ns)
    }
}

impl Timer {
    /// `None` if the program has closed the timer. A child process may have inherited it, and `dup` may have moved it.
    fn file(&self, processes: &Processes) -> Option<TimerFile> {
        let files = processes.files(self.number..self.number + 1);
        let mut files = files.chain(processes.files(MOVED_DESCRIPTORS)).map(TimerFile);
        files.find(|file| file.get().is_ok_and(|[id, ..]| id == self.id))
    }

    /// Makes the file of an overdue timer readable. Returns whether the timer has a further deadline.
    fn expire(&mut self, file: &TimerFile, now_ns: i128) -> bool {
        let is_periodic = self.period_ns > 0;
        let count = 1
            + (now_ns - self.deadline_ns)
                .checked_div(self.period_ns)
                .unwrap_or(0);
        self.deadline_ns += count * self.period_ns;
        if poll(
            &mut [PollFd::new(file.0.as_fd(), PollFlags::POLLIN)],
            PollTimeout::ZERO,
        ) != Ok(1)
        {
            // The program has read the earlier expirations.
            self.expirations = 0;
        }
        self.expirations = self.expirations.saturating_add(count as u64);
        if file.set_expirations(self.expirations).is_err() {
            // The kernel's timer does the same a moment later, with a count of 1. Its ID stays.
            let _ = file.set([self.id, 0, 0, 1]);
        }
        is_periodic
    }
}

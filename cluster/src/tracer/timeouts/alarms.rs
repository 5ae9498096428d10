//! The timer that sends SIGALRM to a process (`alarm`, `setitimer`). The tracer serves the calls and sends the
//! signal.

use crate::clock_setting::NS;
use crate::kernel::trace::{Registers, Tracee};
use crate::syscalls::sys;
use crate::tracer::calls::Format;
use crate::tracer::table::{insert, table, take};
use crate::tracer::translate::{read_time, write_time};
use nix::sys::signal::Signal;

/// The offsets of the period and of the time that is left in `struct itimerval`.
const FIELDS: [u64; 2] = [0, 16];

pub struct Alarms(Vec<Alarm>);

struct Alarm {
    /// The main thread.
    process: Tracee,
    deadline_ns: i128,
    /// Zero for an alarm that expires once.
    period_ns: i128,
}

impl Alarms {
    pub fn new() -> Alarms {
        Alarms(table())
    }

    pub fn forget(&mut self, process: Tracee) {
        take(&mut self.0, |alarm| alarm.process == process);
    }

    /// Serves `alarm`, `setitimer` or `getitimer`. On `None`, the kernel executes the call.
    pub fn serve(
        &mut self,
        thread: Tracee,
        process: Tracee,
        mut registers: Registers,
        now_ns: i128,
    ) -> Option<()> {
        let arguments = registers.arguments();
        let old = self.0.iter().find(|alarm| alarm.process == process);
        let old = old.map_or([0, 0], |alarm| {
            [alarm.period_ns, (alarm.deadline_ns - now_ns).max(1000)]
        });
        let read = |field| match arguments[1] {
            0 => Some(0),
            address => read_time(thread, address.wrapping_add(field), Format::Timeval),
        };
        registers.result = 0;
        let (new, old_address) = match registers.call as u32 {
            sys::alarm => {
                registers.result = ((old[1] + NS / 2) / NS).max((old[1] > 0).into()) as u64;
                (Some([0, i128::from(arguments[0] as u32) * NS]), 0)
            }
            sys::setitimer => (Some([read(FIELDS[0])?, read(FIELDS[1])?]), arguments[2]),
            _ => (None, arguments[1]),
        };
        if old_address != 0 {
            for (field, ns) in FIELDS.into_iter().zip(old) {
                write_time(thread, old_address.wrapping_add(field), Format::Timeval, ns)?;
            }
        }
        if let Some([period_ns, length_ns]) = new {
            self.forget(process);
            if length_ns > 0 {
                let alarm = Alarm {
                    process,
                    deadline_ns: now_ns + length_ns,
                    period_ns,
                };
                insert(&mut self.0, alarm)?;
            }
        }
        registers.call = u64::MAX;
        thread.set_registers(registers).ok()
    }

    /// Signals the processes whose deadlines have passed. As in the kernel, missed periods give one signal.
    pub fn expire(&mut self, now_ns: i128) {
        while let Some(mut alarm) = take(&mut self.0, |alarm| alarm.deadline_ns <= now_ns) {
            if alarm.process.signal(Signal::SIGALRM).is_ok() && alarm.period_ns > 0 {
                alarm.deadline_ns = now_ns + alarm.period_ns - (now_ns - alarm.deadline_ns) % alarm.period_ns;
                insert(&mut self.0, alarm);
            }
        }
    }

    pub fn deadlines_ns(&self) -> impl Iterator<Item = i128> {
        self.0.iter().map(|alarm| alarm.deadline_ns)
    }
}

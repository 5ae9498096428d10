//! Converts the times in a system call between the node's clocks and the kernel's true clocks.
//!
//! Without this, a wait until "now + 10 ms" would take five minutes on a clock that is five minutes ahead.
//! A wait is converted once, when it begins, so later changes of the clock do not affect it.
//!
//! The program's own timespec is never changed, because other threads may use it. The converted time goes
//! below the stack pointer.

use super::calls::{Call, Format, Meaning};
use super::page::{self, MONOTONIC, PageReader, Snapshot, WALL};
use crate::clock_setting::NS;
use crate::kernel::trace::{Registers, Tracee};

/// The size of a `struct itimerspec`.
const SCRATCH_BYTES: usize = 32;

/// The most that a slow clock lengthens a wait. Otherwise a short fault would delay timers long after it is
/// healed.
const DELAY_MAX_NS: i128 = NS;

/// How long after a jump back a deadline may still come from a reading before the jump.
const STALE_NS: i128 = NS / 2;

/// The kernel's internal result for a sleep that a signal has interrupted.
pub const ERESTART_RESTARTBLOCK: i64 = 516;

/// Serves a call that reads a clock. On `None`, the kernel executes the call.
pub fn serve(
    tracee: Tracee,
    mut registers: Registers,
    call: &Call,
    clock: usize,
    page: &PageReader,
) -> Option<()> {
    let snapshot = page.snapshot(clock)?;
    let now_ns = snapshot.shown_ns();
    let arguments = registers.arguments();
    let address = arguments[call.argument];
    registers.result = 0;
    match call.format {
        Format::Seconds => {
            registers.result = (now_ns / NS) as u64;
            if address != 0 {
                tracee.write(address, registers.result).ok()?;
            }
        }
        format => write_time(tracee, address, format, now_ns)?,
    }
    if call.format == Format::Timeval && arguments[1] != 0 {
        // The obsolete time zone of `gettimeofday`.
        tracee.write(arguments[1], 0).ok()?;
    }
    page.mark_read(clock);
    if snapshot.is_stopped() {
        page.count_stopped_read();
    }
    registers.call = u64::MAX;
    tracee.set_registers(registers).ok()
}

/// The time argument of a call.
pub struct WaitTime {
    /// The value of the argument.
    pub given_ns: i128,
    /// The length of the wait in true time, or in the elapsed time of a virtual clock. Zero or negative if the
    /// deadline has passed.
    pub length_ns: i128,
    pub clock: Snapshot,
}

/// `None` if the time is zero or invalid, or its clock is true.
pub fn wait_time(tracee: Tracee, registers: &Registers, call: &Call, page: &PageReader) -> Option<WaitTime> {
    let argument = registers.arguments()[call.argument];
    let given_ns = match call.format {
        Format::Milliseconds => i128::from(argument as i32) * (NS / 1000),
        Format::Itimerspec => read_time(tracee, argument.wrapping_add(16), Format::Timespec)?,
        format => read_time(tracee, argument, format)?,
    };
    let (length_ns, clock) = match call.meaning {
        _ if given_ns == 0 => return None,
        Meaning::Deadline(clock) => {
            // The time since 1970 is far longer than any uptime.
            let likely = || {
                if given_ns > page::true_ns(WALL) / 2 {
                    WALL
                } else {
                    MONOTONIC
                }
            };
            let clock = page.snapshot(clock.unwrap_or_else(likely))?;
            (true_deadline(given_ns, &clock) - clock.true_ns, clock)
        }
        _ => {
            let clock = page.snapshot(MONOTONIC)?;
            (true_duration(given_ns, &clock), clock)
        }
    };
    Some(WaitTime {
        given_ns,
        length_ns,
        clock,
    })
}

/// Converts the time of a wait. On `Some`, the tracer must call [`end_wait`] when the call returns. On `None`,
/// the call is unchanged, because its clock is true or the kernel will reject its argument.
pub fn begin_wait(tracee: Tracee, mut registers: Registers, call: &Call, page: &PageReader) -> Option<()> {
    let original = registers.arguments()[call.argument];
    let time = wait_time(tracee, &registers, call, page)?;
    let true_ns = match call.meaning {
        Meaning::Deadline(_) => time.clock.true_ns + time.length_ns,
        _ => time.length_ns,
    };
    if true_ns == time.given_ns {
        return None;
    }
    let (true_ns, mut argument) = (true_ns.max(1), registers.scratch(SCRATCH_BYTES));
    match call.format {
        Format::Milliseconds => argument = ((true_ns - 1) / (NS / 1000) + 1).min(i32::MAX.into()) as u64,
        Format::Itimerspec => {
            let period_ns = read_time(tracee, original, Format::Timespec)?;
            write_time(tracee, argument, Format::Timespec, period_ns)?;
            write_time(tracee, argument + 16, Format::Timespec, true_ns)?;
        }
        format => write_time(tracee, argument, format, true_ns)?,
    }
    registers.set_argument(call.argument, argument);
    tracee.set_registers(registers).ok()
}

/// Restores the argument that [`begin_wait`] replaced, because programs rely on their registers, and the kernel
/// may restart the call. Also converts the time that is left.
pub fn end_wait(
    tracee: Tracee,
    original: Registers,
    result: u64,
    call: &Call,
    page: &PageReader,
) -> Option<()> {
    let mut converted = original.arguments();
    converted[call.argument] = original.scratch(SCRATCH_BYTES);
    tracee.set_registers(original.with_result(result)).ok()?;
    if let Meaning::Timeout {
        remainder: Some(index),
    } = call.meaning
        && (index == call.argument || result as i64 == -ERESTART_RESTARTBLOCK)
    {
        let left_ns = read_time(tracee, converted[index], call.format)?;
        let left_ns = shown_duration(left_ns, &page.snapshot(MONOTONIC)?);
        write_time(tracee, original.arguments()[index], call.format, left_ns)?;
    }
    Some(())
}

/// The true time at which a clock will show `deadline_ns`.
fn true_deadline(deadline_ns: i128, clock: &Snapshot) -> i128 {
    let mut left_ns = deadline_ns - clock.shown_ns();
    // A program that read the clock just before a jump back would wait longer by the size of the jump. Treat
    // its wait like one that began before the jump.
    let jump = clock.jump_back;
    if clock.true_ns - jump.at_ns < STALE_NS
        && jump.size_ns > 2 * STALE_NS
        && left_ns > jump.size_ns - STALE_NS
    {
        left_ns -= jump.size_ns;
    }
    clock.true_ns + true_duration(left_ns, clock)
}

/// The true time in which a clock advances by `shown_ns`, rounded up. A virtual clock counts as a true clock.
fn true_duration(shown_ns: i128, clock: &Snapshot) -> i128 {
    if clock.is_stopped() {
        return shown_ns;
    }
    let per_mille = i128::from(clock.setting.per_mille);
    (shown_ns * 1000 + per_mille - 1)
        .div_euclid(per_mille)
        .min(shown_ns + DELAY_MAX_NS)
}

/// The inverse of [`true_duration`].
fn shown_duration(true_ns: i128, clock: &Snapshot) -> i128 {
    if clock.is_stopped() {
        return true_ns;
    }
    clock
        .setting
        .elapsed_on_clock(true_ns)
        .max(true_ns - DELAY_MAX_NS)
}

/// The nanoseconds in one unit of the second word of a time.
pub fn unit_ns(format: Format) -> i128 {
    if format == Format::Timeval { 1000 } else { 1 }
}

/// `None` if the time is unreadable or invalid.
pub fn read_time(tracee: Tracee, address: u64, format: Format) -> Option<i128> {
    let bytes = tracee.read_bytes::<16>(address).ok()?;
    let [seconds, fraction] = [0, 1].map(|index| i128::from(i64::from_ne_bytes(bytes.as_chunks().0[index])));
    let fraction_ns = fraction * unit_ns(format);
    (seconds >= 0 && (0..NS).contains(&fraction_ns)).then_some(seconds * NS + fraction_ns)
}

pub fn write_time(tracee: Tracee, address: u64, format: Format, ns: i128) -> Option<()> {
    tracee
        .write(address, (ns / NS).min(i64::MAX.into()) as u64)
        .ok()?;
    tracee
        .write(address.wrapping_add(8), (ns % NS / unit_ns(format)) as u64)
        .ok()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::clock_setting::Setting;
    use page::JumpBack;

    const NOW: i128 = 1_790_000_000 * NS;
    const MS: i128 = NS / 1000;

    /// The true length of a wait until `left_ns` after the time that the clock shows.
    fn wait(left_ns: i128, setting: Setting, jump_back: JumpBack) -> i128 {
        let clock = Snapshot {
            true_ns: NOW,
            setting,
            jump_back,
        };
        true_deadline(clock.shown_ns() + left_ns, &clock) - NOW
    }

    #[test]
    fn a_wait_ignores_the_offset_and_follows_the_rate_up_to_a_limit() {
        let wait = |left_ns, per_mille| {
            let setting = Setting::offset(-300 * NS).at_rate(per_mille, NOW - NS);
            wait(left_ns, setting, JumpBack::default())
        };
        assert_eq!(wait(100 * MS, 1000), 100 * MS);
        assert_eq!(wait(100 * MS, 4000), 25 * MS);
        assert_eq!(wait(100 * MS, 250), 400 * MS);
        assert_eq!(wait(60 * NS, 250), 61 * NS);
        assert!(wait(-MS, 250) < 0 && wait(-MS, 4000) < 0);
    }

    #[test]
    fn a_deadline_from_just_before_a_jump_back_is_not_delayed_by_the_jump() {
        let wait = |left_ns, ago_ns: i128| {
            let jump = JumpBack {
                at_ns: NOW - ago_ns,
                size_ns: 60 * NS,
            };
            wait(left_ns, Setting::TRUE, jump)
        };
        assert_eq!(wait(60 * NS + 10 * MS, MS), 10 * MS);
        assert_eq!(wait(10 * NS, MS), 10 * NS);
        assert_eq!(wait(70 * NS, NS), 70 * NS);
    }
}

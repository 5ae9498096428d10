//! The system calls of x86-64 that take or return a time, and the seccomp filter that stops a program at them.
//!
//! All other calls run at full speed. So do waits without a timeout, and all calls on the monotonic clock in
//! runs that do not change it.

use super::file_calls::{CONNECT, FILE_CALLS, OPEN, OPENAT};
use super::page::{self, MONOTONIC, WALL};
use super::sources::{Report, TimeSource};
use crate::clock_setting::ClockScope;
use nix::libc::{self, sock_filter};

/// The representation of a time in a system call.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Format {
    /// A pointer to seconds and nanoseconds.
    Timespec,
    /// A pointer to seconds and microseconds.
    Timeval,
    /// A pointer to two timespecs: a period, and the time. A time of zero stops the timer.
    Itimerspec,
    /// An integer. Negative means no timeout.
    Milliseconds,
    /// The result of the call, and an optional pointer.
    Seconds,
    /// An exit status, and no time.
    Status,
    /// A pointer to something other than a time.
    Pointer,
    /// The call has no time argument.
    Absent,
}

/// The meaning of a time in a system call.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Meaning {
    /// The call returns the time of this clock.
    Reading(usize),
    /// A deadline on this clock. `None` for a timer, whose clock is not an argument.
    Deadline(Option<usize>),
    /// A duration on the monotonic clock. The kernel stores the time that is left at the argument `remainder`.
    Timeout {
        remainder: Option<usize>,
    },
    /// The kernel continues a wait that a signal has interrupted.
    Restart,
    /// The call sets the receive timeout of a socket.
    SocketTimeout,
    /// The call may wait until the receive timeout of a socket.
    Receive,
    /// The call returns the setting of a timerfd.
    TimerReading,
    /// The call sets or returns the timer that sends SIGALRM.
    Alarm,
    /// The call creates, sets, returns or deletes a POSIX timer.
    PosixTimer,
    /// The result of the call contains a time.
    Report(Report),
    /// The call uses a source of time that the tracer cannot serve.
    Unserved(TimeSource),
    /// The argument is the path of a file to open.
    Open,
    /// The call shows that a program has finished loading.
    Work,
    /// The call returns random bytes.
    Random,
    Listen,
    /// The C library connects to a cache of names while a program loads.
    Connect,
    /// The call creates an io_uring.
    Ring,
    /// The call changes the handler of a signal, or the mask of blocked signals.
    Signals,
    ThreadExit,
    ProcessExit,
}

/// A test of an argument: its index, a mask, and the value of the masked bits.
type Condition = (usize, u32, u32);

/// One use of a system call.
#[derive(Debug, Clone)]
pub struct Call {
    pub number: u32,
    conditions: Vec<Condition>,
    /// The index of the argument with the time. If it is zero, there is no time; but see [`Call::needs_argument`].
    pub argument: usize,
    pub format: Format,
    pub meaning: Meaning,
}

impl Call {
    /// The same test as in [`filter`].
    pub fn matches(&self, number: u64, arguments: &[u64; 6]) -> bool {
        let holds = |(index, mask, value): &Condition| arguments[*index] as u32 & mask == *value;
        number == u64::from(self.number)
            && self.conditions.iter().all(holds)
            && (arguments[self.argument] != 0 || !self.needs_argument())
    }

    fn needs_argument(&self) -> bool {
        !matches!(self.format, Format::Seconds | Format::Absent)
    }
}

/// The calls that involve the clocks in `scope`, ordered by their numbers.
pub fn calls(scope: ClockScope) -> Vec<Call> {
    use Format::{Itimerspec, Milliseconds, Seconds, Timespec, Timeval};
    use Meaning::{Deadline, Reading};
    let mut calls = Vec::new();
    let mut add = |number, conditions: &[Condition], argument, format, meaning| {
        calls.push(Call {
            number,
            conditions: conditions.to_vec(),
            argument,
            format,
            meaning,
        });
    };
    let futex = |operation: i32| [(1, !libc::FUTEX_PRIVATE_FLAG as u32, operation as u32)];
    let futex_deadlines = [
        libc::FUTEX_WAIT_BITSET,
        libc::FUTEX_WAIT_REQUEUE_PI,
        libc::FUTEX_LOCK_PI2,
    ];
    let (absolute, relative) = ((1, 1, 1), (1, 1, 0));
    let on_wall_clock = Deadline(Some(WALL));

    add(96, &[], 0, Timeval, Reading(WALL)); // gettimeofday
    add(201, &[], 0, Seconds, Reading(WALL)); // time
    add(202, &futex(libc::FUTEX_LOCK_PI), 3, Timespec, on_wall_clock);
    for operation in futex_deadlines {
        add(
            202,
            &futex(operation | libc::FUTEX_CLOCK_REALTIME),
            3,
            Timespec,
            on_wall_clock,
        );
    }
    add(TIMER_SETTIME, &[absolute], 2, Itimerspec, Deadline(None));
    add(242, &[], 4, Timespec, on_wall_clock); // mq_timedsend
    add(243, &[], 4, Timespec, on_wall_clock); // mq_timedreceive
    add(286, &[absolute], 2, Itimerspec, Deadline(None)); // timerfd_settime
    for clock in page::clocks_in(scope) {
        let (clock_at, deadline) = (|index| (index, u32::MAX, clock as u32), Deadline(Some(clock)));
        add(228, &[clock_at(0)], 1, Timespec, Reading(clock)); // clock_gettime
        add(230, &[clock_at(0), absolute], 2, Timespec, deadline); // clock_nanosleep
        if matches!(clock, WALL | MONOTONIC) {
            add(449, &[clock_at(4)], 3, Timespec, deadline); // futex_waitv
            add(455, &[clock_at(5)], 4, Timespec, deadline); // futex_wait
        }
    }
    if scope == ClockScope::WallAndMonotonic {
        let timeout = |remainder| Meaning::Timeout { remainder };
        let not_negative = |index| [(index, 1 << 31, 0)];
        for operation in futex_deadlines {
            add(202, &futex(operation), 3, Timespec, Deadline(Some(MONOTONIC)));
        }
        add(202, &futex(libc::FUTEX_WAIT), 3, Timespec, timeout(None));
        add(7, &not_negative(2), 2, Milliseconds, timeout(None)); // poll
        add(23, &[], 4, Timeval, timeout(Some(4))); // select
        add(35, &[], 0, Timespec, timeout(Some(1))); // nanosleep
        add(128, &[], 2, Timespec, timeout(None)); // rt_sigtimedwait
        add(220, &[], 3, Timespec, timeout(None)); // semtimedop
        add(230, &[(0, !1, 0), relative], 2, Timespec, timeout(Some(3))); // clock_nanosleep, clocks 0 and 1
        add(230, &[(0, u32::MAX, 7), relative], 2, Timespec, timeout(Some(3))); // CLOCK_BOOTTIME
        add(232, &not_negative(3), 3, Milliseconds, timeout(None)); // epoll_wait
        add(270, &[], 4, Timespec, timeout(Some(4))); // pselect6
        add(271, &[], 2, Timespec, timeout(Some(2))); // ppoll
        add(281, &not_negative(3), 3, Milliseconds, timeout(None)); // epoll_pwait
        add(286, &[relative], 2, Itimerspec, timeout(None)); // timerfd_settime
        add(441, &[], 3, Timespec, timeout(None)); // epoll_pwait2
    }
    calls.sort_by_key(|call| call.number);
    calls
}

/// The calls that involve a stopped clock, ordered by their numbers.
pub fn calls_when_stopped() -> Vec<Call> {
    use Format::{Absent, Itimerspec, Timespec, Timeval};
    let mut calls = calls(ClockScope::WallAndMonotonic);
    calls.retain(|call| call.number != TIMER_SETTIME);
    let mut add = |number, conditions: &[Condition], argument, format, meaning| {
        calls.push(Call {
            number,
            conditions: conditions.to_vec(),
            argument,
            format,
            meaning,
        });
    };
    add(219, &[], 0, Absent, Meaning::Restart); // restart_syscall
    add(287, &[], 1, Itimerspec, Meaning::TimerReading); // timerfd_gettime
    add(ALARM, &[], 0, Absent, Meaning::Alarm);
    for number in [GETITIMER, SETITIMER] {
        add(
            number,
            &[(0, u32::MAX, libc::ITIMER_REAL as u32)],
            0,
            Absent,
            Meaning::Alarm,
        );
    }
    // setsockopt, with SO_RCVTIMEO_OLD or SO_RCVTIMEO_NEW
    for option in [20, 66] {
        let conditions = [(1, u32::MAX, libc::SOL_SOCKET as u32), (2, u32::MAX, option)];
        add(SETSOCKOPT, &conditions, 3, Timeval, Meaning::SocketTimeout);
    }
    let never_waits = (libc::MSG_DONTWAIT | libc::MSG_ERRQUEUE | libc::MSG_OOB) as u32;
    for (number, flags) in RECEIVING_CALLS {
        let may_wait = flags.map(|index| (index, never_waits, 0));
        add(number, may_wait.as_slice(), 0, Absent, Meaning::Receive);
    }
    let equals = |index, value| (index, u32::MAX, value);
    for number in [208, 333] {
        add(number, &[], 4, Timespec, Meaning::Timeout { remainder: None }); // io_getevents, io_pgetevents
    }
    // A relative clock_nanosleep on the alarm clocks and on CLOCK_TAI
    for clock in [8, 9, 11] {
        let timeout = Meaning::Timeout { remainder: Some(3) };
        add(230, &[equals(0, clock), (1, 1, 0)], 2, Timespec, timeout);
    }
    for number in TIMER_CREATE..=TIMER_DELETE {
        add(number, &[], 0, Absent, Meaning::PosixTimer);
    }
    let reports = [
        (99, 0, Report::Sysinfo),
        (100, 0, Report::Times),
        (159, 0, Report::Adjtimex),
    ];
    for (number, argument, report) in STAT_CALLS.into_iter().chain(reports) {
        add(number, &[], argument, Absent, Meaning::Report(report));
    }
    add(305, &[equals(0, 0)], 1, Absent, Meaning::Report(Report::Adjtimex)); // clock_adjtime
    let timestamps = Meaning::Unserved(TimeSource::SocketTimestamps);
    // SO_TIMESTAMP, SO_TIMESTAMPNS and SO_TIMESTAMPING, each old and new
    for option in [29, 35, 37, 63, 64, 65] {
        let conditions = [equals(1, libc::SOL_SOCKET as u32), equals(2, option)];
        add(SETSOCKOPT, &conditions, 0, Absent, timestamps);
    }
    add(16, &[(1, 0xfffe, 0x8906)], 0, Absent, timestamps); // ioctl, with SIOCGSTAMP or SIOCGSTAMPNS
    // open, openat and openat2
    for (number, path) in [(2, 0), (257, 1), (437, 1)] {
        add(number, &[], path, Absent, Meaning::Open);
    }
    for family in [libc::AF_INET, libc::AF_INET6] {
        add(41, &[equals(0, family as u32)], 0, Absent, Meaning::Work); // socket
    }
    for number in [SIGACTION, SIGPROCMASK] {
        add(number, &[], 1, Format::Pointer, Meaning::Signals);
    }
    add(15, &[], 0, Absent, Meaning::Signals); // rt_sigreturn
    add(318, &[], 0, Absent, Meaning::Random); // getrandom
    add(50, &[], 0, Absent, Meaning::Listen);
    add(CONNECT, &[], 0, Absent, Meaning::Connect);
    add(425, &[], 0, Absent, Meaning::Ring); // io_uring_setup
    add(60, &[], 0, Absent, Meaning::ThreadExit);
    add(231, &[], 0, Format::Status, Meaning::ProcessExit); // exit_group
    with_file_calls(calls)
}

/// The calls that may change a file or reach a Unix socket, ordered by their numbers.
pub fn calls_when_observed() -> Vec<Call> {
    let opens = [(OPEN, 1), (OPENAT, 2)].into_iter().flat_map(|(number, flags)| {
        [libc::O_WRONLY, libc::O_RDWR, libc::O_CREAT].map(|flag| Call {
            number,
            conditions: vec![(flags, flag as u32, flag as u32)],
            argument: 0,
            format: Format::Absent,
            meaning: Meaning::Work,
        })
    });
    with_file_calls(opens.collect())
}

/// Adds the missing calls that name a file, and orders all calls by their numbers.
fn with_file_calls(mut calls: Vec<Call>) -> Vec<Call> {
    for (number, ..) in FILE_CALLS {
        if calls.iter().all(|call| call.number != number) {
            calls.push(Call {
                number,
                conditions: Vec::new(),
                argument: 0,
                format: Format::Absent,
                meaning: Meaning::Work,
            });
        }
    }
    calls.sort_by_key(|call| call.number);
    calls
}

pub const SIGACTION: u32 = 13;
pub const SIGPROCMASK: u32 = 14;
const GETITIMER: u32 = 36;
pub const ALARM: u32 = 37;
pub const SETITIMER: u32 = 38;
const SETSOCKOPT: u32 = 54;
pub const TIMER_CREATE: u32 = 222;
pub const TIMER_SETTIME: u32 = 223;
pub const TIMER_GETTIME: u32 = 224;
pub const TIMER_DELETE: u32 = 226;
pub const READ: u32 = 0;
pub const READV: u32 = 19;

/// stat, fstat, lstat, newfstatat and statx, with the index of their result.
const STAT_CALLS: [(u32, usize, Report); 5] = [
    (4, 1, Report::Stat),
    (5, 1, Report::Stat),
    (6, 1, Report::Stat),
    (262, 2, Report::Stat),
    (332, 4, Report::Statx),
];

/// read, readv, accept, recvfrom, recvmsg, accept4 and recvmmsg, with the index of their `MSG_` flags.
const RECEIVING_CALLS: [(u32, Option<usize>); 7] = [
    (READ, None),
    (READV, None),
    (43, None),
    (45, Some(3)),
    (47, Some(2)),
    (288, None),
    (299, Some(3)),
];

/// A filter for frequent calls, which a process gets only when it needs it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Filter {
    /// For receive timeouts and `/dev/urandom`.
    Reads,
    /// For the times of files.
    Stats,
}

impl Filter {
    pub fn program(self) -> [sock_filter; 12] {
        let numbers = match self {
            Filter::Reads => RECEIVING_CALLS.map(|(number, _)| number),
            Filter::Stats => std::array::from_fn(|index| STAT_CALLS[index % STAT_CALLS.len()].0),
        };
        let mut program = [finish(libc::SECCOMP_RET_ALLOW); 12];
        program[..3].copy_from_slice(&[load(4), compare(AUDIT_ARCH_X86_64, 0, 8), load(0)]);
        for (index, number) in (3..).zip(numbers) {
            program[index] = compare(number, 10 - index as u8, 0);
        }
        program[11] = finish(libc::SECCOMP_RET_TRACE);
        program
    }
}

/// Compiles the calls into a seccomp filter, which passes them to the tracer. Omits the calls of each [`Filter`].
pub fn filter(calls: &[Call]) -> Vec<sock_filter> {
    let mut program = vec![
        load(4),
        compare(AUDIT_ARCH_X86_64, 1, 0),
        finish(libc::SECCOMP_RET_ALLOW),
    ];
    let is_frequent = |call: &Call| {
        matches!(
            call.meaning,
            Meaning::Receive | Meaning::Report(Report::Stat | Report::Statx)
        )
    };
    for call in calls.iter().filter(|call| !is_frequent(call)) {
        // Built from the end, because a test that fails skips the rest of the block.
        let mut block = vec![finish(libc::SECCOMP_RET_TRACE)];
        if call.needs_argument() {
            let low = 16 + 8 * call.argument;
            block.splice(
                ..0,
                [load(low), compare(0, 0, 2), load(low + 4), compare(0, 1, 0)],
            );
        }
        for (index, mask, value) in &call.conditions {
            let mask = instruction(libc::BPF_ALU | libc::BPF_AND, *mask, 0, 0);
            let rest = block.len() as u8;
            block.splice(..0, [load(16 + 8 * index), mask, compare(*value, 0, rest)]);
        }
        program.extend([load(0), compare(call.number, 0, block.len() as u8)]);
        program.extend(block);
    }
    program.push(finish(libc::SECCOMP_RET_ALLOW));
    program
}

/// Extends a filter, so that `fsync` and `fdatasync` succeed at once.
pub fn skipping_syncs(filter: &[sock_filter]) -> Vec<sock_filter> {
    let skip = [
        load(4),
        compare(AUDIT_ARCH_X86_64, 0, 4),
        load(0),
        compare(74, 1, 0),
        compare(75, 0, 1),
        // The error number 0 is a success.
        finish(libc::SECCOMP_RET_ERRNO),
    ];
    [&skip, filter].concat()
}

const AUDIT_ARCH_X86_64: u32 = 0xc000_003e;

fn instruction(code: u32, k: u32, jt: u8, jf: u8) -> sock_filter {
    let code = code as u16;
    sock_filter { code, jt, jf, k }
}

/// `struct seccomp_data` has the call's number at 0, the architecture at 4, and the arguments from 16 on.
fn load(offset: usize) -> sock_filter {
    instruction(libc::BPF_LD | libc::BPF_W | libc::BPF_ABS, offset as u32, 0, 0)
}

fn compare(value: u32, if_equal: u8, otherwise: u8) -> sock_filter {
    instruction(libc::BPF_JMP | libc::BPF_JEQ, value, if_equal, otherwise)
}

fn finish(action: u32) -> sock_filter {
    instruction(libc::BPF_RET, action, 0, 0)
}

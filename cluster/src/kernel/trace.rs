//! The system calls of a tracer (ptrace(2), seccomp(2)), and the machine code that it writes into programs.
//!
//! This file compiles everywhere, but the registers and the code are for x86-64: on other architectures
//! [`clock_code`] returns `None`, and nothing is traced. No function allocates, so all of them work in a
//! clone. The caller is `tracer`.

use nix::errno::Errno;
use nix::libc::{self, c_long};
use nix::sched::{CpuSet, sched_getcpu, sched_setaffinity};
use nix::sys::personality::{self, Persona};
use nix::sys::signal::{Signal, kill};
use nix::sys::socket::{AddressFamily, SockFlag, SockType, socketpair};
use nix::sys::uio::{RemoteIoVec, process_vm_writev};
use nix::unistd::Pid;
use std::io::{self, IoSlice, Read};
use std::os::fd::{AsRawFd, FromRawFd, OwnedFd, RawFd};
use std::os::unix::net::{SocketAddr, UnixStream};
use std::os::unix::process::CommandExt;
use std::process::Command;
use std::sync::Arc;

#[cfg(target_arch = "x86_64")]
std::arch::global_asm!(include_str!("../tracer/code.s"));

/// The machine code in `tracer/code.s`.
#[cfg(target_arch = "x86_64")]
pub fn clock_code() -> Option<&'static [u8]> {
    // SAFETY: the assembly defines this symbol as read-only data, and pads it to this size.
    unsafe extern "C" {
        safe static harness_clock_code: [u8; 512];
    }
    Some(&harness_clock_code)
}

#[cfg(not(target_arch = "x86_64"))]
pub fn clock_code() -> Option<&'static [u8]> {
    None
}

/// The processor's time stamp counter.
#[cfg(target_arch = "x86_64")]
pub fn time_stamp_counter() -> u64 {
    // SAFETY: every x86-64 processor has the instruction.
    unsafe { std::arch::x86_64::_rdtsc() }
}

#[cfg(not(target_arch = "x86_64"))]
pub fn time_stamp_counter() -> u64 {
    0
}

/// The registers `eax`, `ebx`, `ecx` and `edx` after a `cpuid` instruction.
#[cfg(target_arch = "x86_64")]
pub fn cpuid(leaf: u32, subleaf: u32) -> [u32; 4] {
    let result = std::arch::x86_64::__cpuid_count(leaf, subleaf);
    [result.eax, result.ebx, result.ecx, result.edx]
}

#[cfg(not(target_arch = "x86_64"))]
pub fn cpuid(_: u32, _: u32) -> [u32; 4] {
    [0; 4]
}

/// `struct user_regs_struct` of x86-64.
#[repr(C)]
#[derive(Debug, Clone, Copy, Default)]
pub struct Registers {
    r15_r14_r13: [u64; 3],
    pub r12: u64,
    rbp: u64,
    rbx: u64,
    r11: u64,
    r10: u64,
    r9: u64,
    r8: u64,
    pub result: u64,
    rcx: u64,
    rdx: u64,
    rsi: u64,
    rdi: u64,
    /// The number of the system call. The kernel skips a call with the number -1.
    pub call: u64,
    pub instruction: u64,
    cs_flags: [u64; 2],
    pub stack: u64,
    segments: [u64; 7],
}

impl Registers {
    /// The six arguments of a system call.
    pub fn arguments(&self) -> [u64; 6] {
        [self.rdi, self.rsi, self.rdx, self.r10, self.r8, self.r9]
    }

    /// Makes a thread at the end of a system call execute the call `self.call` again.
    pub fn repeat_call(&mut self) {
        const SYSCALL_BYTES: u64 = 2;
        self.instruction = self.instruction.wrapping_sub(SYSCALL_BYTES);
        self.result = self.call;
    }

    /// Completes an `rdtsc` or `rdtscp` instruction of this length.
    pub fn finish_counter_read(&mut self, counter: u64, instruction_bytes: u64) {
        (self.result, self.rdx) = (counter & u64::from(u32::MAX), counter >> 32);
        if instruction_bytes == 3 {
            // The number of the processor.
            self.rcx = 0;
        }
        self.instruction += instruction_bytes;
    }

    /// Completes a `cpuid` instruction with the result of a function like [`cpuid`].
    pub fn finish_cpuid(&mut self, execute: impl FnOnce(u32, u32) -> [u32; 4]) {
        [self.result, self.rbx, self.rcx, self.rdx] =
            execute(self.result as u32, self.rcx as u32).map(u64::from);
        self.instruction += 2;
    }

    pub fn set_argument(&mut self, index: usize, value: u64) {
        let mut arguments = self.arguments();
        arguments[index] = value;
        [self.rdi, self.rsi, self.rdx, self.r10, self.r8, self.r9] = arguments;
    }
}

/// A traced thread. Access to its registers and memory fails with `ESRCH` unless the thread is stopped.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Tracee(Pid);

impl Tracee {
    pub fn new(thread: Pid) -> Tracee {
        Tracee(thread)
    }

    pub fn id(self) -> Pid {
        self.0
    }

    /// Traces a process with all its future threads and children. They are killed when the tracer exits.
    pub fn seize(pid: Pid) -> Result<(), Errno> {
        let options = libc::PTRACE_O_EXITKILL
            | libc::PTRACE_O_TRACECLONE
            | libc::PTRACE_O_TRACEFORK
            | libc::PTRACE_O_TRACEVFORK
            | libc::PTRACE_O_TRACEEXEC
            | libc::PTRACE_O_TRACESECCOMP
            | libc::PTRACE_O_TRACESYSGOOD;
        Tracee(pid).request(libc::PTRACE_SEIZE as c_long, 0, options as u64)
    }

    /// A thread that has stopped or exited, with its wait status. Does not block.
    pub fn next_event() -> Option<(Tracee, i32)> {
        let mut status = 0;
        // SAFETY: the pointer is to a live integer. The wrapper in nix fails for real-time signals.
        let pid = unsafe { libc::waitpid(-1, &raw mut status, libc::__WALL | libc::WNOHANG) };
        (pid > 0).then_some((Tracee(Pid::from_raw(pid)), status))
    }

    /// The thread or process that this thread has created, while it is stopped at that event.
    pub fn new_child(self) -> Result<Tracee, Errno> {
        let (request, mut id) = (libc::PTRACE_GETEVENTMSG as c_long, 0_u64);
        let pid = c_long::from(self.0.as_raw());
        // SAFETY: the call stores one word at the pointer, which is to a live word.
        Errno::result(unsafe { libc::syscall(libc::SYS_ptrace, request, pid, 0, &raw mut id) })?;
        Ok(Tracee(Pid::from_raw(id as i32)))
    }

    /// Continues the thread, and delivers `signal` unless it is 0.
    pub fn resume(self, signal: i32) -> Result<(), Errno> {
        self.request(libc::PTRACE_CONT as c_long, 0, signal as u64)
    }

    /// Continues the thread until its current system call returns.
    pub fn finish_call(self) -> Result<(), Errno> {
        self.request(libc::PTRACE_SYSCALL as c_long, 0, 0)
    }

    /// Leaves the thread stopped until its process gets SIGCONT.
    pub fn listen(self) -> Result<(), Errno> {
        self.request(libc::PTRACE_LISTEN as c_long, 0, 0)
    }

    /// Stops the running thread. A system call in progress ends as after a signal.
    pub fn interrupt(self) -> Result<(), Errno> {
        self.request(libc::PTRACE_INTERRUPT as c_long, 0, 0)
    }

    /// Sends a signal to the process with this main thread.
    pub fn signal(self, signal: Signal) -> Result<(), Errno> {
        kill(self.0, signal)
    }

    /// Sends the signal of a POSIX timer to the process with this main thread, or to one of its threads.
    pub fn signal_timer(self, thread: Option<Tracee>, signal: TimerSignal) -> Result<(), Errno> {
        // `siginfo_t`
        let mut info = [0; 32];
        let [low, high] = [signal.value as i32, (signal.value >> 32) as i32];
        info[..8].copy_from_slice(&[
            signal.number,
            0,
            libc::SI_TIMER,
            0,
            signal.timer,
            signal.overrun,
            low,
            high,
        ]);
        let [process, number] = [self.0.as_raw(), signal.number].map(c_long::from);
        // SAFETY: both calls read 128 bytes at the pointer, which is to 128 live bytes.
        Errno::result(unsafe {
            match thread.map(|thread| c_long::from(thread.0.as_raw())) {
                Some(thread) => libc::syscall(
                    libc::SYS_rt_tgsigqueueinfo,
                    process,
                    thread,
                    number,
                    &raw const info,
                ),
                None => libc::syscall(libc::SYS_rt_sigqueueinfo, process, number, &raw const info),
            }
        })
        .map(drop)
    }

    /// Whether this is a thread of the process with the main thread `main`.
    pub fn belongs_to(self, main: Tracee) -> bool {
        let [process, thread, no_signal] = [main.0.as_raw(), self.0.as_raw(), 0].map(c_long::from);
        // SAFETY: the call takes only integers.
        unsafe { libc::syscall(libc::SYS_tgkill, process, thread, no_signal) == 0 }
    }

    /// Duplicates a file descriptor of the process with this main thread. Needs Linux 5.6.
    pub fn copy_descriptor(self, number: RawFd) -> Result<OwnedFd, Errno> {
        copy_descriptor(&open_process(self.0)?, number)
    }

    /// Like [`open_process`], for any thread. Needs Linux 6.9.
    pub fn open_thread(self) -> Result<OwnedFd, Errno> {
        const PIDFD_THREAD: i32 = libc::O_EXCL;
        open_pidfd(self.0, PIDFD_THREAD)
    }

    /// Writes into writable memory.
    pub fn write_bytes(self, address: u64, bytes: &[u8]) -> Result<(), Errno> {
        let (base, len) = (address as usize, bytes.len());
        let written = process_vm_writev(self.0, &[IoSlice::new(bytes)], &[RemoteIoVec { base, len }])?;
        if written == len {
            Ok(())
        } else {
            Err(Errno::EFAULT)
        }
    }

    /// Writes a word, even into read-only memory.
    pub fn write(self, address: u64, word: u64) -> Result<(), Errno> {
        self.request(libc::PTRACE_POKEDATA as c_long, address, word)
    }

    pub fn read(self, address: u64) -> Result<u64, Errno> {
        let (request, mut word) = (libc::PTRACE_PEEKDATA as c_long, 0_u64);
        let pid = c_long::from(self.0.as_raw());
        // SAFETY: the raw call stores one word at the pointer, which is to a live word.
        Errno::result(unsafe { libc::syscall(libc::SYS_ptrace, request, pid, address, &raw mut word) })?;
        Ok(word)
    }

    /// Fails with `ENOEXEC` for a 32-bit program.
    pub fn registers(self) -> Result<Registers, Errno> {
        let mut registers = Registers::default();
        self.transfer(libc::PTRACE_GETREGSET as c_long, &mut registers)?;
        Ok(registers)
    }

    pub fn set_registers(self, mut registers: Registers) -> Result<(), Errno> {
        self.transfer(libc::PTRACE_SETREGSET as c_long, &mut registers)
    }

    /// The set of blocked signals. Signal 1 is the lowest bit.
    pub fn signal_mask(self) -> Result<u64, Errno> {
        const PTRACE_GETSIGMASK: c_long = 0x420a;
        self.transfer_mask(PTRACE_GETSIGMASK, 0)
    }

    pub fn set_signal_mask(self, mask: u64) -> Result<(), Errno> {
        const PTRACE_SETSIGMASK: c_long = 0x420b;
        self.transfer_mask(PTRACE_SETSIGMASK, mask).map(drop)
    }

    fn transfer_mask(self, request: c_long, mut mask: u64) -> Result<u64, Errno> {
        let (pid, bytes) = (c_long::from(self.0.as_raw()), size_of::<u64>());
        // SAFETY: both requests access one word at the pointer, which is to a live word.
        Errno::result(unsafe { libc::syscall(libc::SYS_ptrace, request, pid, bytes, &raw mut mask) })?;
        Ok(mask)
    }

    fn transfer(self, request: c_long, registers: &mut Registers) -> Result<(), Errno> {
        const NT_PRSTATUS: c_long = 1;
        let mut buffer = libc::iovec {
            iov_base: std::ptr::from_mut(registers).cast(),
            iov_len: size_of::<Registers>(),
        };
        let pid = c_long::from(self.0.as_raw());
        // SAFETY: the kernel accesses at most `iov_len` bytes of the registers, which are plain integers.
        Errno::result(unsafe {
            libc::syscall(libc::SYS_ptrace, request, pid, NT_PRSTATUS, &raw mut buffer)
        })?;
        if buffer.iov_len == size_of::<Registers>() {
            Ok(())
        } else {
            Err(Errno::ENOEXEC)
        }
    }

    fn request(self, request: c_long, address: u64, data: u64) -> Result<(), Errno> {
        let pid = c_long::from(self.0.as_raw());
        // SAFETY: the callers above pass only requests that access no memory of this process.
        Errno::result(unsafe { libc::syscall(libc::SYS_ptrace, request, pid, address, data) }).map(drop)
    }
}

/// The content of the signal of a POSIX timer.
#[derive(Debug, Clone, Copy)]
pub struct TimerSignal {
    pub number: i32,
    pub timer: i32,
    pub overrun: i32,
    pub value: u64,
}

/// Duplicates a file descriptor of the process or thread that `owner` refers to.
pub fn copy_descriptor(owner: &OwnedFd, number: RawFd) -> Result<OwnedFd, Errno> {
    let [pidfd, number, flags] = [owner.as_raw_fd(), number, 0].map(c_long::from);
    // SAFETY: the call takes only integers.
    let copy = Errno::result(unsafe { libc::syscall(libc::SYS_pidfd_getfd, pidfd, number, flags) })?;
    // SAFETY: the kernel has just opened it for us.
    Ok(unsafe { OwnedFd::from_raw_fd(copy as RawFd) })
}

/// A descriptor that refers to a process (`pidfd_open(2)`).
pub fn open_process(pid: Pid) -> Result<OwnedFd, Errno> {
    open_pidfd(pid, 0)
}

fn open_pidfd(pid: Pid, flags: i32) -> Result<OwnedFd, Errno> {
    let [pid, flags] = [pid.as_raw(), flags].map(c_long::from);
    // SAFETY: the call takes only integers.
    let pidfd = Errno::result(unsafe { libc::syscall(libc::SYS_pidfd_open, pid, flags) })?;
    // SAFETY: the kernel has just opened it for us.
    Ok(unsafe { OwnedFd::from_raw_fd(pidfd as RawFd) })
}

/// A pair of sockets for requests and responses, each of which must be read in one call. A stream socket would also
/// wake a thread that waits for its response when the peer reads the request.
pub fn request_channel() -> io::Result<(UnixStream, UnixStream)> {
    let (first, second) = socketpair(
        AddressFamily::Unix,
        SockType::SeqPacket,
        None,
        SockFlag::SOCK_CLOEXEC,
    )?;
    Ok((first.into(), second.into()))
}

/// Receives one byte, and the file descriptor that was sent with it, if any. `None` at the end of the stream.
pub fn receive_byte(socket: &UnixStream) -> Result<Option<(u8, Option<OwnedFd>)>, Errno> {
    #[repr(C)]
    struct Rights(libc::cmsghdr, RawFd);
    let mut byte = 0_u8;
    let mut buffer = libc::iovec {
        iov_base: (&raw mut byte).cast(),
        iov_len: 1,
    };
    // SAFETY: all-zero bytes are valid for both structs, which hold only integers and pointers.
    let (mut message, mut rights): (libc::msghdr, Rights) = unsafe { std::mem::zeroed() };
    (message.msg_iov, message.msg_iovlen) = (&raw mut buffer, 1);
    (message.msg_control, message.msg_controllen) = ((&raw mut rights).cast(), size_of::<Rights>() as _);
    // SAFETY: the message points to live buffers, and has their sizes. The wrapper in nix allocates.
    let length = Errno::result(unsafe { libc::recvmsg(socket.as_raw_fd(), &raw mut message, 0) })?;
    // SAFETY: with this type of message, the kernel has just opened the descriptor for us.
    let file = (rights.0.cmsg_type == libc::SCM_RIGHTS).then(|| unsafe { OwnedFd::from_raw_fd(rights.1) });
    Ok((length == 1).then_some((byte, file)))
}

/// A descriptor that may be a timerfd. A setting is `struct itimerspec`: seconds and nanoseconds of the period,
/// and of the time that is left.
#[derive(Debug)]
pub struct TimerFile(pub OwnedFd);

impl TimerFile {
    pub fn get(&self) -> Result<[i64; 4], Errno> {
        let (file, mut setting) = (c_long::from(self.0.as_raw_fd()), [0; 4]);
        // SAFETY: the call stores four words at the pointer, which is to four live words.
        Errno::result(unsafe { libc::syscall(libc::SYS_timerfd_gettime, file, &raw mut setting) })?;
        Ok(setting)
    }

    /// Also clears the count of expirations.
    pub fn set(&self, setting: [i64; 4]) -> Result<(), Errno> {
        let [file, flags, old] = [self.0.as_raw_fd(), 0, 0].map(c_long::from);
        // SAFETY: the call reads four words at the pointer, which is to four live words.
        Errno::result(unsafe {
            libc::syscall(libc::SYS_timerfd_settime, file, flags, &raw const setting, old)
        })
        .map(drop)
    }

    /// Sets the count of expirations, and wakes the readers. Needs `CONFIG_CHECKPOINT_RESTORE`.
    pub fn set_expirations(&self, count: u64) -> Result<(), Errno> {
        const TFD_IOC_SET_TICKS: c_long = 0x4008_5400;
        let file = c_long::from(self.0.as_raw_fd());
        // SAFETY: the request reads one word at the pointer, which is to a live word.
        Errno::result(unsafe { libc::syscall(libc::SYS_ioctl, file, TFD_IOC_SET_TICKS, &raw const count) })
            .map(drop)
    }
}

/// The steps with which a child process gets traced, between fork and exec.
#[derive(Debug, Clone)]
pub struct Tracing {
    /// The tracer's socket. The tracer seizes each process that connects, and responds with one byte: 0, or
    /// the number of the error.
    pub socket: SocketAddr,
    /// The seccomp filter that selects the system calls for the tracer.
    pub filter: Arc<[libc::sock_filter]>,
    /// Whether reading the processor's time stamp counter raises SIGSEGV, so that the tracer can serve it. The
    /// tracer then also chooses the program's addresses.
    pub traps_counter: bool,
    /// Whether the program stays on the processor on which it starts.
    pub has_one_processor: bool,
    /// The place of the program's process ID in the range of its node.
    pub pid_per_mille: Option<u32>,
    /// A descriptor that the program must inherit.
    pub descriptor: Option<RawFd>,
    /// The mount namespace of a private view, for a program that does not enter the namespaces of a node.
    pub mounts: Option<Arc<OwnedFd>>,
}

impl Tracing {
    /// Makes the command's process a tracee. Call it before [`super::isolate`], because the socket is not
    /// visible in a node's mount namespace.
    pub fn apply_to(&self, command: &mut Command) {
        // LeakSanitizer traces its own process at the exit, and fails if the process has a tracer already.
        let options = command.get_envs().find(|(name, _)| *name == "LSAN_OPTIONS");
        let mut options = options
            .and_then(|(_, value)| value)
            .unwrap_or_default()
            .to_owned();
        options.push(":detect_leaks=0");
        command.env("LSAN_OPTIONS", options);
        if let Some(mounts) = &self.mounts {
            super::enter_mounts(command, Arc::clone(mounts));
        }
        let tracing = self.clone();
        // SAFETY: between fork and exec the closure only makes system calls; it neither allocates nor locks.
        unsafe { command.pre_exec(move || tracing.enter()) };
    }

    fn enter(&self) -> io::Result<()> {
        // With Yama, only an ancestor may trace this process otherwise.
        allow_tracer(libc::PR_SET_PTRACER_ANY);
        let mut response = [0];
        UnixStream::connect_addr(&self.socket)?.read_exact(&mut response)?;
        allow_tracer(0);
        if response != [0] {
            return Err(io::Error::from_raw_os_error(response[0].into()));
        }
        let program = libc::sock_fprog {
            len: self.filter.len() as u16,
            filter: self.filter.as_ptr().cast_mut(),
        };
        // Without this flag, kernels before 5.16 slow the program down with mitigations against Spectre.
        let flags = libc::SECCOMP_FILTER_FLAG_SPEC_ALLOW;
        let mode = libc::SECCOMP_SET_MODE_FILTER as c_long;
        // SAFETY: the program points to `len` instructions, which the kernel only reads.
        let add =
            || Errno::result(unsafe { libc::syscall(libc::SYS_seccomp, mode, flags, &raw const program) });
        match add() {
            // Outside the sandbox, an ordinary user must first give up the effect of setuid programs.
            Err(Errno::EACCES) => nix::sys::prctl::set_no_new_privs().and_then(|()| add()),
            added => added,
        }?;
        if self.traps_counter {
            let (mode, unused) = (libc::PR_TSC_SIGSEGV as libc::c_ulong, 0 as libc::c_ulong);
            // SAFETY: the call takes only integers.
            Errno::result(unsafe { libc::prctl(libc::PR_SET_TSC, mode, unused, unused, unused) })?;
            // Some containers refuse this. A replay then has other addresses.
            let _ = personality::get().and_then(|own| personality::set(own | Persona::ADDR_NO_RANDOMIZE));
        }
        if self.has_one_processor {
            let mut own = CpuSet::new();
            // After a failure, a replay is only less exact.
            let _ = sched_getcpu()
                .and_then(|cpu| own.set(cpu))
                .and_then(|()| sched_setaffinity(Pid::from_raw(0), &own));
            // A thread that wakes up then lets the running thread finish its work.
            let priority: libc::c_int = 0;
            // SAFETY: the kernel's `struct sched_param` is one integer, which it only reads.
            unsafe {
                libc::syscall(
                    libc::SYS_sched_setscheduler,
                    0,
                    libc::SCHED_BATCH,
                    &raw const priority,
                )
            };
        }
        Ok(())
    }
}

/// Does nothing on kernels without Yama.
fn allow_tracer(tracer: libc::c_ulong) {
    let unused: libc::c_ulong = 0;
    // SAFETY: the call takes only integers.
    unsafe { libc::prctl(libc::PR_SET_PTRACER, tracer, unused, unused, unused) };
}

/// The address of this process's vDSO, or 0 if it has none.
pub fn vdso_address() -> u64 {
    // SAFETY: the call has no preconditions.
    unsafe { libc::getauxval(libc::AT_SYSINFO_EHDR) as u64 }
}

//! The system calls of a tracer (ptrace(2), seccomp(2)), and the machine code that it writes into programs.
//!
//! This file compiles everywhere, but the registers and the code are for x86-64: on other architectures
//! [`clock_code`] returns `None`, and nothing is traced. No function allocates, so all of them work in a
//! clone. The caller is `clock::vdso`.

use nix::errno::Errno;
use nix::libc::{self, c_long};
use nix::unistd::Pid;
use std::io::{self, Read};
use std::os::unix::net::UnixStream;
use std::os::unix::process::CommandExt;
use std::path::PathBuf;
use std::process::Command;
use std::sync::Arc;

#[cfg(target_arch = "x86_64")]
std::arch::global_asm!(include_str!("../clock/vdso/code.s"));

/// The machine code in `clock/vdso/code.s`.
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

/// `struct user_regs_struct` of x86-64.
#[repr(C)]
#[derive(Debug, Clone, Copy, Default)]
pub struct Registers {
    r15_r14_r13: [u64; 3],
    pub r12: u64,
    rbp_rbx_r11: [u64; 3],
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

    pub fn set_argument(&mut self, index: usize, value: u64) {
        let mut arguments = self.arguments();
        arguments[index] = value;
        [self.rdi, self.rsi, self.rdx, self.r10, self.r8, self.r9] = arguments;
    }
}

/// A traced thread. Every method but `seize` fails with `ESRCH` unless the thread is stopped.
#[derive(Debug, Clone, Copy)]
pub struct Tracee(Pid);

impl Tracee {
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
        match buffer.iov_len == size_of::<Registers>() {
            true => Ok(()),
            false => Err(Errno::ENOEXEC),
        }
    }

    fn request(self, request: c_long, address: u64, data: u64) -> Result<(), Errno> {
        let pid = c_long::from(self.0.as_raw());
        // SAFETY: the callers above pass only requests that access no memory of this process.
        Errno::result(unsafe { libc::syscall(libc::SYS_ptrace, request, pid, address, data) }).map(drop)
    }
}

/// The steps with which a child process gets traced, between fork and exec.
#[derive(Debug, Clone)]
pub struct Tracing {
    /// The tracer's socket. The tracer seizes each process that connects, and responds with one byte: 0, or
    /// the number of the error.
    pub socket: PathBuf,
    /// The seccomp filter that selects the system calls for the tracer.
    pub filter: Arc<[libc::sock_filter]>,
}

impl Tracing {
    /// Makes the command's process a tracee. Call it before [`super::isolate`], because the socket is not
    /// visible in a node's mount namespace.
    pub fn apply_to(&self, command: &mut Command) {
        let tracing = self.clone();
        // SAFETY: between fork and exec the closure only makes system calls; it neither allocates nor locks.
        unsafe { command.pre_exec(move || tracing.enter()) };
    }

    fn enter(&self) -> io::Result<()> {
        // With Yama, only an ancestor may trace this process otherwise.
        allow_tracer(libc::PR_SET_PTRACER_ANY);
        let mut response = [0];
        UnixStream::connect(&self.socket)?.read_exact(&mut response)?;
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
        Errno::result(unsafe { libc::syscall(libc::SYS_seccomp, mode, flags, &raw const program) })?;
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

//! The process that traces the programs of one node.
//!
//! The tracer cannot be a thread: any thread of the harness that waits for a node would also receive the
//! node's ptrace stops. It is cloned from a multi-threaded process, so it neither allocates nor locks.
//!
//! The node must not notice the tracer. Signals are passed on, SIGSTOP holds until SIGCONT, and the kernel
//! gives an exit status to the real parent once the tracer has seen it. The tracer is not a process of the node,
//! so pauses and kills do not reach it. It exits with the harness, and the kernel then kills its tracees.

use super::calls::{self, Call, Meaning};
use super::page::PageReader;
use super::redirect::{MARKER, Redirection};
use super::translate;
use crate::clock::ClockScope;
use crate::kernel::trace::{Registers, Tracee, Tracing};
use crate::{kernel, procfs};
use nix::errno::Errno;
use nix::libc;
use nix::poll::{PollFd, PollFlags, PollTimeout, poll};
use nix::sched::CloneFlags;
use nix::sys::prctl;
use nix::sys::signal::{SigSet, Signal, kill};
use nix::sys::signalfd::{SfdFlags, SignalFd};
use nix::sys::socket::{getsockopt, sockopt};
use nix::sys::wait::waitpid;
use nix::unistd::{Pid, chdir, setpgid};
use std::fs::File;
use std::io::{self, Read, Write};
use std::os::fd::AsFd;
use std::os::unix::net::{UnixListener, UnixStream};
use std::path::Path;

/// The number of stops that the tracer handles before it looks for new programs again.
const STOPS_MAX: usize = 64;

/// The stop signal at the end of a system call.
const CALL_ENDED: i32 = libc::SIGTRAP | 0x80;

/// A running tracer. Dropping it kills the tracer and its tracees.
#[derive(Debug)]
pub struct Tracer {
    pid: Pid,
    pub tracing: Tracing,
    /// The tracer exits when this closes.
    lifeline: UnixStream,
}

impl Tracer {
    /// Starts the tracer for the clocks in the file `page`. It creates `socket`. Both paths must be short.
    pub fn start(
        node: &str,
        page: &Path,
        socket: &Path,
        redirection: &Redirection,
        scope: ClockScope,
    ) -> io::Result<Tracer> {
        let calls = calls::calls(scope);
        let tracing = Tracing {
            socket: socket.to_owned(),
            filter: calls::filter(&calls).into(),
        };
        let (title, arguments) = (format!("harness: clock of {node}"), procfs::own_arguments());
        let (lifeline, tracer_end) = UnixStream::pair()?;
        let Some(pid) = kernel::clone_process(CloneFlags::empty())? else {
            if let Some(arguments) = arguments {
                kernel::set_title(arguments, title.as_bytes());
            }
            let lifeline = UnixStream::from(kernel::close_all_but(tracer_end.into()));
            if let Err(error) = run(&lifeline, page, socket, redirection, &calls) {
                let _ = (&lifeline).write_all(&[error.raw_os_error().unwrap_or(libc::EIO) as u8]);
            }
            kernel::exit_now(0)
        };
        drop(tracer_end);
        let mut tracer = Tracer {
            pid,
            tracing,
            lifeline,
        };
        let mut response = [0];
        tracer.lifeline.read_exact(&mut response)?;
        match response {
            [0] => Ok(tracer),
            [error] => Err(io::Error::from_raw_os_error(error.into())),
        }
    }
}

impl Drop for Tracer {
    fn drop(&mut self) {
        // These fail only if the tracer is gone already.
        let _ = kill(self.pid, Signal::SIGKILL);
        let _ = waitpid(self.pid, None);
        let _ = std::fs::remove_file(&self.tracing.socket);
    }
}

/// The main function of the tracer. It writes a zero byte to the lifeline when it is ready.
fn run(
    mut lifeline: &UnixStream,
    page: &Path,
    socket: &Path,
    redirection: &Redirection,
    calls: &[Call],
) -> io::Result<()> {
    SigSet::all().thread_block()?;
    kernel::reset_signal(Signal::SIGCHLD)?;
    prctl::set_name(c"harness-clock")?;
    setpgid(Pid::from_raw(0), Pid::from_raw(0))?;
    chdir("/")?;
    let signals = SignalFd::with_flags(&Signal::SIGCHLD.into(), SfdFlags::SFD_NONBLOCK)?;
    let listener = UnixListener::bind(socket)?;
    let handler = StopHandler {
        page: PageReader(File::options().read(true).write(true).open(page)?),
        redirection,
        calls,
    };
    lifeline.write_all(&[0])?;
    let mut timeout = PollTimeout::NONE;
    loop {
        let sources = [lifeline.as_fd(), listener.as_fd(), signals.as_fd()];
        let mut sources = sources.map(|source| PollFd::new(source, PollFlags::POLLIN));
        match poll(&mut sources, timeout) {
            Ok(_) | Err(Errno::EINTR) => {}
            Err(error) => return Err(error.into()),
        }
        let [is_orphaned, has_new_program, _] = sources.map(|source| source.any() == Some(true));
        if is_orphaned {
            return Ok(());
        }
        if has_new_program {
            // Fails if the program was killed meanwhile.
            let _ = seize_next(&listener);
        }
        signals.read_signal()?;
        timeout = PollTimeout::NONE;
        for (count, (tracee, status)) in (1..=STOPS_MAX).zip(std::iter::from_fn(Tracee::next_event)) {
            // Fails if the thread was killed meanwhile.
            let _ = handler.handle(tracee, status);
            if count == STOPS_MAX {
                timeout = PollTimeout::ZERO;
            }
        }
    }
}

/// The tracer's side of [`Tracing`].
fn seize_next(listener: &UnixListener) -> io::Result<()> {
    let (mut program, _) = listener.accept()?;
    // The kernel translates the pid from the node's PID namespace.
    let pid = Pid::from_raw(getsockopt(&program, sockopt::PeerCredentials)?.pid());
    program.write_all(&[Tracee::seize(pid).map_or_else(|error| error as u8, |()| 0)])
}

struct StopHandler<'a> {
    page: PageReader,
    redirection: &'a Redirection,
    calls: &'a [Call],
}

impl StopHandler<'_> {
    /// Handles a wait status, and lets the thread continue.
    fn handle(&self, tracee: Tracee, status: i32) -> Result<(), Errno> {
        if !libc::WIFSTOPPED(status) {
            return Ok(());
        }
        match (status >> 16, libc::WSTOPSIG(status)) {
            (0, CALL_ENDED) => {
                if let Some((registers, call)) = self.current_call(tracee) {
                    translate::end_wait(tracee, registers, call, &self.page);
                }
            }
            (0, signal) => return tracee.resume(signal),
            (libc::PTRACE_EVENT_STOP, signal) if signal != libc::SIGTRAP => return tracee.listen(),
            // After an error the program keeps the true time, as a 32-bit program does.
            (libc::PTRACE_EVENT_EXEC, _) => drop(self.redirection.begin(tracee)),
            (libc::PTRACE_EVENT_SECCOMP, _) if self.begin_call(tracee).is_some() => {
                return tracee.finish_call();
            }
            _ => {}
        }
        tracee.resume(0)
    }

    /// Returns `Some` if the end of the call needs handling too.
    fn begin_call(&self, tracee: Tracee) -> Option<()> {
        let (registers, call) = self.current_call(tracee)?;
        let Meaning::Reading(clock) = call.meaning else {
            return translate::begin_wait(tracee, registers, call, &self.page);
        };
        if registers.arguments()[0] == MARKER {
            self.redirection.finish(tracee, &registers).ok()?;
        } else if self.redirection.calling_vdso(tracee, &registers).is_none() {
            // With some clock sources the vDSO makes a system call itself, and needs the true time.
            translate::serve(tracee, registers, call, clock, &self.page);
        }
        None
    }

    fn current_call(&self, tracee: Tracee) -> Option<(Registers, &Call)> {
        let registers = tracee.registers().ok()?;
        let arguments = registers.arguments();
        let call = self
            .calls
            .iter()
            .find(|call| call.matches(registers.call, &arguments))?;
        Some((registers, call))
    }
}

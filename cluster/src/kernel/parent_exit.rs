//! Ends a process together with its parent process.
//!
//! `PR_SET_PDEATHSIG` with SIGKILL would already end it together with the *thread* that started it.

use nix::errno::Errno;
use nix::libc;
use nix::sys::prctl;
use nix::sys::signal::{SaFlags, SigAction, SigHandler, SigSet, Signal, raise, sigaction};
use nix::unistd::{Pid, getppid};
use std::sync::atomic::{AtomicI32, Ordering};

const SIGNAL: Signal = Signal::SIGUSR2;

static PARENT: AtomicI32 = AtomicI32::new(0);

/// Makes this process exit when `parent` has exited, even during a blocking call. The end of a thread of the parent can
/// make a `poll` fail with `EINTR`.
pub fn exit_with_parent(parent: Pid) -> Result<(), Errno> {
    PARENT.store(parent.as_raw(), Ordering::Relaxed);
    let handler = SigHandler::Handler(exit_if_orphaned);
    let action = SigAction::new(handler, SaFlags::SA_RESTART, SigSet::empty());
    // SAFETY: the handler only reads an atomic, and makes system calls that are safe in a handler.
    unsafe { sigaction(SIGNAL, &action) }?;
    SigSet::from(SIGNAL).thread_unblock()?;
    prctl::set_pdeathsig(SIGNAL)?;
    // The parent may have exited before the call above.
    raise(SIGNAL)
}

extern "C" fn exit_if_orphaned(_: libc::c_int) {
    if getppid().as_raw() != PARENT.load(Ordering::Relaxed) {
        super::exit_now(0);
    }
}

//! Kills a process when its parent exits for any reason.
//!
//! For the kernel, the parent is the *thread* that started the process. Such processes must therefore be
//! started from the main thread, which lives as long as the program.

use anyhow::{Context, Result};
use nix::sys::signal::Signal;
use nix::unistd::Pid;

/// Asks the kernel to kill this process when its parent exits, even after an `exec`. Returns false if the
/// process `parent` has already exited.
pub fn die_with_parent(parent: i32) -> Result<bool> {
    nix::sys::prctl::set_pdeathsig(Signal::SIGKILL).context("cannot set the parent-death signal")?;
    // The parent may have ended before the call.
    Ok(nix::unistd::getppid() == Pid::from_raw(parent))
}

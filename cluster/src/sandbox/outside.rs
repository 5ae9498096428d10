//! The outside process of the sandbox. It forwards signals, waits, and adopts the exit code of the inside
//! process.
//!
//! The inside process dies with the outside process, so a signal that should be forwarded must not terminate
//! the outside process. It therefore blocks these signals and receives them synchronously.

use super::diagnosis::{SandboxError, diagnose_mapping};
use super::identity::{Identity, Ids};
use crate::kernel;
use nix::errno::Errno;
use nix::sys::signal::{SigSet, Signal, kill};
use nix::sys::wait::{WaitPidFlag, WaitStatus, waitpid};
use nix::unistd::Pid;
use std::fs;
use std::io::{PipeWriter, Write};

/// The signals that are forwarded. Other signals have their usual effect on the outside process.
const FORWARDED: [Signal; 4] = [Signal::SIGINT, Signal::SIGTERM, Signal::SIGHUP, Signal::SIGQUIT];

/// Blocks the forwarded signals and SIGCHLD. Returns the previous signal mask.
pub fn block_signals() -> Result<SigSet, Errno> {
    // If our parent had SIGCHLD ignored, we would never learn that a child ended.
    kernel::reset_signal(Signal::SIGCHLD)?;
    let previous = SigSet::thread_get_mask()?;
    awaited_signals().thread_block()?;
    Ok(previous)
}

fn awaited_signals() -> SigSet {
    FORWARDED.into_iter().chain([Signal::SIGCHLD]).collect()
}

/// Maps the user ID of the inside process and lets it proceed, then forwards signals until it exits. Returns
/// its exit code.
///
/// `start_signal` stays open throughout. Until the inside process has requested a parent-death signal, it
/// detects the death of this process by that pipe closing.
pub fn supervise(
    inside: Pid,
    identity: &Identity,
    ids: Ids,
    mut start_signal: PipeWriter,
) -> Result<i32, SandboxError> {
    let mapped = identity
        .map_into(inside, ids)
        .and_then(|()| start_signal.write_all(&[1]));
    if let Err(error) = mapped {
        // Both calls fail only if the process has already exited.
        let _ = kill(inside, Signal::SIGKILL);
        let _ = waitpid(inside, None);
        return Err(SandboxError::Refused(diagnose_mapping(&error)));
    }
    let mut ended_by = None;
    loop {
        let signal = awaited_signals()
            .wait()
            .map_err(SandboxError::io("wait for a signal"))?;
        if signal != Signal::SIGCHLD {
            ended_by = forward(signal, inside).or(ended_by);
            continue;
        }
        match waitpid(inside, Some(WaitPidFlag::WNOHANG)).map_err(SandboxError::io("wait for the sandbox"))? {
            WaitStatus::Exited(_, code) => return Ok(code),
            WaitStatus::Signaled(_, signal, _) => return Ok(128 + ended_by.unwrap_or(signal) as i32),
            _ => {}
        }
    }
}

/// Forwards a signal to the inside process. The kernel protects PID 1 of a namespace from unhandled signals.
/// So if the signal would terminate a normal process, this sends SIGKILL instead and returns the original
/// signal as the cause.
fn forward(signal: Signal, inside: Pid) -> Option<Signal> {
    let status = fs::read_to_string(format!("/proc/{inside}/status")).unwrap_or_default();
    let (to_send, cause) = match disposition(&status, signal) {
        Disposition::Handles => (signal, None),
        Disposition::Ignores => return None,
        Disposition::Default => (Signal::SIGKILL, Some(signal)),
    };
    // Fails only if the process has exited, which the next SIGCHLD reports.
    let _ = kill(inside, to_send);
    cause
}

#[derive(Debug, PartialEq, Eq)]
enum Disposition {
    Handles,
    Ignores,
    Default,
}

/// Reads how a process treats a signal from the masks in its `/proc/<pid>/status`.
fn disposition(status: &str, signal: Signal) -> Disposition {
    let bit = 1u64 << (signal as u32 - 1);
    let mask = |name: &str| {
        let line = status.lines().find_map(|line| line.strip_prefix(name))?;
        u64::from_str_radix(line.trim(), 16).ok()
    };
    match (mask("SigCgt:"), mask("SigIgn:")) {
        (Some(caught), _) if caught & bit != 0 => Disposition::Handles,
        (_, Some(ignored)) if ignored & bit != 0 => Disposition::Ignores,
        (Some(_), Some(_)) => Disposition::Default,
        // Unknown: assume a handler rather than kill a run.
        _ => Disposition::Handles,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn signal_masks_give_the_disposition() {
        let status = "Name:\tharness\nSigBlk:\t0000000000000000\nSigIgn:\t0000000000001001\nSigCgt:\t0000000000004002\n";
        assert_eq!(disposition(status, Signal::SIGINT), Disposition::Handles);
        assert_eq!(disposition(status, Signal::SIGTERM), Disposition::Handles);
        assert_eq!(disposition(status, Signal::SIGHUP), Disposition::Ignores);
        assert_eq!(disposition(status, Signal::SIGQUIT), Disposition::Default);
    }

    #[test]
    fn an_unreadable_status_counts_as_a_handler() {
        assert_eq!(disposition("", Signal::SIGTERM), Disposition::Handles);
    }
}

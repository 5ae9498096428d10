//! Stops and resumes all processes of a node, and waits until the kernel reports every thread as
//! stopped or running.
//!
//! SIGSTOP is sent repeatedly until no process runs and none is new. This terminates, because a
//! stopped process cannot fork. All functions block; callers run them on a blocking thread.

use super::members::thread_states;
use super::tree::ProcessTree;
use crate::error::{Context, Error, failure};
use crate::process::Control;
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::time::{Duration, Instant};

/// How long to wait for the kernel's confirmation.
pub const CONFIRM_MAX: Duration = Duration::from_secs(2);

/// Interval between two scans of `/proc`.
const POLL_INTERVAL: Duration = Duration::from_micros(200);

/// Number of processes that were stopped or resumed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct ProcessCount {
    pub processes: usize,
    /// Total number of threads in these processes.
    pub threads: usize,
}

/// Stops all processes of a node.
///
/// # Errors
/// If the node has no process, or some processes still run after [`CONFIRM_MAX`]. All processes are
/// then resumed.
pub fn stop(tree: &ProcessTree) -> Result<ProcessCount, Error> {
    // Otherwise the node would continue while its processes are listed, which takes milliseconds.
    tree.signal(Signal::SIGSTOP);
    let mut signalled = BTreeSet::new();
    let mut confirmed: Option<Vec<Pid>> = None;
    let outcome = retry_until_confirmed(tree, |members| {
        let mut counted = ProcessCount {
            processes: members.len(),
            threads: 0,
        };
        let mut running = Vec::new();
        for (pid, entry) in members {
            if signalled.insert(*pid) {
                // Fails if the process has ended by now.
                let _ = kill(*pid, Signal::SIGSTOP);
            }
            let states = thread_states(entry);
            counted.threads += states.len();
            if !are_stopped(&states) {
                // Signal again, in case another process resumed this process before being stopped itself.
                let _ = kill(*pid, Signal::SIGSTOP);
                running.push(describe(*pid, &states));
            }
        }
        let all: Vec<_> = members.keys().copied().collect();
        // Require two equal listings in a row, because a single listing can miss a child that a still-running
        // process forks during the scan.
        let steady = running.is_empty() && confirmed.as_ref() == Some(&all);
        confirmed = running.is_empty().then_some(all);
        if steady { Ok(counted) } else { Err(running) }
    });
    if outcome.is_err() {
        // Report the error of the stop, not any error of the resume.
        tree.signal(Signal::SIGCONT);
        let _ = resume(tree);
    }
    outcome
}

/// Resumes all processes of a node.
///
/// Each process gets SIGCONT, regardless of its state. A process in an uninterruptible wait has not
/// handled its SIGSTOP yet, and would otherwise stop permanently when the wait ends.
///
/// # Errors
/// If the node has no process, or some processes are still stopped after [`CONFIRM_MAX`].
pub fn resume(tree: &ProcessTree) -> Result<ProcessCount, Error> {
    let mut signalled = BTreeSet::new();
    retry_until_confirmed(tree, |members| {
        let mut counted = ProcessCount {
            processes: members.len(),
            threads: 0,
        };
        let mut stopped = Vec::new();
        for (pid, entry) in members {
            if signalled.insert(*pid) {
                // Fails if the process has ended by now.
                let _ = kill(*pid, Signal::SIGCONT);
            }
            let states = thread_states(entry);
            counted.threads += states.len();
            if states.contains(&'T') {
                let _ = kill(*pid, Signal::SIGCONT);
                stopped.push(describe(*pid, &states));
            }
        }
        if stopped.is_empty() {
            Ok(counted)
        } else {
            Err(stopped)
        }
    })
}

fn retry_until_confirmed(
    tree: &ProcessTree,
    mut check: impl FnMut(&BTreeMap<Pid, PathBuf>) -> Result<ProcessCount, Vec<String>>,
) -> Result<ProcessCount, Error> {
    let deadline = Instant::now() + CONFIRM_MAX;
    loop {
        let members = tree.members().context("cannot list its processes")?;
        if members.is_empty() {
            return Err(failure!("it has no processes left"));
        }
        match check(&members) {
            Ok(counted) => return Ok(counted),
            Err(unconfirmed) if Instant::now() > deadline => {
                return Err(failure!(
                    "not confirmed by the kernel after {} ms: {}",
                    CONFIRM_MAX.as_millis(),
                    if unconfirmed.is_empty() {
                        "its processes keep changing".to_owned()
                    } else {
                        unconfirmed.join(", ")
                    }
                ));
            }
            Err(_) => std::thread::sleep(POLL_INTERVAL),
        }
    }
}

/// Whether a process that was sent SIGSTOP no longer runs user code.
///
/// One thread in state `T` shows that the stop signal has reached all threads. A thread in an uninterruptible
/// wait (`D`, such as on a slow disk) stops before it returns to user code. If no thread is in `T`, a thread
/// that did not receive the signal may still run. In runs with clock faults, stopped threads are in state `t`.
fn are_stopped(states: &[char]) -> bool {
    let cannot_run = |state: &char| matches!(state, 'T' | 't' | 'D' | 'Z' | 'X');
    let got_signal = states.len() == 1 || states.iter().any(|state| matches!(state, 'T' | 't'));
    states.iter().all(cannot_run) && got_signal
}

fn describe(pid: Pid, states: &[char]) -> String {
    let states: String = states.iter().collect();
    format!("process {pid} has threads in states {states}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_process_is_stopped_when_no_thread_can_return_to_its_program() {
        for (states, stopped) in [
            ("T", true),
            ("TTT", true),
            ("TDT", true),
            ("TZ", true),
            ("D", true),
            ("R", false),
            ("TR", false),
            ("TS", false),
            ("DD", false),
        ] {
            let letters: Vec<char> = states.chars().collect();
            assert_eq!(are_stopped(&letters), stopped, "{states}");
        }
    }
}

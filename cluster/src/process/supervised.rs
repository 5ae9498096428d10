//! The registry of supervised processes, and the reaping of orphans.
//!
//! A supervisor must collect the exit status of its process itself. So code that finds a dead process of a
//! node checks this registry, and reaps the process only if it is an orphan.
//!
//! The harness inherits the orphans of programs without a PID namespace: clients, and nodes outside the
//! sandbox. It reaps them as soon as they exit, because other code may wait until they disappear from
//! `/proc`.

use crate::threads::lock;
use nix::sys::wait::{WaitPidFlag, waitpid};
use nix::unistd::{Pid, getsid};
use std::collections::BTreeSet;
use std::io;
use std::process::ExitStatus;
use std::sync::Mutex;
use tokio::process::Child;
use tokio::signal::unix::{SignalKind, signal};

static SUPERVISED: Mutex<BTreeSet<Pid>> = Mutex::new(BTreeSet::new());

/// Marks a process as having a supervisor that waits for it. Dropping this unregisters the process.
#[derive(Debug)]
pub struct Supervised(Pid);

impl Drop for Supervised {
    fn drop(&mut self) {
        lock(&SUPERVISED).remove(&self.0);
    }
}

/// Starts and registers a process. The registry stays locked meanwhile, so that the process cannot be reaped
/// as an orphan.
pub fn start(spawn: impl FnOnce() -> io::Result<Child>) -> io::Result<(Child, Pid, Supervised)> {
    let mut supervised = lock(&SUPERVISED);
    let child = spawn()?;
    let id = child.id().expect("a child that nobody waited for yet has an id");
    let pid = Pid::from_raw(i32::try_from(id).expect("a process id fits in an i32"));
    supervised.insert(pid);
    Ok((child, pid, Supervised(pid)))
}

/// Reaps a process that has ended, if it is an orphan.
pub fn reap_orphan(pid: Pid) {
    let supervised = lock(&SUPERVISED);
    if !supervised.contains(&pid) {
        // Fails if it is not our child; then its parent reaps it.
        let _ = waitpid(pid, Some(WaitPidFlag::WNOHANG));
    }
}

/// Waits for a process to end and reaps orphans meanwhile.
pub async fn wait(child: &mut Child) -> io::Result<ExitStatus> {
    let Ok(mut child_ended) = signal(SignalKind::child()) else {
        return child.wait().await;
    };
    // Orphans may have exited before the signal handler was installed.
    reap_orphans();
    loop {
        tokio::select! {
            status = child.wait() => return status,
            _ = child_ended.recv() => reap_orphans(),
        }
    }
}

/// Reaps all orphans that have ended: our children outside our session. The harness's own children
/// stay in its session, and a process that has left a session cannot return to it.
fn reap_orphans() {
    // The kernel hands orphans to the main thread.
    let harness = Pid::this();
    let children = std::fs::read_to_string(format!("/proc/{harness}/task/{harness}/children"));
    for child in children.unwrap_or_default().split_ascii_whitespace() {
        let Ok(child) = child.parse().map(Pid::from_raw) else {
            continue;
        };
        if getsid(Some(child)) != getsid(None) {
            reap_orphan(child);
        }
    }
}

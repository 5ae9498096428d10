//! Waits for a process to exit, kills its remaining processes, and completes its logs.

use super::supervised::{self, Supervised};
use super::{End, Exit, ProcessScope, ProcessTree, cleanup, describe_status, reaper};
use crate::log;
use std::fs::File;
use std::os::unix::process::ExitStatusExt;
use std::path::PathBuf;
use std::time::{Duration, Instant};
use tokio::sync::oneshot;

/// How long to wait for the end of a log that another process still has open.
const LOGS_MAX: Duration = Duration::from_secs(1);

/// The task that waits for a process and cleans up after it.
pub(super) struct Supervisor {
    pub child: tokio::process::Child,
    pub supervised: Supervised,
    pub tree: ProcessTree,
    pub logs: Vec<oneshot::Receiver<()>>,
    pub note_log: File,
    pub stderr_path: PathBuf,
    pub tail_from: u64,
    /// The stdout log and its length at the start. `None` if stdout is not a log.
    pub other_log: Option<(PathBuf, u64)>,
    pub epoch: Instant,
    /// [`oom_kills`] at the start.
    pub oom_kills: Option<u64>,
}

impl Supervisor {
    pub async fn run(mut self) -> Exit {
        // The orphans of a node with its own PID namespace go to that namespace's init, not to us.
        let status = match self.tree.scope {
            ProcessScope::Namespaces(_) => self.child.wait().await,
            _ => supervised::wait(&mut self.child).await,
        };
        let status = status.expect("our own child can be waited for");
        let at = self.epoch.elapsed();
        drop(self.supervised);
        cleanup::kill_remaining(&self.tree).await;
        reaper::get().inspect(|reaper| reaper.session_ended(self.tree.leader));
        for log in self.logs {
            // A process that left the group may hold the stream open and still write to it.
            let _ = tokio::time::timeout(LOGS_MAX, log).await;
        }
        // Use the current time, not `at`: the note follows the last output, and timestamps must not decrease.
        if let Err(error) = log::note(
            &self.note_log,
            self.epoch.elapsed(),
            &format!("ended: {}", describe_status(status)),
        ) {
            tracing::warn!("{}: {error}", self.stderr_path.display());
        }
        let out_of_memory = status.signal() == Some(nix::libc::SIGKILL) && oom_kills() > self.oom_kills;
        let stderr = log::last_lines(&self.stderr_path, self.tail_from, Exit::LAST_LINES);
        let stderr = match (&self.other_log, stderr.is_empty()) {
            (Some((path, from)), true) => log::last_lines(path, *from, Exit::LAST_LINES),
            _ => stderr,
        };
        let logs = [Some((self.stderr_path, self.tail_from)), self.other_log];
        let logs: Vec<_> = logs.into_iter().flatten().collect();
        Exit {
            output: log::last_output(&logs, Exit::LAST_LINES),
            status,
            end: End::Seen,
            at,
            out_of_memory,
            stderr,
        }
    }
}

/// The number of OOM kills on this machine. `None` if the kernel does not report it.
pub(super) fn oom_kills() -> Option<u64> {
    let statistics = std::fs::read_to_string("/proc/vmstat").ok()?;
    let mut lines = statistics.lines();
    let count = lines.find_map(|line| line.strip_prefix("oom_kill "))?;
    count.trim().parse().ok()
}

//! Results of the operations on a node, and the report of an unexpected exit.

use disk::Lost;
use std::time::Duration;

/// An interruption of a node's startup: all of its processes are stopped before the first readiness
/// probe.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct SlowStart {
    /// Time from the start of the process to SIGSTOP.
    pub after: Duration,
    /// Time from SIGSTOP to SIGCONT.
    pub stopped: Duration,
}

/// A node was started and is ready.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Started {
    /// Its process ID inside the sandbox.
    pub pid: u32,
    /// Time from the start of the process to the first successful readiness probe.
    pub took: Duration,
    /// How long a [`SlowStart`] stopped it. `None` also if stopping failed.
    pub stopped: Option<Duration>,
}

/// A node was killed and is gone.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Killed {
    /// The process ID that it had.
    pub pid: u32,
    /// Time from the signal to the end of the process.
    pub took: Duration,
}

/// Power failed for a node: it was killed, and its disk lost unsynced changes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct PowerLost {
    /// The end of its process.
    pub killed: Killed,
    /// What the disk lost.
    pub lost: Lost,
}

/// The signal that ended a terminated node.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum EndedBy {
    /// SIGTERM, or the `stop_signal` of the descriptor. The node may have handled it and exited by
    /// itself.
    Sigterm,
    /// SIGKILL: the node did not exit in time, or somebody else killed it.
    Sigkill,
}

/// A node was terminated and is gone.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Terminated {
    /// The process ID that it had.
    pub pid: u32,
    /// The signal that ended it.
    pub by: EndedBy,
    /// How it ended: `exit status 0`, `signal 15 (SIGTERM)`.
    pub status: String,
    /// Time from SIGTERM to the end of the process.
    pub took: Duration,
}

/// A node was paused; none of its threads runs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Paused {
    /// Its process ID inside the sandbox.
    pub pid: u32,
    /// Time from the first signal to the kernel's confirmation.
    pub took: Duration,
    /// Number of stopped processes.
    pub processes: usize,
    /// Number of their threads.
    pub threads: usize,
}

/// A node was resumed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Resumed {
    /// Its process ID inside the sandbox.
    pub pid: u32,
    /// Time from the first signal to the kernel's confirmation.
    pub took: Duration,
    /// Number of resumed processes.
    pub processes: usize,
}

/// A node exited although nobody had stopped it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct UnexpectedExit {
    /// Name of the node.
    pub node: String,
    /// Time of the exit, in nanoseconds on the run's clock.
    pub at_ns: u64,
    /// How it ended: `exit status 101`, `signal 6 (SIGABRT)`.
    pub status: String,
    /// The last lines of the program that exited, on stderr, else on stdout, without control characters.
    pub stderr: Vec<String>,
}

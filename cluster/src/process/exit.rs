//! The exit status of a process, and its text in logs and histories.

use history::exit::Ending;
use nix::sys::signal::Signal;
use std::os::unix::process::ExitStatusExt;
use std::process::ExitStatus;
use std::time::Duration;

/// How much is known about the end of a process.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum End {
    /// The exit status is known.
    Seen,
    /// The process has exited, but its status is unknown because the harness did not start it.
    Unseen,
    /// Nothing is known, because the connection to the host is lost.
    ConnectionLost,
}

/// How a process ended.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Exit {
    /// The exit status. Only meaningful with [`End::Seen`].
    pub status: ExitStatus,
    /// How much is known about the exit.
    pub end: End,
    /// Time of the exit, on the run's clock.
    pub at: Duration,
    /// Whether the process was probably OOM-killed: it died of SIGKILL, and the kernel's OOM killer was
    /// active while it ran.
    pub out_of_memory: bool,
    /// The last lines of stderr, or of stdout if stderr is empty. Safe to print on a terminal.
    pub stderr: Vec<String>,
    /// The last lines of both streams, in the order of their arrival. Safe to print on a terminal.
    pub output: Vec<String>,
}

impl Exit {
    /// Number of lines that are kept of each stream.
    pub(crate) const LAST_LINES: usize = 5;

    /// Whether the process died of a signal that indicates a bug, such as SIGSEGV. Also recognises a shell's
    /// exit code of 128 plus the signal that killed its child.
    pub(crate) fn is_bug(&self) -> bool {
        let of_child = self.status.code().map(|code| code - 128);
        let signal = self.status.signal().or(of_child);
        let signal = signal.and_then(|number| Signal::try_from(number).ok());
        matches!(
            signal,
            Some(Signal::SIGSEGV | Signal::SIGBUS | Signal::SIGILL | Signal::SIGFPE)
        )
    }

    /// Describes the exit, as far as it is known.
    pub(crate) fn ending(&self) -> Ending {
        let mut ending = match self.end {
            End::Seen => ending(self.status),
            End::Unseen => {
                Ending::Other("by itself; only the program that started it knows the exit status".to_owned())
            }
            End::ConnectionLost => Ending::Other("unknown, as the connection to its host is lost".to_owned()),
        };
        if let (Ending::Signal { circumstance, .. }, true) = (&mut ending, self.out_of_memory) {
            "from the OOM killer".clone_into(circumstance);
        }
        ending
    }

    pub(crate) fn by_sigkill(&self) -> bool {
        self.end == End::Seen && self.status.signal() == Some(nix::libc::SIGKILL)
    }
}

/// Classifies an exit status. It is shown as `exit status 101` or `signal 6 (SIGABRT)`.
pub fn ending(status: ExitStatus) -> Ending {
    match (status.code(), status.signal()) {
        (Some(code), _) => Ending::Status(code),
        (None, Some(number)) => Ending::Signal {
            number,
            name: Signal::try_from(number).map_or_default(|signal| signal.to_string()),
            circumstance: String::new(),
        },
        (None, None) => Ending::Other(status.to_string()),
    }
}

/// [`ending`] as text.
pub fn describe_status(status: ExitStatus) -> String {
    ending(status).to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn exit_statuses_and_signals_are_described() {
        assert_eq!(describe_status(ExitStatus::from_raw(101 << 8)), "exit status 101");
        assert_eq!(describe_status(ExitStatus::from_raw(6)), "signal 6 (SIGABRT)");
        assert_eq!(describe_status(ExitStatus::from_raw(9)), "signal 9 (SIGKILL)");
    }

    #[test]
    fn an_oom_kill_is_named() {
        let exit = Exit {
            status: ExitStatus::from_raw(9),
            end: End::Seen,
            at: Duration::ZERO,
            out_of_memory: true,
            stderr: Vec::new(),
            output: Vec::new(),
        };
        assert_eq!(
            exit.ending().to_string(),
            "signal 9 (SIGKILL) from the OOM killer"
        );
    }
}

//! The harness's handle to a process on a host. Output goes to the same log files as for a local process,
//! with timestamps on the run's clock.

use super::connection::Connection;
use super::protocol::{Answer, Call, HostExit, ProcessNumber};
use super::unexpected_response;
use crate::error::Error;
use crate::log::{self, LogStream};
use crate::process::{Control, End, Exit, OnExit, Process, ProcessCount, ProcessSpec};
use nix::sys::signal::Signal;
use nix::unistd::Pid;
use std::collections::BTreeSet;
use std::fmt;
use std::fs::File;
use std::io::{self, Write};
use std::net::SocketAddr;
use std::os::unix::process::ExitStatusExt;
use std::path::PathBuf;
use std::process::ExitStatus;
use std::sync::Arc;
use std::time::Instant;
use tokio::sync::watch;

/// A started process. It can be signalled until it has ended.
#[derive(Debug, Clone)]
pub struct HostProcess {
    host: Arc<Connection>,
    number: ProcessNumber,
}

/// Receives the output and the exit of a remote process.
pub struct ProcessSink {
    epoch: Instant,
    logs: [OpenLog; 2],
    /// The paths of the logs, and their lengths at the start.
    tails: [(PathBuf, u64); 2],
    on_exit: OnExit,
    exit: watch::Sender<Option<Exit>>,
}

type OnLine = Box<dyn FnMut(log::Line<'_>) + Send>;

struct OpenLog {
    file: File,
    /// Bytes that still fit into the file.
    room_bytes: u64,
    on_line: OnLine,
}

impl HostProcess {
    /// Starts a process, or attaches to the running service.
    pub fn start(host: &Arc<Connection>, spec: &ProcessSpec<'_>, on_exit: OnExit) -> io::Result<Process> {
        let open = |stream, name| -> io::Result<OpenLog> {
            Ok(OpenLog {
                file: log::open(&spec.log_path(name))?,
                room_bytes: log::FILE_BYTES_MAX,
                on_line: Box::new(spec.watches.observer(stream)),
            })
        };
        let logs = [
            open(LogStream::Stdout, "stdout")?,
            open(LogStream::Stderr, "stderr")?,
        ];
        let note_log = logs[1].file.try_clone()?;
        let tails = [
            (spec.log_path("stderr"), logs[1].file.metadata()?.len()),
            (spec.log_path("stdout"), logs[0].file.metadata()?.len()),
        ];
        let (exit, exited) = watch::channel(None);
        let watches = spec.companion.is_none().then(|| spec.watches.clone());
        let on_exit = Box::new(move |exit: &Exit| {
            if let Some(watches) = watches {
                watches.exited(exit.by_sigkill(), exit.at);
            }
            on_exit(exit);
        });
        let number = host.register(ProcessSink {
            epoch: spec.epoch,
            logs,
            tails,
            on_exit,
            exit,
        });
        let started = host.call(Call::Start {
            process: number,
            command: (!host.has_service()).then(|| spec.command.clone()),
            companion: spec.companion.map(str::to_owned),
        });
        let pid = match started {
            Ok(Answer::Started { pid }) => pid,
            other => {
                host.unregister(number);
                let reason = other.err().unwrap_or_else(unexpected_response);
                return Err(io::Error::other(reason));
            }
        };
        let uncertainty = host.uncertainty().unwrap_or_default();
        let note = format!(
            "started, pid {pid}; timestamps are on the harness's clock, give or take {:.1} ms",
            uncertainty.as_secs_f64() * 1000.0
        );
        log::note(&note_log, spec.epoch.elapsed(), &note)?;
        let host = Arc::clone(host);
        let pid = Pid::from_raw(i32::try_from(pid).map_err(io::Error::other)?);
        Ok(Process::new(HostProcess { host, number }, pid, exited))
    }

    fn counted(&self, call: Call) -> Result<ProcessCount, Error> {
        match self.host.call(call)? {
            Answer::Counted(count) => Ok(count),
            _ => Err(unexpected_response()),
        }
    }
}

impl Control for HostProcess {
    fn signal(&self, signal: Signal) {
        let process = self.number;
        self.host.call_without_waiting(match signal {
            Signal::SIGKILL => Call::Kill(process),
            _ => Call::Terminate {
                process,
                signal: signal as i32,
            },
        });
    }

    fn release(&self) {
        self.host.call_without_waiting(Call::Release(self.number));
    }

    fn pause(&self) -> Result<ProcessCount, Error> {
        self.counted(Call::Pause(self.number))
    }

    fn resume(&self) -> Result<ProcessCount, Error> {
        self.counted(Call::Resume(self.number))
    }

    fn listening(&self) -> BTreeSet<SocketAddr> {
        match self.host.call(Call::Listening(self.number)) {
            Ok(Answer::Addresses(addresses)) => addresses,
            _ => BTreeSet::new(),
        }
    }
}

impl ProcessSink {
    /// Writes a line to its log.
    pub fn line(&mut self, is_stderr: bool, text: &[u8], at: Instant, is_whole: bool) {
        let at = at.saturating_duration_since(self.epoch);
        let log = &mut self.logs[usize::from(is_stderr)];
        let is_truncated = !is_whole && text.len() >= log::LINE_BYTES_MAX;
        (log.on_line)(log::Line {
            is_truncated,
            has_newline: is_whole || is_truncated,
            ..log::Line::whole(text, at)
        });
        let line = log::stamped(text, at);
        log.room_bytes = log.room_bytes.saturating_sub(line.len() as u64);
        if log.room_bytes > 0
            && let Err(error) = log.file.write_all(&line)
        {
            tracing::warn!("a log of a host is incomplete: {error}");
            log.room_bytes = 0;
        }
    }

    /// Reports the end of the process. `exit` is `None` if the connection was lost.
    pub fn end(self, exit: Option<HostExit>, at: Instant) {
        let at = at.saturating_duration_since(self.epoch);
        let end = match &exit {
            None => End::ConnectionLost,
            Some(HostExit { status: None, .. }) => End::Unseen,
            Some(_) => End::Seen,
        };
        let exit = Exit {
            status: ExitStatus::from_raw(exit.as_ref().and_then(|exit| exit.status).unwrap_or_default()),
            end,
            at,
            out_of_memory: exit.as_ref().is_some_and(|exit| exit.out_of_memory),
            output: log::last_output(&self.tails, Exit::LAST_LINES),
            stderr: exit.map(|exit| exit.stderr).unwrap_or_default(),
        };
        // A failure to write the note does not affect the run.
        let _ = log::note(&self.logs[1].file, at, &format!("ended: {}", exit.ending()));
        (self.on_exit)(&exit);
        self.exit.send_replace(Some(exit));
    }
}

impl fmt::Debug for ProcessSink {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ProcessSink").finish_non_exhaustive()
    }
}

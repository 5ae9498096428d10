//! The process of a model program: one line in, one line out, within a time limit.
//!
//! The program shares a process group with a watchdog, a shell that kills the group when its stdin closes. So
//! the program and its children end with the harness, even after SIGKILL, and Ctrl-C does not reach them.

use nix::errno::Errno;
use nix::fcntl::{FcntlArg, OFlag, fcntl};
use nix::poll::{PollFd, PollFlags, poll};
use nix::sys::signal::{Signal, killpg};
use nix::unistd::Pid;
use results::text::visible;
use std::io::{self, ErrorKind, Read, Write};
use std::os::fd::AsFd;
use std::os::unix::process::CommandExt;
use std::process::{Child, ChildStderr, ChildStdin, ChildStdout, Command, Stdio};
use std::time::{Duration, Instant};

const RESPONSE_TIMEOUT: Duration = Duration::from_secs(10);
/// How long a program that has closed its stdout may take to exit.
const EXIT_TIMEOUT: Duration = Duration::from_secs(1);
const POLL_INTERVAL_MS: u16 = 100;
const LINE_BYTES_MAX: usize = 16 << 20;
/// The capacity of a pipe, and the amount of stderr that is kept.
const CHUNK_BYTES: usize = 64 << 10;
const STDERR_LINES: usize = 12;

pub struct Process {
    _group: Group,
    child: Child,
    stdin: ChildStdin,
    stdout: ChildStdout,
    /// `None` once the program has closed it.
    stderr: Option<ChildStderr>,
    stderr_tail: Vec<u8>,
    buffer: Vec<u8>,
}

/// A process group, which its watchdog leads. Dropping it kills all members.
struct Group(Child);

impl Group {
    fn id(&self) -> i32 {
        self.0.id() as i32
    }
}

impl Drop for Group {
    fn drop(&mut self) {
        // Errors mean that the processes are gone already.
        let _ = killpg(Pid::from_raw(self.id()), Signal::SIGKILL);
        let _ = self.0.wait();
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

impl Process {
    pub fn start(command: &[String]) -> Result<Process, String> {
        Process::spawn(command).map_err(|error| {
            let hint = match error.kind() {
                ErrorKind::PermissionDenied => "; make it executable with chmod +x",
                _ if error.raw_os_error() == Some(Errno::ENOEXEC as i32) => "; a script needs a #! line",
                _ => "",
            };
            format!("cannot start {}: {error}{hint}", visible(&command[0], 200))
        })
    }

    fn spawn(command: &[String]) -> io::Result<Process> {
        let watchdog = Command::new("/bin/sh")
            .args(["-c", "read -r line; kill -s KILL 0"])
            .stdin(Stdio::piped())
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .process_group(0)
            .spawn();
        let group = Group(watchdog.map_err(|error| io::Error::other(format!("/bin/sh: {error}")))?);
        let mut child = Command::new(&command[0])
            .args(&command[1..])
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .process_group(group.id())
            .spawn()?;
        let stdin = child.stdin.take().expect("it is piped");
        let stdout = child.stdout.take().expect("it is piped");
        let stderr = child.stderr.take().expect("it is piped");
        for pipe in [stdin.as_fd(), stdout.as_fd(), stderr.as_fd()] {
            fcntl(pipe, FcntlArg::F_SETFL(OFlag::O_NONBLOCK))?;
        }
        Ok(Process {
            _group: group,
            child,
            stdin,
            stdout,
            stderr: Some(stderr),
            stderr_tail: Vec::new(),
            buffer: vec![0; CHUNK_BYTES],
        })
    }

    /// Sends a line, and returns the response. If several lines arrive together, it returns all of them.
    pub fn exchange(&mut self, request: &str) -> Result<String, String> {
        let deadline = Instant::now() + RESPONSE_TIMEOUT;
        let request = format!("{request}\n");
        let (mut unsent, mut response) = (request.as_bytes(), Vec::new());
        loop {
            if !unsent.is_empty() {
                match self.stdin.write(unsent) {
                    Ok(bytes) => unsent = &unsent[bytes..],
                    Err(error) if is_temporary(&error) => {}
                    // The program has closed its stdin. Its output or its exit tells more.
                    Err(_) => unsent = &[],
                }
            }
            self.wait_for_pipes(!unsent.is_empty());
            self.read_stderr();
            match self.stdout.read(&mut self.buffer) {
                Err(error) if is_temporary(&error) => {}
                Ok(0) | Err(_) => return Err(self.describe_exit()),
                Ok(bytes) => response.extend_from_slice(&self.buffer[..bytes]),
            }
            if response.ends_with(b"\n") && unsent.is_empty() {
                return Ok(String::from_utf8_lossy(&response).trim_end().to_owned());
            }
            if response.len() > LINE_BYTES_MAX {
                return Err(format!("its response exceeds {} MiB", LINE_BYTES_MAX >> 20));
            }
            if Instant::now() > deadline {
                return Err(format!(
                    "it did not respond within {} s; end each response with a newline, and flush stdout",
                    RESPONSE_TIMEOUT.as_secs()
                ));
            }
        }
    }

    fn wait_for_pipes(&self, has_unsent: bool) {
        let mut pipes = vec![PollFd::new(self.stdout.as_fd(), PollFlags::POLLIN)];
        if let Some(stderr) = &self.stderr {
            pipes.push(PollFd::new(stderr.as_fd(), PollFlags::POLLIN));
        }
        if has_unsent {
            pipes.push(PollFd::new(self.stdin.as_fd(), PollFlags::POLLOUT));
        }
        // After an interruption, the caller finds nothing to read and waits again.
        let _ = poll(&mut pipes, POLL_INTERVAL_MS);
    }

    fn read_stderr(&mut self) {
        let Some(stderr) = &mut self.stderr else { return };
        match stderr.read(&mut self.buffer) {
            Err(error) if is_temporary(&error) => {}
            Ok(0) | Err(_) => self.stderr = None,
            Ok(bytes) => {
                self.stderr_tail.extend_from_slice(&self.buffer[..bytes]);
                let excess = self.stderr_tail.len().saturating_sub(CHUNK_BYTES);
                self.stderr_tail.drain(..excess);
            }
        }
    }

    fn describe_exit(&mut self) -> String {
        let deadline = Instant::now() + EXIT_TIMEOUT;
        while Instant::now() < deadline {
            if let Ok(Some(status)) = self.child.try_wait() {
                return format!("it ended without a response ({status})");
            }
            self.read_stderr();
            std::thread::sleep(Duration::from_millis(5));
        }
        "it closed its stdout without a response".to_owned()
    }

    /// Ends the program. Returns the last lines of its stderr, to append to an error.
    pub fn into_stderr(mut self) -> String {
        self.read_stderr();
        let text = String::from_utf8_lossy(&self.stderr_tail);
        let lines: Vec<&str> = text.lines().collect();
        let last = lines[lines.len().saturating_sub(STDERR_LINES)..].iter();
        let quoted: Vec<String> = last
            .map(|line| format!("\n  stderr:  {}", visible(line, 300)))
            .collect();
        quoted.concat()
    }
}

fn is_temporary(error: &io::Error) -> bool {
    matches!(error.kind(), ErrorKind::WouldBlock | ErrorKind::Interrupted)
}

//! Starts the agent on a host. The transport runs a shell there, which finds or receives the harness
//! executable and then execs it as the agent.
//!
//! The shell reads its commands from stdin. So the same script works for SSH, which passes a command line to
//! another shell, and for `docker exec`, which passes arguments. Nothing else has to be installed.

use super::file::HostList;
use super::protocol::{self, Greeting};
use crate::error::{Context, Error, failure};
use crate::kernel;
use crate::process::{shell_quote, spawner};
use history::text::visible;
use nix::unistd::Pid;
use std::fs::File;
use std::io::{self, BufReader, Read, Write};
use std::path::Path;
use std::process::{Child, ChildStdin, ChildStdout, Command, Stdio};
use std::sync::mpsc::{Receiver, channel};
use std::time::Duration;

/// Timeout for connecting and starting a shell on the host.
const CONNECT_MAX: Duration = Duration::from_secs(20);
/// Timeout for copying the executable to the host.
const COPY_MAX: Duration = Duration::from_secs(300);
/// Prefix of the script's status lines. It distinguishes them from the output of login scripts.
const MARK: &str = "harness: ";
/// Maximum number of stderr bytes kept for error messages.
const STDERR_BYTES: u64 = 4096;

/// The harness executable, which is copied to the hosts.
#[derive(Debug, Clone)]
pub struct OwnProgram<'a> {
    /// Path of the executable.
    pub path: &'a Path,
    /// SHA-256 of the file in hexadecimal digits.
    pub digest: &'a str,
}

/// A started agent that has sent its greeting.
pub struct Agent {
    pub child: Child,
    pub stdin: ChildStdin,
    pub stdout: BufReader<ChildStdout>,
    pub greeting: Greeting,
}

/// Starts the agent on a host.
///
/// # Errors
/// Names the failed step, and quotes the transport's last line on stderr.
pub fn start_agent(
    list: &HostList,
    host: &str,
    own: &OwnProgram<'_>,
    has_devices: bool,
) -> Result<Agent, Error> {
    let words = list.command(host);
    let mut child = spawn(&words).map_err(|error| failure!("cannot run {}: {error}", words[0]))?;
    let stderr = child.stderr.take().expect("it is a pipe");
    let stderr_text = collect(stderr);
    let mut stdin = child.stdin.take().expect("it is a pipe");
    let stdout = child.stdout.take().expect("it is a pipe");
    let result = handshake(list, own, has_devices, &mut stdin, stdout);
    match result {
        Ok((stdout, greeting)) => Ok(Agent {
            child,
            stdin,
            stdout,
            greeting,
        }),
        Err(reason) => {
            // Both calls fail only if the transport has already exited.
            let _ = child.kill();
            let _ = child.wait();
            let last_line = stderr_text
                .recv_timeout(Duration::from_secs(1))
                .unwrap_or_default();
            let last_line = last_line.lines().rev().find(|line| !line.trim().is_empty());
            let last_line = last_line.map_or_default(|line| format!(": {}", visible(line.trim(), 300)));
            Err(failure!("{reason}{last_line}; try `{} true`", words.join(" ")))
        }
    }
}

/// Starts the transport process. It dies with the harness but does not receive Ctrl-C, because faults must
/// still be healed after an interrupt. It has no terminal, so it cannot prompt for a password.
fn spawn(words: &[String]) -> io::Result<Child> {
    let mut command = Command::new(&words[0]);
    command
        .args(&words[1..])
        .arg("sh")
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped());
    kernel::isolate(&mut command, None, Some(Pid::this()));
    spawner::run(move || command.spawn())
}

/// Captures the beginning of stderr, and drains the rest so that the transport never blocks.
fn collect(mut stderr: impl Read + Send + 'static) -> Receiver<String> {
    let (sender, receiver) = channel();
    std::thread::spawn(move || {
        let mut bytes = Vec::new();
        let _ = (&mut stderr).take(STDERR_BYTES).read_to_end(&mut bytes);
        // The receiver is gone if the agent started successfully.
        let _ = sender.send(String::from_utf8_lossy(&bytes).into_owned());
        let _ = io::copy(&mut stderr, &mut io::sink());
    });
    receiver
}

fn handshake(
    list: &HostList,
    own: &OwnProgram<'_>,
    has_devices: bool,
    stdin: &mut ChildStdin,
    stdout: ChildStdout,
) -> Result<(BufReader<ChildStdout>, Greeting), Error> {
    let mut file = File::open(own.path).context(format_args!("cannot read {}", own.path.display()))?;
    let bytes = file.metadata().map_or(0, |metadata| metadata.len());
    let lost = |_| failure!("the connection ended at once");
    stdin
        .write_all(script(list, own.digest, bytes, has_devices).as_bytes())
        .and_then(|()| stdin.flush())
        .map_err(lost)?;
    let mut output = HostOutput::new(stdout);
    if output.next(CONNECT_MAX)? == "send" {
        let copied = io::copy(&mut file, stdin).and_then(|_| stdin.flush());
        // If the script failed, report its error instead of the copy error.
        output.next(COPY_MAX)?;
        copied.context("the program was not copied")?;
    }
    output.greeting()
}

/// Builds the shell script for the host. The script is a single function, so that the shell has parsed all of
/// it before a command reads the executable from the same stdin. An existing executable is never replaced,
/// because another host that shares the directory may be running it.
fn script(list: &HostList, digest: &str, bytes: u64, has_devices: bool) -> String {
    let devices = if has_devices { " --devices" } else { "" };
    let directory = match &list.directory {
        Some(directory) => shell_quote(directory),
        None => "\"/var/tmp/harness-$(id -u)\"".to_owned(),
    };
    let find = match &list.program {
        Some(program) => format!(
            "p={}\n[ -x \"$p\" ] || fail \"there is no program $p; omit the key program to copy this one\"",
            shell_quote(program)
        ),
        None => format!(
            "p=\"$d/{digest}\"\n\
             if ! [ -x \"$p\" ]; then\n\
             echo '{MARK}send'\n\
             head -c {bytes} >\"$p.$$\" && s=$(sha256sum <\"$p.$$\") && [ \"${{s%% *}}\" = {digest} ] && \
             chmod 700 \"$p.$$\" || {{ rm -f \"$p.$$\"; fail \"the copy of the program is incomplete\"; }}\n\
             ln \"$p.$$\" \"$p\" 2>/dev/null || [ -x \"$p\" ] || mv \"$p.$$\" \"$p\"\n\
             rm -f \"$p.$$\"\n\
             fi"
        ),
    };
    format!(
        "harness() {{\n\
         fail() {{ echo \"{MARK}error $1\"; exit 1; }}\n\
         umask 077\n\
         d={directory}\n\
         mkdir -p \"$d\" && [ -O \"$d\" ] && ! [ -L \"$d\" ] || fail \"the directory $d cannot be used; name \
         another one with the key directory\"\n\
         {find}\n\
         echo '{MARK}ready'\n\
         exec \"$p\" agent --directory \"$d\"{devices}\n\
         }}; harness\n"
    )
}

/// Reads lines from the host on a separate thread, because reads from a pipe have no timeout.
struct HostOutput {
    lines: Receiver<Result<(String, BufReader<ChildStdout>), Error>>,
    next: std::sync::mpsc::Sender<BufReader<ChildStdout>>,
    stdout: Option<BufReader<ChildStdout>>,
}

impl HostOutput {
    fn new(stdout: ChildStdout) -> HostOutput {
        let (next, readers) = channel::<BufReader<ChildStdout>>();
        let (sender, lines) = channel();
        std::thread::spawn(move || {
            for mut stdout in readers {
                let line = match protocol::read_line(&mut stdout) {
                    Ok(Some(line)) => Ok((String::from_utf8_lossy(&line).into_owned(), stdout)),
                    Ok(None) => Err(failure!("the connection ended")),
                    Err(error) => Err(error.into()),
                };
                if sender.send(line).is_err() {
                    return;
                }
            }
        });
        HostOutput {
            lines,
            next,
            stdout: Some(BufReader::new(stdout)),
        }
    }

    fn line(&mut self, time_max: Duration) -> Result<String, Error> {
        let stdout = self
            .stdout
            .take()
            .ok_or_else(|| failure!("the connection ended"))?;
        self.next
            .send(stdout)
            .map_err(|_| failure!("the connection ended"))?;
        let line = self.lines.recv_timeout(time_max);
        let (line, stdout) = line.map_err(|_| failure!("no response within {} s", time_max.as_secs()))??;
        self.stdout = Some(stdout);
        Ok(line)
    }

    /// Reads the script's next status: `send` or `ready`.
    fn next(&mut self, time_max: Duration) -> Result<String, Error> {
        loop {
            let line = self.line(time_max)?;
            let Some(word) = line.trim_end().strip_prefix(MARK) else {
                continue;
            };
            return match word.strip_prefix("error ") {
                Some(reason) => Err(Error::new(visible(reason, 300))),
                None => Ok(word.to_owned()),
            };
        }
    }

    fn greeting(mut self) -> Result<(BufReader<ChildStdout>, Greeting), Error> {
        let line = self.line(CONNECT_MAX)?;
        let greeting: Greeting = serde_json::from_str(&line).map_err(|_| {
            failure!(
                "the program on the host is not a harness agent: {}",
                visible(&line, 100)
            )
        })?;
        if greeting.version != super::VERSION {
            return Err(failure!(
                "the program on the host has version {}, but this harness has {}; install the same version, or omit `program`",
                visible(&greeting.version, 60),
                super::VERSION
            ));
        }
        let stdout = self.stdout.take().expect("it comes back with each line");
        Ok((stdout, greeting))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_script_is_valid_shell_without_backticks() {
        let list = HostList::of_names(["db1"].into_iter()).unwrap();
        let with_program = HostList {
            program: Some("/opt/it's $HOME".to_owned()),
            ..list.clone()
        };
        for list in [list, with_program] {
            let script = script(&list, "0a", 7, true);
            assert!(!script.contains('`'), "{script}");
            let output = Command::new("sh").args(["-n", "-c", &script]).output().unwrap();
            assert!(
                output.status.success(),
                "{}",
                String::from_utf8_lossy(&output.stderr)
            );
        }
    }
}

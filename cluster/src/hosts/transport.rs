//! Starts the agent on a host: runs a shell there through the transport, which finds or receives the
//! harness's program and becomes the agent.
//!
//! The shell gets its commands on stdin. So the same words work for SSH, which passes a command line to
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

/// Time for the connection and a shell on the host.
const CONNECT_MAX: Duration = Duration::from_secs(20);
/// Time for the program to arrive there.
const COPY_MAX: Duration = Duration::from_secs(300);
/// Prefix of the lines that the shell writes for us. Login scripts may write others.
const MARK: &str = "harness: ";
/// Bytes of stderr that an error may quote.
const STDERR_BYTES: u64 = 4096;

/// The harness's own program, to be copied.
#[derive(Debug, Clone)]
pub struct OwnProgram<'a> {
    /// Its file.
    pub path: &'a Path,
    /// SHA-256 of the file in hexadecimal digits.
    pub digest: &'a str,
}

/// An agent that has introduced itself.
pub struct Agent {
    pub child: Child,
    pub stdin: ChildStdin,
    pub stdout: BufReader<ChildStdout>,
    pub greeting: Greeting,
}

/// Starts the agent on a host.
///
/// # Errors
/// What did not work, with the last words of the transport.
pub fn start_agent(
    list: &HostList,
    host: &str,
    own: &OwnProgram<'_>,
    has_devices: bool,
) -> Result<Agent, Error> {
    let words = list.command(host);
    let mut child = spawn(&words).map_err(|error| failure!("cannot run {}: {error}", words[0]))?;
    let stderr = child.stderr.take().expect("it is a pipe");
    let last_words = collect(stderr);
    let mut stdin = child.stdin.take().expect("it is a pipe");
    let stdout = child.stdout.take().expect("it is a pipe");
    let result = introduce(list, own, has_devices, &mut stdin, stdout);
    match result {
        Ok((stdout, greeting)) => Ok(Agent {
            child,
            stdin,
            stdout,
            greeting,
        }),
        Err(reason) => {
            // Both fail only if it has ended already.
            let _ = child.kill();
            let _ = child.wait();
            let said = last_words
                .recv_timeout(Duration::from_secs(1))
                .unwrap_or_default();
            let said = said.lines().rev().find(|line| !line.trim().is_empty());
            let said = said.map_or(String::new(), |line| format!(": {}", visible(line.trim(), 300)));
            Err(failure!("{reason}{said}; try `{} true`", words.join(" ")))
        }
    }
}

/// Starts the transport so that it dies with the harness, but not of a Ctrl-C, after which faults still
/// have to be healed. It has no terminal, so it cannot ask for a password.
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

/// Reads the beginning of stderr and the rest of it to the end, so that nobody blocks.
fn collect(mut stderr: impl Read + Send + 'static) -> Receiver<String> {
    let (sender, receiver) = channel();
    std::thread::spawn(move || {
        let mut bytes = Vec::new();
        let _ = (&mut stderr).take(STDERR_BYTES).read_to_end(&mut bytes);
        // Nobody waits for it if the agent started.
        let _ = sender.send(String::from_utf8_lossy(&bytes).into_owned());
        let _ = io::copy(&mut stderr, &mut io::sink());
    });
    receiver
}

fn introduce(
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
    let mut answers = Answers::new(stdout);
    if answers.next(CONNECT_MAX)? == "send" {
        let copied = io::copy(&mut file, stdin).and_then(|_| stdin.flush());
        // If the shell has given up, its reason matters more.
        answers.next(COPY_MAX)?;
        copied.context("the program was not copied")?;
    }
    answers.greeting()
}

/// The commands for the shell on the host. One function, so that no shell reads ahead while a command
/// reads the program from the same stdin. A program that is there is never replaced, because another host
/// with the same folder may run it already.
fn script(list: &HostList, digest: &str, bytes: u64, has_devices: bool) -> String {
    let devices = if has_devices { " --devices" } else { "" };
    let folder = match &list.folder {
        Some(folder) => shell_quote(folder),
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
             chmod 700 \"$p.$$\" || {{ rm -f \"$p.$$\"; fail \"the program did not arrive whole\"; }}\n\
             ln \"$p.$$\" \"$p\" 2>/dev/null || [ -x \"$p\" ] || mv \"$p.$$\" \"$p\"\n\
             rm -f \"$p.$$\"\n\
             fi"
        ),
    };
    format!(
        "harness() {{\n\
         fail() {{ echo \"{MARK}error $1\"; exit 1; }}\n\
         umask 077\n\
         d={folder}\n\
         mkdir -p \"$d\" && [ -O \"$d\" ] && ! [ -L \"$d\" ] || fail \"the folder $d cannot be used; name another one with the key folder\"\n\
         {find}\n\
         echo '{MARK}ready'\n\
         exec \"$p\" agent --folder \"$d\"{devices}\n\
         }}; harness\n"
    )
}

/// The lines from the host, read by a thread, because a pipe has no time limit.
struct Answers {
    lines: Receiver<Result<(String, BufReader<ChildStdout>), Error>>,
    next: std::sync::mpsc::Sender<BufReader<ChildStdout>>,
    stdout: Option<BufReader<ChildStdout>>,
}

impl Answers {
    fn new(stdout: ChildStdout) -> Answers {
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
        Answers {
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
        let (line, stdout) = line.map_err(|_| failure!("no answer within {} s", time_max.as_secs()))??;
        self.stdout = Some(stdout);
        Ok(line)
    }

    /// The next word of the shell: `send` or `ready`.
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
                "the program there is no agent of this harness: {}",
                visible(&line, 100)
            )
        })?;
        if greeting.version != super::VERSION {
            return Err(failure!(
                "the program there has version {}, and this one {}; install the same, or omit `program`",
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
    fn no_message_of_the_script_is_a_command() {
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

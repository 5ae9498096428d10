//! Runs other programs with a timeout and captures their output.

use std::io::{Read, Write};
use std::path::Path;
use std::process::{Child, Command, ExitStatus, Stdio};
use std::sync::mpsc;
use std::thread;
use std::time::{Duration, Instant};

/// The maximum output size in bytes.
const OUTPUT_BYTES_MAX: u64 = 64 << 10;

/// Runs a program with this input and returns its stdout. `None` if the program does not exist, fails, or
/// times out.
pub fn capture_output(program: &Path, arguments: &[&str], input: &str, limit: Duration) -> Option<String> {
    let deadline = Instant::now() + limit;
    let mut command = Command::new(program);
    command
        .args(arguments)
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::null());
    let mut child = command.spawn().ok()?;
    let (mut stdin, stdout) = (child.stdin.take()?, child.stdout.take()?);
    // A program that needs no input may have closed its stdin.
    let _ = stdin.write_all(input.as_bytes());
    drop(stdin);
    let (sender, output) = mpsc::channel();
    thread::spawn(move || {
        let mut text = String::new();
        let read = stdout.take(OUTPUT_BYTES_MAX).read_to_string(&mut text);
        let _ = sender.send(read.map(|_| text));
    });
    let output = output.recv_timeout(limit).ok().and_then(Result::ok);
    let status = wait(&mut child, deadline)?;
    output.filter(|_| status.success())
}

/// Waits for the program to exit, and kills it at the deadline.
fn wait(child: &mut Child, deadline: Instant) -> Option<ExitStatus> {
    loop {
        match child.try_wait() {
            Ok(None) if Instant::now() < deadline => thread::sleep(Duration::from_millis(5)),
            Ok(Some(status)) => return Some(status),
            _ => {
                let _ = child.kill();
                let _ = child.wait();
                return None;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shell(script: &str, limit: Duration) -> Option<String> {
        capture_output(Path::new("/bin/sh"), &["-c", script], "input", limit)
    }

    #[test]
    fn output_is_returned_only_if_the_program_succeeds_in_time() {
        let long = Duration::from_secs(60);
        assert_eq!(shell("cat; echo", long).as_deref(), Some("input\n"));
        assert_eq!(shell("echo a; exit 1", long), None);
        assert_eq!(shell("exec sleep 60", Duration::from_millis(50)), None);
        assert_eq!(capture_output(Path::new("/no/such/program"), &[], "", long), None);
    }
}

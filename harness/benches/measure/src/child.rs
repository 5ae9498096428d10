//! Child processes, which never outlive this program.

use crate::stop::Stop;
use anyhow::{Context, Result, anyhow};
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::pin::pin;
use std::process::{Command, Output, Stdio};
use std::time::Duration;
use tokio::time::{sleep, timeout};

/// Time that a process gets to exit after SIGTERM.
const TERMINATION_TIMEOUT: Duration = Duration::from_secs(5);

/// A command whose process the kernel kills when the starting thread ends, so start it from the main thread. It gets
/// no Ctrl-C from the terminal, and none of the user's settings for the harness or etcd.
pub fn command(program: &Path) -> Command {
    let mut command = Command::new(program);
    command.stdin(Stdio::null()).process_group(0);
    for (name, _) in std::env::vars_os() {
        if ["HARNESS_", "ETCD_"]
            .iter()
            .any(|prefix| name.to_string_lossy().starts_with(prefix))
        {
            command.env_remove(name);
        }
    }
    // SAFETY: the closure makes one system call, and allocates nothing.
    unsafe { command.pre_exec(|| Ok(nix::sys::prctl::set_pdeathsig(Signal::SIGKILL)?)) };
    command
}

/// Runs a program to its end. Returns `None` if the user stops it, and an error if it does not exit within `time_max`.
pub async fn run(
    program: &Path,
    arguments: &[String],
    time_max: Duration,
    mut stop: Stop,
) -> Result<Option<Output>> {
    let child = tokio::process::Command::from(command(program))
        .args(arguments)
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .kill_on_drop(true)
        .spawn()
        .with_context(|| format!("cannot start {}", program.display()))?;
    let pid = Pid::from_raw(child.id().expect("the child has not been reaped").cast_signed());
    let mut output = pin!(child.wait_with_output());
    let result = tokio::select! {
        output = &mut output => return Ok(Some(output?)),
        () = sleep(time_max) => Err(anyhow!("the run did not end within {} s and was stopped", time_max.as_secs())),
        _ = stop.wait() => Ok(None),
    };
    // A run cleans up after SIGTERM. If it takes too long, dropping `output` kills it.
    if kill(pid, Signal::SIGTERM).is_ok() {
        let _ = timeout(TERMINATION_TIMEOUT, output).await;
    }
    result
}

/// Describes a failed process: its exit status, and the start of its error message.
pub fn failure(output: &Output) -> String {
    let stderr = String::from_utf8_lossy(&output.stderr);
    let message = &stderr[stderr.find("error: ").unwrap_or(0)..];
    format!(
        "{}: {}",
        output.status,
        results::text::visible(message.trim(), 300)
    )
}

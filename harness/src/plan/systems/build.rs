//! Runs the `build` command of a descriptor. The command that the user has typed builds, and its child runs do not.

use super::find_configured;
use crate::plan::config::RunConfig;
use crate::process::mutex::lock;
use crate::process::{self, redaction, supervisor};
use anyhow::{Context, Result, ensure};
use results::text::{command, visible, without_terminal_codes};
use std::collections::VecDeque;
use std::io::{self, BufRead, BufReader, IsTerminal, Read};
use std::os::unix::process::CommandExt;
use std::process::{Command, ExitStatus, Stdio};
use std::sync::Mutex;

/// An error quotes this many lines from the beginning of the output, and as many from its end.
const LINES_MAX: usize = 40;
const LINE_BYTES_MAX: u64 = 64 << 10;

/// The last build of this process. It may have overwritten the result of any earlier build.
static LATEST: Mutex<Option<Build>> = Mutex::new(None);

/// A build command with its settings filled in.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Build {
    dir: String,
    words: Vec<String>,
}

impl Build {
    /// `None` without a build, and for an invalid descriptor, which the caller reports when it reads it.
    fn of(descriptor: &str, set: &[String]) -> Option<Build> {
        let system = find_configured(descriptor, None, set).ok()?;
        Some(Build {
            words: system.build?.words(&system.dir),
            dir: system.dir,
        })
    }

    pub fn of_test(config: &RunConfig) -> Option<Build> {
        if config.maelstrom.is_some() {
            None
        } else {
            Build::of(&config.system, &config.set)
        }
    }

    /// Whether the files are certainly the result of this build.
    pub fn is_latest(&self) -> bool {
        lock(&LATEST).as_ref() == Some(self)
    }
}

/// Like [`run`], for the system of a test.
pub fn for_test(config: &RunConfig) -> Result<()> {
    Build::of_test(config).map_or(Ok(()), |build| update(&build, &config.system))
}

/// Like [`update`], for a descriptor with these settings.
pub fn run(descriptor: &str, set: &[String]) -> Result<()> {
    Build::of(descriptor, set).map_or(Ok(()), |build| update(&build, descriptor))
}

/// Builds a system, unless that was the last build of this process.
///
/// # Errors
/// If the build fails. The error has its output.
pub fn update(build: &Build, descriptor: &str) -> Result<()> {
    if build.is_latest() {
        return Ok(());
    }
    *lock(&LATEST) = Some(build.clone());
    let Build { dir, words } = build;
    let shown = visible(&redaction::apply(&command(words)), 300);
    if io::stderr().is_terminal() {
        eprintln!("building: {shown}");
    }
    let (status, output) =
        execute(words, dir).with_context(|| format!("cannot run `build` of {descriptor}"))?;
    ensure!(
        status.success(),
        "`build` of {descriptor} failed with {}: {shown}{output}",
        status
            .code()
            .map_or(status.to_string(), |code| format!("exit status {code}"))
    );
    Ok(())
}

fn execute(words: &[String], dir: &str) -> Result<(ExitStatus, String)> {
    let (output, writer) = io::pipe()?;
    // The supervisor ends the build and its daemons when its stdin closes, so the build gets another stdin.
    let mut child = Command::new(process::program()?)
        .args([
            supervisor::ARGUMENT,
            "/bin/sh",
            "-c",
            r#"exec "$@" </dev/null"#,
            "build",
        ])
        .args(words)
        .current_dir(dir)
        .process_group(0)
        .stdin(Stdio::piped())
        .stdout(writer.try_clone()?)
        .stderr(writer)
        .spawn()?;
    let _lifeline = child.stdin.take();
    let output = quote(BufReader::new(output))?;
    Ok((child.wait()?, output))
}

/// The first and the last lines, each after a line break.
fn quote(mut output: impl BufRead) -> io::Result<String> {
    let (mut lines, mut line) = (VecDeque::new(), Vec::new());
    while output
        .by_ref()
        .take(LINE_BYTES_MAX)
        .read_until(b'\n', &mut line)?
        > 0
    {
        let text = without_terminal_codes(String::from_utf8_lossy(&line).trim_end());
        lines.push_back(format!("\n  | {}", visible(&redaction::apply(&text), 400)));
        if lines.len() > 2 * LINES_MAX + 1 {
            lines.remove(LINES_MAX);
            lines[LINES_MAX] = "\n  | …".to_owned();
        }
        line.clear();
    }
    Ok(lines.into_iter().collect())
}

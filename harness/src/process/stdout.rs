//! Standard output, for all commands.
//!
//! A closed pipe (`| head`) is not an error. Any other failure, such as a full disk, is reported once on
//! stderr, and [`exit_code`] then turns success into an error.

use crate::process::{ci_commands, exit};
use std::io::{self, ErrorKind, Write};
use std::process::ExitCode;
use std::sync::atomic::{AtomicBool, Ordering};

static HAS_FAILED: AtomicBool = AtomicBool::new(false);

/// Prints a text and flushes it. Colours are removed unless `--color` and the terminal allow them.
pub fn print(text: &str) {
    let text = ci_commands::escape(text);
    let mut out = anstream::stdout().lock();
    if let Err(error) = out.write_all(text.as_bytes()).and_then(|()| out.flush()) {
        report(&error);
    }
}

/// Reports a failed write to stdout.
pub fn report(error: &io::Error) {
    if error.kind() != ErrorKind::BrokenPipe && !HAS_FAILED.swap(true, Ordering::Relaxed) {
        eprintln!("error: cannot write to standard output: {error}");
    }
}

/// The exit code of a command that only produces output and has no verdict.
pub fn exit_code(code: ExitCode) -> ExitCode {
    if has_failed() && code == ExitCode::SUCCESS {
        ExitCode::from(exit::ERROR)
    } else {
        code
    }
}

/// Whether output was lost.
pub fn has_failed() -> bool {
    HAS_FAILED.load(Ordering::Relaxed)
}

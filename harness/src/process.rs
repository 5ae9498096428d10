//! This process: its standard streams, terminal, signals and exit code.

// First, because its macros are only visible from here on.
#[macro_use]
mod stderr;

pub mod exit;
pub mod mutex;
pub mod parent_death;
pub mod redaction;
pub mod stdout;
pub mod stop;
pub mod terminal;

use anyhow::{Context, Result};
use std::path::PathBuf;

/// The file of this program.
pub fn program() -> Result<PathBuf> {
    std::env::current_exe().context("cannot find the harness's own program file")
}

/// Joins an error and its causes to `outer: inner`. Causes that the text contains already are left
/// out, because many errors quote their cause.
pub fn error_text(error: &anyhow::Error) -> String {
    let mut text = String::new();
    for cause in error.chain().map(ToString::to_string) {
        if text.is_empty() {
            text = cause;
        } else if !text.contains(&cause) {
            text = format!("{text}: {cause}");
        }
    }
    text
}

#[cfg(test)]
mod tests {
    use super::error_text;

    #[test]
    fn a_repeated_cause_is_printed_once() {
        let error = anyhow::anyhow!("permission denied")
            .context("cannot open x: permission denied")
            .context("cannot start");
        assert_eq!(
            error_text(&error),
            "cannot start: cannot open x: permission denied"
        );
    }
}

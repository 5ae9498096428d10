//! Opens a page in the user's browser, for `--open`.

use std::ffi::OsStr;
use std::process::{Command, Stdio};

/// Opens a file or URL with `$BROWSER`, or else `xdg-open`. Prints a note if that fails.
pub fn open(target: &OsStr) {
    let chosen = std::env::var_os("BROWSER").filter(|program| !program.is_empty());
    let program = chosen.unwrap_or_else(|| "xdg-open".into());
    let started = Command::new(&program)
        .arg(target)
        .stdin(Stdio::null())
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .spawn();
    if let Err(error) = started {
        eprintln!(
            "note: cannot run {}: {error}; set BROWSER, or open {} yourself",
            program.display(),
            target.display()
        );
    }
}

//! `harness check --stream`: checks decrees while reading the file, with memory usage independent of the
//! number of operations.

use super::super::{find_history, history_file, print_text, refuse};
use crate::cli::CheckOptions;
use crate::ui::Format;
use anyhow::{Context, Result};
use checker::Model;
use checker::online::Decrees;
use results::Store;
use results::text::{all_of, count, counted, visible};
use std::fs::File;
use std::io::{self, Read, Seek, SeekFrom};
use std::path::Path;
use std::process::ExitCode;
use std::time::Instant;

/// Reads the history once. Returns `None` if the normal check has to read it again: for the proof of a
/// violation, because a node crashed, or because the run was cut off.
pub fn check(options: &CheckOptions, what: &str, is_quiet: bool) -> Result<Option<ExitCode>> {
    if let Some(model) = options
        .settings
        .to_settings()
        .model()
        .filter(|model| *model != Model::Decree)
    {
        return Ok(Some(refuse(format!(
            "--stream supports only decrees, not the model {}; omit --stream",
            model.name()
        ))));
    }
    if history_file(Path::new(what)).is_some_and(|file| !file.is_file()) {
        return Ok(Some(refuse(
            "--stream cannot read from a pipe, because it reads a history with a violation twice; use a file or omit --stream",
        )));
    }
    if options.format != Format::Human {
        return Ok(Some(refuse("--stream supports only --format human")));
    }
    match read_once(options, what)? {
        Outcome::Valid(text) => Ok(Some(print_text(&text))),
        Outcome::NeedsFullCheck(reason) => {
            if !is_quiet {
                eprintln!("{reason}");
            }
            Ok(None)
        }
    }
}

enum Outcome {
    /// The summary to print.
    Valid(String),
    /// Why the history has to be read again.
    NeedsFullCheck(String),
}

/// [`is_cut_off`] looks for phases in this many bytes at the start and the end of a file.
const SCAN_BYTES: u64 = 64 << 10;

/// Whether the harness wrote this file and was cut off: it starts with the phase `set-up` but does
/// not end with `tear-down`. Files of other tools have neither.
fn is_cut_off(path: &Path) -> io::Result<bool> {
    let mut file = File::open(path)?;
    if !file.metadata()?.is_file() {
        return Ok(false);
    }
    let mut contains = |from: SeekFrom, phase: &[u8]| -> io::Result<bool> {
        let mut bytes = Vec::new();
        file.seek(from)?;
        file.by_ref().take(SCAN_BYTES).read_to_end(&mut bytes)?;
        Ok(memchr::memmem::find(&bytes, phase).is_some())
    };
    let length = path.metadata()?.len();
    let end = SeekFrom::Start(length.saturating_sub(SCAN_BYTES));
    Ok(contains(SeekFrom::Start(0), br#""value":"set-up""#)? && !contains(end, br#""value":"tear-down""#)?)
}

fn read_once(options: &CheckOptions, what: &str) -> Result<Outcome> {
    let started = Instant::now();
    let (path, _) = find_history(what, &Store::at(&options.store))?;
    let unreadable = || format!("cannot read the history {}", path.display());
    let mut decrees = Decrees::default();
    let names = decrees.follow(&path).with_context(unreadable)?;
    decrees.understood()?;
    if let Some(broken) = decrees.broken() {
        return Ok(Outcome::NeedsFullCheck(format!(
            "decree {} is no longer linearizable at event {}; reading the history again for the proof",
            visible(&names.key_name(broken.key), 40),
            count(broken.event as usize)
        )));
    }
    if is_cut_off(&path).with_context(unreadable)? {
        let reason = "the run was cut off; reading the history again to find out where";
        return Ok(Outcome::NeedsFullCheck(reason.to_owned()));
    }
    if !names.notes.is_empty() {
        let reason = "a node exited by itself; reading the history again to find out why";
        return Ok(Outcome::NeedsFullCheck(reason.to_owned()));
    }
    let counts = decrees.counts();
    let (ok, failed) = (counts.ok as usize, counts.failed as usize);
    if ok == 0 {
        let reason = "no operation succeeded; reading the history again for the errors";
        return Ok(Outcome::NeedsFullCheck(reason.to_owned()));
    }
    let truncation = match names.torn {
        Some(_) => "\n The last line was cut off and ignored.",
        None => "",
    };
    let remarks: String = names
        .remarks
        .iter()
        .map(|remark| format!("\n {remark}"))
        .collect();
    Ok(Outcome::Valid(format!(
        " VALID  {} on {} {} linearizable.\n\n \
         {} ok, {} failed, {} unknown; {} read in {:.1} s.{truncation}{remarks}\n \
         Evidence rules were not checked; they need the whole history (omit --stream).\n",
        all_of(counts.invoked as usize, "operation"),
        counted(decrees.decrees(), "decree"),
        if counts.invoked == 1 { "is" } else { "are" },
        count(ok),
        count(failed),
        count(counts.invoked as usize - ok - failed),
        counted(names.events, "event"),
        started.elapsed().as_secs_f64(),
    )))
}

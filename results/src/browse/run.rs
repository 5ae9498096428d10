//! The page for one run: its main facts and its files.

use super::runs::{RunEntry, encoded_path};
use crate::document::Outcome;
use crate::text::{count, file_size, visible};
use askama::Template;

/// A file of a run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RunFile {
    /// Path relative to the run's directory, separated by `/`.
    pub path: String,
    /// Size of the file.
    pub bytes: u64,
}

#[derive(Template)]
#[template(path = "run.html")]
struct Page<'a> {
    entry: &'a RunEntry,
    has_report: bool,
    argv: &'a [String],
    files: &'a [RunFile],
    left_out: usize,
}

/// Renders the page for a run that is not in progress.
///
/// `argv` is the command line that repeats the run, and `left_out` is the number of files omitted from
/// `files`.
pub fn page(
    entry: &RunEntry,
    argv: &[String],
    files: &[RunFile],
    left_out: usize,
) -> Result<String, askama::Error> {
    let has_verdict = entry.row.verdict.is_some_and(|verdict| verdict != Outcome::Error);
    Page {
        entry,
        has_report: has_verdict || files.iter().any(|file| file.path == "report.html"),
        argv,
        files,
        left_out,
    }
    .render()
}

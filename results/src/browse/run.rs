//! The page for one run: its main facts and its files.

use super::Badge;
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
struct Page {
    title: String,
    badge: Badge,
    sentence: String,
    report: bool,
    value: String,
    again: String,
    facts: Vec<(&'static str, String)>,
    files: Vec<(String, String, String)>,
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
    let row = &entry.row;
    let facts = vec![
        ("System", visible(&row.system, 60)),
        ("Workload", visible(&row.workload, 60)),
        ("Faults", entry.faults(200)),
        (
            "Seed",
            row.seed
                .map_or_else(|| "unknown".to_owned(), |seed| seed.to_string()),
        ),
        ("Started", visible(&row.started_at, 40)),
        ("Operations", count(row.operations)),
        ("Main phase", format!("{:.1} s", row.duration_s)),
        ("Directory", visible(&row.path.display().to_string(), 300)),
    ];
    let file = |file: &RunFile| {
        (
            encoded_path(&file.path),
            visible(&file.path, 200),
            file_size(file.bytes),
        )
    };
    let again = match argv {
        [] => String::new(),
        argv => visible(&format!("harness {}", crate::text::command(argv)), 4000),
    };
    Page {
        title: visible(&format!("{}/{}", row.name, row.id), 200),
        badge: entry.badge(),
        sentence: visible(&row.sentence, 400),
        report: row.verdict.is_some_and(|verdict| verdict != Outcome::Error)
            || files.iter().any(|file| file.path == "report.html"),
        value: format!("{}/{}", row.name, row.id),
        again,
        facts,
        files: files.iter().map(file).collect(),
        left_out,
    }
    .render()
}

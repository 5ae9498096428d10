//! The line ranges of the node log excerpts that the report shows for a violation.

use super::Results;
use crate::redaction::Redaction;
use crate::report::{Run, logs};
use checker::Analysis;
use evidence::coverage::Coverage;
use history::History;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::path::Path;

/// Maximum number of violations that get excerpts, because each one reads the logs of all nodes.
const VIOLATIONS_MAX: usize = 5;

/// An excerpt of a node log.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct LogRow {
    /// Name of the node.
    pub node: String,
    /// Path of the log, relative to the run's directory.
    pub file: String,
    /// First line that the report shows, counted from 1.
    pub from_line: usize,
    /// Last line that the report shows. The report may omit lines in between.
    pub to_line: usize,
}

impl Results {
    /// Adds the log excerpts around the first violations. `directory` is the run's directory.
    pub fn add_log_excerpts(
        &mut self,
        history: &History,
        analysis: &Analysis,
        coverage: &Coverage,
        directory: &Path,
    ) {
        let run = Run {
            history,
            coverage,
            analysis: Some(analysis),
            directory: Some(directory),
            redaction: &Redaction::default(),
        };
        let rows = self.violations.iter_mut().zip(&analysis.violations);
        for (row, violation) in rows.take(VIOLATIONS_MAX) {
            row.logs = excerpts(logs::around(&run, violation, row));
        }
    }
}

fn excerpts(logs: logs::Logs) -> Vec<LogRow> {
    let excerpt = |log: &logs::NodeLog, file: &str, is_stdout: bool| {
        let lines = || log.lines.iter().filter(|line| line.is_stdout == is_stdout);
        Some(LogRow {
            from_line: lines().filter_map(|line| line.number).min()?,
            to_line: lines().filter_map(|line| line.number).max()?,
            node: log.node.clone(),
            file: file.to_owned(),
        })
    };
    let of_both_files = |log: logs::NodeLog| {
        let of_stdout = log
            .stdout_file
            .as_ref()
            .and_then(|file| excerpt(&log, file, true));
        excerpt(&log, &log.file, false).into_iter().chain(of_stdout)
    };
    let all = logs.shown.into_iter().chain(logs.more);
    all.flat_map(of_both_files).collect()
}

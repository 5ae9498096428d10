//! The line ranges of the node log excerpts that the report shows for a violation.

use super::{Logs, NodeLog, around};
use crate::document::{LogRow, Results};
use crate::redaction::Redaction;
use crate::run::Run;
use checker::Analysis;
use evidence::coverage::Coverage;
use history::History;
use std::path::Path;

/// Maximum number of violations that get excerpts, because each one reads the logs of all nodes.
const VIOLATIONS_MAX: usize = 5;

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
            row.logs = excerpts(around(&run, violation, row));
        }
    }
}

fn excerpts(logs: Logs) -> Vec<LogRow> {
    let excerpt = |log: &NodeLog, file: &str, is_stdout: bool| {
        let lines = || log.lines.iter().filter(|line| line.is_stdout == is_stdout);
        Some(LogRow {
            from_line: lines().filter_map(|line| line.number).min()?,
            to_line: lines().filter_map(|line| line.number).max()?,
            node: log.node.clone(),
            file: file.to_owned(),
        })
    };
    let of_both_files = |log: NodeLog| {
        let of_stdout = log
            .stdout_file
            .as_ref()
            .and_then(|file| excerpt(&log, file, true));
        excerpt(&log, &log.file, false).into_iter().chain(of_stdout)
    };
    let all = logs.shown.into_iter().chain(logs.more);
    all.flat_map(of_both_files).collect()
}

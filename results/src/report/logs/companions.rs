//! Excerpts of the logs of programs that run beside the nodes: `[[node.also]]` in a descriptor.
//!
//! Such a program, like Redis's Sentinel, rarely names an object. So all lines between the operations
//! of the violation are relevant.

use super::read::{EntryKind, node_directory, read_log};
use super::select::select_lines;
use super::{NodeLog, ObjectName, Window, partition_lines};
use crate::report::Run;
use crate::text::counted;
use std::path::Path;

/// Maximum number of lines of a log.
const LINES_MAX: usize = 24;
const LOGS_MAX: usize = 9;
/// What follows the name of the program in the name of its log. Many servers log to stdout.
const SUFFIXES: [&str; 2] = [".stderr.log", ".stdout.log"];

/// The logs of such programs that have lines in a window, in the order of the nodes.
pub fn logs(run: &Run<'_>, directory: &Path, window: &Window, object: ObjectName<'_>) -> Vec<NodeLog> {
    let whole_window = Window {
        around: vec![(window.from, window.to)],
        ..*window
    };
    let mut logs = Vec::new();
    for node in &run.history.nodes {
        for (program, file) in files(directory, node) {
            let mut entries = read_log(directory, node, &file, &whole_window, object, run.redaction);
            let lines = entries.iter().filter(|entry| entry.kind != EntryKind::Harness);
            let count = lines.count();
            if count == 0 {
                continue;
            }
            for entry in &mut entries {
                if entry.kind == EntryKind::Other {
                    entry.kind = EntryKind::Companion;
                }
            }
            let mut lines = select_lines(entries, &[], object.noun, LINES_MAX);
            lines.extend(partition_lines(run.coverage, node, window));
            logs.push(NodeLog::new(node, &program, &file, counted(count, "line"), lines));
            if logs.len() == LOGS_MAX {
                return logs;
            }
        }
    }
    logs
}

/// The programs beside a node, with the names of their logs.
fn files(directory: &Path, node: &str) -> Vec<(String, String)> {
    let entries = node_directory(directory, node).and_then(|folder| folder.read_dir().ok());
    let names = entries.into_iter().flatten().flatten();
    let mut files: Vec<(String, String)> = names
        .filter_map(|entry| {
            let file = entry.file_name().into_string().ok()?;
            let program = SUFFIXES.iter().find_map(|suffix| file.strip_suffix(suffix))?;
            Some((program.to_owned(), file))
        })
        .collect();
    files.sort();
    files
}

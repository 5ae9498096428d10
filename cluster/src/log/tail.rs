//! The last lines of a log, for errors and reports.

use super::NOTE_MARK;
use history::exit::Severity;
use history::text::{visible, without_terminal_codes};
use std::fs::File;
use std::io::{self, Read, Seek, SeekFrom};
use std::path::{Path, PathBuf};

/// Number of bytes at the end of a file that are searched for the last lines, and the maximum length of each
/// line.
const TAIL_BYTES: u64 = 64 * 1024;
const TAIL_LINE_CHARS: usize = 300;

/// Returns the last lines that a node wrote after byte `after` of a log, without timestamps and harness
/// notes, and safe to print on a terminal. If none of them is an error line, up to half of them are replaced
/// by earlier error lines.
pub fn last_lines(path: &Path, after: u64, count: usize) -> Vec<String> {
    let lines = stamped_lines(path, after, count).into_iter();
    lines.map(|(_, text)| text).collect()
}

/// The [`last_lines`] of several logs, each given with its first byte, in the order of their arrival. Each log
/// contributes up to `count` lines, so that a busy stream cannot hide the error on a quiet one.
pub fn last_output(logs: &[(PathBuf, u64)], count: usize) -> Vec<String> {
    let of_log = |(path, after): &(PathBuf, u64)| stamped_lines(path, *after, count);
    let mut lines: Vec<(f64, String)> = logs.iter().flat_map(of_log).collect();
    lines.sort_by(|one, other| one.0.total_cmp(&other.0));
    lines.into_iter().map(|(_, text)| text).collect()
}

/// A line's timestamp and its text.
type Line<'a> = (&'a str, &'a str);

/// The [`last_lines`], each with its time in seconds.
fn stamped_lines(path: &Path, after: u64, count: usize) -> Vec<(f64, String)> {
    let Ok(bytes) = read_tail(path, after) else {
        return Vec::new();
    };
    let text = String::from_utf8_lossy(&bytes);
    let node_lines = text.lines().filter_map(|line| line.split_once(' '));
    let node_lines = node_lines.filter(|(_, line)| !line.starts_with(NOTE_MARK) && !line.trim().is_empty());
    let lines: Vec<Line<'_>> = node_lines.collect();
    let (before, tail) = lines.split_at(lines.len().saturating_sub(count));
    let errors = if tail.iter().any(|(_, line)| is_error_line(line)) {
        Vec::new()
    } else {
        last_errors(before, (count / 2).max(1))
    };
    let tail = tail.get(errors.len()..).unwrap_or_default();
    let printable = |line: &str| visible(&without_terminal_codes(line), TAIL_LINE_CHARS);
    let selected = errors.iter().chain(tail);
    selected
        .map(|(stamp, line)| (stamp.parse().unwrap_or_default(), printable(line)))
        .collect()
}

/// The last error lines, in order. Lines that differ only in their digits, such as a timestamp, are reported
/// once.
fn last_errors<'a>(lines: &[Line<'a>], max: usize) -> Vec<Line<'a>> {
    let without_digits = |line: &str| line.replace(|c: char| c.is_ascii_digit(), "");
    let mut errors: Vec<Line<'_>> = Vec::new();
    for &(stamp, line) in lines.iter().rev().filter(|(_, line)| is_error_line(line)) {
        let is_new = errors
            .iter()
            .all(|(_, other)| without_digits(other) != without_digits(line));
        if is_new && errors.len() < max {
            errors.push((stamp, line));
        }
    }
    errors.reverse();
    errors
}

/// A stack frame is no error line, although the name of its function may contain `Error`.
fn is_error_line(line: &str) -> bool {
    let is_frame = line.starts_with(char::is_whitespace) && line.trim_start().starts_with("at ");
    !is_frame && Severity::of(line) >= Severity::Error
}

/// Reads the end of a file, starting at a line boundary.
fn read_tail(path: &Path, after: u64) -> io::Result<Vec<u8>> {
    let mut file = File::open(path)?;
    let start = file.metadata()?.len().saturating_sub(TAIL_BYTES).max(after);
    file.seek(SeekFrom::Start(start))?;
    let mut bytes = Vec::new();
    file.take(TAIL_BYTES).read_to_end(&mut bytes)?;
    if start > after {
        let first_whole = bytes
            .iter()
            .position(|byte| *byte == b'\n')
            .map_or(bytes.len(), |end| end + 1);
        bytes.drain(..first_whole);
    }
    Ok(bytes)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::log::{note, open};
    use std::io::Write;
    use std::time::Duration;

    #[test]
    fn both_streams_are_merged_by_time_and_neither_hides_the_other() {
        let dir = tempfile::tempdir().unwrap();
        let logs = [("stderr", "9.5 no ID\n"), ("stdout", "9.0 a\n9.1 b\n10.0 c\n")].map(|(name, text)| {
            std::fs::write(dir.path().join(name), text).unwrap();
            (dir.path().join(name), 0)
        });
        assert_eq!(last_output(&logs, 2), ["b", "no ID", "c"]);
        assert_eq!(last_output(&logs, 1), ["no ID", "c"]);
    }

    #[test]
    fn the_last_lines_exclude_notes_and_earlier_starts() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("stderr.log");
        std::fs::write(&path, "0.1 of an earlier start\n").unwrap();
        let after = std::fs::metadata(&path).unwrap().len();
        let file = open(&path).unwrap();
        note(&file, Duration::from_micros(31_655_000), "started, pid 12").unwrap();
        (&file)
            .write_all(b"31.7 first\n31.8 \x1b[31msecond\n31.9 \tthird\n")
            .unwrap();
        assert_eq!(last_lines(&path, after, 2), ["second", "    third"]);
        assert_eq!(last_lines(&path, after, 9).len(), 3);
        assert!(
            std::fs::read_to_string(&path)
                .unwrap()
                .contains("\n31.655000 [harness] started, pid 12\n")
        );
        assert!(last_lines(&dir.path().join("none"), 0, 3).is_empty());
    }

    #[test]
    fn an_error_is_among_the_last_lines_although_a_trace_follows_it() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("stderr.log");
        std::fs::write(&path, "1 ERROR old\n2 FATAL: no disk\n3 at a\n4 at b\n5 at c\n").unwrap();
        assert_eq!(last_lines(&path, 0, 3), ["FATAL: no disk", "at b", "at c"]);
        assert_eq!(
            last_lines(&path, 0, 4),
            ["FATAL: no disk", "at a", "at b", "at c"]
        );
        let node = "1 Error: listen\n2     at a\n3     at emitErrorNT (node:net:1)\n4 Node.js v20\n";
        std::fs::write(&path, node).unwrap();
        assert_eq!(last_lines(&path, 0, 2), ["Error: listen", "Node.js v20"]);
        let log = "1 ERROR 7: full\n1 FATAL: no disk\n2 FATAL: no disk\n3 a\n4 b\n5 c\n6 d\n";
        std::fs::write(&path, log).unwrap();
        assert_eq!(
            last_lines(&path, 0, 4),
            ["ERROR 7: full", "FATAL: no disk", "c", "d"]
        );
    }
}

//! Reads a node's log file into printable lines.
//!
//! A log may contain arbitrary bytes and lines of any length. Each line begins with the time when the harness
//! received it. The text is truncated and made printable.

mod last_output;

pub use last_output::{End, last_output};

use crate::redaction::Redaction;
use crate::text::{visible, without_terminal_codes};
use std::fs::File;
use std::io::{BufRead, BufReader, Read};
use std::path::{Path, PathBuf};

/// Maximum number of bytes read from a file.
const BYTES_MAX: u64 = 512 << 20;
const LINE_BYTES_MAX: usize = 16 * 1024;
/// Longer lines are truncated.
pub const LINE_CHARS_MAX: usize = 220;
/// The prefix of the lines that the harness writes to a node's log.
pub const HARNESS_PREFIX: &str = "[harness] ";

/// Opens one of a node's logs. `directory` is the run's directory.
pub fn open(directory: &Path, node: &str, log: &str) -> Option<impl BufRead + use<>> {
    let file = File::open(node_directory(directory, node)?.join(log)).ok()?;
    Some(BufReader::with_capacity(1 << 20, file.take(BYTES_MAX)))
}

/// Makes a line printable. Redaction comes before truncation, so that no part of a secret remains.
pub fn printable(line: &str, redaction: &Redaction) -> String {
    // A secret can contain a tab, or be interrupted by a colour.
    let line = without_terminal_codes(&redaction.apply(line));
    visible(&redaction.apply(&line), LINE_CHARS_MAX)
}

/// The directory with a node's logs. Node names come from a history file, so this rejects names that could
/// escape the run's directory.
pub fn node_directory(directory: &Path, node: &str) -> Option<PathBuf> {
    let is_safe = !node.is_empty() && !node.contains(['/', '\\', '\0']) && !node.starts_with('.');
    is_safe.then(|| directory.join("nodes").join(node))
}

/// The lines of a log that have a time: the number of each line, from 1, its time in nanoseconds, and its text.
pub fn lines(mut reader: impl BufRead) -> impl Iterator<Item = (usize, u64, String)> {
    let mut line = Vec::new();
    let lines = std::iter::from_fn(move || read_line(&mut reader, &mut line).then(|| parse_line(&line)));
    (1..)
        .zip(lines)
        .filter_map(|(number, line)| line.map(|(at_ns, text)| (number, at_ns, text)))
}

/// Reads the next line but keeps only its beginning, because a line may be as long as the file. Returns false
/// at the end of the file.
fn read_line(reader: &mut impl BufRead, line: &mut Vec<u8>) -> bool {
    line.clear();
    // Treat a read error as the end of the file.
    let _ = reader
        .by_ref()
        .take(LINE_BYTES_MAX as u64)
        .read_until(b'\n', line);
    if line.len() == LINE_BYTES_MAX && !line.ends_with(b"\n") {
        let _ = reader.skip_until(b'\n');
    }
    !line.is_empty()
}

/// Splits a line into its time in nanoseconds and its text.
fn parse_line(line: &[u8]) -> Option<(u64, String)> {
    let text = String::from_utf8_lossy(line);
    let (time_s, text) = text.trim_end_matches(['\n', '\r']).split_once(' ')?;
    let time_s: f64 = time_s.parse().ok()?;
    (time_s.is_finite() && time_s >= 0.0).then(|| ((time_s * 1e9) as u64, text.to_owned()))
}

/// Formats a log line that was recorded in the history the way log excerpts show it.
pub fn noted_line(line: &str) -> String {
    visible(&without_terminal_codes(line), LINE_CHARS_MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn any_bytes_become_a_printable_line() {
        let (at_ns, text) = parse_line(b"31.406000 \x1b[31mred\x1b[0m \xff</script>\0\n").unwrap();
        assert_eq!(at_ns, 31_406_000_000);
        assert_eq!(
            visible(&without_terminal_codes(&text), 100),
            "red \u{fffd}</script>\\u{0}"
        );
        assert!(parse_line(b"not a stamp\n").is_none());
        assert!(parse_line(b"nan x\n").is_none());
        assert!(parse_line(b"\xff\xfe\n").is_none());
    }

    #[test]
    fn only_the_beginning_of_a_long_line_is_kept() {
        let mut log = b"1.0 ".to_vec();
        log.extend(vec![b'x'; 3 * LINE_BYTES_MAX]);
        log.extend(b"\n2.0 next");
        let mut reader = BufReader::with_capacity(1000, &log[..]);
        let mut line = Vec::new();
        assert!(read_line(&mut reader, &mut line));
        assert_eq!(line.len(), LINE_BYTES_MAX);
        assert!(read_line(&mut reader, &mut line));
        assert_eq!(line, b"2.0 next");
        assert!(!read_line(&mut reader, &mut line));
    }
}

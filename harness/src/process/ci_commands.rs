//! Keeps the output of this process from being read as commands by a CI server.
//!
//! Messages quote nodes, and wrapping can move any word to the start of a line, so the finished output is escaped.
//! That happens everywhere, because a container in a CI job does not have the job's variables.

use anstream::adapter::strip_str;
use std::io::{self, Write};

/// Commands that may be anywhere in a line, for GitHub Actions, Azure Pipelines and TeamCity.
const INLINE: [&str; 3] = ["##[", "##vso[", "##teamcity["];
/// Commands of Buildkite, which begin in the first column. The commands of GitLab need control characters, which no
/// message has.
const GROUPS: [&str; 4] = ["--- ", "+++ ", "~~~ ", "^^^ "];

/// Escapes all commands. A line with a command loses its colours, which could hide the command. JSON keeps its
/// meaning.
pub fn escape(text: &str) -> String {
    let mut escaped = String::with_capacity(text.len());
    for line in text.split_inclusive(['\n', '\r']) {
        let plain = if line.contains('\x1b') {
            &strip_str(line).to_string()
        } else {
            line
        };
        let (indentation, rest) = plain.split_at(plain.len() - plain.trim_start().len());
        if rest.starts_with("::") || GROUPS.iter().any(|it| plain.starts_with(it)) {
            escaped.extend([indentation, "\\", &escape_inline(rest)]);
        } else if INLINE.iter().any(|it| plain.contains(it)) {
            escaped += &escape_inline(plain);
        } else {
            escaped += line;
        }
    }
    escaped
}

fn escape_inline(line: &str) -> String {
    let escape = |line: String, command: &&str| line.replace(command, &command.replace('[', "\\u005b"));
    INLINE.iter().fold(line.to_owned(), escape)
}

/// Prints our own command for GitHub Actions. It goes to stderr, because stdout may have a JSON document.
pub fn print_annotation(line: &str) {
    // Like `eprintln!`, this ignores a closed stream.
    let _ = writeln!(io::stderr(), "{}", escape_inline(&super::redaction::apply(line)));
}

/// Escapes the text that passes through it. An unfinished line waits for a flush.
pub struct EscapingWriter<W> {
    out: W,
    pending: Vec<u8>,
}

impl<W: Write> EscapingWriter<W> {
    pub fn new(out: W) -> Self {
        EscapingWriter {
            out,
            pending: Vec::new(),
        }
    }

    fn pass_on(&mut self, length: usize) -> io::Result<()> {
        let text = escape(&String::from_utf8_lossy(self.pending.drain(..length).as_slice()));
        self.out.write_all(text.as_bytes())
    }
}

impl<W: Write> Write for EscapingWriter<W> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let earlier = self.pending.len();
        self.pending.extend(bytes);
        if let Some(last) = memchr::memrchr(b'\n', bytes) {
            self.pass_on(earlier + last + 1)?;
        }
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        self.pass_on(self.pending.len())?;
        self.out.flush()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn commands_are_escaped_behind_indentation_and_colours() {
        for (text, escaped) in [
            ("logs: a\n \u{a0} ::error::b\n", "logs: a\n \u{a0} \\::error::b\n"),
            ("a\r\x1b[2m :\x1b[0m:error::b", "a\r \\::error::b"),
            ("+++ a ##[error]", "\\+++ a ##\\u005berror]"),
            ("\x1b[2mstd::io --- #[test]", "\x1b[2mstd::io --- #[test]"),
        ] {
            assert_eq!(escape(text), escaped);
        }
    }

    #[test]
    fn json_keeps_its_meaning_however_it_is_written() {
        let text = "é ##vso[task.complete] ###[error] \\##teamcity[message]";
        let mut writer = EscapingWriter::new(Vec::new());
        for byte in serde_json::to_vec(text).unwrap() {
            writer.write_all(&[byte]).unwrap();
        }
        writer.flush().unwrap();
        assert!(!writer.out.contains(&b'['));
        assert_eq!(serde_json::from_slice::<String>(&writer.out).unwrap(), text);
    }
}

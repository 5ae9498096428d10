//! Reads JSON that is not one standard event per line: arrays, objects that span lines, records, nested fields,
//! and logs with other lines.

use super::Reader;
use super::options::Import;
use crate::TornTail;
use crate::builder::{Builder, Parsed};
use crate::error::{Problem, ReadError};
use crate::events::Decoder;
use crate::events::rows::times::Notation;
use crate::events::rows::{self, Rows, layout};
use crate::fields::columns::Columns;
use crate::syntax::json::first_object;
use crate::syntax::json::splitter::{Part, Splitter, first_line};
use memchr::memmem;

/// The first bytes of a JSON object on one line.
const OBJECT: &[u8] = b"{\"";

/// Whether a JSON file that begins with `head` has objects that are not one per line.
pub fn spans_lines(head: &[u8]) -> bool {
    let head = head.trim_ascii_start();
    let line = first_line(head);
    let continues = matches!(head[line.len()..].trim_ascii_start().first(), Some(b'"' | b'}'));
    head.starts_with(b"[") || head.starts_with(b"{") && continues && first_object(line).is_err()
}

/// Whether a JSON file that begins with `head` has something other than standard events.
pub fn has_rows(head: &[u8], import: &Import) -> bool {
    let (head, mapping) = (head.trim_ascii_start(), &import.mapping);
    let first = first_object(head.strip_prefix(b"[").unwrap_or(head).trim_ascii_start());
    let is_plain = |members| layout::is_plain_event(&Columns::new(mapping).row(members, head, true), mapping);
    let is_row = first
        .as_ref()
        .is_ok_and(|(members, _)| !rows::is_header(members) && !is_plain(members));
    import.skips_other_lines || mapping.needs_rows() || is_row
}

/// Whether a file that begins like EDN is a log with JSON objects.
pub fn is_log(head: &[u8]) -> bool {
    let contains = |text: &[u8]| memmem::find(head, text).is_some();
    contains(OBJECT) && contains(b"\":") && !contains(b"{:") && !contains(b":process ")
}

/// Receives the parts of a file.
pub trait Target {
    /// Reads a part whose text is `source`, and returns the length that was read.
    fn part(&mut self, part: Part<'_>, source: &[u8], position: &Splitter) -> Result<usize, ReadError>;

    fn into_parsed(self) -> Result<Parsed, ReadError>;
}

pub struct JsonObjects<T>(Splitter, T);

impl JsonObjects<Decoder> {
    /// A reader for standard events in a file of about `size` bytes.
    pub fn of_events(size: usize, import: &Import) -> Self {
        JsonObjects(
            Splitter::default(),
            Decoder::new(Builder::new(size, &import.mapping)),
        )
    }
}

impl<'i> JsonObjects<Rows<'i>> {
    pub fn of_rows(import: &'i Import) -> Self {
        JsonObjects(
            Splitter::default(),
            Rows::new(Notation::Json, &import.mapping, import.skips_other_lines),
        )
    }
}

impl<T: Target> JsonObjects<T> {
    fn parts(&mut self, bytes: &[u8], is_last: bool) -> Result<usize, ReadError> {
        let (JsonObjects(splitter, target), mut rest) = (self, bytes);
        while let Some((part, length)) = splitter.next(rest, is_last)? {
            let read = target.part(part, &rest[..length], splitter)?;
            splitter.advance(&rest[..read]);
            rest = &rest[read..];
        }
        Ok(bytes.len() - rest.len())
    }
}

impl<T: Target> Reader for JsonObjects<T> {
    fn feed(&mut self, bytes: &[u8]) -> Result<usize, ReadError> {
        self.parts(bytes, false)
    }

    fn finish(mut self: Box<Self>, rest: &[u8]) -> Result<Parsed, ReadError> {
        self.parts(rest, true)?;
        if self.0.is_in_array {
            return Err(self.0.truncated());
        }
        self.1.into_parsed()
    }
}

impl Target for Decoder {
    fn part(&mut self, part: Part<'_>, source: &[u8], position: &Splitter) -> Result<usize, ReadError> {
        let is_first = self.builder.line == 0 && !position.is_in_array;
        let decoded = match part {
            Part::Punctuation => Ok(None),
            _ if position.has_closed_array => Err(Problem::syntax(
                source,
                "unexpected content after the end of the array; a file has one history",
            )),
            Part::Object(members) => {
                self.builder.line = position.line();
                self.object(members, source, is_first)
            }
            Part::Text => Err(Problem::syntax(
                source,
                "is not an event: a history is made of JSON objects",
            )),
            Part::Truncated => return Err(position.truncated()),
        };
        decoded
            .map(|_| source.len())
            .map_err(|problem| problem.at(position.line()))
    }

    fn into_parsed(self) -> Result<Parsed, ReadError> {
        self.builder.finish()
    }
}

impl Target for Rows<'_> {
    fn part(&mut self, part: Part<'_>, source: &[u8], position: &Splitter) -> Result<usize, ReadError> {
        let (line, bytes) = (position.line(), source.len());
        match part {
            Part::Punctuation => {}
            Part::Object(members) => self.object(members, source, line)?,
            Part::Truncated => self.truncated_line(TornTail { line, bytes })?,
            Part::Text => {
                // A logger may have put a prefix before an event.
                if self.skips_other_lines
                    && let Some(start) = memmem::find(source, OBJECT)
                    && let Ok((members, _)) = first_object(&source[start..])
                    && let row = self.columns.row(&members, source, true)
                    && self.accepts(&row)
                {
                    return Ok(start);
                }
                self.other_line(line, || {
                    Problem::syntax(source, "is not an event: expected a JSON object")
                })?;
            }
        }
        Ok(bytes)
    }

    fn into_parsed(self) -> Result<Parsed, ReadError> {
        self.finish()
    }
}

#[cfg(test)]
mod tests {
    use crate::read_bytes;

    const EVENTS: [&str; 4] = [
        r#"{"process":0,"type":"invoke","f":"write","value":"]} \" {["}"#,
        r#"{"process":1,"type":"invoke","f":"read","value":null}"#,
        r#"{"process":0,"type":"ok","f":"write","value":{"a":[1,{}]}}"#,
        r#"{"process":1,"type":"ok","f":"read","value":36893488147419103233}"#,
    ];

    #[test]
    fn an_array_of_events_is_a_history() {
        let expected = read_bytes(EVENTS.join("\n").as_bytes()).unwrap();
        let multi_line = EVENTS.map(|event| event.replacen(',', ",\n   ", 2).replacen('{', "{\n ", 1));
        for text in [
            format!("[{}]", EVENTS.join(", ")),
            format!("[\n{}\n]\n", EVENTS.join(",\n")),
            format!("[\n{}\n]\n", multi_line.join(",\n")),
            multi_line.join("\n"),
        ] {
            let history = read_bytes(text.as_bytes()).unwrap_or_else(|error| panic!("{error}: {text}"));
            assert_eq!(history.operations, expected.operations, "{text}");
            let last = history.operations[1].output;
            assert_eq!(history.values.json(last), "36893488147419103233");
        }
        assert_eq!(read_bytes(b"[]").unwrap().operations, []);
    }

    #[test]
    fn errors_name_the_line() {
        let refused = |text: &str| read_bytes(text.as_bytes()).unwrap_err().to_string();
        let events = EVENTS.join(",\n");
        assert!(refused(&format!("[\n{events},\n{{\"process\":7}}]")).starts_with("line 6: is not an event"));
        assert!(refused(&format!("[\n{events}")).contains("is truncated"));
        assert!(refused(&format!("[{events}] 5")).contains("line 4: unexpected content"));
        assert!(refused("{\n\"process\":0}\n5").contains("it has no field `type`"));
    }
}

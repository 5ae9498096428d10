//! Reads JSON that is not one standard event per line: arrays, objects that span lines, records, nested fields,
//! and logs with other lines.

use super::Reader;
use super::options::Import;
use crate::TornTail;
use crate::builder::Parsed;
use crate::error::{Problem, ReadError};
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

pub struct JsonObjects<'i> {
    splitter: Splitter,
    rows: Rows<'i>,
    /// Whether the objects are standard events, which need no translation.
    are_events: bool,
}

impl<'i> JsonObjects<'i> {
    pub fn new(import: &'i Import, are_events: bool) -> Self {
        JsonObjects {
            splitter: Splitter::default(),
            rows: Rows::new(Notation::Json, &import.mapping, import.skips_other_lines),
            are_events,
        }
    }

    fn parts(&mut self, bytes: &[u8], is_last: bool) -> Result<usize, ReadError> {
        let mut rest = bytes;
        while let Some((part, mut length)) = self.splitter.next(rest, is_last)? {
            if self.are_events {
                self.event(part, &rest[..length])?;
            } else {
                length = self.row(part, &rest[..length])?;
            }
            self.splitter.advance(&rest[..length]);
            rest = &rest[length..];
        }
        Ok(bytes.len() - rest.len())
    }

    fn event(&mut self, part: Part<'_>, source: &[u8]) -> Result<(), ReadError> {
        let (decoder, line) = (&mut self.rows.decoder, self.splitter.line());
        let problem = match part {
            Part::Punctuation => return Ok(()),
            _ if self.splitter.has_closed_array => {
                "unexpected content after the end of the array; a file has one history"
            }
            Part::Object(members) => {
                let is_first = decoder.builder.line == 0 && !self.splitter.is_in_array;
                decoder.builder.line = line;
                let decoded = decoder.object(members, source, is_first);
                return decoded.map(drop).map_err(|problem| problem.at(line));
            }
            Part::Text => "is not an event: a history is made of JSON objects",
            Part::Truncated => return Err(self.splitter.truncated()),
        };
        Err(Problem::syntax(source, problem).at(line))
    }

    /// Reads a part whose text is `source`, and returns the length that was read.
    fn row(&mut self, part: Part<'_>, source: &[u8]) -> Result<usize, ReadError> {
        let (rows, line, bytes) = (&mut self.rows, self.splitter.line(), source.len());
        match part {
            Part::Punctuation => {}
            Part::Object(members) => rows.object(members, source, line)?,
            Part::Truncated => rows.truncated_line(TornTail { line, bytes })?,
            Part::Text => {
                // A logger may have put a prefix before an event. The splitter refuses a damaged object.
                if rows.skips_other_lines
                    && let Some(start) = memmem::find(source, OBJECT)
                    && match first_object(&source[start..]) {
                        Ok((members, _)) => {
                            let row = rows.columns.row(&members, source, true);
                            rows.accepts(&row)
                        }
                        Err(_) => memmem::find(&source[start..], b"\":").is_some(),
                    }
                {
                    return Ok(start);
                }
                rows.other_line(line, source, || {
                    Problem::syntax(source, "is not an event: expected a JSON object")
                })?;
            }
        }
        Ok(bytes)
    }
}

impl Reader for JsonObjects<'_> {
    fn feed(&mut self, bytes: &[u8]) -> Result<usize, ReadError> {
        self.parts(bytes, false)
    }

    fn finish(mut self: Box<Self>, rest: &[u8]) -> Result<Parsed, ReadError> {
        self.parts(rest, true)?;
        if self.splitter.is_in_array {
            return Err(self.splitter.truncated());
        }
        self.rows.finish()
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

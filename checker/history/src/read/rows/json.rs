//! Splits a file into JSON objects and other lines. The objects may span lines, and may be in arrays.

use super::Rows;
use super::columns::Columns;
use super::layout;
use super::objects::{Members, first_object};
use crate::TornTail;
use crate::read::mapping::Mapping;
use crate::read::{Problem, ReadError};
use memchr::memmem;

/// The first bytes of a JSON object on one line.
const OBJECT: &[u8] = b"{\"";

/// Whether a JSON file that begins with `head` has something other than plain events.
pub fn needs_translation(head: &[u8], mapping: &Mapping) -> bool {
    let head = head.trim_ascii_start();
    let first = head.strip_prefix(b"[").unwrap_or(head).trim_ascii_start();
    match first_object(first) {
        Ok((fields, _)) if is_header(&fields) => false,
        Ok((fields, _)) => !layout::is_plain_event(&Columns::new(mapping).row(&fields, true), mapping),
        Err(_) => false,
    }
}

/// Whether a file that begins like EDN is a log with JSON objects.
pub fn is_log(head: &[u8]) -> bool {
    let contains = |text: &[u8]| memmem::find(head, text).is_some();
    contains(OBJECT) && contains(b"\":") && !contains(b"{:") && !contains(b":process ")
}

fn is_header(fields: &Members<'_>) -> bool {
    let mut fields = fields.iter();
    fields.any(|(name, json)| name == "schema" && json.starts_with("\"harness."))
}

pub fn read(bytes: &[u8], rows: &mut Rows<'_>) -> Result<(), ReadError> {
    let (mut rest, mut line, mut is_in_array) = (bytes, 1, false);
    while let Some(first) = rest.first() {
        let next = || rest[1..].trim_ascii_start().first();
        let length = match first {
            b'{' if is_in_array || matches!(next(), Some(b'"' | b'}') | None) => object(rest, line, rows)?,
            b'[' if !is_in_array && matches!(next(), Some(b'{' | b']')) => {
                is_in_array = true;
                1
            }
            b']' if is_in_array => {
                is_in_array = false;
                1
            }
            byte if byte.is_ascii_whitespace() || *byte == b',' => 1,
            _ if is_in_array => {
                let problem = "is not an event: the array may contain only JSON objects";
                return Err(Problem::syntax(first_line(rest), problem).at(line));
            }
            _ => text_line(first_line(rest), line, rows)?,
        };
        line += memchr::memchr_iter(b'\n', &rest[..length]).count();
        rest = &rest[length..];
    }
    match is_in_array {
        true => Err(ReadError::at(
            line,
            "the file is truncated; was it copied completely?",
        )),
        false => Ok(()),
    }
}

fn first_line(bytes: &[u8]) -> &[u8] {
    &bytes[..memchr::memchr(b'\n', bytes).unwrap_or(bytes.len())]
}

/// Reads the object at the beginning of `bytes`, and returns its length. A damaged object is never skipped,
/// because it may have been an event.
fn object(bytes: &[u8], line: usize, rows: &mut Rows<'_>) -> Result<usize, ReadError> {
    match first_object(bytes) {
        Ok((fields, length)) if rows.layout.is_none() && is_header(&fields) => {
            rows.output
                .header(&bytes[..length])
                .map_err(|problem| problem.at(line))?;
            Ok(length)
        }
        Ok((fields, length)) => {
            let row = rows.columns.row(&fields, true);
            rows.row(row, &bytes[..length], line)?;
            Ok(length)
        }
        Err(error) if error.is_eof() && first_line(bytes).len() == bytes.len() => {
            let bytes = bytes.len();
            rows.truncated_line(TornTail { line, bytes })?;
            Ok(bytes)
        }
        Err(error) => {
            let error = error.to_string();
            let message = error.split(" at line ").next().unwrap_or(&error);
            let problem = format!("is not an event: the JSON object is damaged ({message}), so repair it");
            Err(Problem::syntax(first_line(bytes), problem).at(line))
        }
    }
}

/// Reads a line that does not begin with an object, and returns the length that was read. A logger may have
/// put a prefix before an event.
fn text_line(text: &[u8], line: usize, rows: &mut Rows<'_>) -> Result<usize, ReadError> {
    if rows.options.skips_other_lines
        && let Some(start) = memmem::find(text, OBJECT)
        && let Ok((fields, _)) = first_object(&text[start..])
    {
        let row = rows.columns.row(&fields, true);
        if rows.accepts(&row) {
            return Ok(start);
        }
    }
    rows.other_line(line, || {
        Problem::syntax(text, "is not an event: expected a JSON object")
    })?;
    Ok(text.len())
}

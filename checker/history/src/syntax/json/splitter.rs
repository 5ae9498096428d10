//! Splits a file into JSON objects and other lines. The objects may span lines, and may be in arrays.

use super::{Members, first_object};
use crate::error::{Problem, ReadError};

pub enum Part<'a> {
    Object(Members<'a>),
    /// A line that does not begin with an object, without its newline.
    Text,
    /// The last line of the file, which ends within an object.
    Truncated,
    /// White space, a comma or a bracket.
    Punctuation,
}

#[derive(Default)]
pub struct Splitter {
    newlines: usize,
    pub is_in_array: bool,
    pub has_closed_array: bool,
}

impl Splitter {
    /// The line on which the next part begins.
    pub fn line(&self) -> usize {
        self.newlines + 1
    }

    /// The part at the beginning of `bytes`, and its length. `None` if the part continues after these bytes.
    ///
    /// # Errors
    /// A damaged object is never a mere text, because it may have been an event.
    pub fn next<'a>(
        &mut self,
        bytes: &'a [u8],
        is_last: bool,
    ) -> Result<Option<(Part<'a>, usize)>, ReadError> {
        let Some((first, rest)) = bytes.split_first() else {
            return Ok(None);
        };
        let next = || rest.trim_ascii_start().first();
        match first {
            b'{' | b'[' if !is_last && next().is_none() => return Ok(None),
            b'{' if self.is_in_array || matches!(next(), Some(b'"' | b'}') | None) => {
                return self.object(bytes, is_last);
            }
            b'[' if !self.is_in_array && matches!(next(), Some(b'{' | b']') | None) => {
                self.is_in_array = true
            }
            b']' if self.is_in_array => (self.is_in_array, self.has_closed_array) = (false, true),
            byte if byte.is_ascii_whitespace() || *byte == b',' => {}
            _ if self.is_in_array => {
                let problem = "is not an event: the array may contain only JSON objects";
                return Err(Problem::syntax(first_line(bytes), problem).at(self.line()));
            }
            _ => {
                let length = first_line(bytes).len();
                return Ok((is_last || length < bytes.len()).then_some((Part::Text, length)));
            }
        }
        Ok(Some((Part::Punctuation, 1)))
    }

    fn object<'a>(&self, bytes: &'a [u8], is_last: bool) -> Result<Option<(Part<'a>, usize)>, ReadError> {
        let error = match first_object(bytes) {
            Ok((members, length)) => return Ok(Some((Part::Object(members), length))),
            Err(error) => error,
        };
        let newlines = count_newlines(bytes);
        // serde_json reports a number that is cut off as invalid, not as the end of its input.
        if !is_last && error.line() > newlines {
            return Ok(None);
        }
        if error.is_eof() && newlines == 0 {
            return Ok(Some((Part::Truncated, bytes.len())));
        }
        let problem = format!(
            "is not an event: the JSON object is {} ({}), so repair it",
            if error.is_eof() { "truncated" } else { "damaged" },
            super::message(&error)
        );
        Err(Problem::syntax(first_line(bytes), problem).at(self.line()))
    }

    /// Moves past bytes that were read.
    pub fn advance(&mut self, read: &[u8]) {
        self.newlines += count_newlines(read);
    }

    /// The error for a file that ends at the current position, within an array or an object.
    pub fn truncated(&self) -> ReadError {
        ReadError::at(self.line(), "the file is truncated; was it copied completely?")
    }
}

fn count_newlines(bytes: &[u8]) -> usize {
    memchr::memchr_iter(b'\n', bytes).count()
}

pub fn first_line(bytes: &[u8]) -> &[u8] {
    &bytes[..memchr::memchr(b'\n', bytes).unwrap_or(bytes.len())]
}

//! Finds the end of an EDN form by its brackets, strings, comments and character literals.

use crate::error::{Problem, ReadError};
use crate::json_text::string_length;

/// Maximum nesting depth. Events need three or four levels.
const DEPTH_MAX: usize = 64;
/// Maximum length of one event in bytes.
const FORM_BYTES_MAX: usize = 64 << 20;

/// The length of the form at the beginning of some bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Extent {
    pub length: usize,
    /// Whether the form is discarded by `#_`.
    pub is_discarded: bool,
}

/// Why a text is not valid EDN.
#[derive(Debug, PartialEq, Eq)]
pub struct SyntaxError {
    pub message: &'static str,
    pub offset: usize,
}

impl SyntaxError {
    pub fn new(message: &'static str, offset: usize) -> SyntaxError {
        SyntaxError { message, offset }
    }

    /// The problem to report. It quotes the line of `text` that has the error.
    pub fn problem(&self, text: &[u8]) -> Problem {
        let start = memchr::memrchr(b'\n', &text[..self.offset]).map_or(0, |newline| newline + 1);
        let line = text[start..].split(|byte| *byte == b'\n').next().unwrap_or(text);
        let column = self.offset - start + 1;
        Problem::in_column(line, column, format!("is not EDN: {}", self.message))
    }

    /// The error to report for a `text` that begins on `line`.
    pub fn at(&self, text: &[u8], line: usize) -> ReadError {
        let lines_before = memchr::memchr_iter(b'\n', &text[..self.offset]).count();
        self.problem(text).at(line + lines_before)
    }
}

/// The length of the leading white space, commas and comments. An unterminated comment only counts in the
/// last chunk.
pub fn blank_length(bytes: &[u8], is_last: bool) -> usize {
    let mut at = 0;
    while let Some(byte) = bytes.get(at) {
        match byte {
            b';' => match memchr::memchr(b'\n', &bytes[at..]) {
                Some(length) => at += length + 1,
                None if is_last => return bytes.len(),
                None => return at,
            },
            byte if is_blank(*byte) => at += 1,
            _ => return at,
        }
    }
    at
}

impl Extent {
    /// Finds the end of the form that begins with the first byte, which must not be white space.
    /// Returns `None` if the end is missing.
    pub fn find(bytes: &[u8], is_last: bool) -> Result<Option<Extent>, SyntaxError> {
        match Extent::find_unlimited(bytes, is_last)? {
            None if bytes.len() > FORM_BYTES_MAX => Err(SyntaxError {
                message: "one operation is longer than 64 MiB; a bracket or quote may be missing",
                offset: 0,
            }),
            extent => Ok(extent),
        }
    }

    fn find_unlimited(bytes: &[u8], is_last: bool) -> Result<Option<Extent>, SyntaxError> {
        let (mut at, mut depth, mut discards, mut is_discarded) = (0, 0usize, 0usize, false);
        while let Some(byte) = bytes.get(at) {
            match byte {
                b'[' | b'(' | b'{' => {
                    depth += 1;
                    if depth > DEPTH_MAX {
                        return Err(SyntaxError::new("brackets are nested more than 64 deep", at));
                    }
                    at += 1;
                    continue;
                }
                b']' | b')' | b'}' => {
                    let unopened = SyntaxError::new("closing bracket without an opening one", at);
                    depth = depth.checked_sub(1).ok_or(unopened)?;
                    at += 1;
                }
                b'"' => match string_length(&bytes[at..]) {
                    Some(length) => at += length,
                    None => return Ok(None),
                },
                b'#' if matches!(bytes.get(at + 1), Some(b'<' | b'#' | b'\'')) => {
                    match word_length(&bytes[at..]) {
                        Some(length) => at += length,
                        None => return Ok(None),
                    }
                }
                b'#' => {
                    match bytes.get(at + 1) {
                        None => return Ok(None),
                        Some(b'_') => {
                            at += 2;
                            if depth == 0 {
                                (discards, is_discarded) = (discards + 1, true);
                            }
                        }
                        Some(_) => at += 1 + token_length(&bytes[at + 1..]),
                    }
                    continue;
                }
                b';' => {
                    let length = blank_length(&bytes[at..], is_last);
                    if length == 0 {
                        return Ok(None);
                    }
                    at += length;
                    continue;
                }
                byte if is_blank(*byte) => {
                    at += 1;
                    continue;
                }
                _ => at += word_length(&bytes[at..]).unwrap_or(bytes.len() - at),
            }
            if depth > 0 {
                continue;
            }
            // A word at the end of the chunk may continue in the next chunk.
            if at == bytes.len() && !is_last && !matches!(bytes[at - 1], b']' | b')' | b'}' | b'"') {
                return Ok(None);
            }
            discards = discards.saturating_sub(1);
            if discards == 0 {
                return Ok(Some(Extent {
                    length: at,
                    is_discarded,
                }));
            }
        }
        Ok(None)
    }
}

/// The length of the word at the beginning: a name, a number, a character literal such as `\[`, or
/// an object that Clojure before 1.7 printed as `#<Object@1f a b>`. Returns `None` if the end of
/// such an object is missing.
pub fn word_length(bytes: &[u8]) -> Option<usize> {
    match bytes {
        [b'#', b'<', ..] => {
            let mut ends = memchr::memchr_iter(b'>', bytes);
            let is_end = |at: &usize| bytes.get(at + 1).is_none_or(|next| is_delimiter(*next));
            ends.find(is_end).map(|at| at + 1)
        }
        [b'\\', _, rest @ ..] => Some(2 + token_length(rest)),
        _ => Some(token_length(bytes)),
    }
}

/// The number of bytes before the next delimiter.
pub fn token_length(bytes: &[u8]) -> usize {
    let delimiter = bytes.iter().position(|byte| is_delimiter(*byte));
    delimiter.unwrap_or(bytes.len())
}

fn is_delimiter(byte: u8) -> bool {
    is_blank(byte) || matches!(byte, b'[' | b']' | b'(' | b')' | b'{' | b'}' | b'"' | b';')
}

pub fn is_blank(byte: u8) -> bool {
    byte.is_ascii_whitespace() || byte == b','
}

#[cfg(test)]
mod tests {
    use super::*;

    fn length(text: &str) -> Option<usize> {
        Extent::find(text.as_bytes(), true)
            .unwrap()
            .map(|extent| extent.length)
    }

    #[test]
    fn a_form_ends_where_its_last_bracket_closes() {
        for whole in [
            "{:a [1 2] :b \"}\\\"\"}",
            "#jepsen.history.Op{:a 1}",
            "#inst \"2026\"",
            "[\\] \\\" \\newline]",
            "[1 ; ]\n2]",
            "nil",
            "##Inf",
            "#{1 #_[2] 3}",
            "\"a b\"",
            "{:error #<Exception java.lang.Exception: a } b> :a 1}",
        ] {
            assert_eq!(
                length(&format!("{whole} {{:next 1}}")),
                Some(whole.len()),
                "{whole}"
            );
            for cut in 1..whole.len() {
                let extent = Extent::find(&whole.as_bytes()[..cut], false);
                assert_eq!(extent, Ok(None), "{}", &whole[..cut]);
            }
        }
    }

    #[test]
    fn discarded_forms_are_one_extent() {
        for (text, discarded) in [("#_ {:a 1} {:b 2}", "#_ {:a 1}"), ("#_ #_ 1 2 3", "#_ #_ 1 2")] {
            let extent = Extent::find(text.as_bytes(), true).unwrap().unwrap();
            assert_eq!((extent.length, extent.is_discarded), (discarded.len(), true));
        }
    }

    #[test]
    fn deep_nesting_is_refused() {
        assert!(Extent::find("[".repeat(64).as_bytes(), true).is_ok());
        let error = Extent::find("[".repeat(65).as_bytes(), true).unwrap_err();
        assert_eq!(error.offset, 64);
        assert!(Extent::find(b"]", true).is_err());
    }
}

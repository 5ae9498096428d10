//! Decodes every line of a JSON Lines file and discards the result.
//!
//! This is the minimum work that any reader has to do. `measure checker` uses it as a baseline for the time to
//! read and check a history. Only invalid JSON is rejected; the real reader is `json_lines`.

use super::scan::Scanner;
use crate::Values;
use crate::error::{Problem, ReadError};
use crate::syntax::chunks::Chunks;
use std::path::Path;

/// Amounts of decoded data.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Decoded {
    /// Size of the file in bytes.
    pub bytes: u64,
    /// Number of lines that the fast path understood.
    pub fast: u64,
    /// Number of other lines, decoded as any JSON: a header, a note, an unusual layout.
    pub general: u64,
}

/// Decodes a JSON Lines file line by line, in constant memory.
///
/// # Errors
/// When the file cannot be read, or a line is not JSON.
pub fn decode_file(path: &Path) -> Result<Decoded, ReadError> {
    let mut chunks = Chunks::open(path)?;
    let mut scanner = Scanner::new();
    let mut decoded = Decoded::default();
    let rest = chunks.feed(|bytes| {
        // A new table for each chunk, so that memory does not grow with the file.
        let mut values = Values::default();
        let mut rest = bytes;
        loop {
            if let Some((event, length)) = scanner.event(rest, &mut values) {
                std::hint::black_box(event);
                decoded.fast += 1;
                decoded.bytes += length as u64;
                rest = &rest[length..];
            } else if let Some(end) = memchr::memchr(b'\n', rest) {
                decode_json(&rest[..=end], &mut decoded)?;
                rest = &rest[end + 1..];
            } else {
                return Ok(bytes.len() - rest.len());
            }
        }
    })?;
    if !rest.is_empty() {
        decode_json(rest, &mut decoded)?;
    }
    Ok(decoded)
}

fn decode_json(line: &[u8], decoded: &mut Decoded) -> Result<(), ReadError> {
    decoded.general += 1;
    decoded.bytes += line.len() as u64;
    match serde_json::from_slice::<serde::de::IgnoredAny>(line) {
        Err(error) if !line.trim_ascii().is_empty() => {
            let problem = Problem::syntax(line, format!("is not JSON ({error})"));
            Err(problem.at((decoded.fast + decoded.general) as usize))
        }
        _ => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::syntax::chunks;

    fn decode(text: &str) -> Result<Decoded, ReadError> {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("history.jsonl");
        std::fs::write(&path, text).unwrap();
        decode_file(&path)
    }

    const EVENT: &str = r#"{"index":0,"time":5,"process":0,"type":"invoke","f":"read","value":null}"#;

    #[test]
    fn lines_of_any_layout_are_decoded() {
        let text = format!("{{\"schema\":\"x\"}}\n{EVENT}\n\n{EVENT}");
        let decoded = decode(&text).unwrap();
        assert_eq!(decoded.fast + decoded.general, 4);
        assert!(decoded.fast >= 1 && decoded.general >= 2, "{decoded:?}");
        assert_eq!(decoded.bytes, text.len() as u64);
    }

    #[test]
    fn a_file_longer_than_a_chunk_is_decoded_to_its_end() {
        let lines = 2 * chunks::CHUNK_BYTES / EVENT.len();
        let decoded = decode(&format!("{EVENT}\n").repeat(lines)).unwrap();
        assert_eq!((decoded.fast, decoded.general), (lines as u64, 0));
    }

    #[test]
    fn invalid_json_is_refused_with_its_line() {
        let error = decode(&format!("{EVENT}\n{{\"process\":\n{EVENT}\n")).unwrap_err();
        assert!(error.to_string().starts_with("line 2: is not JSON"), "{error}");
    }
}

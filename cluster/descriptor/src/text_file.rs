//! Reads small text files that the user names. A file that is too large is rejected, never truncated.

use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

/// Reads a file of at most `bytes_max` bytes.
///
/// # Errors
/// When the file cannot be read, is larger, or is not UTF-8. The message does not name the file.
pub fn read_text(path: &Path, bytes_max: u64) -> io::Result<String> {
    let mut bytes = Vec::new();
    File::open(path)?.take(bytes_max + 1).read_to_end(&mut bytes)?;
    if bytes.len() as u64 > bytes_max {
        let reason = format!("the file is too large; the limit is {bytes_max} bytes");
        return Err(io::Error::other(reason));
    }
    String::from_utf8(bytes).map_err(|_| io::Error::other("the file is not UTF-8"))
}

#[cfg(test)]
mod tests {
    #[test]
    fn oversized_and_non_utf8_files_are_rejected() {
        let directory = tempfile::tempdir().unwrap();
        let file = directory.path().join("file");
        let read = |bytes: &[u8]| {
            std::fs::write(&file, bytes).unwrap();
            super::read_text(&file, 4).map_err(|error| error.to_string())
        };
        assert_eq!(read(b"abcd").as_deref(), Ok("abcd"));
        let too_large = Err("the file is too large; the limit is 4 bytes".to_owned());
        assert_eq!(read(b"abcde"), too_large);
        // The limit is in the middle of a character.
        assert_eq!(read("abcdé".as_bytes()), too_large);
        assert_eq!(read(b"a\xff"), Err("the file is not UTF-8".to_owned()));
    }
}

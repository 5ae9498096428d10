//! Reads the files of a run, which may be damaged or huge.

use serde::de::DeserializeOwned;
use std::fs::File;
use std::io::{self, BufRead, BufReader, Read};
use std::path::Path;

/// Reads a whole file. Fails if it has more than `mib_max` MiB.
pub fn read(path: &Path, mib_max: u64) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    let length = File::open(path)?
        .take((mib_max << 20) + 1)
        .read_to_end(&mut bytes)?;
    if length as u64 > mib_max << 20 {
        return Err(io::Error::other(format!("it is larger than {mib_max} MiB")));
    }
    Ok(bytes)
}

/// Reads the first `bytes_max` bytes of a JSON Lines file. Invalid lines, such as a truncated line, are skipped.
pub fn json_lines<T: DeserializeOwned>(path: &Path, bytes_max: u64) -> impl Iterator<Item = T> + use<T> {
    let files = File::open(path).into_iter();
    let lines = files.flat_map(move |file| BufReader::new(file.take(bytes_max)).split(b'\n'));
    lines
        .map_while(Result::ok)
        .filter_map(|line| serde_json::from_slice(&line).ok())
}

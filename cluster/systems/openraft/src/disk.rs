//! Files that survive power failures. Each line is a checksum and a JSON value.

use std::fs::{self, File};
use std::io::{self, ErrorKind, Write};
use std::path::Path;

use serde::Serialize;
use serde::de::DeserializeOwned;
use tokio::runtime::{Handle, RuntimeFlavor};
use tokio::task::block_in_place;

/// Lets other tasks continue during `work`, if the runtime has other threads.
fn run_blocking<T>(work: impl FnOnce() -> T) -> T {
    match Handle::current().runtime_flavor() {
        RuntimeFlavor::CurrentThread => work(),
        _ => block_in_place(work),
    }
}

/// Appends a line and returns when it is durable.
pub fn append(file: &mut File, value: &impl Serialize) -> io::Result<()> {
    let json = serde_json::to_string(value)?;
    let line = format!("{:08x} {json}\n", crc32fast::hash(json.as_bytes()));
    run_blocking(|| {
        file.write_all(line.as_bytes())?;
        file.sync_data()
    })
}

/// Replaces a file atomically and durably with one line. Returns the file for further lines.
pub fn replace(directory: &Path, name: &str, value: &impl Serialize) -> io::Result<File> {
    run_blocking(|| {
        let temporary = directory.join(format!("{name}.new"));
        let mut file = File::create(&temporary)?;
        append(&mut file, value)?;
        fs::rename(temporary, directory.join(name))?;
        // A power failure can undo the rename until the directory is synced.
        File::open(directory)?.sync_all()?;
        Ok(file)
    })
}

/// Reads the values in a file. Returns an empty list if the file does not exist.
///
/// A crash can tear the last appended line. That line is dropped, because nothing depended on it yet. Any
/// other line was durable, so damage to it is an error.
pub fn read<T: DeserializeOwned>(directory: &Path, name: &str) -> io::Result<Vec<T>> {
    let bytes = match fs::read(directory.join(name)) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(Vec::new()),
        result => result?,
    };
    let lines: Vec<_> = bytes.split_inclusive(|&byte| byte == b'\n').collect();
    let mut values = Vec::new();
    for (number, line) in (1..).zip(&lines) {
        match verify(line) {
            Some(json) => values.push(serde_json::from_str(json)?),
            None if number > 1 && number == lines.len() => {}
            None => {
                return Err(io::Error::other(format!(
                    "line {number} of the file `{name}` is damaged"
                )));
            }
        }
    }
    Ok(values)
}

/// Returns the JSON of a line if it is complete and has the right checksum.
fn verify(line: &[u8]) -> Option<&str> {
    let (checksum, json) = str::from_utf8(line).ok()?.strip_suffix('\n')?.split_once(' ')?;
    (u32::from_str_radix(checksum, 16) == Ok(crc32fast::hash(json.as_bytes()))).then_some(json)
}

//! Reads tar archives without trusting their headers.

use std::cell::Cell;
use std::fs::File;
use std::io::{self, Read, Write};
use std::path::Path;
use std::rc::Rc;

use tar::{Archive, Entry};

use crate::error::Problem;

/// Maximum size of the headers and padding between the contents of two files, including long names.
const HEADERS_MAX: u64 = 1 << 20;

/// Calls `each` for every entry of an archive. Returns the reader, positioned at its end.
pub fn each_entry<R: Read>(
    reader: R,
    mut each: impl FnMut(Entry<LimitedReader<R>>) -> Result<(), Problem>,
) -> Result<R, Problem> {
    let allowance = Rc::new(Cell::new(HEADERS_MAX));
    let mut archive = Archive::new(LimitedReader {
        inner: reader,
        allowance: allowance.clone(),
    });
    let entries = archive.entries().map_err(Problem::damaged)?;
    for entry in entries {
        allowance.set(u64::MAX);
        each(entry.map_err(Problem::damaged)?)?;
        allowance.set(HEADERS_MAX);
    }
    let mut rest = archive.into_inner();
    io::copy(&mut rest, &mut io::sink()).map_err(Problem::damaged)?;
    Ok(rest.inner)
}

/// Copies the content of an entry to a file. Distinguishes damaged content from write errors, such as a full
/// disk.
pub fn copy(content: &mut impl Read, file: &mut File, directory: &Path) -> Result<(), Problem> {
    let mut buffer = vec![0; 64 << 10];
    loop {
        match content.read(&mut buffer) {
            Ok(0) => return Ok(()),
            Ok(read) => file.write_all(&buffer[..read]).map_err(Problem::at(directory))?,
            Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
            Err(error) => return Err(Problem::damaged(error)),
        }
    }
}

/// A reader that fails when it exceeds its allowance, because `tar` buffers headers of any size in memory.
pub struct LimitedReader<R> {
    inner: R,
    allowance: Rc<Cell<u64>>,
}

impl<R: Read> Read for LimitedReader<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let read = self.inner.read(buffer)?;
        match self.allowance.get().checked_sub(read as u64) {
            Some(rest) => self.allowance.set(rest),
            None => return Err(io::Error::other("its archive has oversized headers")),
        }
        Ok(read)
    }
}

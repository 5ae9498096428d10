//! Locks between processes: files that are locked as long as they are open.

use std::fs::{File, OpenOptions, TryLockError};
use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

use crate::error::Problem;

/// Waits until nobody holds the file exclusively.
pub fn shared(path: &Path) -> io::Result<File> {
    lock(path, File::lock_shared)
}

/// Waits until nobody else holds the file. `waiting` is called first if somebody does.
pub fn exclusive(path: &Path, waiting: impl FnOnce()) -> Result<File, Problem> {
    match try_exclusive(path).map_err(Problem::at(path))? {
        Some(file) => Ok(file),
        None => {
            waiting();
            lock(path, File::lock).map_err(Problem::at(path))
        }
    }
}

/// Locks a file that no running test may hold.
pub fn unused(path: &Path) -> Result<File, Problem> {
    let file = try_exclusive(path).map_err(Problem::at(path))?;
    file.ok_or_else(|| Problem::other("a running test uses it; try again afterwards"))
}

/// The file, if nobody else holds it.
pub fn try_exclusive(path: &Path) -> io::Result<Option<File>> {
    let locked = lock(path, |file| match file.try_lock() {
        Err(TryLockError::WouldBlock) => Err(io::ErrorKind::WouldBlock.into()),
        Err(TryLockError::Error(error)) => Err(error),
        Ok(()) => Ok(()),
    });
    match locked {
        Err(error) if error.kind() == io::ErrorKind::WouldBlock => Ok(None),
        locked => locked.map(Some),
    }
}

/// Opens and locks the file, again if another process replaced or deleted it meanwhile.
fn lock(path: &Path, lock: impl Fn(&File) -> io::Result<()>) -> io::Result<File> {
    loop {
        let file = OpenOptions::new()
            .read(true)
            .write(true)
            .create(true)
            .truncate(false)
            .open(path)?;
        lock(&file)?;
        match path.metadata() {
            Ok(current) if current.ino() == file.metadata()?.ino() => return Ok(file),
            Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
            _ => {}
        }
    }
}

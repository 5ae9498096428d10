//! Inter-process locks. A lock is held as long as its file is open.

use std::fs::{File, OpenOptions, TryLockError};
use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

use crate::error::Problem;

/// Acquires a shared lock, waiting while another process holds an exclusive lock.
pub fn shared(path: &Path) -> io::Result<File> {
    lock(path, File::lock_shared)
}

/// Acquires an exclusive lock. If the lock is held, calls `waiting` before blocking.
pub fn exclusive(path: &Path, waiting: impl FnOnce()) -> Result<File, Problem> {
    match try_exclusive(path).map_err(Problem::at(path))? {
        Some(file) => Ok(file),
        None => {
            waiting();
            lock(path, File::lock).map_err(Problem::at(path))
        }
    }
}

/// Acquires an exclusive lock without waiting. Fails if a running test holds the lock.
pub fn unused(path: &Path) -> Result<File, Problem> {
    let file = try_exclusive(path).map_err(Problem::at(path))?;
    file.ok_or_else(|| Problem::other("a running test uses it; try again afterwards"))
}

/// Tries to acquire an exclusive lock. Returns `None` if the lock is held.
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

/// Opens and locks the file. Retries if another process replaced or deleted the file in the meantime.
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

//! Rewrites files whose contents may not be durable.
//!
//! The data that a node reads at startup may come from the page cache, so it includes data that a killed
//! process wrote but did not sync. After a failed sync, it even includes data that will never reach the disk,
//! because the operating system then considers it written ("fsyncgate": Rebello et al., "Can Applications
//! Recover from fsync Failures?", USENIX ATC 2020). Another sync does not help. Before a node relies on such
//! data, it therefore writes the data to a new file, syncs that file and renames it over the old file.

use super::sync_directory;
use crate::Error;
use std::fs::File;
use std::io::{self, Write};
use std::path::{Path, PathBuf};

/// A marker file that exists in the data directory while a checkpoint changes the table.
const MARK: &str = "paxos.table.changing";

/// Durably replaces the contents of a file.
///
/// # Errors
/// If the new contents cannot be written. The file is then unchanged.
pub fn rewrite(path: &Path, bytes: &[u8]) -> Result<(), Error> {
    replace(path, |file| file.write_all(bytes))
}

/// Replaces a file with a durable copy of itself.
fn renew(path: &Path) -> Result<(), Error> {
    let mut old = File::open(path).map_err(Error::at("open", path))?;
    replace(path, |file| io::copy(&mut old, file).map(drop))
}

fn replace(path: &Path, write: impl FnOnce(&mut File) -> io::Result<()>) -> Result<(), Error> {
    let new = new_path(path);
    let mut file = File::create(&new).map_err(Error::at("create", &new))?;
    write(&mut file).map_err(Error::at("write", &new))?;
    file.sync_all().map_err(Error::at("sync", &new))?;
    std::fs::rename(&new, path).map_err(Error::at("replace", path))?;
    sync_directory(path.parent().unwrap_or(Path::new(".")))
}

fn new_path(path: &Path) -> PathBuf {
    let mut name = path.as_os_str().to_owned();
    name.push(".new");
    name.into()
}

/// Durably marks the table as being changed.
///
/// # Errors
/// If the mark cannot be created.
pub fn mark(directory: &Path) -> Result<(), Error> {
    let path = directory.join(MARK);
    File::create(&path).map_err(Error::at("create", &path))?;
    sync_directory(directory)
}

/// Removes the mark after the change is durable.
///
/// # Errors
/// If the mark cannot be deleted.
pub fn unmark(directory: &Path) -> Result<(), Error> {
    let path = directory.join(MARK);
    match std::fs::remove_file(&path) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => Err(Error::at("delete", &path)(error)),
        _ => Ok(()),
    }
}

/// Rewrites the table if the node stopped while it was changing the table.
///
/// # Errors
/// If the table cannot be rewritten.
pub fn renew_if_marked(directory: &Path, table: &Path) -> Result<(), Error> {
    let is_marked = directory.join(MARK).exists();
    if is_marked && table.exists() {
        renew(table)?;
    }
    unmark(directory)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_rewritten_file_has_the_new_contents_and_no_temporary_file_is_left() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("log");
        std::fs::write(&path, "torn end").unwrap();
        rewrite(&path, b"torn").unwrap();
        assert_eq!(std::fs::read(&path).unwrap(), b"torn");
        assert_eq!(std::fs::read_dir(directory.path()).unwrap().count(), 1);
        assert!(rewrite(&directory.path().join("no/such/file"), b"").is_err());
    }

    #[test]
    fn the_table_is_rewritten_only_if_it_is_marked() {
        let inode = |path: &Path| std::os::unix::fs::MetadataExt::ino(&path.metadata().unwrap());
        let directory = tempfile::tempdir().unwrap();
        let table = directory.path().join("table");
        std::fs::write(&table, "pages").unwrap();
        let first = inode(&table);
        renew_if_marked(directory.path(), &table).unwrap();
        assert_eq!(inode(&table), first);
        mark(directory.path()).unwrap();
        renew_if_marked(directory.path(), &table).unwrap();
        assert_ne!(inode(&table), first, "a new file");
        assert_eq!(std::fs::read(&table).unwrap(), b"pages");
        let second = inode(&table);
        renew_if_marked(directory.path(), &table).unwrap();
        assert_eq!(inode(&table), second, "no longer marked");
    }
}

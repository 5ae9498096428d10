//! Scratch directories, for files that are not needed after their command ends, such as the runs of `harness
//! shrink`.
//!
//! They are inside the store, so that a run can be moved out of them with a rename. A command holds a lock on
//! its scratch directory, and deletes the directory when it ends. The leftovers of a killed command are
//! deleted by the next run, the next scratch directory or `harness gc`.

use super::retention::is_start_time;
use super::{RunDir, RunLock, Store, StoreError, entries, id_of, io_error, is_directory, size, start_time};
use std::fs;
use std::path::{Path, PathBuf};
use tempfile::{Builder, TempDir};

/// The commands that use scratch directories. A directory's name begins with the command's name.
const COMMANDS: [&str; 2] = ["shrink", "bench"];
/// Marks a scratch directory, because a directory of the user may be called `bench-output` too.
const MARKER: &str = ".harness-scratch";
/// Number of random letters and digits at the end of a name.
const RANDOM_CHARS: usize = 6;

/// A scratch directory, deleted on drop.
#[derive(Debug)]
pub struct Scratch {
    // Fields are dropped in declaration order, so the lock is held until the directory is gone.
    directory: TempDir,
    _lock: RunLock,
}

impl Scratch {
    /// Path of the directory.
    pub fn path(&self) -> &Path {
        self.directory.path()
    }
}

impl Store {
    /// Creates a scratch directory for a command: `shrink` or `bench`.
    pub fn create_scratch(&self, command: &str) -> Result<Scratch, StoreError> {
        assert!(
            COMMANDS.contains(&command),
            "its directories would never be deleted"
        );
        self.delete_abandoned();
        fs::create_dir_all(self.root()).map_err(io_error("create", self.root()))?;
        let prefix = format!("{command}-");
        let directory = Builder::new()
            .prefix(&prefix)
            .rand_bytes(RANDOM_CHARS)
            .tempdir_in(self.root())
            .map_err(io_error("create a directory in", self.root()))?;
        let lock = RunDir::at(directory.path()).lock()?;
        fs::write(directory.path().join(MARKER), "").map_err(io_error("write to", directory.path()))?;
        Ok(Scratch {
            directory,
            _lock: lock,
        })
    }

    /// The scratch directories of killed commands, with their sizes in bytes.
    pub fn abandoned(&self) -> Vec<(PathBuf, u64)> {
        let unused = entries(self.root()).filter(|path| is_unused_scratch(path));
        unused.map(|path| (path.clone(), size(&path))).collect()
    }

    /// Deletes the scratch directories of killed commands. Errors are ignored, because leftovers only take up
    /// space.
    pub fn delete_abandoned(&self) {
        for path in entries(self.root()) {
            if is_unused_scratch(&path)
                && let Some(_lock) = RunDir::at(&path).try_lock()
            {
                let _ = fs::remove_dir_all(&path);
            }
        }
    }
}

/// Whether `path` is a scratch directory: its name matches, and it contains no runs. `--name` may have given
/// a group of runs such a name.
pub(super) fn is_scratch(path: &Path) -> bool {
    let name = id_of(path);
    let is_random = |end: &str| end.len() == RANDOM_CHARS && end.bytes().all(|it| it.is_ascii_alphanumeric());
    let has_name = name
        .split_once('-')
        .is_some_and(|(command, end)| COMMANDS.contains(&command) && is_random(end));
    has_name && is_directory(path) && !entries(path).any(|entry| is_start_time(start_time(&id_of(&entry))))
}

/// Whether `path` is certainly a scratch directory that no process uses.
fn is_unused_scratch(path: &Path) -> bool {
    is_scratch(path) && path.join(MARKER).is_file() && !RunDir::at(path).is_in_progress()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_scratch_directory_exists_until_it_is_dropped() {
        let place = tempfile::tempdir().unwrap();
        let store = Store::at(&place.path().join("store"));
        let scratch = store.create_scratch("shrink").unwrap();
        let path = scratch.path().to_owned();
        fs::create_dir(path.join("1")).unwrap();
        fs::write(path.join("1/history.jsonl"), "").unwrap();
        assert!(store.list().is_empty(), "its histories are no runs");
        store.delete_abandoned();
        assert!(path.exists() && store.abandoned().is_empty());
        drop(scratch);
        assert!(!path.exists());
    }

    #[test]
    fn only_abandoned_scratch_directories_are_deleted() {
        let place = tempfile::tempdir().unwrap();
        let store = Store::at(place.path());
        let create = |name: &str, contents: &str| {
            let path = place.path().join(name);
            fs::create_dir_all(path.join(contents)).unwrap();
            path
        };
        let others = [
            create("shrink-abc123", "20261123T064512Z-11"),
            create("shrink-abc124", "20261123T064512Z-11-shrunk"),
            create("shrink-abc", "1"),
            create("shrink-a_c123", "1"),
            create("paxos-abc123", "1"),
            create("bench-new123", ""),
            create("bench-output", "1"),
        ];
        let target = create("elsewhere", "1");
        std::os::unix::fs::symlink(&target, place.path().join("shrink-link12")).unwrap();
        let old = create("bench-old123", "");
        let left = create("shrink-XyZ789", "1");
        fs::write(left.join("1/history.jsonl"), "12345").unwrap();

        for marked in [&old, &left, &target] {
            fs::write(marked.join(MARKER), "").unwrap();
        }
        let mut abandoned = store.abandoned();
        abandoned.sort();
        assert_eq!(abandoned, [(old.clone(), 0), (left.clone(), 5)]);
        drop(store.create_scratch("bench").unwrap());
        assert!(!left.exists() && !old.exists());
        assert!(others.iter().chain([&target]).all(|path| path.exists()));
    }
}

//! The state of files before their first change since the last reset, and the way back to that state.

use super::calls::Effect;
use super::writers::OtherWriters;
use crate::error::{Context, Error};
use nix::libc;
use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsString;
use std::fs::{self, File, Metadata};
use std::io::{self, ErrorKind, Write};
use std::ops::Range;
use std::os::unix::fs::{MetadataExt, OpenOptionsExt, lchown, symlink};
use std::path::{Path, PathBuf};

/// The limit of all copies together.
const MEBIBYTES_MAX: u64 = 256;

#[derive(Debug, Default)]
pub struct SavedFiles {
    /// `None` if the path did not exist.
    originals: BTreeMap<PathBuf, Option<Original>>,
    bytes: u64,
    /// Older files to which nodes only append, each with the bytes from earlier rounds. A reset leaves them alone.
    logs: BTreeMap<PathBuf, Range<u64>>,
    /// The last components of all paths that have been opened for reading.
    read_names: BTreeSet<OsString>,
    others: OtherWriters,
}

#[derive(Debug)]
struct Original {
    metadata: Metadata,
    content: Content,
    /// Whether a node has removed, renamed or replaced the file.
    is_unlinked: bool,
}

#[derive(Debug)]
enum Content {
    File(Vec<u8>),
    Link(PathBuf),
    Directory,
}

impl SavedFiles {
    /// Returns whether the path may mean a log.
    pub fn note_read(&mut self, path: &Path) -> bool {
        self.read_names.extend(path.file_name().map(ToOwned::to_owned));
        self.logs.keys().any(|log| log.file_name() == path.file_name())
    }

    /// Whether a file with this last component has been opened for reading.
    pub fn may_be_read(&self, path: &Path) -> bool {
        path.file_name()
            .is_some_and(|name| self.read_names.contains(name))
    }

    /// Call this before the effect.
    pub fn save(&mut self, path: &Path, effect: Effect) -> Result<(), Error> {
        let saved = self.try_save(path, effect);
        saved.context(format_args!(
            "a reset cannot restore {}, which is outside {{data}}",
            path.display()
        ))
    }

    /// Saves both paths of a rename. Each file below either path may end up below the other path.
    pub fn save_rename(&mut self, paths: &[PathBuf]) -> Result<(), Error> {
        let mut pending = vec![paths.to_vec()];
        while let Some(paths) = pending.pop() {
            let mut names = BTreeSet::new();
            for path in &paths {
                self.save(path, Effect::Replace)?;
                if !path.is_symlink() {
                    names.extend(
                        fs::read_dir(path)
                            .into_iter()
                            .flatten()
                            .flatten()
                            .map(|it| it.file_name()),
                    );
                }
            }
            pending.extend(
                names
                    .iter()
                    .map(|name| paths.iter().map(|path| path.join(name)).collect()),
            );
        }
        Ok(())
    }

    fn try_save(&mut self, path: &Path, effect: Effect) -> io::Result<()> {
        let unlinks = matches!(effect, Effect::Remove | Effect::Replace);
        let is_saved = match self.originals.get_mut(path) {
            Some(None) => return Ok(()),
            Some(Some(original)) => {
                original.is_unlinked |= unlinks;
                true
            }
            None => false,
        };
        let metadata = match fs::symlink_metadata(path) {
            Ok(_) if effect == Effect::Create || effect == Effect::Read && !self.logs.contains_key(path) => {
                return Ok(());
            }
            Ok(metadata) => metadata,
            Err(error) => {
                if error.kind() == ErrorKind::NotFound && effect.may_create() && !is_saved {
                    self.originals.insert(path.to_owned(), None);
                }
                return Ok(());
            }
        };
        if metadata.is_file() && !unlinks {
            self.others.watch(path, matches!(effect, Effect::Open(_)));
        }
        let content = if is_saved || self.others.write(path) && !unlinks {
            None
        } else if metadata.is_file() {
            self.copy(path, effect, metadata.len())?.map(Content::File)
        } else if metadata.is_symlink() {
            Some(Content::Link(fs::read_link(path)?))
        } else {
            (metadata.is_dir() && unlinks).then_some(Content::Directory)
        };
        if let Some(content) = content {
            let original = Original {
                metadata,
                content,
                is_unlinked: unlinks,
            };
            self.originals.insert(path.to_owned(), Some(original));
        }
        Ok(())
    }

    /// The content to restore. `None` for a log.
    fn copy(&mut self, path: &Path, effect: Effect, length: u64) -> io::Result<Option<Vec<u8>>> {
        let is_output = effect.opens_with(libc::O_WRONLY)
            && !self.read_names.contains(path.file_name().unwrap_or_default());
        if is_output && effect.opens_with(libc::O_APPEND) && !effect.opens_with(libc::O_TRUNC) {
            self.logs.entry(path.to_owned()).or_insert(length..length);
            return Ok(None);
        }
        if self.bytes + length > MEBIBYTES_MAX << 20 {
            if is_output && effect.opens_with(libc::O_TRUNC) {
                return Ok(None);
            }
            return Err(io::Error::other(format!(
                "such files have more than {MEBIBYTES_MAX} MiB"
            )));
        }
        let mut content = match fs::read(path) {
            // The node is refused too.
            Err(error) if error.kind() == ErrorKind::PermissionDenied && effect.follows_link() => {
                return Ok(None);
            }
            content => content?,
        };
        self.bytes += length;
        let earlier = self
            .logs
            .remove(path)
            .map(|it| it.start as usize..it.end as usize);
        let is_read = effect == Effect::Read || effect.opens_with(libc::O_RDWR);
        // The supposed log is state, such as a write-ahead log. The node must not see the earlier rounds in it.
        if let Some(earlier) = earlier.filter(|it| is_read && content.get(it.clone()).is_some()) {
            let this_round = content.split_off(earlier.end);
            content.truncate(earlier.start);
            if !earlier.is_empty() {
                self.others.watch(path, true);
                let mut file = File::options().append(true).open(path)?;
                file.set_len(earlier.start as u64)?;
                file.write_all(&this_round)?;
            }
        }
        Ok(Some(content))
    }

    /// Restores as many files as possible, and returns the first error.
    pub fn restore(&mut self) -> Result<(), Error> {
        self.others.end_round();
        self.bytes = 0;
        for (path, earlier) in &mut self.logs {
            earlier.end = fs::metadata(path).map_or(0, |it| it.len());
        }
        let mut originals = std::mem::take(&mut self.originals);
        originals.retain(|path, original| {
            original
                .as_ref()
                .is_none_or(|it| it.is_unlinked || it.is_at(path) && !self.others.write(path))
        });
        let removals = originals
            .iter()
            .rev()
            .map(|(path, original)| (path, remove_new(path, original.as_ref())));
        let restorations = originals
            .iter()
            .filter_map(|(path, it)| Some((path, it.as_ref()?.restore(path))));
        let results = Vec::from_iter(removals.chain(restorations));
        results.into_iter().try_for_each(|(path, result)| {
            result.context(format_args!(
                "cannot restore {}, which is outside {{data}}",
                path.display()
            ))
        })
    }
}

/// Removes the file at a path, unless it is the original.
fn remove_new(path: &Path, original: Option<&Original>) -> io::Result<()> {
    // Below a directory that has become a link, the path means another file.
    let is_same_place = !path.ancestors().skip(1).any(Path::is_symlink);
    match fs::symlink_metadata(path) {
        Ok(_) if !is_same_place || original.is_some_and(|it| it.is_at(path)) => Ok(()),
        Ok(metadata) if metadata.is_dir() => match fs::remove_dir(path) {
            // The remaining files are from other processes.
            Err(error) if error.kind() == ErrorKind::DirectoryNotEmpty => Ok(()),
            removed => removed,
        },
        Ok(_) => fs::remove_file(path),
        Err(_) => Ok(()),
    }
}

impl Original {
    fn is_at(&self, path: &Path) -> bool {
        fs::symlink_metadata(path).is_ok_and(|now| match &self.content {
            Content::File(_) => now.is_file() && now.ino() == self.metadata.ino(),
            Content::Link(target) => fs::read_link(path).is_ok_and(|now| now == *target),
            Content::Directory => now.is_dir(),
        })
    }

    fn restore(&self, path: &Path) -> io::Result<()> {
        let (before, exists) = (&self.metadata, self.is_at(path));
        match &self.content {
            Content::File(content) => {
                if !(exists
                    && fs::metadata(path)?.len() == content.len() as u64
                    && fs::read(path)? == *content)
                {
                    let mut file = File::options()
                        .write(true)
                        .create_new(!exists)
                        .mode(before.mode())
                        .open(path)?;
                    file.write_all(content)?;
                    file.set_len(content.len() as u64)?;
                }
                // Only the owner may set the time.
                let _ = File::open(path)?.set_modified(before.modified()?);
            }
            _ if exists => {}
            Content::Link(target) => return symlink(target, path),
            Content::Directory => fs::create_dir(path)?,
        }
        // Only root may give a file away.
        let _ = lchown(path, Some(before.uid()), Some(before.gid()));
        if fs::metadata(path)?.permissions() != before.permissions() {
            fs::set_permissions(path, before.permissions())?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const APPEND: Effect = Effect::Open(libc::O_WRONLY | libc::O_APPEND | libc::O_CREAT);

    /// Uses another process, because the children of parallel tests would briefly inherit an open file.
    fn append(path: &Path, text: &str) {
        let mut shell = std::process::Command::new("sh");
        shell.args(["-c", r#"printf $0 >>"$1""#, text]).arg(path);
        assert!(shell.status().unwrap().success());
    }

    fn old_file() -> (tempfile::TempDir, PathBuf, SavedFiles) {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().canonicalize().unwrap().join("file");
        append(&path, "old");
        (dir, path, SavedFiles::default())
    }

    #[test]
    fn a_log_keeps_earlier_rounds_until_a_node_reads_it() {
        let (_dir, path, mut files) = old_file();
        for round in ["1", "2"] {
            files.restore().unwrap();
            files.save(&path, APPEND).unwrap();
            append(&path, round);
        }
        assert_eq!(fs::read(&path).unwrap(), b"old12");
        assert!(files.note_read(&path));
        files.save(&path, Effect::Read).unwrap();
        assert_eq!(fs::read(&path).unwrap(), b"old2");
        files.restore().unwrap();
        assert_eq!(fs::read(&path).unwrap(), b"old");
    }

    #[test]
    fn a_file_that_another_process_writes_is_left_alone() {
        for stays_open in [false, true] {
            let (_dir, path, mut files) = old_file();
            let other = stays_open.then(|| File::options().append(true).open(&path).unwrap());
            files.save(&path, Effect::Open(libc::O_RDWR)).unwrap();
            append(&path, ",node");
            match other.as_ref() {
                Some(mut other) => other.write_all(b",other").unwrap(),
                None => append(&path, ",other"),
            }
            files.restore().unwrap();
            assert_eq!(fs::read(&path).unwrap(), b"old,node,other");
        }
    }

    #[test]
    fn only_the_files_of_nodes_are_removed() {
        let (_dir, old, mut files) = old_file();
        let [shared, replaced] = ["shared", "replaced"].map(|name| old.with_file_name(name));
        for path in [&shared, &replaced, &replaced.join("file")] {
            files.save(path, Effect::Create).unwrap();
        }
        fs::create_dir(&shared).unwrap();
        append(&shared.join("foreign"), "other");
        symlink(".", &replaced).unwrap();
        files.restore().unwrap();
        assert!(old.exists() && shared.join("foreign").exists() && !replaced.exists());
    }
}

//! Unpacks the layers of an image into one folder.
//!
//! The layers are not trusted: [`tree`] keeps every path inside the folder, and [`Limits`] bound
//! what a small download can expand to.

mod compression;
mod entries;
pub mod in_root;
mod tree;

use std::ffi::OsStr;
use std::fs::{File, Permissions};
use std::io::{self, Read};
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::PermissionsExt;
use std::path::{Component, Path, PathBuf};
use std::time::{Duration, SystemTime};

use nix::errno::Errno;
use tar::{Entry, EntryType};

pub use compression::decompress;
pub use entries::{copy, each_entry};
use tree::Tree;

use crate::config::Volume;
use crate::digest::{Digest, Hashing};
use crate::error::Problem;
use crate::progress::Progress;

/// How much an image may unpack to.
#[derive(Debug, Clone, Copy)]
pub struct Limits {
    /// Sum of the sizes of all files.
    pub bytes: u64,
    /// Number of files and folders.
    pub files: u64,
}

impl Limits {
    /// Counts one more file, if these limits allow it.
    pub(crate) fn add_file(&mut self, bytes: u64, limits: Limits) -> Result<(), Problem> {
        self.files += 1;
        self.bytes = self.bytes.saturating_add(bytes);
        let too_large = |what, limit| Err(Problem::too_large(limit, what));
        match limits {
            Limits { files, .. } if self.files > files => too_large("files", files),
            Limits { bytes, .. } if self.bytes > bytes => too_large("bytes", bytes),
            _ => Ok(()),
        }
    }
}

impl Default for Limits {
    /// 100 GB in five million files, several times what the largest common images have.
    fn default() -> Limits {
        Limits {
            bytes: 100_000_000_000,
            files: 5_000_000,
        }
    }
}

/// Unpacks one layer after the other.
pub struct Unpacker<'a> {
    folder: &'a Path,
    tree: Tree,
    limits: Limits,
    progress: &'a dyn Progress,
    /// What was unpacked so far.
    pub unpacked: Limits,
}

impl<'a> Unpacker<'a> {
    /// `folder` exists and is empty.
    pub fn new(
        folder: &'a Path,
        limits: Limits,
        progress: &'a dyn Progress,
    ) -> Result<Unpacker<'a>, Problem> {
        Ok(Unpacker {
            folder,
            tree: Tree::new(folder).map_err(Problem::at(folder))?,
            limits,
            progress,
            unpacked: Limits { bytes: 0, files: 0 },
        })
    }

    /// Unpacks a layer, compressed or not, over the earlier ones. `expected` is the digest of its
    /// uncompressed content.
    pub fn layer(&mut self, layer: File, expected: &Digest) -> Result<(), Problem> {
        self.tree.begin_layer();
        let compressed = Counted {
            inner: layer,
            progress: self.progress,
        };
        let content = Hashing::new(decompress(compressed).map_err(Problem::damaged)?);
        let content = each_entry(content, |entry| self.entry(entry))?;
        expected.check(&content.digest(), "a layer")
    }

    fn entry(&mut self, mut entry: Entry<impl Read>) -> Result<(), Problem> {
        let path = clean(&entry.path().map_err(Problem::damaged)?)?;
        let kind = entry.header().entry_type();
        let is_file = matches!(
            kind,
            EntryType::Regular | EntryType::Continuous | EntryType::GNUSparse
        );
        let bytes = if is_file { entry.size() } else { 0 };
        self.unpacked.add_file(bytes, self.limits)?;
        let name = path.file_name().unwrap_or_default().as_bytes();
        if let Some(hidden) = name.strip_prefix(b".wh.") {
            return self
                .whiteout(&path, hidden)
                .map_err(|error| self.failed(&path, error));
        }
        let mode = entry.header().mode().map_err(Problem::damaged)?;
        let target = entry
            .link_name()
            .map_err(Problem::damaged)?
            .map(|target| target.into_owned());
        let done = match (kind, target) {
            (EntryType::Directory, _) => {
                let id = |id: io::Result<u64>| id.ok().and_then(|id| u32::try_from(id).ok()).unwrap_or(0);
                let owner = (id(entry.header().uid()), id(entry.header().gid()));
                self.tree.folder(&path, mode, owner)
            }
            (EntryType::Symlink, Some(target)) => self.tree.symlink(&path, &target),
            (EntryType::Link, Some(target)) => self.tree.hard_link(&path, &clean(&target)?),
            _ if is_file => {
                let file = self.tree.file(&path).map_err(|error| self.failed(&path, error))?;
                return self.content(&mut entry, file, mode);
            }
            (EntryType::XGlobalHeader, _) => Ok(()),
            // Devices, pipes and sockets: whoever runs the image brings its own /dev.
            _ => self.tree.remove(&path),
        };
        done.map_err(|error| self.failed(&path, error))
    }

    fn whiteout(&mut self, path: &Path, hidden: &[u8]) -> io::Result<()> {
        let folder = path.parent().unwrap_or(Path::new(""));
        match hidden {
            b".wh..opq" => self.tree.hide_content(folder),
            // Notes of the file system that wrote the layer.
            name if name.starts_with(b".wh.") => Ok(()),
            b"" | b"." | b".." => Ok(()),
            name => self.tree.hide(&folder.join(OsStr::from_bytes(name))),
        }
    }

    fn content(&mut self, entry: &mut Entry<impl Read>, mut file: File, mode: u32) -> Result<(), Problem> {
        copy(entry, &mut file, self.folder)?;
        // Python compares the time of a module with that in its compiled form.
        let modified = entry.header().mtime().unwrap_or(0);
        let modified = SystemTime::UNIX_EPOCH.checked_add(Duration::from_secs(modified));
        // No set-uid bits, and the owner can always read.
        let done = file.set_permissions(Permissions::from_mode(mode & 0o777 | 0o400));
        let done = done.and_then(|()| file.set_modified(modified.unwrap_or(SystemTime::UNIX_EPOCH)));
        done.map_err(Problem::at(self.folder))
    }

    /// Fills in the owners of the volumes, and creates those that no layer has.
    pub fn volumes(&mut self, volumes: &mut [Volume]) -> Result<(), Problem> {
        for volume in volumes {
            let path = clean(Path::new(&volume.path))?;
            let owner = self
                .tree
                .owner(&path)
                .map_err(|error| self.failed(&path, error))?;
            (volume.user, volume.group) = owner;
            volume.path = Path::new("/").join(path).to_string_lossy().into_owned();
        }
        Ok(())
    }

    /// Tells a failure of this machine from a layer that contradicts itself.
    fn failed(&self, path: &Path, error: io::Error) -> Problem {
        let is_of_layer = match error.raw_os_error().map(Errno::from_raw) {
            None => true,
            Some(errno) => [
                Errno::ENOENT,
                Errno::ENOTDIR,
                Errno::EISDIR,
                Errno::EEXIST,
                Errno::ELOOP,
                Errno::ENAMETOOLONG,
                Errno::EINVAL,
            ]
            .contains(&errno),
        };
        match is_of_layer {
            true => Problem::damaged(format!("its file `{}`: {error}", path.display())),
            false => Problem::at(self.folder)(error),
        }
    }
}

/// The path relative to the image's root. One that leaves the root is an error.
pub fn clean(path: &Path) -> Result<PathBuf, Problem> {
    let mut result = PathBuf::new();
    for component in path.components() {
        match component {
            Component::Normal(name) => result.push(name),
            Component::ParentDir if !result.pop() => {
                return Err(Problem::damaged(format!(
                    "its path `{}` leaves the image",
                    path.display()
                )));
            }
            _ => {}
        }
    }
    Ok(result)
}

/// Reports the bytes that are read through it.
struct Counted<'a, R> {
    inner: R,
    progress: &'a dyn Progress,
}

impl<R: Read> Read for Counted<'_, R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let read = self.inner.read(buffer)?;
        self.progress.advance(read as u64);
        Ok(read)
    }
}

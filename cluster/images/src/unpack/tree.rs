//! The directory tree that layers are unpacked into.
//!
//! Every operation opens the parent directory with [`in_root`](super::in_root), and then uses a plain name
//! relative to that file descriptor. Neither `..` nor links can therefore escape the image.

use std::collections::{HashMap, HashSet, VecDeque};
use std::ffi::{OsStr, OsString};
use std::fs::File;
use std::io;
use std::os::fd::{AsFd, OwnedFd};
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};

use nix::dir::Dir;
use nix::errno::Errno;
use nix::fcntl::{AtFlags, OFlag, open, openat, readlinkat};
use nix::sys::stat::{Mode, SFlag, fchmod, fstat, fstatat, mkdirat};
use nix::unistd::{UnlinkatFlags, linkat, symlinkat, unlinkat};

use super::in_root::{DIRECTORY, open_at};

/// Maximum directory depth. Recursive deletion keeps one file descriptor open per level.
const DEPTH_MAX: usize = 200;

/// Maximum number of symbolic links in a path, the same as the kernel's limit.
const LINKS_MAX: usize = 40;

pub struct Tree {
    root: OwnedFd,
    /// All directories, by inode.
    directories: HashMap<u64, Directory>,
    /// The inodes of the current layer's directories. A layer's whiteouts do not apply to its own entries.
    layer_directories: HashSet<u64>,
    /// The current layer's other files, by parent inode and name, because an inode can have several names.
    layer_files: HashSet<(u64, OsString)>,
}

struct Directory {
    depth: usize,
    /// The user ID and group ID in the image.
    owner: (u32, u32),
}

#[derive(Clone, Copy, PartialEq)]
enum Delete {
    All,
    /// Only entries from earlier layers.
    Earlier,
}

impl Tree {
    pub fn new(directory: &Path) -> io::Result<Tree> {
        let root = open(directory, DIRECTORY, Mode::empty())?;
        fchmod(&root, Mode::from_bits_truncate(0o755))?;
        let top = Directory {
            depth: 0,
            owner: (0, 0),
        };
        Ok(Tree {
            directories: HashMap::from([(inode(&root)?, top)]),
            root,
            layer_directories: HashSet::new(),
            layer_files: HashSet::new(),
        })
    }

    pub fn begin_layer(&mut self) {
        self.layer_directories.clear();
        self.layer_files.clear();
    }

    /// Creates a directory, or updates an existing directory. Any other kind of file at the path is replaced.
    pub fn directory(&mut self, path: &Path, mode: u32, owner: (u32, u32)) -> io::Result<()> {
        let directory = if path.as_os_str().is_empty() {
            self.root.try_clone()?
        } else {
            let (parent, name) = self.parent(path)?;
            match openat(&parent, name, DIRECTORY | OFlag::O_NOFOLLOW, Mode::empty()) {
                Ok(directory) => directory,
                Err(_) => {
                    self.delete(&parent, name, Delete::All)?;
                    self.create_directory(&parent, name)?
                }
            }
        };
        // The owner must be able to delete the content. Of the special bits, keep only the sticky bit.
        fchmod(&directory, Mode::from_bits_truncate(mode & 0o1777 | 0o700))?;
        let inode = inode(&directory)?;
        self.layer_directories.insert(inode);
        if let Some(directory) = self.directories.get_mut(&inode) {
            directory.owner = owner;
        }
        Ok(())
    }

    /// Creates an empty file, initially accessible only to its owner.
    pub fn file(&mut self, path: &Path) -> io::Result<File> {
        let (parent, name) = self.replace(path)?;
        let flags = OFlag::O_WRONLY | OFlag::O_CREAT | OFlag::O_EXCL | OFlag::O_CLOEXEC;
        Ok(openat(&parent, name, flags, Mode::from_bits_truncate(0o600))?.into())
    }

    /// Creates a symbolic link. The target is not validated.
    pub fn symlink(&mut self, path: &Path, target: &Path) -> io::Result<()> {
        let (parent, name) = self.replace(path)?;
        Ok(symlinkat(target, &parent, name)?)
    }

    /// Creates a hard link to `target`.
    pub fn hard_link(&mut self, path: &Path, target: &Path) -> io::Result<()> {
        let target_name = target.file_name().ok_or(Errno::EISDIR)?;
        let target_parent = open_at(&self.root, target.parent().unwrap_or(target), DIRECTORY)?;
        let existing = fstatat(&target_parent, target_name, AtFlags::AT_SYMLINK_NOFOLLOW)?;
        if is_directory(existing.st_mode) {
            return Err(Errno::EISDIR.into());
        }
        let (parent, name) = self.parent(path)?;
        if (inode(&parent)?, name) == (inode(&target_parent)?, target_name) {
            return Ok(());
        }
        let (parent, name) = self.replace(path)?;
        Ok(linkat(
            &target_parent,
            target_name,
            &parent,
            name,
            AtFlags::empty(),
        )?)
    }

    /// Deletes the entry at a path, if any.
    pub fn remove(&mut self, path: &Path) -> io::Result<()> {
        self.replace(path).map(drop)
    }

    /// Applies a whiteout: deletes the entries of earlier layers at a path.
    pub fn hide(&mut self, path: &Path) -> io::Result<()> {
        let name = path.file_name().ok_or(Errno::EINVAL)?;
        match open_at(&self.root, path.parent().unwrap_or(path), DIRECTORY) {
            Ok(parent) => self.delete(&parent, name, Delete::Earlier),
            Err(Errno::ENOENT | Errno::ENOTDIR) => Ok(()),
            Err(error) => Err(error.into()),
        }
    }

    /// Applies an opaque whiteout: deletes the entries of earlier layers in a directory.
    pub fn hide_content(&mut self, directory: &Path) -> io::Result<()> {
        match open_at(&self.root, directory, DIRECTORY) {
            Ok(directory) => self.delete_content(&directory, Delete::Earlier),
            Err(Errno::ENOENT | Errno::ENOTDIR) => Ok(()),
            Err(error) => Err(error.into()),
        }
    }

    /// The recorded owner of a directory. Creates the directory if it is missing.
    pub fn owner(&mut self, path: &Path) -> io::Result<(u32, u32)> {
        let directory = self.existing(path)?;
        Ok(self
            .directories
            .get(&inode(&directory)?)
            .map_or((0, 0), |directory| directory.owner))
    }

    /// Removes any existing entry at `path`, and returns the parent directory and the name for the new file.
    fn replace<'p>(&mut self, path: &'p Path) -> io::Result<(OwnedFd, &'p OsStr)> {
        let (parent, name) = self.parent(path)?;
        self.delete(&parent, name, Delete::All)?;
        self.layer_files.insert((inode(&parent)?, name.to_owned()));
        Ok((parent, name))
    }

    fn parent<'p>(&mut self, path: &'p Path) -> io::Result<(OwnedFd, &'p OsStr)> {
        let name = path.file_name().ok_or(Errno::EISDIR)?;
        Ok((self.existing(path.parent().unwrap_or(Path::new("")))?, name))
    }

    /// Opens a directory. Creates any missing directories on the path, including the targets of dangling
    /// links.
    fn existing(&mut self, path: &Path) -> io::Result<OwnedFd> {
        match open_at(&self.root, path, DIRECTORY) {
            Err(Errno::ENOENT) => {}
            result => return Ok(result?),
        }
        let mut links = 0;
        let mut done = PathBuf::new();
        let mut rest: VecDeque<OsString> = path.iter().map(OsStr::to_owned).collect();
        let mut directory = self.root.try_clone()?;
        while let Some(name) = rest.pop_front() {
            let next = done.join(&name);
            directory = match open_at(&self.root, &next, DIRECTORY) {
                Err(Errno::ENOENT) => match readlinkat(&directory, name.as_os_str()) {
                    Ok(target) if links < LINKS_MAX => {
                        links += 1;
                        let target = super::clean(&done.join(target)).map_err(io::Error::other)?;
                        target
                            .iter()
                            .rev()
                            .for_each(|name| rest.push_front(name.to_owned()));
                        done.clear();
                        self.root.try_clone()?
                    }
                    Ok(_) => return Err(Errno::ELOOP.into()),
                    Err(_) => {
                        done = next;
                        self.create_directory(&directory, &name)?
                    }
                },
                opened => {
                    done = next;
                    opened?
                }
            };
        }
        Ok(directory)
    }

    fn create_directory(&mut self, parent: &OwnedFd, name: &OsStr) -> io::Result<OwnedFd> {
        let depth = self
            .directories
            .get(&inode(parent)?)
            .map_or(0, |parent| parent.depth)
            + 1;
        if depth > DEPTH_MAX {
            return Err(io::Error::other("more than 200 levels of nested directories"));
        }
        mkdirat(parent, name, Mode::from_bits_truncate(0o700))?;
        let directory = openat(parent, name, DIRECTORY | OFlag::O_NOFOLLOW, Mode::empty())?;
        fchmod(&directory, Mode::from_bits_truncate(0o755))?;
        self.directories
            .insert(inode(&directory)?, Directory { depth, owner: (0, 0) });
        Ok(directory)
    }

    /// Deletes a file, or a directory with its content. Recurses at most [`DEPTH_MAX`] levels.
    fn delete(&mut self, parent: &OwnedFd, name: &OsStr, which: Delete) -> io::Result<()> {
        let found = match fstatat(parent, name, AtFlags::AT_SYMLINK_NOFOLLOW) {
            Err(Errno::ENOENT) => return Ok(()),
            found => found?,
        };
        let earlier = which == Delete::Earlier;
        if !is_directory(found.st_mode) {
            if earlier && self.layer_files.contains(&(inode(parent)?, name.to_owned())) {
                return Ok(());
            }
            return Ok(unlinkat(parent, name, UnlinkatFlags::NoRemoveDir)?);
        }
        let directory = openat(parent, name, DIRECTORY | OFlag::O_NOFOLLOW, Mode::empty())?;
        self.delete_content(&directory, which)?;
        if earlier && self.layer_directories.contains(&found.st_ino) {
            return Ok(());
        }
        match unlinkat(parent, name, UnlinkatFlags::RemoveDir) {
            // The directory is from an earlier layer, but the current layer added entries to it.
            Err(Errno::ENOTEMPTY) if earlier => Ok(()),
            result => Ok(result?),
        }
    }

    fn delete_content(&mut self, directory: &OwnedFd, which: Delete) -> io::Result<()> {
        let mut names = Vec::new();
        for entry in Dir::openat(directory, ".", DIRECTORY, Mode::empty())?.iter() {
            let entry = entry?;
            if !matches!(entry.file_name().to_bytes(), b"." | b"..") {
                names.push(OsStr::from_bytes(entry.file_name().to_bytes()).to_owned());
            }
        }
        names
            .iter()
            .try_for_each(|name| self.delete(directory, name, which))
    }
}

fn inode(directory: impl AsFd) -> nix::Result<u64> {
    Ok(fstat(directory)?.st_ino)
}

fn is_directory(mode: u32) -> bool {
    SFlag::from_bits_truncate(mode) & SFlag::S_IFMT == SFlag::S_IFDIR
}

//! The files and directories of a disk, indexed by number, with all their unsynced state.
//!
//! All changes apply immediately to the *backing* directory. They go through file descriptors (openat and
//! similar calls), never through paths or symbolic links, so that nothing outside the directory is reachable.
//! Removed and replaced files move to a second directory on the same file system, the *trash*, until their
//! removal is synced.
//!
//! ```text
//!   numbers and names -> the backing directory     the current state that the node sees
//!   content           -> old bytes                 each version of a file since its last sync
//!   journal           -> trash                     each directory as of its last sync
//! ```
//!
//! There is one file descriptor per directory that was ever accessed, and one per open file.
//!
//! Read next: `nodes` for the known files, `names` for directory changes, `contents` for changes of files,
//! `loss` for power failures, `writeback` for changes that become durable by age.

mod contents;
mod loss;
mod names;
mod nodes;
mod writeback;

pub use names::{Kind, Owner};
use nodes::{Body, Node, OpenFile, State};

use super::journal::{Id, Journal};
use super::undo::{UndoLimits, UndoStore};
use super::{DirectorySync, DiskSpec, lock};
use nix::dir::Dir;
use nix::errno::Errno;
use nix::fcntl::{AtFlags, OFlag, openat, readlinkat};
use nix::sys::stat::{
    FchmodatFlags, FileStat, Mode, SFlag, UtimensatFlags, fchmodat, fstat, fstatat, utimensat,
};
use nix::sys::statvfs::{Statvfs, fstatvfs};
use nix::sys::time::TimeSpec;
use nix::unistd::{Gid, Uid, Whence, fchownat, fdatasync, fsync, lseek};
use std::collections::{HashMap, HashSet};
use std::ffi::{OsStr, OsString};
use std::fs::File;
use std::os::fd::OwnedFd;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::FileExt;
use std::sync::{Arc, Mutex, PoisonError, RwLock, RwLockReadGuard, RwLockWriteGuard};
use std::time::Instant;

/// Number of the root directory, required by FUSE.
pub const ROOT: Id = 1;

/// Number of the trash directory. No real inode has this number.
const TRASH: Id = u64::MAX;

/// Substitute number for a file whose backing inode number equals [`ROOT`].
const ROOT_INODE_ALIAS: Id = u64::MAX - 1;

/// A file or directory that was reported to the kernel.
#[derive(Debug, Clone, Copy)]
pub struct Entry {
    pub id: Id,
    /// The attributes, with `st_ino` set to `id`.
    pub stat: FileStat,
}

#[derive(Debug, Clone)]
pub struct DirEntry {
    pub id: Id,
    /// The file type bits of a mode.
    pub mode: u32,
    pub name: OsString,
}

/// Changes to a file's attributes. `None` leaves an attribute unchanged.
#[derive(Debug, Clone, Copy, Default)]
pub struct Attributes {
    pub mode: Option<u32>,
    pub uid: Option<u32>,
    pub gid: Option<u32>,
    pub size: Option<u64>,
    pub atime: Option<TimeSpec>,
    pub mtime: Option<TimeSpec>,
}

/// A directory whose unsynced changes can be undone.
#[derive(Debug)]
pub struct Volume {
    state: RwLock<State>,
    store: UndoStore,
    spec: DiskSpec,
    last_writeback: Mutex<Instant>,
}

impl Volume {
    /// Creates a volume over these two directories, which must be on the same file system and
    /// mount.
    pub fn new(
        root: Arc<OwnedFd>,
        trash: Arc<OwnedFd>,
        limits: UndoLimits,
        spec: DiskSpec,
    ) -> Result<Volume, Errno> {
        let inode = fstat(&root)?.st_ino;
        let node = Node {
            inode,
            lookups: 1,
            body: Body::Directory(Arc::clone(&root)),
            names: Vec::new(),
        };
        let store = UndoStore::new(Arc::clone(&trash), limits);
        let state = State {
            root,
            trash,
            nodes: HashMap::from([(ROOT, node)]),
            ids: HashMap::from([(inode, ROOT)]),
            journal: Journal::default(),
            trash_count: 0,
            unsynced_trash: HashSet::new(),
        };
        Ok(Volume {
            state: RwLock::new(state),
            store,
            spec,
            last_writeback: Mutex::new(Instant::now()),
        })
    }

    /// Looks up a name and increments the file's lookup count. The kernel knows the file until it forgets it.
    pub fn lookup(&self, parent: Id, name: &OsStr) -> Result<Entry, Errno> {
        self.write_state().lookup(parent, name)
    }

    /// Decrements a file's lookup count by `lookups`.
    pub fn forget(&self, id: Id, lookups: u64) {
        let mut state = self.write_state();
        if let Some(node) = state.nodes.get_mut(&id)
            && id != ROOT
        {
            node.lookups = node.lookups.saturating_sub(lookups);
            state.release_unused(id, &self.store);
        }
    }

    /// The path of a file in the volume, by one of its names. Empty for a removed file.
    pub fn path(&self, id: Id) -> String {
        self.read_state().path(id).unwrap_or_default()
    }

    pub fn stat(&self, id: Id) -> Result<FileStat, Errno> {
        self.read_state().stat(id)
    }

    /// Changes attributes and returns the new attributes. A power failure can revert only the size.
    pub fn set_attributes(&self, id: Id, change: &Attributes) -> Result<FileStat, Errno> {
        if let Some(size) = change.size {
            self.truncate(id, size)?;
        }
        let state = self.read_state();
        if let Ok(body) = state.file(id) {
            lock(&body).content.mark_attributes_changed();
        }
        let (dir, name) = state.name_of(id)?;
        if change.uid.is_some() || change.gid.is_some() {
            let (uid, gid) = (change.uid.map(Uid::from_raw), change.gid.map(Gid::from_raw));
            fchownat(&dir, name, uid, gid, AtFlags::AT_SYMLINK_NOFOLLOW)?;
        }
        if let Some(mode) = change.mode {
            // Linux has no permissions on symbolic links, and no call to change them.
            if SFlag::from_bits_truncate(state.stat(id)?.st_mode) & SFlag::S_IFMT == SFlag::S_IFLNK {
                return Err(Errno::EOPNOTSUPP);
            }
            fchmodat(
                &dir,
                name,
                Mode::from_bits_truncate(mode),
                FchmodatFlags::FollowSymlink,
            )?;
        }
        if change.atime.is_some() || change.mtime.is_some() {
            let (atime, mtime) = (
                change.atime.unwrap_or(TimeSpec::UTIME_OMIT),
                change.mtime.unwrap_or(TimeSpec::UTIME_OMIT),
            );
            utimensat(&dir, name, &atime, &mtime, UtimensatFlags::NoFollowSymlink)?;
        }
        state.stat(id)
    }

    /// Clears the setuid and setgid bits, after a write by a user who may not set them.
    pub fn clear_setuid(&self, id: Id) -> Result<(), Errno> {
        let mode = self.stat(id)?.st_mode & 0o7777;
        let without = mode & !(Mode::S_ISUID | Mode::S_ISGID).bits();
        if without != mode {
            let change = Attributes {
                mode: Some(without),
                ..Attributes::default()
            };
            self.set_attributes(id, &change)?;
        }
        Ok(())
    }

    /// The uninterpreted target of a symbolic link.
    pub fn read_link(&self, id: Id) -> Result<OsString, Errno> {
        let state = self.read_state();
        let (dir, name) = state.name_of(id)?;
        readlinkat(dir, name)
    }

    /// Entries of a directory, without `.` and `..`.
    pub fn list(&self, id: Id) -> Result<Vec<DirEntry>, Errno> {
        let state = self.read_state();
        let dir = state.dir(id)?;
        let fd = open_dir(&dir, OsStr::new("."))?;
        let mut list = Vec::new();
        for entry in Dir::from_fd(fd)?.iter() {
            let entry = entry?;
            let name = OsStr::from_bytes(entry.file_name().to_bytes());
            if name != "." && name != ".." {
                let kind = match entry.file_type() {
                    Some(kind) => mode_of(kind),
                    None => {
                        SFlag::from_bits_truncate(fstatat(&*dir, name, AtFlags::AT_SYMLINK_NOFOLLOW)?.st_mode)
                    }
                };
                list.push(DirEntry {
                    id: state.ids.get(&entry.ino()).copied().unwrap_or(entry.ino()),
                    mode: (kind & SFlag::S_IFMT).bits(),
                    name: name.to_owned(),
                });
            }
        }
        Ok(list)
    }

    pub fn open(&self, id: Id) -> Result<(), Errno> {
        let state = self.read_state();
        let body = state.file(id)?;
        let mut open = lock(&body);
        if open.file.is_none() {
            open.file = Some(Arc::new(state.open_backing(id)?));
        }
        open.opens += 1;
        Ok(())
    }

    /// Releases one use of an open file. The last release closes the backing file.
    pub fn release(&self, id: Id) {
        let Ok(body) = self.read_state().file(id) else {
            return;
        };
        let mut open = lock(&body);
        open.opens = open.opens.saturating_sub(1);
        if open.opens == 0 {
            open.file = None;
        }
    }

    /// Fills the buffer. Returns fewer bytes only at the end of the file.
    pub fn read(&self, id: Id, offset: u64, buffer: &mut [u8]) -> Result<usize, Errno> {
        let (file, _) = self.backing_file(id)?;
        let mut count = 0;
        while count < buffer.len() {
            match file
                .read_at(&mut buffer[count..], offset + count as u64)
                .map_err(errno)?
            {
                0 => break,
                more => count += more,
            }
        }
        Ok(count)
    }

    pub fn size(&self, id: Id) -> Result<u64, Errno> {
        let body = self.read_state().file(id)?;
        Ok(lock(&body).content.size())
    }

    /// Makes the content written so far durable.
    pub fn sync(&self, id: Id, data_only: bool) -> Result<(), Errno> {
        let (file, body) = self.backing_file(id)?;
        let writes_inode = {
            let mut open = lock(&body);
            open.content.sync(&self.store);
            let needs_journal = open.content.take_required_position() > 0;
            open.content.sync_inode(data_only) || needs_journal
        };
        if self.spec.directories == DirectorySync::Journaled {
            let mut state = self.write_state();
            if writes_inode || state.journal.changes_inode(id, data_only) {
                let durable = state.journal.sync_all();
                state.release_durable(durable, &self.store);
            }
        }
        match (self.spec.sync_backing, data_only) {
            (false, _) => Ok(()),
            (true, true) => fdatasync(&*file),
            (true, false) => fsync(&*file),
        }
    }

    /// Handles a failed sync: no later sync writes the unsynced blocks, unless they change again.
    pub fn drop_unsynced_content(&self, id: Id) -> Result<(), Errno> {
        let body = self.read_state().file(id)?;
        lock(&body).content.drop_unsynced();
        Ok(())
    }

    /// Makes the changes of a directory durable.
    pub fn sync_dir(&self, id: Id) -> Result<(), Errno> {
        let dir = {
            let mut state = self.write_state();
            let dir = state.dir(id)?;
            let durable = match self.spec.directories {
                DirectorySync::Journaled if state.journal.changes_inode(id, false) => {
                    state.journal.sync_all()
                }
                DirectorySync::Posix | DirectorySync::Journaled => state.journal.sync(id),
            };
            state.release_durable(durable, &self.store);
            dir
        };
        if self.spec.sync_backing {
            fsync(&*dir)
        } else {
            Ok(())
        }
    }

    /// Finds the next data or hole at or after an offset.
    pub fn seek(&self, id: Id, offset: u64, whence: Whence) -> Result<u64, Errno> {
        let (file, body) = self.backing_file(id)?;
        // Saving old bytes also moves the position of the descriptor.
        let _open = lock(&body);
        lseek(&*file, offset.cast_signed(), whence).map(i64::cast_unsigned)
    }

    /// Statistics of the underlying file system.
    pub fn statfs(&self) -> Result<Statvfs, Errno> {
        fstatvfs(&*self.read_state().root)
    }

    /// All files that may be in the kernel's page cache.
    pub fn files(&self) -> Vec<Id> {
        let state = self.read_state();
        let files = state.nodes.iter();
        files
            .filter_map(|(id, node)| matches!(node.body, Body::File(_)).then_some(*id))
            .collect()
    }

    /// The backing file, opened if necessary.
    fn backing_file(&self, id: Id) -> Result<(Arc<File>, Arc<Mutex<OpenFile>>), Errno> {
        let state = self.read_state();
        let body = state.file(id)?;
        let file = lock(&body).file.clone();
        let file = match file {
            Some(file) => file,
            None => Arc::new(state.open_backing(id)?),
        };
        Ok((file, body))
    }

    fn read_state(&self) -> RwLockReadGuard<'_, State> {
        self.state.read().unwrap_or_else(PoisonError::into_inner)
    }

    fn write_state(&self) -> RwLockWriteGuard<'_, State> {
        self.state.write().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Opens a directory for reading, but not through a symbolic link.
fn open_dir(parent: &OwnedFd, name: &OsStr) -> Result<OwnedFd, Errno> {
    let flags = OFlag::O_RDONLY | OFlag::O_DIRECTORY | OFlag::O_NOFOLLOW | OFlag::O_CLOEXEC;
    openat(parent, name, flags, Mode::empty())
}

/// Rejects names that would escape their directory. The kernel never sends such names.
fn check_name(name: &OsStr) -> Result<&OsStr, Errno> {
    let bytes = name.as_bytes();
    if bytes.is_empty() || bytes.contains(&b'/') || bytes == b"." || bytes == b".." {
        return Err(Errno::EINVAL);
    }
    Ok(name)
}

fn mode_of(kind: nix::dir::Type) -> SFlag {
    use nix::dir::Type;
    match kind {
        Type::Directory => SFlag::S_IFDIR,
        Type::Symlink => SFlag::S_IFLNK,
        Type::File => SFlag::S_IFREG,
        Type::Fifo => SFlag::S_IFIFO,
        Type::Socket => SFlag::S_IFSOCK,
        Type::CharacterDevice => SFlag::S_IFCHR,
        Type::BlockDevice => SFlag::S_IFBLK,
    }
}

fn errno(error: std::io::Error) -> Errno {
    error.raw_os_error().map_or(Errno::EIO, Errno::from_raw)
}

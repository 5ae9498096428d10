//! The known files and directories: their numbers, their names, and how to reach them.

use super::{Entry, ROOT, ROOT_INODE_ALIAS, TRASH, check_name, lock};
use crate::content::Content;
use crate::journal::{Child, Id, Journal, Location};
use nix::errno::Errno;
use nix::fcntl::{AtFlags, OFlag, openat};
use nix::libc::nlink_t;
use nix::sys::stat::{FileStat, Mode, SFlag, fstat, fstatat};
use std::collections::{HashMap, HashSet};
use std::ffi::OsStr;
use std::fs::File;
use std::os::fd::{AsFd, OwnedFd};
use std::sync::{Arc, Mutex};

#[derive(Debug)]
pub(super) struct State {
    pub(super) root: Arc<OwnedFd>,
    pub(super) trash: Arc<OwnedFd>,
    pub(super) nodes: HashMap<Id, Node>,
    /// Maps backing inode numbers to IDs, except for removed files.
    pub(super) ids: HashMap<u64, Id>,
    pub(super) journal: Journal,
    /// Number of entries ever moved to the trash.
    pub(super) trash_count: u64,
    /// Trash entries of unsynced removals.
    pub(super) unsynced_trash: HashSet<u64>,
}

#[derive(Debug)]
pub(super) struct Node {
    pub(super) inode: u64,
    /// The kernel's lookup count.
    pub(super) lookups: u64,
    pub(super) body: Body,
    /// The known names, at least one.
    pub(super) names: Vec<Location>,
}

#[derive(Debug, Clone)]
pub(super) enum Body {
    Directory(Arc<OwnedFd>),
    File(Arc<Mutex<OpenFile>>),
    Other,
}

#[derive(Debug)]
pub(super) struct OpenFile {
    /// Present while the file is open, and shared by all open handles.
    pub(super) file: Option<Arc<File>>,
    pub(super) opens: u64,
    pub(super) content: Content,
}

impl State {
    pub(super) fn lookup(&mut self, parent: Id, name: &OsStr) -> Result<Entry, Errno> {
        let dir = self.dir(parent)?;
        let stat = fstatat(&*dir, check_name(name)?, AtFlags::AT_SYMLINK_NOFOLLOW)?;
        let location = Location {
            dir: parent,
            name: name.to_owned(),
        };
        let id = self.register(location, &stat)?;
        self.nodes.get_mut(&id).expect("it was just registered").lookups += 1;
        Ok(Entry {
            id,
            stat: self.stat(id)?,
        })
    }

    /// Returns the number of the file at a location, and registers the file if it is new.
    pub(super) fn register(&mut self, location: Location, stat: &FileStat) -> Result<Id, Errno> {
        if let Some(&id) = self.ids.get(&stat.st_ino) {
            let node = self.nodes.get_mut(&id).expect("every number in `ids` has a node");
            if id != ROOT && !node.names.contains(&location) {
                node.names.push(location);
                node.names.sort_by_key(|name| name.dir == TRASH);
            }
            return Ok(id);
        }
        let kind = SFlag::from_bits_truncate(stat.st_mode) & SFlag::S_IFMT;
        let body = if kind == SFlag::S_IFDIR {
            let flags = OFlag::O_PATH | OFlag::O_DIRECTORY | OFlag::O_NOFOLLOW | OFlag::O_CLOEXEC;
            // A sync requires a descriptor that is open for reading. Without read permission, fall back to
            // O_PATH.
            let readable = OFlag::O_RDONLY | OFlag::O_DIRECTORY | OFlag::O_NOFOLLOW | OFlag::O_CLOEXEC;
            let dir = self.dir(location.dir)?;
            let fd = openat(&*dir, location.name.as_os_str(), readable, Mode::empty())
                .or_else(|_| openat(&*dir, location.name.as_os_str(), flags, Mode::empty()))?;
            Body::Directory(Arc::new(fd))
        } else if kind == SFlag::S_IFREG {
            let size = u64::try_from(stat.st_size).unwrap_or(0);
            Body::File(Arc::new(Mutex::new(OpenFile {
                file: None,
                opens: 0,
                content: Content::new(size),
            })))
        } else {
            Body::Other
        };
        let inode = stat.st_ino;
        // A removed file stays in the trash while it is known, so its inode number is not reused.
        let id = if inode == ROOT { ROOT_INODE_ALIAS } else { inode };
        self.ids.insert(inode, id);
        self.nodes.insert(
            id,
            Node {
                inode,
                lookups: 0,
                body,
                names: vec![location],
            },
        );
        Ok(id)
    }

    pub(super) fn child(&self, id: Id) -> Child {
        let is_dir = matches!(
            self.nodes.get(&id).map(|node| &node.body),
            Some(Body::Directory(_))
        );
        Child { id, is_dir }
    }

    pub(super) fn stat(&self, id: Id) -> Result<FileStat, Errno> {
        let node = self.nodes.get(&id).ok_or(Errno::ESTALE)?;
        let mut stat = match &node.body {
            Body::Directory(fd) => fstat(&**fd)?,
            Body::File(body) => match lock(body).file.clone() {
                Some(file) => fstat(&*file)?,
                None => self.stat_by_name(id)?,
            },
            Body::Other => self.stat_by_name(id)?,
        };
        let names_in_trash = node.names.iter().filter(|name| name.dir == TRASH).count() as nlink_t;
        stat.st_nlink = match node.body {
            Body::Directory(_) if names_in_trash > 0 => 0,
            _ => stat.st_nlink.saturating_sub(names_in_trash),
        };
        stat.st_ino = id;
        Ok(stat)
    }

    pub(super) fn stat_by_name(&self, id: Id) -> Result<FileStat, Errno> {
        let (dir, name) = self.name_of(id)?;
        fstatat(dir, name, AtFlags::AT_SYMLINK_NOFOLLOW)
    }

    /// The parent directory and the name of a file.
    pub(super) fn name_of(&self, id: Id) -> Result<(Arc<OwnedFd>, &OsStr), Errno> {
        if id == ROOT {
            return Ok((Arc::clone(&self.root), OsStr::new(".")));
        }
        let node = self.nodes.get(&id).ok_or(Errno::ESTALE)?;
        let location = node.names.first().ok_or(Errno::ESTALE)?;
        Ok((self.dir(location.dir)?, &location.name))
    }

    /// The path of a file by its first name. `None` if it was removed.
    pub(super) fn path(&self, mut id: Id) -> Option<String> {
        let mut names = Vec::new();
        while id != ROOT {
            let location = self.nodes.get(&id)?.names.first()?;
            names.push(location.name.to_string_lossy());
            id = location.dir;
        }
        names.reverse();
        Some(names.join("/"))
    }

    pub(super) fn dir(&self, id: Id) -> Result<Arc<OwnedFd>, Errno> {
        if id == TRASH {
            return Ok(Arc::clone(&self.trash));
        }
        match self.nodes.get(&id).map(|node| &node.body) {
            Some(Body::Directory(fd)) => Ok(Arc::clone(fd)),
            Some(_) => Err(Errno::ENOTDIR),
            None => Err(Errno::ESTALE),
        }
    }

    pub(super) fn file(&self, id: Id) -> Result<Arc<Mutex<OpenFile>>, Errno> {
        match self.nodes.get(&id).map(|node| &node.body) {
            Some(Body::File(body)) => Ok(Arc::clone(body)),
            Some(Body::Directory(_)) => Err(Errno::EISDIR),
            Some(Body::Other) => Err(Errno::EINVAL),
            None => Err(Errno::ESTALE),
        }
    }

    /// Opens a file for reading and writing if permitted. Saving old bytes needs read access even if the
    /// program only writes.
    pub(super) fn open_backing(&self, id: Id) -> Result<File, Errno> {
        let (dir, name) = self.name_of(id)?;
        let flags = OFlag::O_NOFOLLOW | OFlag::O_CLOEXEC | OFlag::O_NONBLOCK | OFlag::O_NOCTTY;
        let open = |access| openat(dir.as_fd(), name, flags | access, Mode::empty());
        let fd = open(OFlag::O_RDWR).or_else(|_| open(OFlag::O_RDONLY))?;
        Ok(File::from(fd))
    }
}

//! Decides which real file a node gets for a path. Nothing here allocates.

use super::super::buffer::Buffer;
use super::super::descriptors::in_proc;
use super::super::links::{self, below};
use super::arguments::PathArgument;
use super::copies::{self, Copies, Use};
use super::sockets::{NodeSockets, SocketOwners};
use crate::kernel::trace::Tracee;
use nix::errno::Errno;
use nix::fcntl::{AT_FDCWD, OFlag, open};
use nix::libc;
use nix::sys::stat::{Mode, lstat};
use nix::unistd::{AccessFlags, access, read};
use std::io::Write;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::net::UnixStream;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// The first list that has a path, or a directory above it, decides. No path has symbolic links.
#[derive(Debug, Clone, Default)]
pub struct PathMap {
    /// The directories that stay as they are.
    pub kept: Vec<PathBuf>,
    /// The entries whose changes go to `copies`.
    pub copied: Vec<PathBuf>,
    pub replacements: Vec<Replacement>,
    pub copies: Option<Arc<Copies>>,
    /// The machine's sockets that a node reaches as long as it has none at their paths.
    pub named_sockets: Vec<PathBuf>,
    /// For clients, the sockets of each node.
    pub nodes: Vec<NodeSockets>,
}

/// A private file or directory in the place of the machine's.
#[derive(Debug, Clone)]
pub struct Replacement {
    pub shown: PathBuf,
    pub real: PathBuf,
}

impl Replacement {
    /// The two parts of the real path, for a resolved path that is private.
    pub fn real_path<'a>(&'a self, path: &'a [u8]) -> Option<[&'a [u8]; 2]> {
        Some([bytes(&self.real), below(path, bytes(&self.shown))?])
    }
}

/// A call's look-up of one path.
#[derive(Clone, Copy)]
pub struct Lookup<'a> {
    pub thread: Tracee,
    pub argument: PathArgument,
    /// Leads to [`Copies::serve`].
    pub harness: Option<&'a UnixStream>,
}

impl Lookup<'_> {
    fn ask(&self, path: &[u8], purpose: Use) -> Result<(), Errno> {
        copies::ask(self.harness.ok_or(Errno::EROFS)?, path, purpose)
    }
}

impl PathMap {
    pub fn changes_paths(&self) -> bool {
        !self.replacements.is_empty() || self.copies.is_some()
    }

    fn is_copied(&self, path: &[u8]) -> bool {
        is_in(&self.copied, path) && !is_in(&self.kept, path)
    }

    /// The two parts of the real path of a private file, or of its copy.
    fn find<'a>(&'a self, path: &'a [u8]) -> Option<[&'a [u8]; 2]> {
        if is_in(&self.kept, path) {
            None
        } else if is_in(&self.copied, path) {
            Some([bytes(self.copies.as_ref()?.root()), path])
        } else {
            self.replacements.iter().find_map(|it| it.real_path(path))
        }
    }

    /// The original path, for the real path of a copy.
    fn original<'a>(&self, real: &'a [u8]) -> Option<&'a [u8]> {
        below(real, bytes(self.copies.as_ref()?.root())).filter(|path| is_in(&self.copied, path))
    }

    /// The two parts of the path that the node knows for the real path of a private file or a copy.
    pub fn shown<'a>(&'a self, real: &'a [u8]) -> Option<[&'a [u8]; 2]> {
        let private = |it: &'a Replacement| Some([bytes(&it.shown), below(real, bytes(&it.real))?]);
        let copy = self.original(real).map(|path| [&b""[..], path]);
        copy.or_else(|| self.replacements.iter().find_map(private))
    }

    /// Whether a real path is a private directory itself.
    pub fn is_top(&self, real: &[u8]) -> bool {
        matches!(self.shown(real), Some([_, b"" | b"/"]))
    }

    /// Whether a program begins with `#!` and a private path.
    pub fn has_private_interpreter(&self, thread: Tracee, program: &Buffer) -> bool {
        let mut start = [0; 256];
        let mut read_start = || {
            let mut path = Buffer::EMPTY;
            if !program.starts_with(b"/") {
                read_own_link(thread, b"/cwd", &mut path)?;
                path.push(b"/")?;
            }
            path.push(program)?;
            read(
                open(
                    path.as_c_str(),
                    OFlag::O_RDONLY | OFlag::O_NONBLOCK,
                    Mode::empty(),
                )?,
                &mut start,
            )
        };
        read_start().is_ok() && start.starts_with(b"#!") && {
            let mut words = start[2..].trim_ascii_start().split(u8::is_ascii_whitespace);
            words
                .next()
                .is_some_and(|interpreter| self.find(interpreter).is_some() && !self.is_copied(interpreter))
        }
    }

    /// Replaces the path of a thread, if the kernel would otherwise find another file. Returns whether it has.
    pub fn translate(&self, lookup: Lookup<'_>, path: &mut Buffer) -> Result<bool, Errno> {
        let PathArgument {
            directory, purpose, ..
        } = lookup.argument;
        if path.is_empty() {
            return self.check_descriptor(lookup).map(|()| false);
        }
        let mut absolute = Buffer::EMPTY;
        if path[0] != b'/' {
            read_descriptor(lookup.thread, directory, &mut absolute)?;
            absolute.push(b"/")?;
        }
        let is_relative = !absolute.is_empty();
        absolute.push(path)?;
        // A relative path can lead from a private directory to a named entry, or up. A stub must never be opened.
        let private_start = self
            .shown(&absolute)
            .filter(|_| is_relative || self.original(&absolute).is_some());
        if private_start.is_none()
            && self.find(&absolute).is_none()
            && links::is_resolved(AT_FDCWD, absolute.as_c_str())
        {
            return Ok(false);
        }
        let mut shown = Buffer::EMPTY;
        match private_start {
            Some(parts) => shown.set(&parts)?,
            None => shown.push(&absolute)?,
        }
        let has_private_part = self.resolve(lookup, &mut shown)? || private_start.is_some();
        let end: &[u8] = if path.ends_with(b"/") { b"/" } else { b"" };
        let reads_original = self.is_copied(&shown) && self.prepare_copy(lookup, &shown, purpose)?;
        match self.find(&shown) {
            Some([real, rest]) if !reads_original => path.set(&[real, rest, end])?,
            None if !has_private_part => return Ok(false),
            _ => path.set(&[&shown, end])?,
        }
        Ok(**path != *absolute)
    }

    /// Fails if a call without a path would change the user's file, which a program gets when it opens a stub for reading.
    fn check_descriptor(&self, lookup: Lookup<'_>) -> Result<(), Errno> {
        if self.copies.is_none() || lookup.argument.purpose != Use::Change {
            return Ok(());
        }
        let mut file = Buffer::EMPTY;
        read_descriptor(lookup.thread, lookup.argument.directory, &mut file)?;
        match self.original(&file) {
            Some(path) => lookup.ask(path, Use::Entry),
            None if self.is_copied(&file) => lookup.ask(&file, Use::ChangeOriginal),
            None => Ok(()),
        }
    }

    /// The type and the permissions of the copy of a path.
    fn mode_of_copy(&self, path: &[u8]) -> Option<u32> {
        let mut real = Buffer::EMPTY;
        real.set(&[bytes(self.copies.as_ref()?.root()), path]).ok()?;
        Some(lstat(real.as_c_str()).ok()?.st_mode)
    }

    /// Makes sure that the copy of the directory above a path has its entries.
    fn fill_parent(&self, lookup: Lookup<'_>, path: &[u8]) -> Result<(), Errno> {
        let parent = &path[..memchr::memrchr(b'/', path).unwrap_or(0)];
        if self.mode_of_copy(parent).is_none_or(copies::is_stub) {
            lookup.ask(parent, Use::Read)?;
        }
        Ok(())
    }

    /// Prepares the copy of a path for a call. Returns true if the call gets the user's file instead.
    fn prepare_copy(&self, lookup: Lookup<'_>, path: &[u8], purpose: Use) -> Result<bool, Errno> {
        if purpose == Use::Read {
            self.fill_parent(lookup, path)?;
            match self.mode_of_copy(path).filter(|mode| copies::is_stub(*mode)) {
                Some(mode) if mode & libc::S_IFMT == libc::S_IFDIR => {}
                stub => return Ok(stub.is_some()),
            }
        }
        lookup.ask(path, purpose).map(|()| false)
    }

    /// Follows the links that the node sees. Returns whether the way has led through a private entry.
    fn resolve(&self, lookup: Lookup<'_>, path: &mut Buffer) -> Result<bool, Errno> {
        let mut has_private_part = false;
        let mut real = Buffer::EMPTY;
        links::resolve(path, lookup.argument.follows_link, |part, target| {
            let read = if self.kept.iter().any(|dir| below(bytes(dir), part).is_some()) {
                return Ok(false);
            } else if let Some(parts) = self.find(part) {
                has_private_part |= !parts[1].is_empty();
                if self.is_copied(part) {
                    self.fill_parent(lookup, part)?;
                }
                real.set(&parts)?;
                target.read_link(AT_FDCWD, real.as_c_str())
            } else if let Some(rest) = links::below_proc_self(part) {
                read_own_link(lookup.thread, rest, target)
            } else {
                target.read_link(AT_FDCWD, part.as_c_str())
            };
            match read {
                Err(Errno::EINVAL | Errno::ENOENT | Errno::ENOTDIR | Errno::EACCES) => return Ok(false),
                read => read?,
            }
            if let Some(original) = self.original(target) {
                real.set(&[original])?;
                target.set(&[&real])?;
            }
            Ok(true)
        })?;
        Ok(has_private_part)
    }

    /// Like [`PathMap::translate`], for the destination of a Unix socket.
    pub fn find_socket(
        &self,
        lookup: Lookup<'_>,
        owners: &mut SocketOwners,
        path: &mut Buffer,
    ) -> Result<bool, Errno> {
        let is_in_directory = self
            .copied
            .iter()
            .any(|entry| below(path, bytes(entry)).is_some_and(|rest| !rest.is_empty()));
        let may_be_private = !self.nodes.is_empty() && !is_in_directory && !is_in(&self.kept, path);
        if may_be_private && owners.find(&self.nodes, lookup.thread.tag()?, path)? {
            return Ok(true);
        }
        let is_named = self.named_sockets.iter().any(|it| bytes(it) == &**path);
        let is_new = self.translate(lookup, path)?;
        Ok(is_new && (!is_named || access(path.as_c_str(), AccessFlags::F_OK).is_ok()))
    }
}

fn is_in(entries: &[PathBuf], path: &[u8]) -> bool {
    entries.iter().any(|entry| below(path, bytes(entry)).is_some())
}

/// Stores the path of an open file of a thread, or of its working directory.
fn read_descriptor(thread: Tracee, descriptor: i32, path: &mut Buffer) -> Result<(), Errno> {
    if descriptor == libc::AT_FDCWD {
        return read_own_link(thread, b"/cwd", path);
    }
    let read = in_proc(thread, "fd", descriptor, |link| path.read_link(AT_FDCWD, link));
    read.map_err(|error| {
        if error == Errno::ENOENT {
            Errno::EBADF
        } else {
            error
        }
    })
}

/// Reads a link below the thread's `/proc/self`.
fn read_own_link(thread: Tracee, rest: &[u8], target: &mut Buffer) -> Result<(), Errno> {
    let mut start = std::io::Cursor::new([0; 32]);
    write!(start, "/proc/{}", thread.id()).map_err(|_| Errno::ENAMETOOLONG)?;
    let mut link = Buffer::EMPTY;
    link.set(&[&start.get_ref()[..start.position() as usize], rest])?;
    target.read_link(AT_FDCWD, link.as_c_str())
}

fn bytes(path: &Path) -> &[u8] {
    path.as_os_str().as_bytes()
}

//! Decides which real file a node gets for a path. Nothing here allocates.

use super::super::buffer::Buffer;
use super::super::descriptors::in_proc;
use super::super::links::{self, below};
use crate::kernel::trace::Tracee;
use nix::errno::Errno;
use nix::fcntl::AT_FDCWD;
use nix::libc;
use nix::unistd::{AccessFlags, access};
use std::ffi::OsString;
use std::io::Write;
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};

#[derive(Debug, Clone, Default)]
pub struct PathMap {
    pub replacements: Vec<Replacement>,
    /// Further places in which a `connect` looks for a Unix socket.
    pub socket_places: Vec<Replacement>,
}

/// A private file or directory in the place of the machine's.
#[derive(Debug, Clone)]
pub struct Replacement {
    pub shown: PathBuf,
    /// Without symbolic links.
    pub real: PathBuf,
    /// The entries that still lead to the machine's files.
    pub shared: Vec<OsString>,
}

impl Replacement {
    /// The rest of a resolved path that is private.
    pub fn covers<'a>(&self, path: &'a [u8]) -> Option<&'a [u8]> {
        let rest = below(path, bytes(&self.shown))?;
        let is_shared = |name: &OsString| below(&rest[1..], name.as_bytes()).is_some();
        (rest.is_empty() || !self.shared.iter().any(is_shared)).then_some(rest)
    }
}

impl PathMap {
    /// The two parts of the real path of a private file.
    fn find<'a>(&'a self, path: &'a [u8]) -> Option<[&'a [u8]; 2]> {
        for replacement in &self.replacements {
            if let Some(rest) = replacement.covers(path) {
                return Some([bytes(&replacement.real), rest]);
            }
        }
        None
    }

    /// Replaces the path of a thread, if the kernel would otherwise find another file. Returns whether it has.
    pub fn translate(
        &self,
        thread: Tracee,
        directory: i32,
        path: &mut Buffer,
        follows_link: bool,
    ) -> Result<bool, Errno> {
        // Runtimes examine hundreds of these files while they load.
        let is_library = path.starts_with(b"/usr/lib") || path.starts_with(b"/lib/");
        if path.is_empty() || is_library && memchr::memmem::find(path, b"/..").is_none() {
            return Ok(false);
        }
        let mut absolute = Buffer::EMPTY;
        if path[0] != b'/' {
            if directory == libc::AT_FDCWD {
                read_own_link(thread, b"/cwd", &mut absolute)?;
            } else {
                in_proc(thread, "fd", directory, |link| absolute.read_link(AT_FDCWD, link)).map_err(
                    |error| {
                        if error == Errno::ENOENT {
                            Errno::EBADF
                        } else {
                            error
                        }
                    },
                )?;
            }
            absolute.push(b"/")?;
        }
        let start = absolute.len();
        absolute.push(path)?;
        // A relative path can lead from a private directory to a shared entry, or up.
        let private_start = self
            .replacements
            .iter()
            .find(|it| below(&absolute[..start], bytes(&it.real)).is_some());
        if private_start.is_none()
            && self.find(&absolute).is_none()
            && links::is_resolved(AT_FDCWD, absolute.as_c_str())
        {
            return Ok(false);
        }
        let mut shown = Buffer::EMPTY;
        match private_start {
            Some(it) => shown.set(&[bytes(&it.shown), &absolute[bytes(&it.real).len()..]])?,
            None => shown.push(&absolute)?,
        }
        let has_private_part = self.resolve(thread, &mut shown, follows_link)? || private_start.is_some();
        let end: &[u8] = if path.ends_with(b"/") { b"/" } else { b"" };
        match self.find(&shown) {
            Some([real, rest]) => path.set(&[real, rest, end])?,
            None if has_private_part => path.set(&[&shown, end])?,
            None => return Ok(false),
        }
        Ok(**path != *absolute)
    }

    /// Follows the links that the node sees. Returns whether the way has led through a private entry.
    fn resolve(&self, thread: Tracee, path: &mut Buffer, follows_link: bool) -> Result<bool, Errno> {
        let mut has_private_part = false;
        let mut real = Buffer::EMPTY;
        links::resolve(path, follows_link, |part, target| {
            let read = if let Some(parts) = self.find(part) {
                has_private_part |= !parts[1].is_empty();
                real.set(&parts)?;
                target.read_link(AT_FDCWD, real.as_c_str())
            } else if let Some(rest) = links::below_proc_self(part) {
                read_own_link(thread, rest, target)
            } else {
                target.read_link(AT_FDCWD, part.as_c_str())
            };
            match read {
                Err(Errno::EINVAL | Errno::ENOENT | Errno::ENOTDIR | Errno::EACCES) => Ok(false),
                read => read.map(|()| true),
            }
        })?;
        Ok(has_private_part)
    }

    /// Like [`PathMap::translate`], for the destination of a Unix socket.
    pub fn find_socket(&self, thread: Tracee, path: &mut Buffer) -> Result<bool, Errno> {
        let exists = |path: &Buffer| access(path.as_c_str(), AccessFlags::F_OK).is_ok();
        let mut real = Buffer::EMPTY;
        for place in &self.socket_places {
            let Some(rest) = place.covers(path) else { continue };
            real.set(&[bytes(&place.real), rest])?;
            if exists(&real) {
                return path.set(&[&real]).map(|()| true);
            }
        }
        self.translate(thread, libc::AT_FDCWD, path, true)
    }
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

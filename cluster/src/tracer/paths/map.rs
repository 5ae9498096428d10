//! Decides which real file a node gets for a path. Nothing here allocates.

use super::super::buffer::Buffer;
use super::super::descriptors::in_proc;
use super::super::links::{self, below};
use crate::kernel::trace::Tracee;
use nix::errno::Errno;
use nix::fcntl::{AT_FDCWD, OFlag, open};
use nix::libc;
use nix::sys::stat::Mode;
use nix::unistd::{AccessFlags, access, read};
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

    /// The two parts of the path that the node knows for a real path in a private directory.
    pub fn shown<'a>(&'a self, real: &'a [u8]) -> Option<[&'a [u8]; 2]> {
        self.replacements
            .iter()
            .find_map(|it| Some([bytes(&it.shown), below(real, bytes(&it.real))?]))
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
                .is_some_and(|interpreter| self.find(interpreter).is_some())
        }
    }

    /// Replaces the path of a thread, if the kernel would otherwise find another file. Returns whether it has.
    pub fn translate(
        &self,
        thread: Tracee,
        directory: i32,
        path: &mut Buffer,
        follows_link: bool,
    ) -> Result<bool, Errno> {
        if path.is_empty() {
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
        let private_start = if start == 0 { None } else { self.shown(&absolute) };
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

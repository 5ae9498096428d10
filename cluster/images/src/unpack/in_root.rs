//! Opens the files of an image as if its root were `/`: absolute links and `..` stay inside the image.

use std::fs::File;
use std::io;
use std::os::fd::{AsFd, OwnedFd};
use std::path::Path;

use nix::errno::Errno;
use nix::fcntl::{OFlag, OpenHow, ResolveFlag, open, openat2};
use nix::sys::stat::Mode;

/// Flags to open a directory for use with `openat` and similar calls.
pub const DIRECTORY: OFlag = OFlag::O_RDONLY.union(OFlag::O_DIRECTORY).union(OFlag::O_CLOEXEC);

/// Opens `path` relative to the directory `root`. An empty path opens `root` itself.
pub fn open_at(root: impl AsFd, path: &Path, flags: OFlag) -> nix::Result<OwnedFd> {
    let path = if path.as_os_str().is_empty() {
        Path::new(".")
    } else {
        path
    };
    let resolve = ResolveFlag::RESOLVE_IN_ROOT | ResolveFlag::RESOLVE_NO_MAGICLINKS;
    let how = OpenHow::new().flags(flags | OFlag::O_CLOEXEC).resolve(resolve);
    loop {
        match openat2(&root, path, how) {
            // A concurrent rename anywhere on the system interrupted the resolution of `..`, so retry.
            Err(Errno::EAGAIN | Errno::EINTR) => {}
            result => return result,
        }
    }
}

/// Opens a file of an unpacked image for reading, if it exists.
pub fn open_file(root: &Path, path: &Path) -> io::Result<Option<File>> {
    let root = open(root, DIRECTORY, Mode::empty())?;
    match open_at(root, path, OFlag::O_RDONLY) {
        Ok(file) => Ok(Some(file.into())),
        Err(Errno::ENOENT | Errno::ENOTDIR) => Ok(None),
        Err(error) => Err(error.into()),
    }
}

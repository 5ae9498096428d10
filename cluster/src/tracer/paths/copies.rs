//! Copies of the user's entries in `/tmp` and `/dev/shm`, made piece by piece, for a machine without overlays.
//!
//! The copy of a path lies below the root, under its absolute path. It begins as a *stub*: an empty entry of the same kind,
//! with permissions that no program uses. A tracer that meets the stub of a directory asks the harness to fill it with stubs.
//! For the stub of a file, a read gets the user's file, and a change first asks the harness for the content. So only names and
//! changed files are copied, and a listing, a removal and a rename need no emulation.

use super::super::buffer::{self, Buffer};
use crate::error::{Error, failure};
use crate::files::{clear_dir, copy_content, copy_permissions};
use crate::kernel::trace::request_channel;
use crate::process::reaper::TemporaryDirectory;
use crate::threads::announcement::await_input;
use crate::threads::lock;
use history::text::visible;
use nix::errno::Errno;
use nix::fcntl::AT_FDCWD;
use nix::libc;
use nix::sys::stat::{Mode, SFlag, UtimensatFlags, mknod, utimensat};
use nix::sys::time::TimeSpec;
use std::ffi::OsStr;
use std::fs::{self, File, Permissions};
use std::io::{self, ErrorKind, Read, Write};
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::{FileTypeExt, MetadataExt, PermissionsExt, symlink};
use std::os::unix::net::UnixStream;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, OnceLock};

/// Sticky, and not even readable for the owner.
const STUB_PERMISSIONS: u32 = 0o1300;

/// What a call does with the entry at the end of its path.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Use {
    Read,
    /// Creates, removes or replaces the entry.
    Entry,
    /// Discards the content.
    Overwrite,
    Change,
    /// Gives the entry, and all below it, another path.
    Move,
    /// Changes the attributes of a file through a descriptor, which leads to the user's file.
    ChangeOriginal,
}

impl Use {
    const ALL: [Use; 6] = [
        Use::Read,
        Use::Entry,
        Use::Overwrite,
        Use::Change,
        Use::Move,
        Use::ChangeOriginal,
    ];
}

/// The copies of one cluster.
#[derive(Debug)]
pub struct Copies {
    root: TemporaryDirectory,
    state: Mutex<State>,
    /// The first change that was impossible, with the reason.
    refused: OnceLock<(PathBuf, String)>,
}

#[derive(Debug, Default)]
struct State {
    entries: Vec<PathBuf>,
    /// The directories below the entries that no copy replaces.
    kept: Vec<PathBuf>,
    has_changes: bool,
}

pub fn is_stub(mode: u32) -> bool {
    mode & 0o7777 == STUB_PERMISSIONS
}

/// Waits until the harness has prepared the copy of a resolved path for a call. Does not allocate.
pub fn ask(mut harness: &UnixStream, path: &[u8], purpose: Use) -> Result<(), Errno> {
    let mut request = Buffer::EMPTY;
    request.set(&[&[purpose as u8], path])?;
    let mut response = [0];
    match harness
        .write_all(&request)
        .and_then(|()| harness.read_exact(&mut response))
    {
        Ok(()) if response == [0] => Ok(()),
        _ => Err(Errno::EROFS),
    }
}

impl Copies {
    pub fn new(mut root: TemporaryDirectory) -> io::Result<Copies> {
        root.0 = root.0.canonicalize()?;
        Ok(Copies {
            root,
            state: Mutex::default(),
            refused: OnceLock::new(),
        })
    }

    /// Without symbolic links.
    pub fn root(&self) -> &Path {
        &self.root.0
    }

    /// Creates the stubs of these entries. Call this before the first program starts.
    pub fn begin(&self, entries: Vec<PathBuf>, kept: Vec<PathBuf>) -> io::Result<()> {
        *lock(&self.state) = State {
            entries,
            kept,
            has_changes: true,
        };
        self.reset()
    }

    /// Discards all changes.
    pub fn reset(&self) -> io::Result<()> {
        let mut state = lock(&self.state);
        if !std::mem::take(&mut state.has_changes) {
            return Ok(());
        }
        clear_dir(self.root())?;
        state.entries.iter().try_for_each(|entry| {
            fs::create_dir_all(self.place(entry.parent().unwrap_or(entry)))?;
            self.create_stub(entry)
        })
    }

    /// Fails if a program could not make a change.
    pub fn check(&self) -> Result<(), Error> {
        self.refused.get().map_or(Ok(()), |(path, reason)| {
            Err(failure!(
                "a program wanted to change your {}, and was stopped, because it cannot get a copy ({reason}); let the \
                 program write to {{data}}, or move your file away",
                visible(&path.to_string_lossy(), 160)
            ))
        })
    }

    /// Returns a socket for [`ask`]. A thread responds until the socket is closed.
    pub fn serve(self: &Arc<Self>) -> io::Result<UnixStream> {
        let (mut socket, tracer_end) = request_channel()?;
        let copies = Arc::downgrade(self);
        let mut request = [0; buffer::CAPACITY];
        let mut respond = move || {
            await_input(&socket);
            let length = socket.read(&mut request).ok()?;
            let (purpose, path) = request[..length].split_first()?;
            let purpose = *Use::ALL.get(usize::from(*purpose))?;
            let (path, copies) = (Path::new(OsStr::from_bytes(path)), copies.upgrade()?);
            let prepared = copies.prepare(path, purpose).inspect_err(|error| {
                copies
                    .refused
                    .get_or_init(|| (path.to_owned(), error.to_string()));
            });
            socket.write_all(&[prepared.is_err().into()]).ok()
        };
        std::thread::Builder::new()
            .name("copies".to_owned())
            .spawn(move || while respond().is_some() {})?;
        Ok(tracer_end)
    }

    fn place(&self, path: &Path) -> PathBuf {
        self.root().join(path.strip_prefix("/").unwrap_or(path))
    }

    fn prepare(&self, path: &Path, purpose: Use) -> io::Result<()> {
        let mut state = lock(&self.state);
        state.has_changes |= purpose != Use::Read;
        if purpose == Use::ChangeOriginal {
            return Err(io::Error::other(
                "it changes the attributes of a file that it has opened only for reading",
            ));
        } else if purpose == Use::Move && state.kept.iter().any(|dir| dir.starts_with(path)) {
            return Err(io::Error::other(
                "it moves the directory of the run or of the descriptor",
            ));
        }
        for parent in Vec::from_iter(path.ancestors().skip(1)).into_iter().rev() {
            self.fill(parent, Use::Read)?;
        }
        let mut pending = vec![path.to_owned()];
        while let Some(path) = pending.pop() {
            self.fill(&path, purpose)?;
            let place = self.place(&path);
            if purpose == Use::Move && place.symlink_metadata().is_ok_and(|it| it.is_dir()) {
                pending.extend(
                    place
                        .read_dir()?
                        .flatten()
                        .map(|entry| path.join(entry.file_name())),
                );
            }
        }
        Ok(())
    }

    /// Turns a stub into a copy, if the call needs that. The permissions change last, because tracers look only at those.
    fn fill(&self, path: &Path, purpose: Use) -> io::Result<()> {
        let place = self.place(path);
        let stub = place.symlink_metadata().ok().filter(|it| is_stub(it.mode()));
        let Some(stub) = stub.filter(|it| it.is_dir() || !matches!(purpose, Use::Read | Use::Entry)) else {
            return Ok(());
        };
        let Ok(original) = path.symlink_metadata() else {
            // Another program has removed the original.
            return if stub.is_dir() {
                fs::remove_dir(place)
            } else {
                fs::remove_file(place)
            };
        };
        if stub.is_dir() {
            // A directory that the user may not read stays empty.
            let mut entries = path.read_dir().into_iter().flatten().flatten();
            entries.try_for_each(|entry| self.create_stub(&entry.path()))?;
        } else if stub.is_file() && purpose != Use::Overwrite {
            let copy = File::options().write(true).open(&place)?;
            copy_content(File::open(path)?, &copy)?;
            copy.set_modified(original.modified()?)?;
        }
        copy_permissions(&original, &place)
    }

    /// A link, a pipe and an empty file have no content, so their copies are complete at once. Devices are left out.
    fn create_stub(&self, path: &Path) -> io::Result<()> {
        let place = self.place(path);
        let original = match path.symlink_metadata() {
            Err(error) if matches!(error.kind(), ErrorKind::NotFound | ErrorKind::PermissionDenied) => {
                return Ok(());
            }
            original => original?,
        };
        let kind = original.file_type();
        if kind.is_symlink() {
            return symlink(fs::read_link(path)?, place);
        } else if kind.is_char_device() || kind.is_block_device() {
            return Ok(());
        } else if kind.is_dir() {
            fs::create_dir(&place)?;
        } else {
            mknod(
                &place,
                SFlag::from_bits_truncate(original.mode() & libc::S_IFMT),
                Mode::empty(),
                0,
            )?;
        }
        // Programs often lock an empty file through a descriptor for reading, and all locks must be on the same file.
        if kind.is_fifo() || kind.is_file() && original.len() == 0 {
            let time = TimeSpec::new(original.mtime(), original.mtime_nsec());
            utimensat(AT_FDCWD, &place, &time, &time, UtimensatFlags::NoFollowSymlink)?;
            return copy_permissions(&original, &place);
        }
        fs::set_permissions(place, Permissions::from_mode(STUB_PERMISSIONS))
    }
}

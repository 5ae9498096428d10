//! The overlays that take the changes of a cluster in the named entries of `/tmp` and `/dev/shm`.
//!
//! They are in a mount namespace, from which the nodes get their entries, and in which hooks and client programs run. No
//! tracer watches them, so a call that an overlay does not support simply fails.

use super::layer::{enter_new_mounts, mount_overlay};
use super::limits::is_bound;
use super::storage::{Storage, discard};
use super::{View, shown};
use crate::files::{copy_permissions, path_of, walk};
use crate::kernel;
use crate::sandbox::{NONE, bind};
use crate::threads::on_new_thread;
use nix::fcntl::{OFlag, open};
use nix::mount::{MsFlags, mount};
use nix::sched::{CloneFlags, setns, unshare};
use nix::sys::stat::Mode;
use nix::sys::statvfs::statvfs;
use std::collections::BTreeSet;
use std::ffi::CString;
use std::fs::{self, File};
use std::io;
use std::os::fd::OwnedFd;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::{FileTypeExt, symlink};
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// The most entries of a named directory that are searched for the sockets of running programs.
const SEARCHED_ENTRIES_MAX: usize = 2000;

#[derive(Debug)]
pub struct NamedOverlays {
    entries: Vec<PathBuf>,
    /// The directories below the entries that stay as they are.
    kept: Vec<PathBuf>,
    /// The sockets of running programs below the entries. An overlay would not connect to them.
    sockets: Vec<PathBuf>,
    storage: Result<Storage, String>,
    /// Has a subdirectory for each entry, named by the entry's position.
    layer: Option<PathBuf>,
    read_only: BTreeSet<PathBuf>,
}

impl NamedOverlays {
    pub fn new(run: &Path, entries: Vec<PathBuf>, kept: Vec<PathBuf>) -> NamedOverlays {
        let sockets = entries.iter().flat_map(|entry| {
            let found = walk(entry).take(SEARCHED_ENTRIES_MAX);
            found
                .filter(|(_, it)| it.file_type().is_socket())
                .map(|(below, _)| entry.join(below))
        });
        let is_used =
            |it: &PathBuf| !kept.iter().any(|dir| it.starts_with(dir)) && is_bound(it) == Some(true);
        NamedOverlays {
            sockets: sockets.filter(is_used).collect(),
            storage: Storage::create(run, ".named-paths", None).map_err(|error| error.to_string()),
            layer: None,
            read_only: BTreeSet::new(),
            entries,
            kept,
        }
    }

    pub fn has_changes(&self) -> bool {
        let has_content = |dir: PathBuf| dir.read_dir().is_ok_and(|mut entries| entries.next().is_some());
        self.layer.as_ref().is_some_and(|layer| {
            (0..self.entries.len()).any(|index| has_content(layer.join(index.to_string())))
        })
    }

    /// Discards all changes, and returns a new mount namespace. It also has the mounts of `view`, which protect some entries
    /// already.
    pub fn mount(&mut self, view: Option<&View>) -> io::Result<Arc<OwnedFd>> {
        self.layer.take().inspect(|layer| discard(layer));
        self.layer = self
            .storage
            .as_mut()
            .ok()
            .map(Storage::create_layer)
            .transpose()?;
        let is_covered = Vec::from_iter(
            self.entries
                .iter()
                .map(|it| view.is_some_and(|view| view.covers(it))),
        );
        let base = view.and_then(View::mounts);
        on_new_thread(|| {
            if let Some(base) = base {
                unshare(CloneFlags::CLONE_FS)?;
                setns(base, CloneFlags::CLONE_NEWNS)?;
            }
            enter_new_mounts(self.layer.as_deref().unwrap_or(Path::new("/")))?;
            for index in (0..self.entries.len()).filter(|index| !is_covered[*index]) {
                match self.protect(index) {
                    // Another program has removed the entry.
                    Err(_) if !self.entries[index].exists() => {}
                    protected => protected?,
                }
            }
            Ok(Arc::new(File::open("/proc/thread-self/ns/mnt")?.into()))
        })
    }

    /// Mounts an overlay on an entry, or else makes the entry read-only.
    fn protect(&mut self, index: usize) -> io::Result<()> {
        let entry = &self.entries[index];
        // The new mount will hide these paths.
        let pin_below = |paths: &[PathBuf]| {
            let below = paths.iter().filter(|path| path.starts_with(entry));
            Vec::from_iter(below.filter_map(|path| Some((path.clone(), pin(path).ok()?))))
        };
        let sockets = pin_below(&self.sockets);
        let kept = pin_below(&self.kept);
        let mounted = match &self.storage {
            Ok(_) => overlay(entry, index).map_err(|error| error.to_string()),
            Err(reason) => Err(reason.clone()),
        };
        match mounted {
            Ok(()) => {
                for (number, (path, socket)) in sockets.iter().enumerate() {
                    pass_through(path, socket, &format!("socket-{index}-{number}"))?;
                }
            }
            Err(reason) => {
                bind_read_only(entry)?;
                if self.read_only.insert(entry.clone()) {
                    tracing::warn!(
                        "the nodes can only read {}, because this machine mounts no overlay there ({reason}); if they write \
                         there, use {{data}}, or a path in /tmp that does not exist yet",
                        shown(entry)
                    );
                }
            }
        }
        kept.iter()
            .try_for_each(|(path, real)| bind(&path_of(real), path))
    }

    /// Deletes the changes. No program may use the mounts afterwards.
    pub fn close(&mut self) {
        self.layer = None;
        self.storage = Err("the cluster has ended".to_owned());
    }
}

fn pin(path: &Path) -> io::Result<OwnedFd> {
    Ok(open(path, OFlag::O_PATH | OFlag::O_CLOEXEC, Mode::empty())?)
}

/// The working directory is the layer.
fn overlay(entry: &Path, index: usize) -> io::Result<()> {
    let upper = PathBuf::from(index.to_string());
    fs::create_dir(&upper)?;
    if entry.is_dir() {
        copy_permissions(&entry.metadata()?, &upper)?;
        return mount_overlay(entry, index, &pin(entry)?).map(drop);
    }
    // Only a directory can have an overlay, so a file is taken from an overlay of its parent.
    let parent = PathBuf::from(format!("parent-{index}"));
    fs::create_dir(&parent)?;
    mount_overlay(&parent, index, &pin(entry.parent().unwrap_or(entry))?)?;
    bind(&parent.join(entry.file_name().unwrap_or_default()), entry)
}

/// Lets programs connect to a real socket, through a symbolic link. A server can replace that link, but not a mount point.
fn pass_through(path: &Path, socket: &OwnedFd, name: &str) -> io::Result<()> {
    let place = std::env::current_dir()?.join(name);
    File::create_new(&place)?;
    bind(&path_of(socket), &place)?;
    match fs::remove_file(path) {
        Ok(()) => symlink(place, path),
        Err(_) => bind(&place, path),
    }
}

fn bind_read_only(entry: &Path) -> io::Result<()> {
    bind(entry, entry)?;
    if kernel::make_read_only(&CString::new(entry.as_os_str().as_bytes())?).is_ok() {
        return Ok(());
    }
    // Before Linux 5.12. An ordinary user has to keep the other flags of the mount.
    let locked = MsFlags::MS_NOSUID | MsFlags::MS_NODEV | MsFlags::MS_NOEXEC;
    let flags = MsFlags::from_bits_truncate(statvfs(entry)?.flags().bits()) & locked;
    let flags = flags | MsFlags::MS_REMOUNT | MsFlags::MS_BIND | MsFlags::MS_RDONLY;
    Ok(mount(NONE, entry, NONE, flags, NONE)?)
}

//! A node's own disk: a FUSE file system over its data directory that tracks what was synced.
//!
//! When power fails, the disk loses the rest. On demand it also fails requests, fills up, slows
//! down and corrupts blocks.
//!
//! `kill -9` alone never loses written data, because the kernel still has it. A power failure may
//! take everything that POSIX does not guarantee. A file's content and size need a sync of the
//! file. Its existence and its name need a sync of the directory. A rename never loses what it
//! moves (`journal` has the rules). Times, permissions and owners are never lost.
//!
//! ```text
//!   a node's system calls        the kernel's FUSE        threads of the harness
//!   nodes/n1/data  ------------------> page cache ------> filesystem (faults) --> volume --> the directory
//!                                                                                   |          underneath
//!                                                                      journal, old bytes, trash
//! ```
//!
//! The directory underneath is reached through a descriptor that was opened before the mount. It
//! always holds what the node sees, so it is complete after the run.
//!
//! Power fails in three steps. First it is *cut*: every request fails, nothing changes any more,
//! and nobody waits for a slow disk. Then the mount is removed, and with it the page cache, open
//! files and locks. Then unsynced changes are undone, and a fresh disk is mounted.
//!
//! The harness itself must not use the mounted directory. If it were killed during a request that
//! it has to answer itself, it would hang.
//!
//! Read next: `volume` for what is tracked, `content` and `journal` for undoing it, `fault` for the
//! faults, `filesystem` for the kernel's requests.

// Elsewhere, `harness/build.rs` ends the build.
#![cfg(target_os = "linux")]

mod breakpoint;
mod content;
mod error;
mod fault;
mod filesystem;
mod journal;
mod mount;
mod power;
#[cfg(test)]
mod tests;
mod undo;
mod volume;

pub use breakpoint::{Breakpoint, Progress};
pub use error::{Error, Unsupported};
pub use fault::{DiskFaultCounters, DiskFaultId};
pub use power::{LossPolicy, Lost};

use breakpoint::Breakpoints;
use fault::{Faults, changes_reads};
use filesystem::FuseVolume;
use fuser::{Config, Notifier, Session, SessionACL};
use history::fault::{DirectorySync, DiskEffect};
use nix::fcntl::{OFlag, open};
use nix::sys::stat::Mode;
use power::{LossDraw, PowerSupply};
use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;
use regex::bytes::Regex;

use std::os::fd::OwnedFd;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use undo::UndoLimits;
use volume::Volume;

/// Threads that serve requests. Each has a buffer of up to 1 MiB.
const THREADS: usize = 8;

/// Behaviour of a disk.
#[derive(Debug, Clone, Copy, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct DiskSpec {
    /// Seed of all random decisions.
    pub seed: u64,
    /// Whether a sync also syncs the directory underneath, and so takes as long as on the machine's
    /// own disk. Simulated power failures do not depend on it.
    pub sync_backing: bool,
    /// Which syncs make changes of directories durable.
    pub directories: DirectorySync,
}

impl DiskSpec {
    /// The same options with a separate seed for the disk of a node.
    #[must_use]
    pub fn for_node(self, index: usize) -> DiskSpec {
        let mut random = ChaCha8Rng::seed_from_u64(self.seed);
        random.set_stream(index as u64);
        DiskSpec {
            seed: random.random(),
            ..self
        }
    }
}

/// A mounted disk. Dropping it unmounts it.
#[derive(Debug)]
pub struct Disk {
    lasting: Lasting,
    trash_dir: PathBuf,
    mounted: Mutex<Mounted>,
    failures: AtomicU64,
}

/// The parts of a disk that outlast a power failure.
#[derive(Debug)]
struct Lasting {
    dir: PathBuf,
    root: Arc<OwnedFd>,
    trash: Arc<OwnedFd>,
    spec: DiskSpec,
    faults: Arc<Faults>,
    breakpoints: Arc<Breakpoints>,
}

#[derive(Debug)]
struct Mounted {
    volume: Arc<Volume>,
    supply: Arc<PowerSupply>,
    notifier: Arc<Notifier>,
}

impl Disk {
    /// Mounts a disk over an existing directory, whose content counts as synced. `trash` is a
    /// directory on the same file system for removed files whose removal is not synced. It is
    /// created if necessary, emptied, and removed with the disk.
    ///
    /// The calling process must have its own mount namespace, which removes the mount if the process dies.
    ///
    /// # Errors
    /// Where FUSE is missing or refused, and when one of the directories
    /// cannot be used.
    pub fn mount(dir: &Path, trash: &Path, spec: DiskSpec) -> Result<Disk, Error> {
        std::fs::create_dir_all(trash).map_err(Error::io("create the trash directory of", dir))?;
        let open_dir = |path: &Path| {
            let flags = OFlag::O_RDONLY | OFlag::O_DIRECTORY | OFlag::O_CLOEXEC;
            open(path, flags, Mode::empty()).map(Arc::new)
        };
        let lasting = Lasting {
            dir: dir.to_owned(),
            root: open_dir(dir).map_err(Error::io("open the directory of", dir))?,
            trash: open_dir(trash).map_err(Error::io("open the trash directory of", dir))?,
            spec,
            faults: Arc::new(Faults::new(spec.seed)),
            breakpoints: Arc::default(),
        };
        Ok(Disk {
            mounted: Mutex::new(lasting.mount()?),
            lasting,
            trash_dir: trash.to_owned(),
            failures: AtomicU64::new(0),
        })
    }

    /// The mount point.
    pub fn path(&self) -> &Path {
        &self.lasting.dir
    }

    /// Whether a process has tried to write to a file since the disk was first mounted.
    pub fn has_been_written(&self) -> bool {
        self.lasting.faults.has_seen_write()
    }

    /// Cuts the power: from now on every request fails with EIO and nothing changes. Waits for
    /// running requests, but not for a slow disk.
    ///
    /// Call it when the node's processes are about to end, so that they neither wait for the disk
    /// nor write anything on their way out. [`Disk::lose_power`] comes next.
    pub fn cut_power(&self) {
        lock(&self.mounted).supply.cut();
    }

    /// Fails and restores the power: unsynced changes are lost according to the policy, and a fresh
    /// disk is mounted. Faults stay installed.
    ///
    /// The node's processes must be gone. Files that others still have open stay dead (ENOTCONN).
    ///
    /// # Errors
    /// When the disk cannot be unmounted or mounted again, or unsynced changes cannot be undone.
    /// The disk then stays without power.
    pub fn lose_power(&self, policy: LossPolicy) -> Result<Lost, Error> {
        let mut mounted = lock(&self.mounted);
        mounted.supply.cut();
        mount::unmount(self.path()).map_err(Error::io("unmount", self.path()))?;
        let failure = self.failures.fetch_add(1, Ordering::Relaxed);
        let mut draw = LossDraw::new(policy, self.lasting.spec.seed, failure);
        let lost = mounted.volume.lose_unsynced(&mut draw);
        let lost = lost.map_err(Error::io("undo the unsynced changes of", self.path()))?;
        *mounted = self.lasting.mount()?;
        Ok(lost)
    }

    /// Sets a breakpoint in the middle of a program's work. It is reached when a name in a
    /// directory has been created, changed or removed, and then `then_requests` more requests have
    /// written, synced or changed a name.
    ///
    /// With `freeze`, the disk freezes at that point: every request waits until the breakpoint is
    /// dropped or the power is cut, for a second at most. The caller must not wait for a process
    /// that may be waiting for the disk.
    pub fn breakpoint(&self, then_requests: u32, freeze: bool) -> Breakpoint {
        self.lasting.breakpoints.add(then_requests, freeze)
    }

    /// Installs a fault. Wrong blocks are only in files whose path in the data directory matches
    /// `files`. A fault of reads also affects what the kernel had cached.
    pub fn install(&self, effect: DiskEffect, files: Option<Regex>) -> DiskFaultId {
        let id = self.lasting.faults.install(effect, files);
        if changes_reads(effect) {
            self.invalidate_cache();
        }
        id
    }

    /// What a fault has done so far.
    ///
    /// # Errors
    /// When it is not installed.
    pub fn counters(&self, id: DiskFaultId) -> Result<DiskFaultCounters, Error> {
        self.lasting
            .faults
            .counters(id)
            .ok_or_else(|| self.unknown_fault())
    }

    /// Removes a fault and returns its final counters.
    ///
    /// # Errors
    /// When it is not installed.
    pub fn heal(&self, id: DiskFaultId) -> Result<DiskFaultCounters, Error> {
        let (effect, counters) = self.lasting.faults.heal(id).ok_or_else(|| self.unknown_fault())?;
        // A sync that fails drops data that the cache still has.
        if changes_reads(effect) || matches!(effect, DiskEffect::SyncError { .. }) {
            self.invalidate_cache();
        }
        Ok(counters)
    }

    /// Invalidates the kernel's cache of file contents.
    fn invalidate_cache(&self) {
        // Without the lock, because the kernel waits for running reads, which may be slow.
        let (volume, notifier) = {
            let mounted = lock(&self.mounted);
            (Arc::clone(&mounted.volume), Arc::clone(&mounted.notifier))
        };
        for file in volume.files() {
            // Fails for files that the kernel does not know; those are not cached.
            let _ = notifier.inval_inode(fuser::INodeNo(file), 0, 0);
        }
    }

    fn unknown_fault(&self) -> Error {
        Error::UnknownFault(self.path().to_owned())
    }
}

impl Drop for Disk {
    fn drop(&mut self) {
        let mounted = lock(&self.mounted);
        mounted.supply.cut();
        // What remains after an error disappears with the sandbox. The directory underneath is
        // complete in any case.
        let removed = mount::unmount(self.path())
            .and_then(|()| Ok(mounted.volume.empty_trash()?))
            .and_then(|()| std::fs::remove_dir(&self.trash_dir));
        if let Err(error) = removed {
            tracing::warn!("cannot remove the disk at {}: {error}", self.path().display());
        }
    }
}

impl Lasting {
    /// Mounts a fresh disk over the directory.
    fn mount(&self) -> Result<Mounted, Error> {
        let (dir, root, trash) = (&*self.dir, &self.root, &self.trash);
        let refused = |source| Error::Unsupported {
            dir: dir.to_owned(),
            source,
        };
        let use_directory = Error::io("use the directory of", dir);
        let volume = Volume::new(
            Arc::clone(root),
            Arc::clone(trash),
            UndoLimits::default(),
            self.spec,
        );
        let volume = Arc::new(volume.map_err(use_directory)?);
        // Leftovers of an earlier harness that was killed.
        volume.empty_trash().map_err(use_directory)?;
        let supply = Arc::new(PowerSupply::default());
        let filesystem = FuseVolume::new(
            Arc::clone(&volume),
            Arc::clone(&self.faults),
            Arc::clone(&self.breakpoints),
            Arc::clone(&supply),
        );
        let device = mount::open_device().map_err(refused)?;
        mount::mount_over(&device, dir).map_err(refused)?;
        let mut config = Config::default();
        config.acl = SessionACL::All;
        config.n_threads = Some(THREADS);
        let notifier = Session::from_fd(filesystem, device, SessionACL::All, config).and_then(|session| {
            let notifier = Arc::new(session.notifier());
            // Its threads end with the mount, and nobody joins them.
            session.spawn().map(|_| notifier)
        });
        let notifier = notifier.map_err(|error| {
            // A mount without a server would only block its users. The first error is the one to
            // report.
            let _ = mount::unmount(dir);
            Error::io("serve", dir)(error)
        })?;
        Ok(Mounted {
            volume,
            supply,
            notifier,
        })
    }
}

/// Ignores poisoning, so that the disk can be removed after a request has panicked.
fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

//! Serves the kernel's FUSE requests from a volume, and applies faults to them.
//!
//! The kernel may cache names and attributes for a long time, because all changes go through it. Reads use
//! the page cache. A `write` reaches this file system before it returns (there is no FUSE write-back cache),
//! so all unsynced writes are known here.
//!
//! Stores to a shared mapping stay in the page cache until the kernel writes them on msync, fsync, munmap,
//! close or exit. From then on they are ordinary unsynced writes. A power failure before that point loses
//! them, because remounting the disk discards the page cache.
//!
//! `sync` and `syncfs` do not reach a FUSE file system in a user namespace (the kernel sends them only to
//! virtiofs), and `sync_file_range` does nothing here. None of them makes anything durable.
//!
//! Read next: `requests` for the individual requests, `steps` for crash points.

mod attributes;
mod listings;
mod requests;
mod steps;

use super::breakpoint::Breakpoints;
use super::fault::{Faults, Request};
use super::power::PowerSupply;
use super::step::{Operation, StepLog};
use super::volume::{Entry, Kind, Owner, Volume};
use fuser::{FopenFlags, INodeNo};
use listings::Listings;
use nix::errno::Errno;
use std::ffi::OsStr;
use std::sync::{Arc, RwLock};
use steps::Action;

/// Maximum size of a read or write, in bytes.
const REQUEST_BYTES_MAX: u32 = 1 << 20;

/// ext4 stores the target of a symbolic link in the inode, if it has at most this many bytes.
const INLINE_TARGET_BYTES_MAX: usize = 59;

const WRITE_LOCKS: usize = 64;

/// A volume mounted through FUSE.
#[derive(Debug)]
pub struct FuseVolume {
    volume: Arc<Volume>,
    faults: Arc<Faults>,
    breakpoints: Arc<Breakpoints>,
    steps: Arc<StepLog>,
    supply: Arc<PowerSupply>,
    listings: Listings,
    /// Locks striped by file number. In-flight writes hold them shared; see [`FuseVolume::read_into`].
    writes: [RwLock<()>; WRITE_LOCKS],
}

impl FuseVolume {
    pub fn new(
        volume: Arc<Volume>,
        faults: Arc<Faults>,
        breakpoints: Arc<Breakpoints>,
        steps: Arc<StepLog>,
        supply: Arc<PowerSupply>,
    ) -> FuseVolume {
        FuseVolume {
            volume,
            faults,
            breakpoints,
            steps,
            supply,
            listings: Listings::default(),
            writes: std::array::from_fn(|_| RwLock::default()),
        }
    }

    /// Performs an operation if there is power.
    fn with_power<T>(&self, act: impl FnOnce(&Volume) -> Result<T, Errno>) -> Result<T, Errno> {
        let _powered = self.supply.hold()?;
        act(&self.volume)
    }

    /// Like [`FuseVolume::with_power`], for requests that slow and failing disks affect.
    /// `on_failure` is called when a fault fails the request.
    fn with_faults<T>(
        &self,
        request: Request,
        on_failure: impl FnOnce(&Volume),
        act: impl FnOnce(&Volume) -> Result<T, Errno>,
    ) -> Result<T, Errno> {
        self.supply.wait(self.faults.delay())?;
        self.with_power(|volume| {
            volume.write_back_expired();
            if self.faults.fails(request) {
                on_failure(volume);
                return Err(Errno::EIO);
            }
            act(volume).inspect(|_| {
                if request != Request::Read {
                    self.breakpoints.count_request(false, &self.supply);
                }
            })
        })
    }

    /// Performs an operation that changes a directory entry.
    fn change_name<T>(
        &self,
        action: Action<'_>,
        act: impl FnOnce(&Volume) -> Result<T, Errno>,
    ) -> Result<T, Errno> {
        let count = |_: &T| self.breakpoints.count_request(true, &self.supply);
        self.step(action, || self.with_power(|volume| act(volume).inspect(count)))
    }

    fn create_entry(
        &self,
        parent: INodeNo,
        name: &OsStr,
        kind: Kind<'_>,
        owner: Owner,
    ) -> Result<Entry, Errno> {
        // An empty file needs only an inode and a directory entry, which a full disk usually still has.
        let needs_block = match kind {
            Kind::Directory(_) => true,
            Kind::Symlink(target) => target.as_os_str().len() > INLINE_TARGET_BYTES_MAX,
            Kind::File(_) | Kind::Node(..) => false,
        };
        self.change_name(Action::OnName(Operation::Create, parent.0, name), |volume| {
            self.faults.check_space(needs_block)?;
            let entry = volume.create(parent.0, name, kind, owner)?;
            self.faults.file_created(entry.id);
            Ok(entry)
        })
    }

    fn writes_of(&self, file: u64) -> &RwLock<()> {
        &self.writes[file as usize % WRITE_LOCKS]
    }

    fn read_into(&self, file: u64, offset: u64, buffer: &mut [u8]) -> Result<usize, Errno> {
        // Wait for in-flight writes. The kernel updates its cache before it sends a write. If it evicts that
        // page and reads it again before the write completes, it caches the old bytes, or zeros, permanently.
        drop(self.writes_of(file).write());
        let act = |volume: &Volume| {
            let count = volume.read(file, offset, buffer)?;
            self.faults
                .after_read(file, || volume.path(file), offset, &mut buffer[..count]);
            Ok(count)
        };
        self.with_faults(Request::Read, |_| (), act)
    }

    fn write_from(&self, file: u64, offset: u64, data: &[u8]) -> Result<usize, Errno> {
        self.faults.note_write();
        let _in_flight = self.writes_of(file).read();
        let act = |volume: &Volume| {
            let end = offset.saturating_add(data.len() as u64);
            let grows = end.saturating_sub(volume.size(file)?.max(offset));
            let data = match self.faults.check_space(grows > 0) {
                // The part that overwrites existing content needs no new space.
                Err(_) if grows < data.len() as u64 => &data[..data.len() - grows as usize],
                checked => checked.map(|()| data)?,
            };
            self.faults.before_write(
                file,
                || volume.path(file),
                &(offset..end),
                |range| {
                    let mut old =
                        vec![0; usize::try_from(range.end - range.start).expect("a block is small")];
                    let count = volume.read(file, range.start, &mut old).unwrap_or(0);
                    old.truncate(count);
                    old
                },
            );
            volume.write(file, offset, data)
        };
        self.step(Action::Write { file, offset }, || {
            self.with_faults(Request::Write, |_| (), act)
        })
    }

    fn sync_file(&self, file: u64, data_only: bool) -> Result<(), Errno> {
        // As on most Linux file systems, no later sync writes the data of a failed sync. Dropping the data
        // fails only for directories, which are synced through `fsyncdir`.
        let drop_unsynced = |volume: &Volume| {
            let _ = volume.drop_unsynced_content(file);
        };
        self.step(Action::OnFile(Operation::Sync, file), || {
            self.with_faults(Request::Sync, drop_unsynced, |volume| {
                volume.sync(file, data_only)
            })
        })
    }

    fn open_flags(&self) -> FopenFlags {
        // Read faults take effect when a file is opened again, as after a restart with a cold
        // cache.
        if self.faults.affects_reads() {
            FopenFlags::empty()
        } else {
            FopenFlags::FOPEN_KEEP_CACHE
        }
    }
}

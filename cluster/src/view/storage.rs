//! The place for the layers of one cluster: the store's disk, or memory if an overlay cannot write to that disk.
//!
//! The kernel refuses NFS, another overlay and most FUSE file systems, or accepts them with fewer features. So a trial
//! decides, and no list of file systems or kernel versions.

use super::layer::{enter_new_mounts, mount_overlay};
use crate::sandbox::mount_memory;
use crate::threads::on_new_thread;
use nix::libc;
use nix::mount::{MntFlags, umount2};
use nix::sys::statfs::{TMPFS_MAGIC, statfs};
use nix::sys::statvfs::statvfs;
use serde::{Deserialize, Serialize};
use std::fs::{self, File};
use std::io;
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt};
use std::path::{Path, PathBuf};

/// With less free space, a write of a program may have failed.
const FREE_BYTES_MIN: u64 = 4 << 20;
/// In the run's directory.
pub const LAYERS_DIR: &str = ".layers";
/// The room for layers in memory.
pub const MEMORY_MIB_MAX: u64 = 512;

#[derive(Debug)]
pub struct Storage {
    dir: PathBuf,
    is_mounted: bool,
    layers: u64,
    pub features: Features,
}

/// Before Linux 6.6, layers in memory have neither feature.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Features {
    /// Whether programs can remove, replace and rename directories. An overlay marks those with extended attributes.
    pub replaces_directories: bool,
    pub has_direct_io: bool,
}

impl Storage {
    /// On a kernel without overlays, the layers stay empty.
    pub fn create(run: &Path) -> io::Result<Storage> {
        let dir = run.join(LAYERS_DIR);
        fs::DirBuilder::new().mode(0o700).create(&dir)?;
        let mut storage = Storage {
            dir,
            is_mounted: false,
            layers: 0,
            features: Features::default(),
        };
        storage.features = storage.try_overlay(run).unwrap_or_default();
        if !storage.features.replaces_directories {
            mount_memory(&storage.dir, &format!("mode=700,size={MEMORY_MIB_MAX}m"))?;
            storage.is_mounted = true;
            storage.features = storage.try_overlay(Path::new("lower")).unwrap_or_default();
        }
        Ok(storage)
    }

    /// `lower` is the run's directory for a disk, because a store is usually below a root, which older kernels refuse.
    fn try_overlay(&mut self, lower: &Path) -> io::Result<Features> {
        let dir = self.create_layer()?;
        let features = on_new_thread(|| {
            enter_new_mounts(&dir)?;
            for path in ["lower/old/entry", "merged", "0", "1"] {
                fs::create_dir_all(path)?;
            }
            mount_overlay(Path::new("merged"), 0, &File::open(lower)?)?;
            mount_overlay(Path::new("merged"), 1, &File::open("lower")?)?;
            let replaced = fs::remove_dir_all("merged/old").and_then(|()| fs::create_dir("merged/old"));
            let direct = File::options()
                .write(true)
                .create_new(true)
                .custom_flags(libc::O_DIRECT)
                .open("merged/new");
            Ok(Features {
                replaces_directories: replaced.is_ok(),
                has_direct_io: direct.is_ok(),
            })
        });
        discard(&dir);
        features
    }

    pub fn create_layer(&mut self) -> io::Result<PathBuf> {
        self.layers += 1;
        let dir = self.dir.join(self.layers.to_string());
        fs::create_dir(&dir).map(|()| dir)
    }

    pub fn is_in_memory(&self) -> bool {
        statfs(&self.dir).is_ok_and(|it| it.filesystem_type() == TMPFS_MAGIC)
    }

    /// Whether the layers have used up [`MEMORY_MIB_MAX`].
    pub fn has_filled_memory(&self) -> bool {
        self.is_mounted && self.is_full()
    }

    pub fn free_bytes(&self) -> u64 {
        match statvfs(&self.dir) {
            // Btrfs does not count its files.
            Ok(it) if it.files() > 0 && it.files_available() == 0 => 0,
            Ok(it) if it.blocks() > 0 => it.blocks_available().saturating_mul(it.fragment_size()),
            _ => u64::MAX,
        }
    }

    pub fn is_full(&self) -> bool {
        self.free_bytes() < FREE_BYTES_MIN
    }
}

impl Drop for Storage {
    fn drop(&mut self) {
        if self.is_mounted {
            // After an error, an empty directory stays in the run.
            let _ = umount2(&self.dir, MntFlags::MNT_DETACH);
        }
        discard(&self.dir);
    }
}

/// Deletes layers. No overlay is mounted in the namespace of the harness, so this cannot reach a real file.
pub fn discard(dir: &Path) {
    if let Err(error) = crate::files::remove(dir) {
        tracing::debug!("cannot discard a layer: {error}");
    }
}

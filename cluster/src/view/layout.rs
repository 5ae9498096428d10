//! Chooses the directories that get an overlay.
//!
//! An ordinary user can have no overlay on `/`, and an overlay cannot copy the directories of other users. So each place that
//! the user can write to needs a separate *root*. A search finds these places before any program starts.

use super::limits::has_known_owner;
use super::mount_table::MountTable;
use super::shown;
use super::storage::Features;
use crate::tracer::caller::is_virtual;
use nix::unistd::{AccessFlags, access};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeSet, VecDeque};
use std::path::{Path, PathBuf};

/// The most sockets and pipes, and the most placeholders. Each new one costs a start of the nodes.
pub const PATHS_MAX: usize = 16;
/// The search ends at this many roots, because each reset mounts them again.
const FOUND_ROOTS_MAX: usize = 48;
/// The search reaches directories such as `/var/lib/NAME`.
const DEPTH_MAX: usize = 3;
const EXAMINED_MAX: usize = 10_000;

/// What a private view has learned about a system, as plain data for further clusters.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ViewLayout {
    /// A layer names each root by its position, so roots are only added.
    pub(super) roots: Vec<PathBuf>,
    /// The sockets and pipes of other programs. An overlay would not connect to them.
    pub(super) channels: Vec<PathBuf>,
    /// The large files that programs only append to; see [`super::appends`].
    pub(super) placeholders: BTreeSet<PathBuf>,
    /// The files for which a placeholder was not enough.
    pub(super) whole_files: BTreeSet<PathBuf>,
    /// What the kernel has granted at the last mount. `None` if the view has no layer.
    pub(super) granted: Option<(Features, Vec<PathBuf>)>,
}

impl ViewLayout {
    /// `named` has the directories that the descriptor names. The directories in `real` need no root.
    pub(super) fn new(named: &[PathBuf], real: &[PathBuf], mounts: &MountTable) -> ViewLayout {
        let own = [std::env::current_dir().ok(), std::env::home_dir()];
        let shared = ["/tmp", "/var/tmp", "/dev/shm", "/run"].map(PathBuf::from);
        let is_excluded = |dir: &Path| is_virtual(dir) || real.iter().any(|it| dir.starts_with(it));
        let mut layout = ViewLayout::default();
        for dir in named.iter().chain(own.iter().flatten()).chain(&shared) {
            if let Ok(dir) = dir.canonicalize()
                && dir.is_dir()
                && !is_excluded(&dir)
            {
                // The error comes again if a program writes there.
                let _ = layout.cover(&dir, mounts);
            }
        }
        layout.search(mounts, is_excluded);
        layout
    }

    /// Adds the writable directories, shallow ones first.
    fn search(&mut self, mounts: &MountTable, is_excluded: impl Fn(&Path) -> bool) {
        let split_roots = self.roots.iter().filter(|root| mounts.has_mount_below(root));
        let mut pending = VecDeque::from([PathBuf::from("/")]);
        pending.extend(split_roots.cloned());
        let mut examined = BTreeSet::new();
        while let Some(parent) = pending.pop_front() {
            for dir in subdirectories(&parent).filter(|dir| !is_excluded(dir)) {
                if examined.len() >= EXAMINED_MAX || self.roots.len() >= FOUND_ROOTS_MAX {
                    return;
                } else if !examined.insert(dir.clone()) {
                    continue;
                }
                if mounts.has_mount_below(&dir) {
                    pending.push_back(dir);
                } else if mounts.is_closed(&dir) || self.roots.contains(&dir) {
                    continue;
                } else if access(&dir, AccessFlags::W_OK).is_ok() {
                    self.roots.push(dir);
                } else if dir.iter().count() <= DEPTH_MAX {
                    pending.push_back(dir);
                }
            }
        }
    }

    /// The innermost root above a path.
    pub(super) fn root_of(&self, path: &Path) -> Option<&Path> {
        self.roots
            .iter()
            .map(PathBuf::as_path)
            .filter(|root| path.starts_with(root))
            .max()
    }

    /// Adds a root for a directory, and returns whether it is new. The error is the reason why there can be none.
    ///
    /// Chooses the highest suitable directory, because files cannot be renamed from one overlay to another. It stops below
    /// `/dev`, because the devices in an overlay cannot be opened.
    pub(super) fn cover(&mut self, dir: &Path, mounts: &MountTable) -> Result<bool, String> {
        if dir.parent().is_none() {
            return Err("the kernel allows no overlay on /".to_owned());
        }
        access(dir, AccessFlags::W_OK).map_err(|error| format!("{}: {}", shown(dir), error.desc()))?;
        let mut root = dir;
        while let Some(parent) = root.parent()
            && !mounts.has_mount_below(parent)
            && !is_virtual(parent)
            && access(parent, AccessFlags::W_OK).is_ok()
            && has_known_owner(root)
        {
            root = parent;
        }
        let is_new = !self.roots.iter().any(|known| known == root);
        if is_new {
            self.roots.push(root.to_owned());
        }
        Ok(is_new)
    }

    pub(super) fn pass_through(&mut self, channel: &Path) -> Result<(), String> {
        if !self.channels.iter().any(|known| known == channel) {
            if self.channels.len() == PATHS_MAX {
                return Err(format!("uses more than {PATHS_MAX} older sockets and pipes"));
            }
            self.channels.push(channel.to_owned());
        }
        Ok(())
    }
}

fn subdirectories(dir: &Path) -> impl Iterator<Item = PathBuf> + use<> {
    let entries = dir.read_dir().into_iter().flatten().flatten();
    entries
        .filter(|entry| entry.file_type().is_ok_and(|kind| kind.is_dir()))
        .map(|entry| entry.path())
}

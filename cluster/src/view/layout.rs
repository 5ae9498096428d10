//! Chooses the directories that get an overlay.

use super::limits::has_known_owner;
use super::shown;
use super::storage::Features;
use nix::libc;
use nix::unistd::{AccessFlags, access};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

/// The most roots, the most sockets and pipes, and the most placeholders. Each new one costs a start of the nodes.
pub const PATHS_MAX: usize = 16;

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
    pub(super) fn new(project: &Path, run: &Path) -> ViewLayout {
        let dirs = [
            std::env::home_dir(),
            std::env::current_dir().ok(),
            Some(project.to_owned()),
        ];
        let mut layout = ViewLayout::default();
        for dir in dirs.into_iter().filter_map(|dir| dir?.canonicalize().ok()) {
            if !dir.starts_with(run) {
                // The error comes again if a program writes there.
                let _ = layout.add_root(&dir, run);
            }
        }
        layout
    }

    /// The innermost root above a path.
    pub(super) fn root_of(&self, path: &Path) -> Option<&Path> {
        self.roots
            .iter()
            .map(PathBuf::as_path)
            .filter(|root| path.starts_with(root))
            .max()
    }

    /// Adds a root above a file. The error is the reason why there can be none.
    pub(super) fn cover(&mut self, file: &Path, run: &Path) -> Result<(), String> {
        self.add_root(file.parent().unwrap_or(file), run)
    }

    /// Chooses the highest suitable directory, because files cannot be renamed from one overlay to another.
    fn add_root(&mut self, dir: &Path, run: &Path) -> Result<(), String> {
        let mounts = mount_points(run);
        let obstacle = |dir: &Path| {
            // The kernel refuses an overlay that would reveal the files below an inherited mount.
            if let Some(mount) = mounts
                .iter()
                .find(|mount| mount.starts_with(dir) && *mount != dir)
            {
                return Some(format!("{} is a mount point", shown(mount)));
            }
            access(dir, AccessFlags::W_OK)
                .err()
                .map(|error| format!("{}: {}", shown(dir), error.desc()))
        };
        obstacle(dir).map_or(Ok(()), Err)?;
        let is_public = |dir: &Path| dir.metadata().is_ok_and(|it| it.mode() & libc::S_ISVTX != 0);
        let mut root = dir;
        while let Some(parent) = root.parent()
            && obstacle(parent).is_none()
            && has_known_owner(root)
            && !is_public(root)
            && !is_public(parent)
        {
            root = parent;
        }
        add(&mut self.roots, root).ok_or_else(|| format!("the view has {PATHS_MAX} directories already"))
    }

    pub(super) fn pass_through(&mut self, channel: &Path) -> Result<(), String> {
        add(&mut self.channels, channel)
            .ok_or_else(|| format!("uses more than {PATHS_MAX} older sockets and pipes"))
    }
}

/// `None` if the list is full.
fn add(paths: &mut Vec<PathBuf>, path: &Path) -> Option<()> {
    if paths.iter().any(|known| known == path) {
        return Some(());
    }
    (paths.len() < PATHS_MAX).then(|| paths.push(path.to_owned()))
}

/// The mount points outside the run's directory.
fn mount_points(run: &Path) -> Vec<PathBuf> {
    let table = std::fs::read("/proc/self/mountinfo").unwrap_or_default();
    let table = String::from_utf8_lossy(&table);
    let escaped = table.lines().filter_map(|line| line.split(' ').nth(4));
    let paths = escaped.map(|path| {
        path.replace(r"\040", " ")
            .replace(r"\011", "\t")
            .replace(r"\012", "\n")
            .replace(r"\134", r"\")
    });
    paths
        .map(PathBuf::from)
        .filter(|path| !path.starts_with(run))
        .collect()
}

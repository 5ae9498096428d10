//! Keeps the old content of large files, such as the logs of earlier runs, out of the layer.
//!
//! An overlay copies a whole file at its first change. If programs only append to a large file, the layer gets a
//! *placeholder* instead: a hole with the length of the real file. A call that could read the hole is held, and later
//! layers copy that file.

use super::layout::PATHS_MAX;
use super::{ViewError, ViewLayout};
use crate::tracer::caller::Target;
use nix::libc;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

/// A smaller file is copied faster than the nodes start again.
const LARGE_BYTES: u64 = 1 << 20;

/// The placeholders of the current mounts, with their lengths.
#[derive(Debug, Default)]
pub struct Appends(BTreeMap<PathBuf, u64>);

impl Appends {
    pub fn new(layout: &ViewLayout) -> Appends {
        let length = |path: &PathBuf| Some((path.clone(), path.metadata().ok()?.len()));
        Appends(layout.placeholders.iter().filter_map(length).collect())
    }

    /// Notes a call below a root. `is_older` is true while the layer has no copy of the file.
    ///
    /// # Errors
    /// If the call has changed the layout, and has to be held.
    pub fn note(&self, target: &Target, is_older: bool, layout: &mut ViewLayout) -> Result<(), ViewError> {
        let (path, effect) = (&target.path, target.effect);
        let only_appends =
            effect.opens_with(libc::O_APPEND | libc::O_WRONLY) && !effect.opens_with(libc::O_TRUNC);
        let is_large = target.file.as_ref().is_some_and(|file| file.len() > LARGE_BYTES);
        let has_room = layout.placeholders.len() + layout.whole_files.len() < PATHS_MAX;
        if self.0.contains_key(path) && !only_appends {
            layout.placeholders.remove(path);
            layout.whole_files.insert(path.clone());
        } else if only_appends && is_older && is_large && has_room && !layout.whole_files.contains(path) {
            layout.placeholders.insert(path.clone());
        } else {
            return Ok(());
        }
        Err(ViewError::Incomplete(path.clone()))
    }

    /// The length of the hole at the start of a placeholder.
    pub fn old_length(&self, path: &Path) -> Option<u64> {
        self.0.get(path).copied()
    }
}

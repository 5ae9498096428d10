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

/// The large real files that programs have only appended to since the last mount, with their old lengths.
#[derive(Debug, Default)]
pub struct Appends {
    old_lengths: BTreeMap<PathBuf, u64>,
    /// The placeholders of the current mounts.
    placeholders: Vec<PathBuf>,
}

impl Appends {
    pub fn new(layout: &ViewLayout) -> Appends {
        let length = |path: &PathBuf| Some((path.clone(), path.metadata().ok()?.len()));
        Appends {
            old_lengths: layout.placeholders.iter().filter_map(length).collect(),
            placeholders: layout.placeholders.iter().cloned().collect(),
        }
    }

    /// Notes a call below a root. `is_older` is true while the layer has no copy of the file.
    ///
    /// # Errors
    /// If the call has changed the layout, and has to be held.
    pub fn note(
        &mut self,
        target: &Target,
        is_older: bool,
        layout: &mut ViewLayout,
    ) -> Result<(), ViewError> {
        let (path, effect) = (&target.path, target.effect);
        let appends = effect.opens_with(libc::O_APPEND) && !effect.opens_with(libc::O_TRUNC);
        let only_appends = appends && effect.opens_with(libc::O_WRONLY);
        if self.placeholders.contains(path) && !only_appends {
            layout.placeholders.remove(path);
            layout.whole_files.insert(path.clone());
            return Err(ViewError::Incomplete(path.clone()));
        }
        let length = target.file.as_ref().map_or(0, |file| file.len());
        if appends && is_older && length > LARGE_BYTES {
            self.old_lengths.insert(path.clone(), length);
            let has_room = layout.placeholders.len() + layout.whole_files.len() < PATHS_MAX;
            if only_appends && has_room && !layout.whole_files.contains(path) {
                layout.placeholders.insert(path.clone());
                return Err(ViewError::Incomplete(path.clone()));
            }
        } else if !appends && target.is_changed() {
            self.old_lengths.remove(path);
        }
        Ok(())
    }

    /// The number of bytes at the start of a file that are not worth keeping.
    pub fn old_length(&self, path: &Path) -> u64 {
        self.old_lengths.get(path).copied().unwrap_or(0)
    }
}

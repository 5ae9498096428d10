//! Recognises the files that other processes than nodes and hooks write. Restoring such a file would destroy data.
//!
//! Such a process either has the file open before any node does, or it closes the file in addition to the nodes.

use crate::kernel;
use nix::sys::inotify::{AddWatchFlags, InitFlags, Inotify, WatchDescriptor};
use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::path::{Path, PathBuf};

#[derive(Debug, Default)]
pub struct OtherWriters {
    /// Created on demand, because a user may have only a few.
    inotify: Option<Inotify>,
    /// The files that nodes have used since the last reset.
    watches: BTreeMap<PathBuf, Option<WatchDescriptor>>,
    /// How often nodes have opened a file for writing, minus how often any writer has closed it.
    open_counts: BTreeMap<WatchDescriptor, i64>,
    shared: BTreeSet<PathBuf>,
}

impl OtherWriters {
    /// Call this before a node uses a regular file.
    pub fn watch(&mut self, path: &Path, is_opened: bool) {
        if !self.watches.contains_key(path) && File::open(path).is_ok_and(kernel::has_writer) {
            self.shared.insert(path.to_owned());
        }
        if self.inotify.is_none() {
            self.inotify = Inotify::init(InitFlags::IN_NONBLOCK | InitFlags::IN_CLOEXEC).ok();
        }
        // The kernel merges successive equal events, so the opens have to separate the closes.
        let events = AddWatchFlags::IN_OPEN | AddWatchFlags::IN_CLOSE_WRITE;
        let watch = self
            .inotify
            .as_ref()
            .and_then(|it| it.add_watch(path, events).ok());
        self.watches.entry(path.to_owned()).or_insert(watch);
        if let Some(watch) = watch {
            *self.open_counts.entry(watch).or_default() += i64::from(is_opened);
        }
    }

    /// Evaluates and ends the watches. No node may be running.
    pub fn end_round(&mut self) {
        let (watches, mut open_counts) = (
            std::mem::take(&mut self.watches),
            std::mem::take(&mut self.open_counts),
        );
        let Some(inotify) = &self.inotify else { return };
        for watch in open_counts.keys() {
            // Fails if the file has been deleted.
            let _ = inotify.rm_watch(*watch);
        }
        for event in std::iter::from_fn(|| inotify.read_events().ok()).flatten() {
            *open_counts.entry(event.wd).or_default() -=
                i64::from(event.mask.contains(AddWatchFlags::IN_CLOSE_WRITE));
        }
        for (path, watch) in watches {
            if watch.is_some_and(|watch| open_counts[&watch] < 0) {
                self.shared.insert(path);
            }
        }
    }

    pub fn write(&self, path: &Path) -> bool {
        self.shared.contains(path)
    }
}

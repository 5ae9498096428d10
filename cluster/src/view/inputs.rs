//! Notices that another program has changed a real file that the programs in the view have read.
//!
//! Locks do not reach through an overlay, and the kernel does not define the effect of a change below it. Many loggers
//! open their file for appending and reading, and never read it. For such a file, inotify reports the reads.

use crate::files::path_of;
use crate::tracer::caller::{Caller, Target};
use crate::tracer::file_calls::Effect;
use nix::fcntl::OFlag;
use nix::libc;
use nix::sys::inotify::{AddWatchFlags, InitFlags, Inotify, WatchDescriptor};
use std::collections::{BTreeMap, HashSet};
use std::fs::Metadata;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

/// The most files whose changes are noticed.
const FILES_MAX: usize = 10_000;

/// The files that programs have opened for reading since the last mount.
#[derive(Debug, Default)]
pub struct Inputs {
    files: BTreeMap<PathBuf, Input>,
    /// Outlives the mounts, because closing it takes milliseconds.
    inotify: Option<Inotify>,
    unread: HashSet<WatchDescriptor>,
}

#[derive(Debug)]
struct Input {
    change_time: Option<(i64, i64)>,
    /// `None` if the file counts as read.
    watch: Option<WatchDescriptor>,
}

impl Inputs {
    /// Notes a call below a root. `is_older` is true while the layer has no copy of the file.
    pub fn note(&mut self, caller: &Caller, target: &Target, is_older: bool) {
        let (path, effect) = (&target.path, target.effect);
        let may_read =
            effect == Effect::Read || effect.opens_with(libc::O_RDWR) && !effect.opens_with(libc::O_TRUNC);
        let appends = effect.opens_with(libc::O_APPEND);
        if let Some(known) = self.files.get_mut(path) {
            known.watch.take_if(|_| may_read && !appends);
        } else if may_read
            && target.file.as_ref().is_some_and(Metadata::is_file)
            && self.files.len() < FILES_MAX
            && (is_older || path.exists())
        {
            let watch = appends.then(|| self.watch_reads(caller, path)).flatten();
            self.files.insert(
                path.clone(),
                Input {
                    change_time: change_time(path),
                    watch,
                },
            );
        }
    }

    fn watch_reads(&mut self, caller: &Caller, path: &Path) -> Option<WatchDescriptor> {
        if self.inotify.is_none() {
            self.inotify = Inotify::init(InitFlags::IN_NONBLOCK | InitFlags::IN_CLOEXEC).ok();
        }
        let file = caller.root().ok()?.open(path, OFlag::O_PATH).ok()?;
        let first_read = AddWatchFlags::IN_ACCESS | AddWatchFlags::IN_ONESHOT;
        let watch = self
            .inotify
            .as_ref()?
            .add_watch(&path_of(&file), first_read)
            .ok()?;
        self.unread.insert(watch);
        Some(watch)
    }

    fn receive_reads(&mut self) {
        while let Some(Ok(events)) = self.inotify.as_ref().map(Inotify::read_events) {
            for event in events {
                if event.mask.contains(AddWatchFlags::IN_Q_OVERFLOW) {
                    self.unread.clear();
                }
                self.unread.remove(&event.wd);
            }
        }
    }

    /// The first file that has been read, and has changed since it was opened.
    pub fn outside_change(&mut self) -> Option<&Path> {
        self.receive_reads();
        let mut read = self
            .files
            .iter()
            .filter(|(_, it)| it.watch.is_none_or(|watch| !self.unread.contains(&watch)));
        read.find(|(path, it)| change_time(path) != it.change_time)
            .map(|(path, _)| path.as_path())
    }

    /// The kernel removes the watches with their mounts.
    pub fn clear(&mut self) {
        self.receive_reads();
        self.files.clear();
        self.unread.clear();
    }
}

fn change_time(path: &Path) -> Option<(i64, i64)> {
    path.symlink_metadata()
        .ok()
        .map(|real| (real.ctime(), real.ctime_nsec()))
}

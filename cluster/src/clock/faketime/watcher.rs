//! Detects when a node reads its clock: libfaketime opens the control file whenever the program asks for the
//! time, and the kernel reports that through inotify.
//!
//! Without this, a node that never reads the time would seem to have survived every clock fault.

use nix::errno::Errno;
use nix::sys::inotify::{AddWatchFlags, InitFlags, Inotify};
use std::ffi::OsString;
use std::io;
use std::path::Path;

/// Maximum number of inotify reads per call. Each returns a few dozen events. The kernel's queue holds 16384
/// events and merges consecutive identical ones.
const READS_MAX: usize = 1_000;

/// Monitors the control file of a clock for reads.
#[derive(Debug)]
pub struct ClockReadWatcher {
    inotify: Inotify,
    file: OsString,
}

impl ClockReadWatcher {
    /// Starts monitoring a file in an existing directory.
    pub fn watch(dir: &Path, file: &str) -> io::Result<ClockReadWatcher> {
        let inotify = Inotify::init(InitFlags::IN_NONBLOCK | InitFlags::IN_CLOEXEC)?;
        inotify.add_watch(dir, AddWatchFlags::IN_OPEN)?;
        Ok(ClockReadWatcher {
            inotify,
            file: file.into(),
        })
    }

    /// Whether the file was opened since the last call.
    pub fn was_read(&self) -> bool {
        let mut was_read = false;
        for _ in 0..READS_MAX {
            let events = match self.inotify.read_events() {
                Ok(events) => events,
                Err(Errno::EINTR) => continue,
                // The queue is empty.
                Err(_) => break,
            };
            let overflowed = |mask: AddWatchFlags| mask.contains(AddWatchFlags::IN_Q_OVERFLOW);
            was_read |= events
                .iter()
                .any(|event| event.name.as_ref() == Some(&self.file) || overflowed(event.mask));
        }
        was_read
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::fs;

    #[test]
    fn a_read_is_reported_once_and_replacing_the_file_is_not_a_read() {
        let dir = tempfile::tempdir().unwrap();
        let (file, new) = (dir.path().join("offset"), dir.path().join("offset.new"));
        fs::write(&file, "+0\n").unwrap();
        let watcher = ClockReadWatcher::watch(dir.path(), "offset").unwrap();
        assert!(!watcher.was_read());
        fs::write(&new, "+1\n").unwrap();
        fs::rename(&new, &file).unwrap();
        assert!(!watcher.was_read());
        for _ in 0..100_000 {
            fs::File::open(&file).unwrap();
        }
        assert!(watcher.was_read());
        assert!(!watcher.was_read());
        fs::read(&file).unwrap();
        assert!(watcher.was_read());
    }
}

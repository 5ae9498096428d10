//! Records which stopped time belongs to which true time, so that the tracers can translate the times of files.

use crate::clock::vdso::virtual_time::Mark;
use crate::clock_setting::NS;
use nix::sys::memfd::{MFdFlags, memfd_create};
use std::fs::File;
use std::io;
use std::os::unix::fs::{FileExt, MetadataExt};
use std::time::Duration;

/// The most by which the time of a file lags behind the clock. On Linux it lags by up to one tick of the scheduler,
/// which can be this long.
const LAG_MAX_NS: i128 = NS / 100;

#[derive(Debug)]
pub struct FileTimes {
    /// A file whose only purpose is to get times from the kernel.
    probe: File,
    pub marks: Vec<Mark>,
}

impl FileTimes {
    pub fn new() -> io::Result<FileTimes> {
        Ok(FileTimes {
            probe: memfd_create("file times", MFdFlags::MFD_CLOEXEC)?.into(),
            marks: Vec::new(),
        })
    }

    /// Adds and returns a mark if the wall clock has moved too far beyond the last mark.
    pub fn note_time(&mut self, shown_ns: i128) -> io::Result<Option<Mark>> {
        if self
            .marks
            .last()
            .is_some_and(|last| shown_ns - last.shown_ns < LAG_MAX_NS)
        {
            return Ok(None);
        }
        // The mark needs a time that no earlier change of a file has, and that every later change reaches. Before
        // Linux 6.13, that takes until the next tick.
        let before_ns = self.touch()?;
        loop {
            let true_ns = self.touch()?;
            if true_ns != before_ns {
                self.marks.push(Mark { true_ns, shown_ns });
                return Ok(self.marks.last().copied());
            }
            std::thread::sleep(Duration::from_micros(200));
        }
    }

    fn touch(&self) -> io::Result<i128> {
        self.probe.write_all_at(&[0], 0)?;
        let metadata = self.probe.metadata()?;
        Ok(i128::from(metadata.ctime()) * NS + i128::from(metadata.ctime_nsec()))
    }
}

//! Disk errors.

use std::io;
use std::path::{Path, PathBuf};

/// Why an operation on a disk failed.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// This machine lacks FUSE, or forbids its use.
    #[error("cannot mount a disk over {}: {source}", dir.display())]
    Unsupported {
        /// The mount point.
        dir: PathBuf,
        /// The cause and the remedy.
        source: Unsupported,
    },
    /// A system call failed.
    #[error("cannot {action} the disk at {}: {source}", dir.display())]
    Io {
        /// The step that failed: `unmount`.
        action: &'static str,
        /// The mount point.
        dir: PathBuf,
        /// The kernel's error.
        source: io::Error,
    },
    /// The fault was never installed on the disk at this mount point, or has already been healed.
    #[error("the fault is not installed on the disk at {}", .0.display())]
    UnknownFault(PathBuf),
}

impl Error {
    pub(crate) fn io<E: Into<io::Error>>(action: &'static str, dir: &Path) -> impl Fn(E) -> Error + Copy {
        move |source| Error::Io {
            action,
            dir: dir.to_owned(),
            source: source.into(),
        }
    }
}

/// Why FUSE cannot be used on this machine.
#[derive(Debug, thiserror::Error)]
#[error("{reason}; {fix}")]
pub struct Unsupported {
    /// The feature that this machine lacks or forbids.
    pub reason: String,
    /// The remedy, as a command where possible.
    pub fix: &'static str,
}

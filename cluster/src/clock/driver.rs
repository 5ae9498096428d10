//! The interface between a node's clock and the two mechanisms that apply it, `vdso` and `faketime`.

use super::probe::Sample;
use crate::clock_setting::Setting;
use crate::error::{Error, Missing};
use crate::kernel::trace::Tracing;
use crate::sandbox::SHARED_MEMORY;
use descriptor::{CommandLine, SharedDirectory};
use std::fmt::Debug;
use std::fs::{self, Permissions};
use std::io;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::sync::atomic::{AtomicU64, Ordering};

/// Makes the programs of one node see a setting of the clock.
pub trait Driver: Debug + Send + Sync {
    /// Replaces the setting of the wall clock with the result of `wall`, which gets the current setting and the
    /// true time. Also sets the rate of the monotonic clock, if that clock is in the scope of the run.
    fn change(&self, wall: &dyn Fn(Setting, i128) -> Setting, monotonic_per_mille: u64) -> io::Result<()>;

    /// The current setting of the wall clock.
    fn setting(&self) -> Setting;

    /// Whether a program has read the clock since the last call.
    fn was_read(&self) -> bool;

    /// Reads the clock with a new program.
    fn sample(&self) -> Result<Sample, Error>;

    /// Adds the environment variables that a command needs. `image` is the root file system of its container
    /// image. Fails if the mechanism cannot reach the program.
    fn adapt_command(&self, command: &mut CommandLine, image: Option<&Path>) -> Result<(), Missing>;

    /// The directories to mount into a container.
    fn directories(&self) -> Vec<SharedDirectory>;

    /// Prepares a start of the node's main program. `shared_memory` is the node's `/dev/shm`.
    fn prepare_start(&self, _shared_memory: &Path) -> io::Result<()> {
        Ok(())
    }

    /// How the node's programs get traced, if the mechanism needs that.
    fn tracing(&self) -> Option<&Tracing> {
        None
    }

    /// The process that traces them.
    fn tracer(&self) -> Option<nix::unistd::Pid> {
        None
    }
}

/// The directory for the files of one clock. It is in shared memory, so that reading the clock never waits for a
/// disk. Dropping it removes it.
#[derive(Debug)]
pub struct ClockDirectory {
    pub name: String,
    pub path: String,
}

impl ClockDirectory {
    pub fn create() -> io::Result<ClockDirectory> {
        static CLOCKS: AtomicU64 = AtomicU64::new(1);
        let name = format!("harness_{}", CLOCKS.fetch_add(1, Ordering::Relaxed));
        let path = format!("{SHARED_MEMORY}/{name}");
        fs::create_dir(&path)?;
        // The node's programs may change to another user.
        fs::set_permissions(&path, Permissions::from_mode(0o755))?;
        Ok(ClockDirectory { name, path })
    }
}

impl Drop for ClockDirectory {
    fn drop(&mut self) {
        // After an error, the directory disappears with the private `/dev/shm`.
        let _ = fs::remove_dir_all(&self.path);
    }
}

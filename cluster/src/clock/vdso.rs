//! Changes the clocks of any program by redirecting its vDSO, the library through which programs in all
//! languages read the time. This needs x86-64 or arm64, ptrace and seccomp, but no privileges.
//!
//! Read next: `tracer` for the process that changes the programs, `virtual_time` for a clock that stands still, `resumed` for
//! a clock that runs on from there.

pub mod resumed;
pub mod virtual_time;

use super::ClockScope;
use super::probe::{self, Sample};
use crate::clock_setting::{NS, Setting};
use crate::error::{Context, Error, Missing, failure};
use crate::kernel::trace::Tracing;
use crate::sandbox::{self, SHARED_MEMORY};
use crate::threads::lock;
pub use crate::tracer::Redirection;
use crate::tracer::page::PageWriter;
use crate::tracer::{Tracer, Translation, calls};
use descriptor::{CommandLine, SharedDirectory};
use std::fs::{self, Permissions};
use std::io;
use std::os::unix::fs::PermissionsExt;
use std::os::unix::net::SocketAddr;
use std::path::Path;
use std::process::Command;
use std::sync::Mutex;
use std::sync::atomic::{AtomicU64, Ordering};

const PAGE_FILE: &str = "page";

/// Where programs in a container image find the clock's directory.
const DIRECTORY_IN_IMAGE: &str = "/harness-clock";

/// The remedy if the trial of a tracer fails.
pub const TRACER_NEEDS: &str =
    "the tracer needs x86-64 or arm64, and a machine that allows ptrace and seccomp";

/// Prepares this process for clock faults. It must have a private mount namespace.
///
/// # Errors
/// Names what this machine does not allow.
pub fn prepare() -> Result<Redirection, Missing> {
    sandbox::mount_own_shared_memory().map_err(|error| Missing {
        reason: format!("cannot mount a private {SHARED_MEMORY} in the sandbox: {error}"),
        fix: "check the kernel log, or test without clock faults".to_owned(),
    })?;
    try_redirection().map_err(|error| Missing::new(error.to_string(), TRACER_NEEDS))
}

/// Examines the vDSO, and checks that a traced program sees an offset.
fn try_redirection() -> Result<Redirection, Error> {
    let redirection = Redirection::new()?;
    let trial =
        VdsoClock::new("a trial", &redirection, ClockScope::Wall, false).context("cannot start a tracer")?;
    let offset_ns = 3600 * NS;
    trial.change(&|_, _| Setting::offset(offset_ns), 1000);
    let sample = trial.sample().context("cannot trace a program")?;
    if (sample.offset_ns() - offset_ns).abs() <= sample.uncertainty_ns() + NS {
        Ok(redirection)
    } else {
        Err(failure!("a traced program does not see an offset"))
    }
}

/// The redirected clocks of one node.
#[derive(Debug)]
pub struct VdsoClock {
    pub tracer: Tracer,
    page: Mutex<PageWriter>,
    directory: ClockDirectory,
}

impl VdsoClock {
    pub fn new(
        node: &str,
        redirection: &Redirection,
        scope: ClockScope,
        in_image: bool,
    ) -> io::Result<VdsoClock> {
        let directory = ClockDirectory::create()?;
        let file = format!("{}/{PAGE_FILE}", directory.path);
        let page = PageWriter::create(Path::new(&file), scope)?;
        let redirection = if in_image {
            redirection.with_page(&format!("{DIRECTORY_IN_IMAGE}/{PAGE_FILE}"))
        } else {
            redirection.with_page(&file)
        };
        // Outside the directory, which the node can see.
        let socket = SocketAddr::from_pathname(format!("{}.tracer", directory.path))?;
        Ok(VdsoClock {
            tracer: Tracer::start(
                node,
                page.file(),
                &socket,
                &redirection,
                &calls::calls(scope),
                None,
                Translation::in_sandbox(node),
            )?,
            page: Mutex::new(page),
            directory,
        })
    }

    /// Replaces the setting of the wall clock with the result of `wall`, which gets the current setting and the
    /// true time. Also sets the rate of the monotonic clock, if that clock is in the scope of the run.
    pub fn change(&self, wall: &dyn Fn(Setting, i128) -> Setting, monotonic_per_mille: u64) {
        lock(&self.page).change(wall, monotonic_per_mille);
    }

    /// The current setting of the wall clock.
    pub fn setting(&self) -> Setting {
        lock(&self.page).wall()
    }

    /// Whether a program has read the clock since the last call.
    pub fn was_read(&self) -> bool {
        lock(&self.page).was_read()
    }

    /// Reads the clock with a new program.
    pub fn sample(&self) -> Result<Sample, Error> {
        sample(&self.tracer.tracing)
    }

    /// Names the clock's directory in a variable that no program reads, because a node's `/dev/shm` contains the
    /// paths that its environment names.
    pub fn adapt_command(&self, command: &mut CommandLine) {
        let path = self.directory.path.clone();
        command.env.insert("HARNESS_CLOCK".to_owned(), path);
    }

    /// The directory to mount into a container.
    pub fn shared_directory(&self) -> SharedDirectory {
        SharedDirectory {
            read_only: false,
            ..SharedDirectory::read_only(&self.directory.path, DIRECTORY_IN_IMAGE)
        }
    }
}

/// Reads the wall clock with a traced program.
fn sample(tracing: &Tracing) -> Result<Sample, Error> {
    let mut date = Command::new("date");
    date.env_clear()
        .envs(std::env::var_os("PATH").map(|path| ("PATH", path)));
    tracing.apply_to(&mut date);
    for &descriptor in &tracing.descriptors {
        crate::kernel::pass_descriptor(&mut date, descriptor);
    }
    probe::sample(date)
}

/// The directory for the files of one clock. It is in shared memory, so that reading the clock never waits for a
/// disk. Dropping it removes it.
#[derive(Debug)]
struct ClockDirectory {
    path: String,
}

impl ClockDirectory {
    fn create() -> io::Result<ClockDirectory> {
        static CLOCKS: AtomicU64 = AtomicU64::new(1);
        let number = CLOCKS.fetch_add(1, Ordering::Relaxed);
        let path = format!("{SHARED_MEMORY}/harness_{number}");
        fs::create_dir(&path)?;
        // The node's programs may change to another user.
        fs::set_permissions(&path, Permissions::from_mode(0o755))?;
        Ok(ClockDirectory { path })
    }
}

impl Drop for ClockDirectory {
    fn drop(&mut self) {
        // After an error, the directory disappears with the private `/dev/shm`.
        let _ = fs::remove_dir_all(&self.path);
    }
}

//! Changes the clocks of any program by redirecting its vDSO, the library through which programs in all
//! languages read the time. This needs x86-64 or arm64, ptrace and seccomp, but no privileges.
//!
//! Read next: `tracer` for the process that changes the programs, `virtual_time` for a clock that stands still, `resumed` for
//! a clock that runs on from there.

pub mod resumed;
pub mod virtual_time;

use super::ClockScope;
use super::driver::{ClockDirectory, Driver};
use super::probe::{self, Sample};
use crate::clock_setting::{NS, Setting};
use crate::error::{Context, Error, Missing, failure};
use crate::kernel::trace::Tracing;
use crate::threads::lock;
pub use crate::tracer::Redirection;
use crate::tracer::page::PageWriter;
use crate::tracer::{Tracer, Translation, calls};
use descriptor::{CommandLine, SharedDirectory};
use std::io;
use std::os::unix::net::SocketAddr;
use std::path::Path;
use std::process::Command;
use std::sync::Mutex;

const PAGE_FILE: &str = "page";

/// Where programs in a container image find the clock's directory.
const DIRECTORY_IN_IMAGE: &str = "/harness-clock";

/// Examines the vDSO, and checks that a traced program sees an offset.
///
/// # Errors
/// Names what this machine does not allow.
pub fn prepare() -> Result<Redirection, Error> {
    let redirection = Redirection::new()?;
    let trial =
        VdsoClock::new("a trial", &redirection, ClockScope::Wall, false).context("cannot start a tracer")?;
    let offset_ns = 3600 * NS;
    trial.change(&|_, _| Setting::offset(offset_ns), 1000)?;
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
    tracer: Tracer,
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
}

/// Reads the wall clock with a traced program.
fn sample(tracing: &Tracing) -> Result<Sample, Error> {
    let mut date = Command::new("date");
    date.env_clear()
        .envs(std::env::var_os("PATH").map(|path| ("PATH", path)));
    tracing.apply_to(&mut date);
    if let Some(descriptor) = tracing.descriptor {
        crate::kernel::pass_descriptor(&mut date, descriptor);
    }
    probe::sample(date)
}

impl Driver for VdsoClock {
    fn change(&self, wall: &dyn Fn(Setting, i128) -> Setting, monotonic_per_mille: u64) -> io::Result<()> {
        lock(&self.page).change(wall, monotonic_per_mille);
        Ok(())
    }

    fn setting(&self) -> Setting {
        lock(&self.page).wall()
    }

    fn was_read(&self) -> bool {
        lock(&self.page).was_read()
    }

    fn sample(&self) -> Result<Sample, Error> {
        sample(&self.tracer.tracing)
    }

    fn adapt_command(&self, command: &mut CommandLine, image: Option<&Path>) -> Result<(), Missing> {
        // No program reads this variable. A node's `/dev/shm` contains the paths that its environment names.
        if image.is_none() {
            command
                .env
                .insert("HARNESS_CLOCK".to_owned(), self.directory.path.clone());
        }
        Ok(())
    }

    fn directories(&self) -> Vec<SharedDirectory> {
        vec![SharedDirectory {
            read_only: false,
            ..SharedDirectory::read_only(&self.directory.path, DIRECTORY_IN_IMAGE)
        }]
    }

    fn tracing(&self) -> Option<&Tracing> {
        Some(&self.tracer.tracing)
    }

    fn tracer(&self) -> Option<nix::unistd::Pid> {
        Some(self.tracer.pid)
    }
}

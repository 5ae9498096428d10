//! The disk and the clock of a node that the agent starts itself.
//!
//! Both need mounts. These are in a namespace of the agent, so the rest of the host does not see them, and
//! the kernel removes them with the agent and its node. The host's own clock is never set.

use crate::clock::{self, Clock, Library};
use crate::error::{Context, Error, Missing, failure};
use crate::hosts::protocol::{Answer, DeviceCall};
use crate::sandbox::{self, SHARED_MEMORY};
use crate::threads::lock;
use descriptor::{CommandLine, compile_pattern};
use disk::{Breakpoint, Disk, DiskSpec};
use std::collections::HashMap;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, OnceLock};
use std::time::Duration;
use std::{fs, io};

/// Longest wait for a breakpoint in one call. A breakpoint that was removed meanwhile lasts until its end.
const WAIT_MAX: Duration = Duration::from_millis(100);

pub struct Devices {
    /// The folder of the node, with its `data`.
    dir: PathBuf,
    /// Whether the agent has mounts of its own, or why not.
    mounts: Result<(), Error>,
    library: OnceLock<Result<Arc<Library>, Missing>>,
    clock: OnceLock<Clock>,
    disk: Mutex<Option<Arc<Disk>>>,
    breakpoints: Mutex<HashMap<u64, Arc<Breakpoint>>>,
    last_breakpoint: AtomicU64,
}

impl Devices {
    /// Call it before any thread exists. A service that the agent starts again must not inherit its
    /// mounts, so `is_own_node` is false then.
    pub fn new(dir: PathBuf, is_own_node: bool) -> Devices {
        let mounts = match is_own_node {
            true => sandbox::separate_mounts().map_err(|error| {
                failure!(
                    "the agent may not mount anything ({error}); log in as root, allow user namespaces, or give the \
                     container the capability SYS_ADMIN"
                )
            }),
            false => Err(failure!("only a node that the harness starts itself has that; omit `attach`")),
        };
        Devices {
            dir,
            mounts,
            library: OnceLock::new(),
            clock: OnceLock::new(),
            disk: Mutex::default(),
            breakpoints: Mutex::default(),
            last_breakpoint: AtomicU64::new(0),
        }
    }

    pub fn data(&self) -> PathBuf {
        self.dir.join("data")
    }

    /// Mounts a disk for a moment.
    pub fn examine_disk(&self) -> Result<String, Error> {
        let spec = DiskSpec {
            seed: 0,
            sync_backing: false,
            directories: Default::default(),
        };
        self.mount(spec).map(|_| "FUSE".to_owned())
    }

    /// Checks that this program, or any if there is none, can have a wrong clock.
    pub fn examine_clock(&self, argv: Option<&[String]>) -> Result<String, Error> {
        let library = self.library()?;
        let checked = argv.map_or(Ok(()), clock::check_program);
        checked?;
        Ok(library.description())
    }

    /// Blocks, and has to be called in the context of a runtime.
    pub fn perform(&self, node: &str, call: DeviceCall) -> Result<Answer, Error> {
        Ok(match call {
            DeviceCall::MountDisk(spec) => {
                *lock(&self.disk) = Some(Arc::new(self.mount(spec)?));
                Answer::Done
            }
            DeviceCall::InstallDiskFault { effect, files } => {
                let files = files.as_deref().map(compile_pattern).transpose()?;
                Answer::DiskFault(self.disk()?.install(effect, files))
            }
            DeviceCall::HealDiskFault(id) => Answer::DiskCounters(self.disk()?.heal(id)?),
            DeviceCall::SetBreakpoint {
                then_requests,
                freeze,
            } => {
                let breakpoint = Arc::new(self.disk()?.breakpoint(then_requests, freeze));
                let number = self.last_breakpoint.fetch_add(1, Ordering::Relaxed);
                lock(&self.breakpoints).insert(number, breakpoint);
                Answer::Breakpoint(number)
            }
            DeviceCall::AwaitBreakpoint(number, progress) => {
                let breakpoint = lock(&self.breakpoints).get(&number).cloned();
                let breakpoint = breakpoint.ok_or_else(|| failure!("the breakpoint was removed"))?;
                let wait = tokio::time::timeout(WAIT_MAX, breakpoint.wait_for(progress));
                // The answer tells whether the time was up.
                let _ = tokio::runtime::Handle::current().block_on(wait);
                Answer::Progress(breakpoint.progress())
            }
            DeviceCall::RemoveBreakpoint(number) => {
                lock(&self.breakpoints).remove(&number);
                Answer::Done
            }
            DeviceCall::CutPower => {
                self.disk()?.cut_power();
                Answer::Done
            }
            DeviceCall::LosePower(policy) => Answer::Lost(self.disk()?.lose_power(policy)?),
            DeviceCall::CreateClock => {
                let clock = Clock::new(node, self.library()?)?;
                self.clock
                    .set(clock)
                    .map_err(|_| failure!("the node has a clock already"))?;
                Answer::Done
            }
            DeviceCall::SetClock(effect) => Answer::Jumps(self.clock()?.set(effect)?),
            DeviceCall::MeasureClock => Answer::Reading(self.clock()?.measure_now()?),
        })
    }

    /// Lets a program that is about to start see the node's clock, if it has one.
    pub fn add_clock(&self, command: &mut CommandLine, is_main: bool) -> Result<(), Error> {
        let Some(clock) = self.clock.get() else {
            return Ok(());
        };
        if is_main {
            let checked = self.library()?.check_command(command, None);
            checked?;
            let prepared = clock.prepare_start(Path::new(SHARED_MEMORY));
            prepared.context(format_args!("{SHARED_MEMORY}"))?;
        }
        command.env.extend(clock.environment(command, None));
        Ok(())
    }

    /// Whether a disk is mounted over this path. The agent itself must not use it then: if it were killed
    /// during a request that it has to answer, it would never end.
    pub fn covers(&self, path: &Path) -> bool {
        path.starts_with(self.data()) && self.disk().is_ok()
    }

    /// Writes a file on the disk, so that it survives a power failure.
    pub fn write(&self, path: &Path, content: &[u8], is_more: bool) -> io::Result<()> {
        let redirection = if is_more { ">>" } else { ">" };
        let script = format!(r#"mkdir -p "$2" && cat {redirection}"$1" && sync "$@""#);
        let data = self.data();
        shell(
            &script,
            path.ancestors().take_while(|it| it.starts_with(&data)),
            content,
        )
    }

    /// Deletes everything on the disk, so that it stays deleted after a power failure.
    pub fn clear(&self) -> io::Result<()> {
        shell(
            r#"find "$1" -mindepth 1 -delete && sync "$1""#,
            [&*self.data()],
            b"",
        )
    }

    /// Removes the disk, after which the folder of the node can be deleted.
    pub fn unmount(&self) {
        lock(&self.disk).take();
    }

    fn mount(&self, spec: DiskSpec) -> Result<Disk, Error> {
        self.mounts.clone()?;
        fs::create_dir_all(self.data())?;
        Ok(Disk::mount(&self.data(), &self.dir.join("removed"), spec)?)
    }

    fn library(&self) -> Result<Arc<Library>, Error> {
        self.mounts.clone()?;
        let library = self.library.get_or_init(|| Library::prepare().map(Arc::new));
        Ok(library.clone()?)
    }

    fn disk(&self) -> Result<Arc<Disk>, Error> {
        lock(&self.disk)
            .clone()
            .ok_or_else(|| failure!("the node has no disk that can fail"))
    }

    fn clock(&self) -> Result<&Clock, Error> {
        self.clock
            .get()
            .ok_or_else(|| failure!("the node has no clock that could be changed"))
    }
}

/// Runs a script with paths as its arguments.
fn shell<'a>(script: &str, paths: impl IntoIterator<Item = &'a Path>, input: &[u8]) -> io::Result<()> {
    let mut command = Command::new("sh");
    command.args(["-c", script, "sh"]).args(paths);
    let output = super::run_with_input(&mut command, input)?;
    match output.status.success() {
        true => Ok(()),
        false => Err(io::Error::other(String::from_utf8_lossy(&output.stderr).trim())),
    }
}

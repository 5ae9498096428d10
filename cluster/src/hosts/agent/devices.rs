//! The disk and the clock of a node that the agent starts itself.
//!
//! Both need mounts. The agent creates them in a private mount namespace, so the rest of the host does not
//! see them, and the kernel removes them when the agent and its node exit. The host's system clock is never
//! changed.

use crate::clock::{self, Clock, Redirection};
use crate::error::{Error, Missing, failure};
use crate::hosts::protocol::{Answer, DeviceCall};
use crate::kernel::trace::Tracing;
use crate::pod;
use crate::sandbox;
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

/// Maximum time that one call waits for a breakpoint. A breakpoint that is removed meanwhile stays active
/// until the call returns.
const WAIT_MAX: Duration = Duration::from_millis(100);

pub struct Devices {
    /// The node's directory, which contains `data`.
    dir: PathBuf,
    /// `Ok` if the agent has a private mount namespace, or else the reason why not.
    mounts: Result<(), Error>,
    redirection: OnceLock<Result<Arc<Redirection>, Missing>>,
    clock: OnceLock<Clock>,
    disk: Mutex<Option<Arc<Disk>>>,
    breakpoints: Mutex<HashMap<u64, Arc<Breakpoint>>>,
    last_breakpoint: AtomicU64,
}

impl Devices {
    /// Must be called before any thread exists. `is_own_node` is false for an attached service, which must
    /// not inherit the agent's mount namespace when the agent restarts it.
    pub fn new(dir: PathBuf, is_own_node: bool) -> Devices {
        let mounts = if is_own_node {
            sandbox::separate_mounts().map_err(|error| {
                let fix = pod::privileged_fix_or(
                    "log in as root, allow user namespaces, or give the container the capability SYS_ADMIN",
                    "user namespaces, unless the container has `runAsUser: 0`",
                );
                failure!("the agent may not mount anything ({error}); {fix}")
            })
        } else {
            Err(failure!(
                "this is only available for nodes that the harness starts itself; omit `attach`"
            ))
        };
        Devices {
            dir,
            mounts,
            redirection: OnceLock::new(),
            clock: OnceLock::new(),
            disk: Mutex::default(),
            breakpoints: Mutex::default(),
            last_breakpoint: AtomicU64::new(0),
        }
    }

    pub fn data(&self) -> PathBuf {
        self.dir.join("data")
    }

    /// Checks that disk faults are available, by mounting and unmounting a disk.
    pub fn examine_disk(&self) -> Result<String, Error> {
        let spec = DiskSpec {
            seed: 0,
            sync_backing: false,
            directories: Default::default(),
        };
        self.mount(spec).map(|_| "FUSE".to_owned())
    }

    /// Checks that clock faults are available.
    pub fn examine_clock(&self) -> Result<String, Error> {
        self.redirection()
            .map(|_| "the vDSO, for every program".to_owned())
    }

    fn add_breakpoint(&self, breakpoint: Breakpoint) -> Answer {
        let number = self.last_breakpoint.fetch_add(1, Ordering::Relaxed);
        lock(&self.breakpoints).insert(number, Arc::new(breakpoint));
        Answer::Breakpoint(number)
    }

    /// Executes a disk or clock call. Blocks, and must be called in the context of a Tokio runtime.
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
            } => self.add_breakpoint(self.disk()?.breakpoint(then_requests, freeze)),
            DeviceCall::Aim(aim) => self.add_breakpoint(self.disk()?.aim(aim)),
            DeviceCall::GetHit(number) => {
                let hit = lock(&self.breakpoints).get(&number).and_then(|it| it.hit());
                Answer::Hit(hit.map(Box::new))
            }
            DeviceCall::RecordSteps => {
                self.disk()?.record_steps();
                Answer::Done
            }
            DeviceCall::SetRecovering(in_recovery) => {
                self.disk()?.set_recovering(in_recovery);
                Answer::Done
            }
            DeviceCall::ListSteps => Answer::Steps(self.disk()?.steps()),
            DeviceCall::AwaitBreakpoint(number, progress) => {
                let breakpoint = lock(&self.breakpoints).get(&number).cloned();
                let breakpoint = breakpoint.ok_or_else(|| failure!("the breakpoint was removed"))?;
                let wait = tokio::time::timeout(WAIT_MAX, breakpoint.wait_for(progress));
                // On timeout, the response reports the progress so far.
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
            DeviceCall::CreateClock(scope) => {
                let clock = Clock::new(node, &*self.redirection()?, scope, false)?;
                self.clock
                    .set(clock)
                    .map_err(|_| failure!("the node has a clock already"))?;
                Answer::Done
            }
            DeviceCall::SetClock(effect) => Answer::Jumps(self.clock()?.set(effect)?),
            DeviceCall::MeasureClock => Answer::Reading(self.clock()?.measure_now()?),
        })
    }

    /// Sets up a command to use the node's adjustable clock, if the node has one. Returns how its process
    /// gets traced, if it has to be.
    pub fn add_clock(&self, command: &mut CommandLine) -> Option<&Tracing> {
        let clock = self.clock.get()?;
        clock.adapt_command(command);
        clock.tracing(command)
    }

    /// Whether this path is on the mounted FUSE disk. The agent must not access such a path itself: if it
    /// were killed during a FUSE request that only it can serve, it would hang forever.
    pub fn covers(&self, path: &Path) -> bool {
        path.starts_with(self.data()) && self.disk().is_ok()
    }

    /// Writes and syncs a file on the disk, so that it survives a power failure.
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

    /// Deletes everything on the disk and syncs, so that the deletion survives a power failure.
    pub fn clear(&self) -> io::Result<()> {
        shell(
            r#"find "$1" -mindepth 1 -delete && sync "$1""#,
            [&*self.data()],
            b"",
        )
    }

    /// Unmounts the disk, so that the node's directory can be deleted.
    pub fn unmount(&self) {
        lock(&self.disk).take();
    }

    fn mount(&self, spec: DiskSpec) -> Result<Disk, Error> {
        self.mounts.clone()?;
        fs::create_dir_all(self.data())?;
        Ok(Disk::mount(&self.data(), &self.dir.join("removed"), spec)?)
    }

    fn redirection(&self) -> Result<Arc<Redirection>, Error> {
        self.mounts.clone()?;
        let redirection = self.redirection.get_or_init(|| clock::prepare().map(Arc::new));
        Ok(redirection.clone()?)
    }

    fn disk(&self) -> Result<Arc<Disk>, Error> {
        lock(&self.disk)
            .clone()
            .ok_or_else(|| failure!("the node has no disk that can fail"))
    }

    fn clock(&self) -> Result<&Clock, Error> {
        self.clock
            .get()
            .ok_or_else(|| failure!("the node has no adjustable clock"))
    }
}

/// Runs a script with paths as its arguments.
fn shell<'a>(script: &str, paths: impl IntoIterator<Item = &'a Path>, input: &[u8]) -> io::Result<()> {
    let mut command = Command::new("sh");
    command.args(["-c", script, "sh"]).args(paths);
    let output = super::run_with_input(&mut command, input)?;
    if output.status.success() {
        Ok(())
    } else {
        Err(io::Error::other(String::from_utf8_lossy(&output.stderr).trim()))
    }
}

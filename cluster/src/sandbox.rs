//! The sandbox: fresh user, PID, mount and network namespaces around the whole harness.
//!
//! [`enter`] splits the process in two. The *outside* process stays in the foreground, forwards signals and
//! waits. The *inside* process is PID 1 of the new PID namespace and continues with `main`. When it dies, the
//! kernel kills everything in that namespace and releases its addresses, mounts and namespaces. The inside
//! process in turn dies with the outside process. This needs no privileges and changes nothing on the
//! machine.
//!
//! The sandbox is not a security boundary: programs inside can read the user's files, and can undo their [`crate::View`].
//!
//! Inside, each node gets further namespaces, which separate the nodes as if they were on different machines.
//!
//! Read next: `identity` for user IDs, `outside` for the outside process, `namespaces` for a node's
//! namespaces, `root` for container images, `diagnosis` for the advice when a machine refuses namespaces.

mod diagnosis;
mod host_name;
mod identity;
mod namespaces;
mod needs;
mod outside;
mod private;
mod root;

pub use crate::kernel::leave_network;
pub use diagnosis::SandboxError;
pub(crate) use diagnosis::{diagnose_mapping, diagnose_namespaces, diagnose_tun, remember_privilege};
pub(crate) use host_name::{HostName, refuses_host_names};
pub use identity::Ids;
pub(crate) use identity::{Identity, has_other_users, maps_of_user};
pub(crate) use namespaces::{Files, Namespaces};
pub(crate) use needs::{Needs, SHARED_MEMORY, TEMPORARY, is_shared};
pub(crate) use private::{bind, copy_entry, mount_memory, mount_own_shared_memory, private_directories};
pub use root::path_in_image;
pub(crate) use root::{Root, write_in};

use crate::kernel::{self, Interface};
use nix::mount::{MsFlags, mount};
use nix::poll::{PollFd, PollFlags, PollTimeout, poll};
use nix::sched::{CloneFlags, unshare};
use nix::sys::signal::{SigSet, Signal};
use nix::unistd::{getegid, geteuid};
use std::fs::File;
use std::io::Read;
use std::os::fd::{AsFd, OwnedFd};
use std::sync::atomic::{AtomicBool, Ordering};

/// The device that creates virtual network interfaces.
pub(crate) const TUN_DEVICE: &str = "/dev/net/tun";

/// The namespaces of the sandbox.
pub(crate) const NAMESPACES: CloneFlags = CloneFlags::CLONE_NEWUSER
    .union(CloneFlags::CLONE_NEWPID)
    .union(CloneFlags::CLONE_NEWNS)
    .union(CloneFlags::CLONE_NEWNET);

/// A placeholder for an unused argument of `mount`.
pub(crate) const NONE: Option<&str> = None;

static INSIDE: AtomicBool = AtomicBool::new(false);
static HAS_SEPARATE_MOUNTS: AtomicBool = AtomicBool::new(false);

/// Which of the two processes the caller is after [`enter`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Side {
    /// In the sandbox: continue with the program.
    Inside,
    /// The inside process has exited: exit with its exit code. Forwarded signals stay blocked, so that a late
    /// signal cannot replace the exit code.
    Outside {
        /// Exit code of the inside process, or 128 plus the number of the signal that killed it.
        exit_code: i32,
    },
}

/// Enters the sandbox. Call it first in `main`, before any thread or runtime exists.
///
/// The outside process forwards SIGINT, SIGTERM, SIGHUP and SIGQUIT. The inside process has a separate
/// process group, so that Ctrl-C in a terminal does not reach it twice. An unhandled signal terminates
/// it, like any other program.
///
/// # Errors
/// [`SandboxError`] describes what this machine refuses and how to fix it.
pub fn enter() -> Result<Side, SandboxError> {
    enter_as(Ids::Own)
}

/// Like [`enter`], but `ids` selects which user IDs are mapped into the sandbox.
///
/// # Errors
/// As [`enter`]. It is not an error if the user has no range of subordinate IDs.
pub fn enter_as(ids: Ids) -> Result<Side, SandboxError> {
    refuse_threads()?;
    File::options()
        .read(true)
        .write(true)
        .open(TUN_DEVICE)
        .map_err(|error| SandboxError::Refused(diagnose_tun(&error)))?;
    let identity = Identity::current().map_err(SandboxError::io("read /proc/self/uid_map"))?;
    let (may_proceed, start_signal) = std::io::pipe().map_err(SandboxError::io("create a pipe"))?;
    remember_privilege();
    crate::listening::unix_paths_of_machine();
    let previous_signals = outside::block_signals().map_err(SandboxError::io("block signals"))?;
    match kernel::clone_process(NAMESPACES) {
        Err(error) => {
            restore_signals(&previous_signals)?;
            Err(SandboxError::Refused(diagnose_namespaces(error)))
        }
        Ok(Some(child)) => {
            drop(may_proceed);
            let exit_code = outside::supervise(child, &identity, ids, start_signal)?;
            Ok(Side::Outside { exit_code })
        }
        Ok(None) => {
            drop(start_signal);
            set_up_inside(may_proceed.into())?;
            restore_signals(&previous_signals)?;
            mark_inside();
            Ok(Side::Inside)
        }
    }
}

/// Records that this process has its own namespaces, which allows it to build a network.
pub(crate) fn mark_inside() {
    INSIDE.store(true, Ordering::Release);
}

/// Whether this process is inside the sandbox.
pub fn is_inside() -> bool {
    INSIDE.load(Ordering::Acquire)
}

/// Moves this process into a private mount namespace, without the rest of the sandbox. Call it before any
/// thread exists.
///
/// An unprivileged user needs a user namespace for that, and keeps the same ID in it.
///
/// # Errors
/// If the machine refuses a namespace.
pub fn separate_mounts() -> std::io::Result<()> {
    let (user, group) = (geteuid(), getegid());
    if !user.is_root() {
        unshare(CloneFlags::CLONE_NEWUSER)?;
        std::fs::write("/proc/self/setgroups", "deny")?;
        std::fs::write("/proc/self/gid_map", format!("{group} {group} 1"))?;
        std::fs::write("/proc/self/uid_map", format!("{user} {user} 1"))?;
    } else if unshare(CloneFlags::CLONE_NEWNS).is_err() {
        // The root of a container lacks the capability.
        Identity::current()?.enter_new_namespace()?;
    }
    unshare(CloneFlags::CLONE_NEWNS)?;
    // The machine's mounts propagate into this namespace, but not the other way.
    mount(NONE, "/", NONE, MsFlags::MS_REC | MsFlags::MS_SLAVE, NONE)?;
    // Later mounts must also reach the namespaces that are made from this namespace.
    mount(NONE, "/", NONE, MsFlags::MS_REC | MsFlags::MS_SHARED, NONE)?;
    HAS_SEPARATE_MOUNTS.store(true, Ordering::Release);
    Ok(())
}

/// Whether this process can mount without changing the machine.
pub(crate) fn has_own_mounts() -> bool {
    is_inside() || HAS_SEPARATE_MOUNTS.load(Ordering::Acquire)
}

/// Initialises the inside process: waits until the outside process has mapped the user ID, arranges to die
/// with it, and sets up mounts, `/proc` and the loopback interface.
fn set_up_inside(may_proceed: OwnedFd) -> Result<(), SandboxError> {
    let mut may_proceed = File::from(may_proceed);
    if may_proceed.read_exact(&mut [0]).is_err() {
        // The outside process has died, or has failed and reports the reason itself.
        kernel::exit_now(255);
    }
    // Not earlier, because a change of user or group clears this setting.
    nix::sys::prctl::set_pdeathsig(Signal::SIGKILL)
        .map_err(SandboxError::io("tie the sandbox to its parent"))?;
    // The outside process may have died before that call. While it is alive, it keeps its end of the pipe
    // open and writes nothing more.
    let mut pipe = [PollFd::new(may_proceed.as_fd(), PollFlags::empty())];
    poll(&mut pipe, PollTimeout::ZERO).map_err(SandboxError::io("poll a pipe"))?;
    if pipe[0]
        .revents()
        .is_some_and(|events| events.contains(PollFlags::POLLHUP))
    {
        kernel::exit_now(255);
    }
    let own_group = nix::unistd::Pid::from_raw(0);
    nix::unistd::setpgid(own_group, own_group).map_err(SandboxError::io("create a process group"))?;
    set_up_mounts().map_err(|error| SandboxError::Refused(diagnose_namespaces(error)))?;
    bring_up_loopback().map_err(|error| SandboxError::Refused(diagnose_namespaces(error)))
}

/// Detaches the mounts from the machine's, and mounts a `/proc` for the sandbox.
pub(crate) fn set_up_mounts() -> nix::Result<()> {
    mount(NONE, "/", NONE, MsFlags::MS_REC | MsFlags::MS_PRIVATE, NONE)?;
    // Disks that are mounted here later must also appear in the mount namespaces of nodes.
    mount(NONE, "/", NONE, MsFlags::MS_REC | MsFlags::MS_SHARED, NONE)?;
    mount_proc();
    Ok(())
}

/// Mounts a `/proc` for the PID namespace of this process.
pub(crate) fn mount_proc() {
    // This fails where parts of /proc are hidden, as in most containers. The machine's /proc then stays
    // mounted; the harness supports both cases.
    let flags = MsFlags::MS_NOSUID | MsFlags::MS_NODEV | MsFlags::MS_NOEXEC;
    if let Err(error) = mount(Some("proc"), "/proc", Some("proc"), flags, NONE) {
        tracing::debug!("keeping the machine's /proc: {error}");
    }
}

/// Enables the loopback interface of the calling thread's network namespace.
pub(crate) fn bring_up_loopback() -> nix::Result<()> {
    Interface::open("lo")?.bring_up()
}

fn restore_signals(signals: &SigSet) -> Result<(), SandboxError> {
    signals
        .thread_set_mask()
        .map_err(SandboxError::io("unblock signals"))
}

/// Fails if the process has more than one thread. A clone has only the calling thread, and locks
/// held by others would stay locked for ever.
pub(crate) fn refuse_threads() -> Result<(), SandboxError> {
    let threads = std::fs::read_dir("/proc/self/task")
        .map_err(SandboxError::io("list /proc/self/task"))?
        .count();
    if threads == 1 {
        Ok(())
    } else {
        Err(SandboxError::Threads { threads })
    }
}

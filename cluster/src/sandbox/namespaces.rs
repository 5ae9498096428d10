//! The namespaces that make a node behave like a separate machine, with a host name, private pids, System V shared memory,
//! `/dev/shm` and `/tmp`.
//!
//! The namespaces last as long as the node is part of the run, so shared memory that a killed process leaves
//! behind is still there at the next start. A power failure clears it ([`Namespaces::lose_memory`]).
//!
//! PID 1 of a node is an idle clone of the harness. It adopts orphans, and because it ignores SIGCHLD, the
//! kernel reaps them immediately. It stays in the harness's network namespace, so that pausing or killing the
//! node does not affect it.
//!
//! Namespaces are per thread. Code in this module that enters a namespace runs on a throwaway thread.

use super::NONE;
use super::diagnosis::diagnose_namespaces;
use super::needs::Needs;
use super::private;
use super::root::{self, Root};
use crate::error::Missing;
use crate::kernel::{self, NamespaceEntry, UserMaps};
use crate::procfs;
use crate::threads::{lock, on_new_thread};
use nix::errno::Errno;
use nix::fcntl::{OFlag, open, openat};
use nix::mount::{MsFlags, mount};
use nix::sched::{CloneFlags, setns, unshare};
use nix::sys::prctl;
use nix::sys::signal::{SigSet, Signal, kill};
use nix::sys::stat::Mode;
use nix::sys::uio::pwrite;
use nix::sys::wait::waitpid;
use nix::unistd::{Pid, chdir, pause, read, sethostname, setpgid, write};
use std::ffi::CString;
use std::fs;
use std::io::{self, Read, Write};
use std::ops::Range;
use std::os::fd::{AsRawFd, OwnedFd};
use std::os::unix::ffi::OsStrExt;
use std::os::unix::net::UnixStream;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};

/// Candidates for the distance between the first pids of two nodes, in order of preference.
const PID_DISTANCES: [u32; 3] = [10_000, 1_000, 100];

/// The files that a node sees.
#[derive(Debug, Clone)]
pub enum Files {
    /// The machine's files, except for a private `/tmp` and `/dev/shm`.
    Machine(Needs),
    /// The files of a container image.
    Image(Root),
}

/// The namespaces of a node. Dropping them kills all processes in them.
#[derive(Debug)]
pub struct Namespaces {
    network: Arc<OwnedFd>,
    mounts: Arc<OwnedFd>,
    processes: OwnedFd,
    init: Pid,
    /// Carries the requests to `init` to set the last pid.
    init_requests: Mutex<UnixStream>,
    pids: Range<u32>,
    memory: Mutex<VolatileMemory>,
    /// If set, the node's processes appear as another user.
    user: Option<Arc<UserMaps>>,
    /// The UTS namespace, if the node has a host name.
    host_name: Option<Arc<OwnedFd>>,
    /// The working directory of the node's programs, if they run in a container image.
    working_dir: Option<PathBuf>,
}

/// The state that a power failure clears.
#[derive(Debug)]
struct VolatileMemory {
    /// Namespace of System V objects and POSIX message queues.
    ipc: Arc<OwnedFd>,
    /// The node's `/dev/shm`.
    shared: OwnedFd,
}

impl Namespaces {
    /// Creates a node's namespaces, in addition to its existing network namespace. `index` is the node's
    /// position, starting at 1, among `nodes` nodes. With `user`, the node's processes run as that user.
    ///
    /// # Errors
    /// Names the step that this machine refuses, and the remedy.
    pub fn new(
        index: usize,
        nodes: usize,
        network: Arc<OwnedFd>,
        files: &Files,
        user: Option<UserMaps>,
    ) -> Result<Namespaces, Missing> {
        let title = format!("harness: init of node {index}");
        let distance = pid_distance(nodes);
        let pids = index as u32 * distance..(index as u32 + 1) * distance;
        let user = user.map(Arc::new);
        on_new_thread(|| build(&title, pids, network, files, user)).map_err(|error| {
            match error.raw_os_error().map(Errno::from_raw) {
                Some(limit @ (Errno::ENOSPC | Errno::EUSERS | Errno::EPERM)) => diagnose_namespaces(limit),
                _ => match files {
                    Files::Machine(_) => Missing {
                        reason: format!("cannot isolate a node's processes, /tmp and /dev/shm ({error})"),
                        fix: "check the kernel log, or use --network proxy".to_owned(),
                    },
                    Files::Image(_) => Missing {
                        reason: format!("cannot mount the container image ({error})"),
                        fix: "this needs Linux 5.12 or later; check the kernel log, or install the program"
                            .to_owned(),
                    },
                },
            }
        })
    }

    /// The network namespace, which contains only processes of the node.
    pub fn network(&self) -> &OwnedFd {
        &self.network
    }

    /// PID 1 of the node, which adopts its orphans.
    pub fn init(&self) -> Pid {
        self.init
    }

    /// A path through which this process can access the node's `/dev/shm`.
    pub fn shared_memory(&self) -> PathBuf {
        format!("/proc/self/fd/{}", lock(&self.memory).shared.as_raw_fd()).into()
    }

    /// Starts a process of the node through `start`, which must use the [`NamespaceEntry`]. Also returns
    /// the pid inside the node. `dir` is the working directory, unless the node runs in an image.
    ///
    /// # Errors
    /// If entering the PID namespace or `start` fails.
    pub fn start<T: Send>(
        &self,
        dir: &Path,
        start: impl FnOnce(NamespaceEntry) -> io::Result<T> + Send,
    ) -> io::Result<(T, Pid)> {
        let (mut pid_reader, pid_writer) = io::pipe()?;
        let entry = NamespaceEntry {
            network: Arc::clone(&self.network),
            ipc: Arc::clone(&lock(&self.memory).ipc),
            mounts: Arc::clone(&self.mounts),
            host_name: self.host_name.clone(),
            dir: CString::new(self.working_dir(dir).as_os_str().as_bytes())?,
            pid_pipe: pid_writer,
            user: self.user.clone(),
        };
        let result = on_new_thread(|| {
            // Affects only children; the thread itself stays in its PID namespace.
            setns(&self.processes, CloneFlags::CLONE_NEWPID)?;
            start(entry)
        })?;
        let mut pid = [0; size_of::<i32>()];
        pid_reader.read_exact(&mut pid)?;
        Ok((result, Pid::from_raw(i32::from_ne_bytes(pid))))
    }

    /// Lets the pids of later processes begin at this place in the node's range.
    pub(crate) fn continue_pids_at(&self, per_mille: u32) -> io::Result<()> {
        set_last_pid(
            &lock(&self.init_requests),
            self.pids.start + self.pids.len() as u32 * per_mille / 1000,
        )
    }

    fn working_dir<'a>(&'a self, dir: &'a Path) -> &'a Path {
        self.working_dir.as_deref().unwrap_or(dir)
    }

    /// Clears the node's memory, as a power failure does: `/dev/shm`, shared memory segments, semaphores
    /// and message queues, and `/tmp` unless it is part of an image. The node must have no processes.
    ///
    /// # Errors
    /// If a system call fails.
    pub fn lose_memory(&self, files: &Files) -> io::Result<()> {
        let memory = on_new_thread(|| {
            let own = open_own_namespaces()?;
            // A power failure remounts the node's disk, and the container's bind mounts would keep the old
            // mount.
            let disks = match files {
                Files::Machine(_) => Vec::new(),
                Files::Image(root) => root.copy_directories()?,
            };
            unshare(CloneFlags::CLONE_FS)?;
            setns(&self.mounts, CloneFlags::CLONE_NEWNS)?;
            match files {
                Files::Machine(_) => private::unmount_private()?,
                Files::Image(_) => root::unmount_shared_memory()?,
            }
            for (path, disk) in disks {
                root::replace_directory(&path, &disk)?;
            }
            VolatileMemory::fresh(&own, files)
        })?;
        *lock(&self.memory) = memory;
        Ok(())
    }
}

impl Drop for Namespaces {
    fn drop(&mut self) {
        // The kernel then kills all other processes in the namespace.
        let _ = kill(self.init, Signal::SIGKILL);
        let init = self.init;
        // Wait on a separate thread: init exits only after all other processes have been reaped, and this
        // thread may be the one to reap them.
        let waiter = std::thread::Builder::new().spawn(move || waitpid(init, None));
        drop(waiter);
    }
}

impl VolatileMemory {
    /// Gives the calling thread a new IPC namespace and empty in-memory file systems.
    fn fresh(own: &OwnedFd, files: &Files) -> io::Result<VolatileMemory> {
        let shared = match files {
            Files::Machine(needs) => private::mount_private(needs)?,
            Files::Image(_) => root::mount_shared_memory()?,
        };
        unshare(CloneFlags::CLONE_NEWIPC)?;
        Ok(VolatileMemory {
            ipc: Arc::new(namespace(own, "ipc")?),
            shared,
        })
    }
}

fn build(
    title: &str,
    pids: Range<u32>,
    network: Arc<OwnedFd>,
    files: &Files,
    user: Option<Arc<UserMaps>>,
) -> io::Result<Namespaces> {
    let own = open_own_namespaces()?;
    if let Files::Machine(Needs { view: Some(view), .. }) = files {
        unshare(CloneFlags::CLONE_FS)?;
        setns(view, CloneFlags::CLONE_NEWNS)?;
    }
    unshare(CloneFlags::CLONE_NEWNS)?;
    // Disks that the harness mounts later propagate into this namespace, but not the other way.
    mount(NONE, "/", NONE, MsFlags::MS_REC | MsFlags::MS_SLAVE, NONE)?;
    let mounts = Arc::new(namespace(&own, "mnt")?);
    unshare(CloneFlags::CLONE_NEWPID)?;
    let (init, init_requests) = start_init(title, pids.start)?;
    let setup = || {
        let host_name = match files {
            Files::Machine(needs) => match &needs.host_name {
                Some(host) => Some(
                    host.mount_files()
                        .and_then(|()| set_host_name(&own, &host.name))?,
                ),
                None => None,
            },
            Files::Image(root) => Some(root.enter().and_then(|()| set_host_name(&own, &root.host_name))?),
        };
        let processes = namespace(&own, "pid_for_children")?;
        Ok((host_name, processes, VolatileMemory::fresh(&own, files)?))
    };
    let (host_name, processes, memory) = setup().inspect_err(|_: &io::Error| {
        let _ = kill(init, Signal::SIGKILL);
        let _ = waitpid(init, None);
    })?;
    Ok(Namespaces {
        network,
        mounts,
        processes,
        init,
        init_requests: Mutex::new(init_requests),
        pids,
        memory: Mutex::new(memory),
        user,
        host_name,
        working_dir: match files {
            Files::Machine(_) => None,
            Files::Image(root) => Some(root.working_dir.clone()),
        },
    })
}

/// Gives the calling thread a UTS namespace with this host name, and returns the namespace.
fn set_host_name(own: &OwnedFd, name: &str) -> io::Result<Arc<OwnedFd>> {
    unshare(CloneFlags::CLONE_NEWUTS)?;
    // Podman refuses this call. A tracer then shows the name.
    if let Err(error) = sethostname(name) {
        tracing::debug!("cannot set the host name of {name}: {error}");
    }
    Ok(Arc::new(namespace(own, "uts")?))
}

/// Starts PID 1 of the PID namespace for the calling thread's children, and waits until it is ready.
fn start_init(title: &str, last_pid: u32) -> io::Result<(Pid, UnixStream)> {
    let arguments = procfs::own_arguments();
    let (requests, init_end) = UnixStream::pair()?;
    let Some(init) = kernel::clone_process(CloneFlags::empty())? else {
        if let Some(arguments) = arguments {
            kernel::set_title(arguments, title.as_bytes());
        }
        run_init(init_end)
    };
    drop(init_end);
    // Each node numbers its processes from a different start, so a lock file with another node's pid never
    // names a process of this node.
    if let Err(error) = set_last_pid(&requests, last_pid) {
        let _ = waitpid(init, None);
        return Err(error);
    }
    Ok((init, requests))
}

fn set_last_pid(mut init: &UnixStream, pid: u32) -> io::Result<()> {
    init.write_all(pid.to_string().as_bytes())?;
    crate::threads::announcement::while_busy(|| init.read_exact(&mut [0]))
}

/// Main function of a node's PID 1. It is cloned from a multi-threaded process, so it only makes system
/// calls; it neither allocates nor locks.
fn run_init(requests: UnixStream) -> ! {
    // Errors are ignored: init works well enough without any of these steps.
    let _ = SigSet::all().thread_block();
    let _ = kernel::ignore_signal(Signal::SIGCHLD);
    let _ = prctl::set_name(c"harness-init");
    let own_group = Pid::from_raw(0);
    let _ = setpgid(own_group, own_group);
    let _ = chdir("/");
    // Pipes and devices of the harness must close when the harness ends.
    let requests = kernel::close_all_but(requests.into());
    // Refused where parts of /proc are hidden, as in most containers; see `set_up_mounts`.
    let flags = MsFlags::MS_NOSUID | MsFlags::MS_NODEV | MsFlags::MS_NOEXEC;
    let _ = mount(Some("proc"), "/proc", Some("proc"), flags, NONE);
    // On kernels without this file, pids start at 2.
    let counter = open(
        "/proc/sys/kernel/ns_last_pid",
        OFlag::O_WRONLY | OFlag::O_CLOEXEC,
        Mode::empty(),
    );
    let mut last_pid = [0; 16];
    while let Ok(length @ 1..) = read(&requests, &mut last_pid) {
        if let Ok(counter) = &counter {
            let _ = pwrite(counter, &last_pid[..length], 0);
        }
        let _ = write(&requests, &[0]);
    }
    kernel::close_all();
    loop {
        pause();
    }
}

/// Distance between the first pids of two nodes: large enough that a node is unlikely to reach the next
/// node's range.
fn pid_distance(nodes: usize) -> u32 {
    let pid_max = fs::read_to_string("/proc/sys/kernel/pid_max").unwrap_or_default();
    let pid_max = pid_max.trim().parse().unwrap_or(32_768);
    let fits = |distance: &u32| (nodes as u32 + 1) * distance <= pid_max;
    PID_DISTANCES.into_iter().find(fits).unwrap_or(1)
}

/// Opens the calling thread's namespace directory. Must be called first, because `/proc` may later be
/// replaced by a node's `/proc`, in which this thread does not appear.
fn open_own_namespaces() -> io::Result<OwnedFd> {
    let flags = OFlag::O_PATH | OFlag::O_DIRECTORY | OFlag::O_CLOEXEC;
    Ok(open("/proc/thread-self/ns", flags, Mode::empty())?)
}

fn namespace(own: &OwnedFd, name: &str) -> io::Result<OwnedFd> {
    let flags = OFlag::O_RDONLY | OFlag::O_CLOEXEC;
    Ok(openat(own, name, flags, Mode::empty())?)
}

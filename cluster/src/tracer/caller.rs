//! A thread that is stopped at a call, and the file that it means by a path. The thread has other mounts than the harness.

use super::file_calls::{Effect, Name};
use crate::files::path_of;
use crate::kernel::trace::{self, Tracee};
use nix::errno::Errno;
use nix::fcntl::{OFlag, OpenHow, ResolveFlag, openat, openat2};
use nix::libc;
use nix::sys::stat::Mode;
use nix::unistd::Pid;
use std::fs::{self, File, Metadata};
use std::os::fd::AsRawFd;
use std::path::{Path, PathBuf};
use std::sync::LazyLock;

const LINKS_MAX: usize = 8;

/// In many containers, `/proc` shows an outer PID namespace.
pub static HAS_OWN_PROC: LazyLock<bool> =
    LazyLock::new(|| fs::read_link("/proc/self").is_ok_and(|pid| pid == Path::new(&Pid::this().to_string())));

/// A thread, by its directory in `/proc`. All functions return `None` once the thread has been killed.
pub struct Caller(PathBuf);

/// The root directory of a thread, with the thread's mounts.
#[derive(Debug)]
pub struct RootDir(File);

/// A path that a call is about to use.
pub struct Target {
    /// Without symbolic links.
    pub path: PathBuf,
    pub effect: Effect,
    pub parent: Metadata,
    /// `None` if the file does not exist.
    pub file: Option<Metadata>,
}

impl Caller {
    pub fn new(thread: Tracee) -> Option<Caller> {
        if *HAS_OWN_PROC {
            return Some(Caller(format!("/proc/{}", thread.id()).into()));
        }
        // Before Linux 6.9, only a main thread has a pidfd. It is older than the other threads.
        let mut older = (1..=thread.id().as_raw()).rev().map(Pid::from_raw);
        let pidfd = thread.open_thread().ok().or_else(|| {
            trace::open_process(older.find(|main| thread.belongs_to(Tracee::new(*main)))?).ok()
        })?;
        let info = fs::read_to_string(format!("/proc/self/fdinfo/{}", pidfd.as_raw_fd())).ok()?;
        let pid = info.lines().find_map(|line| line.strip_prefix("Pid:"))?;
        Some(Caller(format!("/proc/{}", pid.trim()).into()))
    }

    /// Does not touch the file system of the path.
    pub fn absolute(&self, name: &Name, effect: Effect) -> Option<PathBuf> {
        // `chmod` and its relatives also take `.`, or a descriptor alone.
        if !effect.modifies() {
            name.path.file_name()?;
        }
        let start = match name.directory {
            _ if name.path.is_absolute() => PathBuf::new(),
            libc::AT_FDCWD => fs::read_link(self.0.join("cwd")).ok()?,
            directory => fs::read_link(self.0.join(format!("fd/{directory}"))).ok()?,
        };
        let path = start.join(&name.path);
        // These links lead to a file that the program may have opened only for reading.
        let mut links = ["/proc/self/fd", "/proc/thread-self/fd", "/dev/fd"].into_iter();
        let linked = links.find_map(|links| {
            let mut rest = path.strip_prefix(links).ok()?.components();
            Some(
                fs::read_link(self.0.join("fd").join(rest.next()?))
                    .ok()?
                    .join(rest),
            )
        });
        // The kernel marks a file without a name, which is no file of the user.
        let has_name = |path: &PathBuf| {
            !path
                .file_name()
                .is_some_and(|name| name.as_encoded_bytes().ends_with(b" (deleted)"))
        };
        Some(linked.unwrap_or(path)).filter(|path| path.is_absolute() && has_name(path))
    }

    pub fn root(&self) -> Option<RootDir> {
        File::open(self.0.join("root")).ok().map(RootDir)
    }

    /// The executable of the process.
    pub fn program(&self) -> Option<PathBuf> {
        fs::read_link(self.0.join("exe")).ok()
    }
}

impl RootDir {
    /// Opens an absolute path as the thread would.
    pub fn open(&self, path: &Path, flags: OFlag) -> Option<File> {
        let flags = flags | OFlag::O_CLOEXEC;
        let how = OpenHow::new().flags(flags).resolve(ResolveFlag::RESOLVE_IN_ROOT);
        let opened = match openat2(&self.0, path, how) {
            // An old kernel, or a concurrent rename. The plain call differs only for absolute symbolic links.
            Err(Errno::ENOSYS | Errno::EPERM | Errno::EAGAIN) => openat(
                &self.0,
                &Path::new(".").join(path.strip_prefix("/").ok()?),
                flags,
                Mode::empty(),
            ),
            opened => opened,
        };
        opened.ok().map(File::from)
    }

    pub fn metadata(&self, path: &Path) -> Option<Metadata> {
        self.open(path, OFlag::O_PATH | OFlag::O_NOFOLLOW)?
            .metadata()
            .ok()
    }

    /// `None` for the files of the kernel, and if the call will fail because a directory is missing.
    pub fn resolve(&self, mut path: PathBuf, effect: Effect) -> Option<Target> {
        for _ in 0..LINKS_MAX {
            if is_virtual(&path) {
                return None;
            }
            if path.ends_with("..") {
                path = fs::read_link(path_of(&self.open(&path, OFlag::O_PATH)?)).ok()?;
            }
            let parent = self.open(path.parent()?, OFlag::O_PATH | OFlag::O_DIRECTORY)?;
            let (name, dir) = (path.file_name()?, fs::read_link(path_of(&parent)).ok()?);
            let entry = path_of(&parent).join(name);
            let file = entry.symlink_metadata().ok();
            if !effect.follows_link() || !file.as_ref().is_some_and(Metadata::is_symlink) {
                return Some(Target {
                    path: dir.join(name),
                    effect,
                    parent: parent.metadata().ok()?,
                    file,
                });
            }
            path = dir.join(fs::read_link(entry).ok()?);
        }
        None
    }
}

impl Target {
    /// Whether the call may change what is stored.
    pub fn is_changed(&self) -> bool {
        match (self.effect, &self.file) {
            (effect, None) => effect.may_create(),
            (Effect::Read | Effect::Connect | Effect::Create, Some(_)) => false,
            (Effect::Open(_), Some(file)) => file.is_file(),
            (Effect::Modify | Effect::ModifyEntry | Effect::Remove | Effect::Replace, Some(_)) => true,
        }
    }
}

pub fn is_virtual(path: &Path) -> bool {
    ["/proc", "/sys", "/dev"].iter().any(|dir| path.starts_with(dir)) && !path.starts_with("/dev/shm")
}

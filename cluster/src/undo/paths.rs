//! Finds the file that a traced thread means by a path, and decides whether the undo log covers that file.

use super::calls::Name;
use crate::kernel::trace::{self, Tracee};
use nix::libc;
use nix::unistd::Pid;
use std::fs;
use std::os::fd::AsRawFd;
use std::os::unix::fs::MetadataExt;
use std::path::{Component, Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};

/// Other programs share these directories, and filling them again in every round would be slow.
const CACHES: [&str; 7] = [
    "__pycache__",
    ".cache",
    ".cargo",
    ".gradle",
    ".m2",
    ".npm",
    "go-build",
];
/// Marks any other cache, such as Cargo's `target`.
const CACHE_TAG: &str = "CACHEDIR.TAG";
const LINKS_MAX: usize = 8;

#[derive(Debug)]
pub struct Scope {
    node_dirs: Vec<PathBuf>,
    descriptor_dir: PathBuf,
    /// Whether a symbolic link may lead out of a node's directory. Otherwise paths in these directories are not
    /// resolved, because a simulated disk may be frozen.
    has_outward_link: AtomicBool,
    /// In many containers, `/proc` shows an outer PID namespace.
    has_own_proc: bool,
}

impl Scope {
    pub fn new(node_dirs: Vec<PathBuf>, descriptor_dir: &Path) -> Scope {
        let real_dirs = Vec::from_iter(node_dirs.iter().filter_map(|dir| dir.canonicalize().ok()));
        Scope {
            node_dirs: [node_dirs, real_dirs].concat(),
            descriptor_dir: descriptor_dir.canonicalize().unwrap_or_default(),
            has_outward_link: AtomicBool::new(false),
            has_own_proc: fs::read_link("/proc/self")
                .is_ok_and(|pid| pid == Path::new(&Pid::this().to_string())),
        }
    }

    pub fn note_link(&self, target: &Path) {
        if goes_up(target) || target.is_absolute() && !self.is_in_node_dir(target) && !is_virtual(target) {
            self.has_outward_link.store(true, Ordering::Relaxed);
        }
    }

    /// The canonical path of a file, which need not exist. `None` if the undo log does not cover the file.
    pub fn locate(&self, thread: Tracee, name: &Name, follows_link: bool) -> Option<PathBuf> {
        name.path.file_name()?;
        let process = self.proc_dir(thread)?;
        let start = match name.directory {
            _ if name.path.is_absolute() => PathBuf::new(),
            libc::AT_FDCWD => fs::read_link(format!("{process}/cwd")).ok()?,
            directory => fs::read_link(format!("{process}/fd/{directory}")).ok()?,
        };
        let mut path = start.join(&name.path);
        if self.is_in_node_dir(&path) && !goes_up(&path) && !self.has_outward_link.load(Ordering::Relaxed) {
            return None;
        }
        for _ in 0..LINKS_MAX {
            if is_virtual(&path) {
                return None;
            }
            let parent = path.parent()?.canonicalize().ok()?;
            path = parent.join(path.file_name()?);
            match fs::read_link(&path) {
                Ok(target) if follows_link => path = parent.join(target),
                _ => break,
            }
        }
        // A node has a private `/tmp`, which a reset empties anyway.
        let is_shared = |path: &Path| {
            let of_node = Path::new(&process)
                .join("root")
                .join(path.strip_prefix("/").unwrap_or(path));
            identity(path).is_some_and(|own| identity(&of_node) == Some(own))
        };
        let is_covered =
            !self.is_in_node_dir(&path) && path.ancestors().take(2).any(is_shared) && !self.is_cached(&path);
        is_covered.then_some(path)
    }

    fn is_in_node_dir(&self, path: &Path) -> bool {
        self.node_dirs.iter().any(|dir| path.starts_with(dir))
    }

    /// A cache does not count if the descriptor is in it too.
    fn is_cached(&self, path: &Path) -> bool {
        let mut dirs = path
            .ancestors()
            .take_while(|dir| !self.descriptor_dir.starts_with(dir));
        dirs.any(|dir| CACHES.iter().any(|name| dir.ends_with(name)) || dir.join(CACHE_TAG).exists())
    }

    fn proc_dir(&self, thread: Tracee) -> Option<String> {
        if self.has_own_proc {
            return Some(format!("/proc/{}", thread.id()));
        }
        // Before Linux 6.9, only a main thread has a pidfd. It is older than the other threads.
        let mut older = (1..=thread.id().as_raw()).rev().map(Pid::from_raw);
        let pidfd = thread.open_thread().ok().or_else(|| {
            trace::open_process(older.find(|main| thread.belongs_to(Tracee::new(*main)))?).ok()
        })?;
        let info = fs::read_to_string(format!("/proc/self/fdinfo/{}", pidfd.as_raw_fd())).ok()?;
        let pid = info.lines().find_map(|line| line.strip_prefix("Pid:"))?;
        Some(format!("/proc/{}", pid.trim()))
    }
}

fn goes_up(path: &Path) -> bool {
    path.components().any(|part| part == Component::ParentDir)
}

fn is_virtual(path: &Path) -> bool {
    ["/proc", "/sys", "/dev"].iter().any(|dir| path.starts_with(dir)) && !path.starts_with("/dev/shm")
}

fn identity(path: &Path) -> Option<(u64, u64)> {
    fs::symlink_metadata(path).ok().map(|it| (it.dev(), it.ino()))
}

//! The mounts that a view begins with.

use crate::tracer::caller::is_virtual;
use std::io;
use std::path::{Path, PathBuf};

/// The mounts of this process that store files, outside the run's directory.
pub struct MountTable(Vec<Mount>);

struct Mount {
    path: PathBuf,
    is_read_only: bool,
    /// A look into the directory would mount a further file system.
    is_automatic: bool,
}

impl MountTable {
    pub fn read(run: &Path) -> io::Result<MountTable> {
        let table = std::fs::read("/proc/self/mountinfo")?;
        let table = String::from_utf8_lossy(&table);
        let mounts = table.lines().filter_map(Mount::parse);
        Ok(MountTable(
            mounts.filter(|it| !it.path.starts_with(run)).collect(),
        ))
    }

    /// The kernel refuses an overlay that would reveal the files below an inherited mount.
    pub fn has_mount_below(&self, dir: &Path) -> bool {
        self.0.iter().any(|it| it.path.starts_with(dir) && it.path != dir)
    }

    /// Whether the directory is a mount in which no program can change a file.
    pub fn is_closed(&self, dir: &Path) -> bool {
        let top = self.0.iter().rfind(|it| it.path == dir);
        top.is_some_and(|it| it.is_read_only || it.is_automatic)
    }

    pub fn writable(&self) -> impl Iterator<Item = &Path> {
        let paths = self.0.iter().map(|it| it.path.as_path());
        paths.filter(|path| !is_virtual(path) && !self.is_closed(path))
    }
}

impl Mount {
    /// See `proc_pid_mountinfo(5)`.
    fn parse(line: &str) -> Option<Mount> {
        let (own, file_system) = line.split_once(" - ")?;
        let mut fields = own.split(' ').skip(4);
        let path = fields
            .next()?
            .replace(r"\040", " ")
            .replace(r"\011", "\t")
            .replace(r"\012", "\n")
            .replace(r"\134", r"\");
        Some(Mount {
            path: path.into(),
            is_read_only: fields.next()?.starts_with("ro"),
            is_automatic: file_system.starts_with("autofs "),
        })
    }
}

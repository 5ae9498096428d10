//! The disk with the nodes' data: its file system, and the speed of syncs while the nodes are down.

use anyhow::{Context, Result};
use serde::Serialize;
use std::fs::File;
use std::io::Write;
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::time::{Duration, Instant};

/// Assumed size of a write, in bytes, for systems that do not report it.
pub const USUAL_BYTES: usize = 1024;

/// File systems in memory, where a sync costs nothing.
const IN_MEMORY: [&str; 2] = ["tmpfs", "ramfs"];

/// The file system with the nodes' data.
#[derive(Clone, Debug, Serialize)]
pub struct FileSystem {
    /// `ext4`, `xfs`, `tmpfs`, or `unknown`.
    pub kind: String,
    /// Whether the file system is in memory. If so, nothing is durable, and the results do not apply to a
    /// disk.
    pub in_memory: bool,
}

impl FileSystem {
    /// A warning if the results are meaningless.
    pub fn warning(&self) -> Option<String> {
        self.in_memory.then(|| {
            format!(
                "the data is on {}, where a sync costs nothing; choose a disk with --store",
                self.kind
            )
        })
    }
}

/// Speed of the disk, for a loop of one write and one `fdatasync`.
#[derive(Clone, Copy, Debug, Serialize)]
pub struct Disk {
    /// Size of each write.
    pub write_bytes: usize,
    /// Syncs per second of a single writer.
    pub alone_per_s: f64,
    /// Syncs per second of each writer, with as many concurrent writers as there are nodes.
    pub side_by_side_per_s: f64,
}

pub fn file_system(directory: &Path) -> Result<FileSystem> {
    let device = std::fs::metadata(directory)
        .with_context(|| format!("cannot read {}", directory.display()))?
        .dev();
    let mounts = std::fs::read_to_string("/proc/self/mountinfo").unwrap_or_default();
    let kind = find_kind(
        &mounts,
        nix::sys::stat::major(device),
        nix::sys::stat::minor(device),
    );
    let kind = kind.unwrap_or("unknown").to_owned();
    Ok(FileSystem {
        in_memory: IN_MEMORY.contains(&kind.as_str()),
        kind,
    })
}

/// Finds the file system type of a device in `mountinfo`. The third field of a line is the device, and the
/// first field after the dash is the type.
fn find_kind(mounts: &str, major: u64, minor: u64) -> Option<&str> {
    let device = format!("{major}:{minor}");
    let line = mounts
        .lines()
        .find(|line| line.split(' ').nth(2) == Some(&device))?;
    line.split_once(" - ")?.1.split(' ').next()
}

/// Measures the speed of syncs with new files in `directory`. `time` limits each of the two parts.
pub fn measure(directory: &Path, write_bytes: usize, writers: u8, time: Duration) -> Result<Disk> {
    // Otherwise the first sync would also flush the nodes' dirty pages.
    let cannot_sync = || format!("cannot sync the file system of {}", directory.display());
    nix::unistd::syncfs(File::open(directory).with_context(cannot_sync)?).with_context(cannot_sync)?;
    let alone = syncs_per_s(&directory.join("alone"), write_bytes, time)?;
    let rates = std::thread::scope(|scope| -> Result<Vec<f64>> {
        let start = |writer: u8| {
            let path = directory.join(format!("writer-{writer}"));
            scope.spawn(move || syncs_per_s(&path, write_bytes, time))
        };
        let threads: Vec<_> = (0..writers).map(start).collect();
        let join = |thread: std::thread::ScopedJoinHandle<'_, Result<f64>>| {
            thread
                .join()
                .unwrap_or_else(|panic| std::panic::resume_unwind(panic))
        };
        threads.into_iter().map(join).collect()
    })?;
    Ok(Disk {
        write_bytes,
        alone_per_s: alone,
        side_by_side_per_s: rates.iter().sum::<f64>() / f64::from(writers),
    })
}

/// Appends to a new file and syncs it, at least once. Returns the rate.
fn syncs_per_s(path: &Path, write_bytes: usize, time: Duration) -> Result<f64> {
    let cannot_write = || format!("cannot write {}", path.display());
    let mut file = File::options()
        .append(true)
        .create_new(true)
        .open(path)
        .with_context(cannot_write)?;
    let bytes = vec![b'x'; write_bytes];
    let start = Instant::now();
    let mut count = 0;
    while count == 0 || start.elapsed() < time {
        file.write_all(&bytes).with_context(cannot_write)?;
        file.sync_data().with_context(cannot_write)?;
        count += 1;
    }
    Ok(f64::from(count) / start.elapsed().as_secs_f64())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_system_is_found_by_the_number_of_its_device() {
        let mounts = "21 1 254:0 / / rw,relatime shared:1 master:2 - ext4 /dev/root rw\n\
                      22 21 0:5 / /dev rw - devtmpfs none rw\n\
                      23 21 0:31 / /a\\040b rw shared:9 - tmpfs tmpfs rw\n";
        assert_eq!(find_kind(mounts, 254, 0), Some("ext4"));
        assert_eq!(find_kind(mounts, 0, 31), Some("tmpfs"));
        assert_eq!(find_kind(mounts, 0, 3), None);
    }

    #[test]
    fn a_file_system_in_memory_causes_a_warning() {
        let warning = |kind: &str, in_memory| {
            let kind = kind.to_owned();
            FileSystem { kind, in_memory }.warning()
        };
        assert!(warning("tmpfs", true).is_some_and(|text| text.contains("--store")));
        assert_eq!(warning("ext4", false), None);
    }

    #[test]
    fn the_disk_is_measured_with_one_writer_and_with_several() {
        let directory = tempfile::tempdir().unwrap();
        let disk = measure(directory.path(), 100, 2, Duration::from_millis(5)).unwrap();
        assert!(
            disk.alone_per_s > 0.0 && disk.side_by_side_per_s > 0.0,
            "{disk:?}"
        );
        assert_eq!(std::fs::read_dir(directory.path()).unwrap().count(), 3);
    }
}

//! The processors and the memory that this process may use.

use nix::sched::{CpuSet, sched_getaffinity, sched_setaffinity};
use nix::unistd::Pid;
use std::fs::read_to_string;
use std::path::Path;

pub const JOBS_MAX: usize = 64;

/// The value of `--jobs`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Jobs {
    /// As many as this machine bears.
    Auto,
    Number(usize),
}

/// Follows `taskset`, and the quota of a container.
pub fn processors() -> usize {
    std::thread::available_parallelism().map_or(1, usize::from)
}

/// Keeps the calling thread and its future children on one processor, as the process at `position` of `count`. A cluster
/// does one thing at a time, and waking a thread on the same processor is much cheaper.
///
/// Does nothing unless the processes fill all processors evenly, because other programs might then choose the same ones.
pub fn pin_to_processor(position: usize, count: usize) {
    let (caller, mut own) = (Pid::from_raw(0), CpuSet::new());
    let Ok(allowed) = sched_getaffinity(caller) else {
        return;
    };
    let allowed = Vec::from_iter((0..CpuSet::count()).filter(|&cpu| allowed.is_set(cpu) == Ok(true)));
    if count.is_multiple_of(allowed.len())
        && let Err(error) = own
            .set(allowed[position % allowed.len()])
            .and_then(|()| sched_setaffinity(caller, &own))
    {
        tracing::debug!("cannot pin a cluster to a processor: {error}");
    }
}

/// The free memory of the machine in bytes, or the limit of a container or service if that is lower.
pub fn available_memory() -> Option<u64> {
    let meminfo = read_to_string("/proc/meminfo").ok()?;
    let line = meminfo
        .lines()
        .find_map(|line| line.strip_prefix("MemAvailable:"))?;
    let kib: u64 = line.trim().trim_end_matches(" kB").parse().ok()?;
    let groups = read_to_string("/proc/self/cgroup").unwrap_or_default();
    Some((kib * 1024).min(memory_limit(Path::new("/sys/fs/cgroup"), &groups).unwrap_or(u64::MAX)))
}

/// The lowest limit of the control groups in `/proc/self/cgroup` and of their ancestors.
fn memory_limit(root: &Path, groups: &str) -> Option<u64> {
    let limit = |line: &str| {
        let (controllers, group) = line.split_once(':')?.1.split_once(":/")?;
        let file = if controllers.is_empty() {
            "memory.max"
        } else {
            "memory.limit_in_bytes"
        };
        let read = |dir| {
            read_to_string(root.join(controllers).join(dir).join(file))
                .ok()?
                .trim()
                .parse::<u64>()
                .ok()
        };
        Path::new(group).ancestors().filter_map(read).min()
    };
    groups.lines().filter_map(limit).min()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_lowest_limit_of_either_version_of_control_groups_applies() {
        let root = tempfile::tempdir().unwrap();
        for (file, limit) in [
            ("a/b/memory.max", "max"),
            ("a/memory.max", "700"),
            ("memory/memory.limit_in_bytes", "500"),
        ] {
            std::fs::create_dir_all(root.path().join(file).parent().unwrap()).unwrap();
            std::fs::write(root.path().join(file), limit).unwrap();
        }
        let limits = ["0::/a/b", "3:cpu:/\n4:memory:/docker/1", "0::/"]
            .map(|groups| memory_limit(root.path(), groups));
        assert_eq!(limits, [Some(700), Some(500), None]);
    }
}

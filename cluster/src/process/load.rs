//! How much processor time the threads of a node have used. Unlike the true time, it does not grow on a busy machine.

use super::ProcessTree;
use crate::procfs::Stat;
use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

/// The unit of the times in `stat`.
const TICK: Duration = Duration::from_millis(10);
/// A runnable thread that has had less time than this may only be waiting for a processor.
const TURN: Duration = Duration::from_micros(500);

/// The processor time and the state of each thread at one moment.
#[derive(Debug, Default)]
pub struct ThreadTimes(BTreeMap<PathBuf, (Duration, char)>);

impl ThreadTimes {
    pub(super) fn of(tree: &ProcessTree) -> ThreadTimes {
        let processes = tree.members().unwrap_or_default().into_values();
        let threads =
            processes.flat_map(|process| fs::read_dir(process.join("task")).into_iter().flatten().flatten());
        ThreadTimes(
            threads
                .filter_map(|thread| Some((thread.path(), read(&thread.path())?)))
                .collect(),
        )
    }

    /// The time of the threads that are alive.
    pub fn total(&self) -> Duration {
        self.0.values().map(|(time, _)| *time).sum()
    }

    /// The most time that one thread has used since `earlier`.
    pub fn longest_since(&self, earlier: &ThreadTimes) -> Duration {
        self.since(earlier)
            .map(|(time, _)| time)
            .max()
            .unwrap_or_default()
    }

    /// The thread that has used most time since `earlier`.
    pub(crate) fn busiest_since(&self, earlier: &ThreadTimes) -> Option<&Path> {
        let threads = self.0.keys().zip(self.since(earlier));
        Some(threads.max_by_key(|(_, (time, _))| *time)?.0)
    }

    /// Whether a thread runs, or waits for a processor or its tracer.
    pub(crate) fn is_running(&self) -> bool {
        self.0.values().any(|(_, state)| matches!(state, 'R' | 't'))
    }

    /// The directories of the threads in `/proc`.
    pub(super) fn directories(&self) -> impl Iterator<Item = &PathBuf> {
        self.0.keys()
    }

    fn since(&self, earlier: &ThreadTimes) -> impl Iterator<Item = (Duration, char)> + Clone {
        self.0.iter().map(|(path, &(time, state))| {
            (
                time.saturating_sub(earlier.0.get(path).map_or(Duration::ZERO, |it| it.0)),
                state,
            )
        })
    }

    /// Whether any thread has run since `earlier`, or wants to run.
    pub fn work_since(&self, earlier: &ThreadTimes) -> bool {
        self.0 != earlier.0
            || self
                .0
                .values()
                .any(|(_, state)| !matches!(state, 'S' | 'Z' | 'T'))
    }

    /// Whether the threads have used this much time since `earlier` and still run, although each has had its turn.
    pub fn spin_since(&self, earlier: &ThreadTimes, allowance: Duration) -> bool {
        let used = self.since(earlier);
        let total: Duration = used.clone().map(|(time, _)| time).sum();
        let mut awake = used.filter(|(_, state)| !matches!(state, 'S' | 'Z')).peekable();
        total >= allowance
            && awake.peek().is_some()
            && awake.all(|(time, state)| state != 'D' && time >= TURN || total >= 20 * allowance)
    }
}

/// Whether these processes are, or have been, more than one thread. `None` if they cannot be examined.
pub(super) fn has_had_threads(processes: &[PathBuf]) -> Option<bool> {
    let [process] = processes else {
        return (!processes.is_empty()).then_some(true);
    };
    let stat = |directory: &Path| fs::read(directory.join("stat")).ok().map(Stat::new);
    let all = stat(process)?;
    let main = stat(&process.join("task").join(process.file_name()?))?;
    // The page faults of a process include those of its ended threads. Emulated kernels do not count page faults.
    let (faults, main_faults) = (all.number::<u64>(10)?, main.number::<u64>(10)?);
    Some(all.number::<u64>(20)? > 1 || faults > main_faults || faults == 0)
}

fn read(thread: &Path) -> Option<(Duration, char)> {
    let stat = Stat::new(fs::read(thread.join("stat")).ok()?);
    // Some kernels lack this file, or show only zeros in it.
    let exact = fs::read_to_string(thread.join("schedstat")).unwrap_or_default();
    let exact = exact
        .split(' ')
        .next()
        .and_then(|ns| ns.parse().ok())
        .filter(|&ns| ns > 0);
    let ticks = stat.number::<u32>(14)? + stat.number::<u32>(15)?;
    Some((exact.map_or(TICK * ticks, Duration::from_nanos), stat.state()?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_process_with_a_second_thread_has_had_threads() {
        std::thread::spawn(|| vec![1_u8; 1 << 20].len()).join().unwrap();
        let own = fs::canonicalize("/proc/self").unwrap();
        assert_eq!(has_had_threads(&[own]), Some(true));
        assert_eq!(has_had_threads(&[]), None);
    }

    #[test]
    fn a_node_spins_only_if_no_thread_waits_for_a_processor_or_a_disk() {
        let spin = |threads: [(u64, char); 2]| {
            let threads = threads.map(|(ms, state)| (Duration::from_millis(ms), state));
            let times = ThreadTimes(["1", "2"].map(PathBuf::from).into_iter().zip(threads).collect());
            times.spin_since(&ThreadTimes::default(), Duration::from_millis(3))
        };
        assert!(spin([(3, 'R'), (0, 'S')]));
        for threads in [
            [(2, 'R'), (0, 'S')],
            [(3, 'S'), (0, 'S')],
            [(3, 'R'), (0, 'R')],
            [(3, 'R'), (1, 'D')],
        ] {
            assert!(!spin(threads), "{threads:?}");
        }
    }
}

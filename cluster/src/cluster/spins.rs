//! Describes the thread of a node that spins, so that its user can find the loop.

use super::VirtualClocks;
use crate::process::ThreadTimes;
use crate::syscalls;
use history::text::visible;
use std::collections::BTreeMap;
use std::fs;
use std::path::Path;
use std::time::Duration;

const SAMPLES: usize = 24;
const SAMPLE_INTERVAL: Duration = Duration::from_millis(2);
/// A single sample may show a call that is not part of the loop.
const HITS_MIN: usize = 2;

impl VirtualClocks {
    /// Names the thread that has been busiest since `earlier`, and the system call in which it is most often:
    /// ``the main thread of `python3` keeps calling recvfrom``. Pauses the node many times for a moment, because `/proc` shows
    /// the call only of a thread that does not run. `None` if the thread has exited.
    pub fn describe_spin(&self, node: usize, earlier: &ThreadTimes) -> Option<String> {
        let times = self.thread_times(node);
        let thread = times.busiest_since(earlier)?;
        let name = thread_name(thread)?;
        let mut hits: BTreeMap<u32, usize> = BTreeMap::new();
        for _ in 0..SAMPLES {
            std::thread::sleep(SAMPLE_INTERVAL);
            self.set_paused(node, true);
            let call = current_call(thread);
            self.set_paused(node, false);
            if let Some(call) = call {
                *hits.entry(call).or_default() += 1;
            }
        }
        let most = hits.into_iter().max_by_key(|(_, hits)| *hits);
        Some(match most.filter(|(_, hits)| *hits >= HITS_MIN) {
            Some((call, _)) => format!("{name} keeps calling {}", syscalls::name(call)),
            None => format!("{name} is busy outside system calls"),
        })
    }
}

/// `thread` is `/proc/PID/task/TID`.
fn thread_name(thread: &Path) -> Option<String> {
    let comm = |entry: &Path| {
        let name = fs::read(entry.join("comm")).ok()?;
        Some(visible(String::from_utf8_lossy(&name).trim_end(), 40))
    };
    let process = thread.parent()?.parent()?;
    let (own, program) = (comm(thread)?, comm(process)?);
    Some(if thread.file_name() == process.file_name() {
        format!("the main thread of `{program}`")
    } else if own == program {
        format!("a background thread of `{program}`")
    } else {
        format!("the thread `{own}` of `{program}`")
    })
}

/// Outside a call, the file begins with -1.
fn current_call(thread: &Path) -> Option<u32> {
    let line = fs::read_to_string(thread.join("syscall")).ok()?;
    line.split(' ').next()?.parse().ok()
}

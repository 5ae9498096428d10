//! Recognises a node that spins, or that waits at a prompt. The results serve only as advice.

use super::Cluster;
use crate::process::Process;
use crate::threads::run_blocking;
use std::fmt;
use std::sync::Arc;
use std::time::{Duration, Instant};

const LOOK_INTERVAL: Duration = Duration::from_millis(20);
/// A busy machine may give a node only this part of a processor.
const SLOWDOWN_MAX: u32 = 20;
/// A node that has missed its readiness timeout is busy if it goes on for this much processor time.
const WORK_AFTER_TIMEOUT: Duration = Duration::from_millis(60);
/// A node that is up spins if it goes on for this much processor time. Runtimes compile and collect for less.
const WORK_WITHOUT_INPUT: Duration = Duration::from_secs(1);

/// The likely reason why a node has not become ready. It is displayed as advice.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Hindrance {
    /// Some thread was running at every look.
    Busy,
    /// The node listens on no TCP port, and reads its stdin.
    Prompt,
}

impl fmt::Display for Hindrance {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Hindrance::Busy => {
                "the node keeps a processor busy: if it spins in a loop, add a sleep to that loop; if it has much to \
                 compute, raise `timeout_ms` in [node.ready]"
            }
            Hindrance::Prompt => {
                "the node waits for input on stdin: if it asks a question before it listens, answer in `command` of \
                 [node], as in [\"sh\", \"-c\", \"(echo ANSWER; cat) | PROGRAM\"]"
            }
        })
    }
}

impl Hindrance {
    pub(super) async fn of(process: &Arc<Process>, is_listening: bool) -> Option<Hindrance> {
        let process = Arc::clone(process);
        run_blocking(move || {
            if stays_busy(&process, WORK_AFTER_TIMEOUT) {
                Some(Hindrance::Busy)
            } else {
                (!is_listening && process.awaits_input()).then_some(Hindrance::Prompt)
            }
        })
        .await
    }
}

impl Cluster {
    /// Whether a node never rests. Call this while no client is active. It returns as soon as the node sleeps, and otherwise
    /// after a second of its processor time. False for a node on another machine.
    ///
    /// # Panics
    /// If there is no such node.
    pub async fn spins(&self, node: &str) -> bool {
        let process = self.node(node).lock().process.clone();
        run_blocking(move || process.is_some_and(|process| stays_busy(&process, WORK_WITHOUT_INPUT))).await
    }

    /// The most processor time that a node has needed for its first start.
    pub fn first_start_work(&self) -> Duration {
        let nodes = self.shared.nodes.iter();
        nodes
            .map(|node| node.lock().first_start_work)
            .max()
            .unwrap_or_default()
    }
}

/// Whether the process uses this much processor time without being seen asleep. Blocks.
fn stays_busy(process: &Process, work: Duration) -> bool {
    let (begin, first) = (Instant::now(), process.thread_times());
    let mut was_running = first.is_running();
    while begin.elapsed() < SLOWDOWN_MAX * work {
        if was_running {
            std::thread::sleep(LOOK_INTERVAL);
        }
        let times = process.thread_times();
        // One look may miss two threads that hand over a lock.
        if !std::mem::replace(&mut was_running, times.is_running()) && !was_running {
            return false;
        }
        if times.total().saturating_sub(first.total()) >= work {
            return true;
        }
    }
    false
}

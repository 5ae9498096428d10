//! Gives a start more time while it only waits for a processor.

use super::node::Node;
use super::{NodeState, Shared};
use crate::process::ThreadTimes;
use crate::threads::run_blocking;
use nix::time::{ClockId, clock_gettime};
use std::sync::Arc;
use std::time::{Duration, Instant};

/// A start on a busy machine may take this many times its timeout. Without a limit, a node that spins and never gets
/// ready could hold up the run for as long as the machine is busy.
pub const TIMEOUT_FACTOR_MAX: u32 = 6;

/// The processor time that a test of the load takes.
const TEST_WORK: Duration = Duration::from_millis(40);
/// The time between two tests.
const EXTENSION: Duration = Duration::from_secs(2);

impl Shared {
    /// Waits for a part of a node's start. `None` after the node's readiness timeout. A node that has been ready before gets
    /// more time while the machine is busy and the starting nodes work.
    pub(super) async fn within_start_timeout<T>(
        &self,
        node: &Node,
        part: impl Future<Output = T>,
    ) -> Option<T> {
        let timeout = node.recipe(&self.spec).ready.timeout;
        let extensions = async {
            self.start_time.sleep(timeout).await;
            while node.lock().has_ever_been_ready && self.waits_for_processor(timeout).await {
                tokio::time::sleep(EXTENSION).await;
            }
        };
        tokio::select! {
            biased;
            result = part => Some(result),
            _ = tokio::time::timeout(timeout.saturating_mul(TIMEOUT_FACTOR_MAX), extensions) => None,
        }
    }

    /// Looks at all starting nodes, because a node may wait for its peers. One that has had a processor for the whole
    /// `timeout` lacks something else.
    async fn waits_for_processor(&self, timeout: Duration) -> bool {
        let starting = self
            .nodes
            .iter()
            .filter(|node| node.state() == NodeState::Starting);
        let processes: Vec<Arc<_>> = starting.filter_map(|node| node.lock().process.clone()).collect();
        run_blocking(move || {
            let times = || processes.iter().map(|process| process.thread_times());
            let before = Vec::from_iter(times());
            let works =
                |(now, before): (ThreadTimes, &ThreadTimes)| now.work_since(before) && now.total() < timeout;
            is_machine_busy() && times().zip(&before).any(works)
        })
        .await
    }
}

/// Whether this thread gets less than half of a processor. Unlike the load average, that includes the quota of a container.
fn is_machine_busy() -> bool {
    let used = || clock_gettime(ClockId::CLOCK_THREAD_CPUTIME_ID).map_or(Duration::MAX, Duration::from);
    let (start, end) = (Instant::now(), used().saturating_add(TEST_WORK));
    while used() < end {}
    start.elapsed() > 2 * TEST_WORK
}

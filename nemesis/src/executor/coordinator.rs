//! Coordinates the faults of a run: which fault restarts a node, and which nodes cannot start because of
//! another fault.

use super::{StepError, nodes};
use cluster::Cluster;
use history::SlowStart;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Mutex, PoisonError};
use std::time::Duration;
use tokio::sync::watch;

/// The maximum number of attempts to start nodes that another fault prevents from starting.
const START_ATTEMPTS_MAX: usize = 10;
/// The maximum wait for such a fault to end before the next attempt.
const OBSTACLE_TIMEOUT: Duration = Duration::from_secs(60);

/// The state that all faults of a run share.
#[derive(Debug, Default)]
pub struct FaultCoordinator {
    /// Nodes that a fault has stopped, or is about to, and will restart.
    claimed: watch::Sender<BTreeSet<String>>,
    obstacles: watch::Sender<Obstacles>,
    /// Held by the fault that is changing the membership.
    pub membership: tokio::sync::Mutex<()>,
    /// Held by the upgrade in progress.
    pub upgrade: tokio::sync::Mutex<()>,
    /// Maps each version that failed to start to the nodes on which it failed.
    refused: Mutex<BTreeMap<String, String>>,
}

/// Faults that can prevent a node from starting: its disk fails, or the harness cannot reach the node to
/// check readiness.
#[derive(Debug, Default)]
struct Obstacles {
    /// The affected nodes, listed once per active fault.
    blocked: Vec<String>,
    /// The number of such faults per node since the start of the run. The count reveals faults that began and
    /// ended during one start attempt.
    counts: BTreeMap<String, u64>,
}

impl Obstacles {
    fn is_any_blocked(&self, nodes: &[String]) -> bool {
        nodes.iter().any(|node| self.blocked.contains(node))
    }

    fn count(&self, nodes: &[String]) -> u64 {
        nodes.iter().filter_map(|node| self.counts.get(node)).sum()
    }
}

impl FaultCoordinator {
    /// Claims a node for a fault that will stop and restart it. Returns false if another fault has claimed
    /// the node.
    pub fn claim(&self, node: &str) -> bool {
        self.claimed
            .send_if_modified(|claimed| claimed.insert(node.to_owned()))
    }

    pub fn is_claimed(&self, node: &str) -> bool {
        self.claimed.borrow().contains(node)
    }

    /// Waits until no other fault has claimed the node, then claims it. The wait is finite, because every
    /// fault releases its nodes.
    pub async fn claim_when_free(&self, node: &str) {
        let mut claimed = self.claimed.subscribe();
        while !self.claim(node) {
            // Cannot fail, because `self` owns the sender.
            let _ = claimed.wait_for(|claimed| !claimed.contains(node)).await;
        }
    }

    /// Records that nodes failed to start with a version, so that no other node changes to that version.
    pub fn mark_version_failed(&self, version: &str, nodes: &[String]) {
        let mut refused = self.refused.lock().unwrap_or_else(PoisonError::into_inner);
        refused.insert(version.to_owned(), nodes.join(" "));
    }

    /// The nodes that failed to start with a version.
    pub fn nodes_that_failed_with(&self, version: &str) -> Option<String> {
        let refused = self.refused.lock().unwrap_or_else(PoisonError::into_inner);
        refused.get(version).cloned()
    }

    /// Releases a node that has been restarted, or was not stopped.
    pub fn release(&self, node: &str) {
        self.claimed.send_if_modified(|claimed| claimed.remove(node));
    }

    /// Records that a fault that can prevent nodes from starting has begun.
    pub fn block_starts(&self, nodes: &[String]) {
        self.obstacles.send_modify(|obstacles| {
            obstacles.blocked.extend_from_slice(nodes);
            for node in nodes {
                *obstacles.counts.entry(node.clone()).or_default() += 1;
            }
        });
    }

    /// Records that such a fault has ended.
    pub fn allow_starts(&self, nodes: &[String]) {
        self.obstacles.send_modify(|obstacles| {
            for node in nodes {
                if let Some(index) = obstacles.blocked.iter().position(|other| other == node) {
                    obstacles.blocked.swap_remove(index);
                }
            }
        });
    }

    /// Concurrently starts each of `nodes` that is down. If another fault prevents the start, waits for that
    /// fault to end and retries.
    ///
    /// # Errors
    /// The errors of all nodes that did not start.
    pub async fn start(
        &self,
        cluster: &Cluster,
        nodes: &[String],
        slow_start: Option<SlowStart>,
    ) -> Result<String, StepError> {
        let mut evidence = Vec::new();
        for _ in 0..START_ATTEMPTS_MAX {
            let down = nodes::down(cluster, nodes);
            let mut obstacles = self.obstacles.subscribe();
            let count = obstacles.borrow().count(&down);
            let was_blocked = obstacles.borrow().is_any_blocked(&down);
            let is_excused = |obstacles: &Obstacles| was_blocked || obstacles.count(&down) > count;
            match nodes::start_all(cluster, &down, slow_start).await {
                Ok(started) => {
                    evidence.push(started);
                    return Ok(evidence.join("; "));
                }
                Err(reason) if is_excused(&obstacles.borrow()) => {
                    let message = reason.to_string();
                    let first_line = message.lines().next().unwrap_or_default();
                    evidence.push(format!("{first_line}, during another fault"));
                    let healed = obstacles.wait_for(|obstacles| !obstacles.is_any_blocked(&down));
                    if tokio::time::timeout(OBSTACLE_TIMEOUT, healed).await.is_err() {
                        return Err(reason);
                    }
                }
                Err(reason) => return Err(reason),
            }
        }
        Err(StepError::Other(evidence.join("; ")))
    }
}

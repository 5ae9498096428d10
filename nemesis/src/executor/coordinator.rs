//! Coordination between the faults of a run: which fault restarts a node, and which nodes others
//! keep from starting.

use super::{StepError, nodes};
use cluster::Cluster;
use history::SlowStart;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Mutex, PoisonError};
use std::time::Duration;
use tokio::sync::watch;

/// The largest number of attempts to start nodes that another fault hinders.
const STARTS_MAX: usize = 10;
/// The longest wait for the end of such a fault before the next attempt.
const OBSTACLE_MAX: Duration = Duration::from_secs(60);

/// The state that all faults of a run share.
#[derive(Debug, Default)]
pub struct FaultCoordinator {
    /// Nodes that a fault has stopped, or is about to, and will restart.
    claimed: watch::Sender<BTreeSet<String>>,
    obstacles: watch::Sender<Obstacles>,
    /// The lock of the one fault that may change the membership.
    pub membership: tokio::sync::Mutex<()>,
    /// The lock of the one upgrade in progress.
    pub upgrade: tokio::sync::Mutex<()>,
    /// The versions with which a node did not start, and that node.
    refused: Mutex<BTreeMap<String, String>>,
}

/// Faults that can keep a node from starting: its disk fails, or the harness cannot reach it to see
/// whether it is ready.
#[derive(Debug, Default)]
struct Obstacles {
    /// The affected nodes, once for each fault in force.
    hindered: Vec<String>,
    /// The number of such faults of each node since the start of the run. It reveals those that came
    /// and went during an attempt to start the node.
    counts: BTreeMap<String, u64>,
}

impl Obstacles {
    fn is_any_hindered(&self, nodes: &[String]) -> bool {
        nodes.iter().any(|node| self.hindered.contains(node))
    }

    fn count(&self, nodes: &[String]) -> u64 {
        nodes.iter().filter_map(|node| self.counts.get(node)).sum()
    }
}

impl FaultCoordinator {
    /// Claims a node for a fault that will stop and restart it. Returns false if another fault has
    /// it.
    pub fn claim(&self, node: &str) -> bool {
        self.claimed
            .send_if_modified(|claimed| claimed.insert(node.to_owned()))
    }

    pub fn is_claimed(&self, node: &str) -> bool {
        self.claimed.borrow().contains(node)
    }

    /// Claims a node as soon as no other fault has it. This ends, because every fault releases its
    /// nodes.
    pub async fn claim_when_free(&self, node: &str) {
        let mut claimed = self.claimed.subscribe();
        while !self.claim(node) {
            // Fails only without a sender, which `self` keeps.
            let _ = claimed.wait_for(|claimed| !claimed.contains(node)).await;
        }
    }

    /// Records that nodes did not start with a version. No other node changes to it.
    pub fn refuse_version(&self, version: &str, nodes: &[String]) {
        let mut refused = self.refused.lock().unwrap_or_else(PoisonError::into_inner);
        refused.insert(version.to_owned(), nodes.join(" "));
    }

    /// The nodes that did not start with a version.
    pub fn refused_by(&self, version: &str) -> Option<String> {
        let refused = self.refused.lock().unwrap_or_else(PoisonError::into_inner);
        refused.get(version).cloned()
    }

    /// Releases a node that has been restarted, or was not stopped.
    pub fn release(&self, node: &str) {
        self.claimed.send_if_modified(|claimed| claimed.remove(node));
    }

    /// Records the begin of a fault that can keep nodes from starting.
    pub fn hinder_starts(&self, nodes: &[String]) {
        self.obstacles.send_modify(|obstacles| {
            obstacles.hindered.extend_from_slice(nodes);
            for node in nodes {
                *obstacles.counts.entry(node.clone()).or_default() += 1;
            }
        });
    }

    /// Records the end of such a fault.
    pub fn allow_starts(&self, nodes: &[String]) {
        self.obstacles.send_modify(|obstacles| {
            for node in nodes {
                if let Some(index) = obstacles.hindered.iter().position(|other| other == node) {
                    obstacles.hindered.swap_remove(index);
                }
            }
        });
    }

    /// Starts those of the nodes that are down, all at once. If another fault hinders them,
    /// it waits for the end of that fault and tries again.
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
        for _ in 0..STARTS_MAX {
            let down = nodes::down(cluster, nodes);
            let mut obstacles = self.obstacles.subscribe();
            let count = obstacles.borrow().count(&down);
            let was_hindered = obstacles.borrow().is_any_hindered(&down);
            let is_excused = |obstacles: &Obstacles| was_hindered || obstacles.count(&down) > count;
            match nodes::start_all(cluster, &down, slow_start).await {
                Ok(started) => {
                    evidence.push(started);
                    return Ok(evidence.join("; "));
                }
                Err(reason) if is_excused(&obstacles.borrow()) => {
                    let message = reason.to_string();
                    let first_line = message.lines().next().unwrap_or_default();
                    evidence.push(format!("{first_line}, during another fault"));
                    let healed = obstacles.wait_for(|obstacles| !obstacles.is_any_hindered(&down));
                    if tokio::time::timeout(OBSTACLE_MAX, healed).await.is_err() {
                        return Err(reason);
                    }
                }
                Err(reason) => return Err(reason),
            }
        }
        Err(StepError::Other(evidence.join("; ")))
    }
}

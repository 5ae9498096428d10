//! Membership changes: a peer removes a node from the cluster, and the executor kills the node. When the
//! fault ends, the node's disk is wiped and it joins as a new member.
//!
//! A request without a response may still take effect, and a lagging node lists an old membership. So a
//! change counts only once a node's member list shows it: a node that listed a member and no longer does has
//! seen the removal, and a node that lists the member under a new id has seen it rejoin. Until then, the
//! executor retries on all nodes. It follows a requested removal to completion, even past the fault's end
//! time.
//!
//! Only one membership fault is active at a time, so that at most a minority of the nodes is missing. The
//! next fault waits, and keeps its full duration.
//!
//! An upgrade can replace nodes in the same way: they rejoin with another version.

use super::error::step_error;
use super::{StepError, Task, milliseconds, on_nodes};
use cluster::{Cluster, NodeState};
use futures_util::future::join_all;
use history::{Fault, FaultStep};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// The timeout for a requested membership change.
const CHANGE_TIMEOUT: Duration = Duration::from_secs(60);
/// The pause between two rounds of requests to all nodes.
const RETRY_AFTER: Duration = Duration::from_millis(100);

/// A node that has left the membership, and is down.
struct RemovedMember {
    node: String,
    evidence: String,
    /// The member ids that the node had.
    ids: BTreeSet<String>,
}

/// Why a node was not removed.
enum RemovalError {
    NotRequested(String),
    /// A removal was requested, but no node has confirmed it.
    NotConfirmed(String),
}

/// The progress of the removal of one node.
#[derive(Default)]
struct Removal {
    /// For each peer, the id under which the peer listed the node.
    listed: BTreeMap<String, String>,
    /// The member ids with a requested removal.
    requested: BTreeSet<String>,
    /// Whether some node has accepted a request.
    is_accepted: bool,
    last_error: Option<String>,
}

impl Task {
    /// Removes nodes from the cluster, and adds them back after the fault's duration (the time from now to
    /// `end`). In an upgrade, they rejoin with `version`.
    pub(super) async fn replace_members(
        &mut self,
        fault: &Fault,
        nodes: &[String],
        version: Option<&str>,
        end: Instant,
    ) {
        let duration = end.saturating_duration_since(Instant::now());
        let coordinator = Arc::clone(&self.coordinator);
        let lock = tokio::select! {
            biased;
            _ = self.stop.wait_for(|stop| *stop) => None,
            lock = coordinator.membership.lock() => Some(lock),
        };
        let Some(_lock) = lock else {
            let reason = "the fault had to end before the membership change could begin".to_owned();
            return self.step(FaultStep::Skipped, fault, None, Some(reason));
        };
        let mut removed = Vec::new();
        let mut evidence = Vec::new();
        let mut step = FaultStep::Skipped;
        for node in nodes {
            let is_minority = 2 * (removed.len() + 1) < self.cluster.nodes().len();
            if !is_minority {
                evidence.push(format!("{node}: skipped, because a minority is away already"));
                continue;
            }
            match self.remove_member(node, duration).await {
                Ok(member) => {
                    evidence.push(format!("{node}: {}", member.evidence));
                    removed.push(member);
                }
                Err(RemovalError::NotRequested(reason)) => evidence.push(format!("{node}: {reason}")),
                Err(RemovalError::NotConfirmed(reason)) => {
                    step = FaultStep::Failed;
                    evidence.push(format!("{node}: {reason}"));
                }
            }
        }
        let evidence = Some(evidence.join("; "));
        if removed.is_empty() {
            return self.step(step, fault, None, evidence);
        }
        let hit: Vec<String> = removed.iter().map(|member| member.node.clone()).collect();
        let fault = on_nodes(fault, &hit);
        self.step(FaultStep::Installed, &fault, Some(true), evidence);
        self.stopped_before(Instant::now() + duration).await;
        self.step(FaultStep::Healing, &fault, None, None);
        let mut evidence = Vec::new();
        let mut errors = Vec::new();
        for member in removed {
            match self.rejoin_member(&member, version).await {
                Ok(returned) => evidence.push(format!("{}: {returned}", member.node)),
                Err(reason) => errors.push(format!("{}: {reason}", member.node)),
            }
            self.coordinator.release(&member.node);
        }
        if errors.is_empty() {
            self.step(FaultStep::Healed, &fault, None, Some(evidence.join("; ")));
        } else {
            self.step(FaultStep::Failed, &fault, None, Some(errors.join("; ")));
        }
    }

    /// Removes a node from the cluster and kills it. The node stays claimed until it has rejoined.
    async fn remove_member(&mut self, node: &str, duration: Duration) -> Result<RemovedMember, RemovalError> {
        if *self.stop.borrow() {
            let reason = "skipped, because the fault had to end".to_owned();
            return Err(RemovalError::NotRequested(reason));
        }
        // If another fault has stopped the node, wait for that fault to restart it.
        let wait_limit = Instant::now() + CHANGE_TIMEOUT;
        while self.cluster.state(node) != NodeState::Up || !self.coordinator.claim(node) {
            if Instant::now() >= wait_limit || self.stopped_before(Instant::now() + RETRY_AFTER).await {
                let state = self.cluster.state(node);
                let reason = format!("skipped, because it is {state} or another fault will restart it");
                return Err(RemovalError::NotRequested(reason));
            }
        }
        // A node may exit when it learns of its removal.
        self.cluster.allow_exit(node, true);
        let mut removal = Removal::default();
        let start = Instant::now();
        let confirmation = loop {
            if let Some(confirmation) = self.request_removal(node, &mut removal).await {
                break Some(confirmation);
            }
            let wait_limit = if !removal.requested.is_empty() {
                // The request may take effect at any time, so wait until the outcome is known.
                CHANGE_TIMEOUT
            } else if *self.stop.borrow() {
                break None;
            } else {
                duration
            };
            if start.elapsed() >= wait_limit {
                break None;
            }
            tokio::time::sleep(RETRY_AFTER).await;
        };
        let took = milliseconds(start.elapsed());
        let Some(confirmation) = confirmation else {
            self.coordinator.release(node);
            self.cluster.allow_exit(node, false);
            let error = removal
                .last_error
                .unwrap_or_else(|| "no node lists it".to_owned());
            return Err(if removal.requested.is_empty() {
                RemovalError::NotRequested(format!("not removed: {error}"))
            } else {
                RemovalError::NotConfirmed(format!(
                    "removal requested, but not confirmed by any node within {took}: {error}"
                ))
            });
        };
        let ended = match self.cluster.kill(node).await {
            Ok(killed) => format!("pid {} killed", killed.pid),
            Err(_) => "it had ended by itself".to_owned(),
        };
        Ok(RemovedMember {
            node: node.to_owned(),
            evidence: format!("{confirmation} after {took}; {ended}"),
            ids: removal.requested,
        })
    }

    /// Asks each peer once to remove `node`. Returns the evidence as soon as one peer has seen the removal.
    async fn request_removal(&self, node: &str, removal: &mut Removal) -> Option<String> {
        let cluster = &self.cluster;
        let others = others(cluster, node);
        let lists = join_all(others.iter().map(|other| cluster.members(other))).await;
        for (other, list) in others.iter().zip(&lists) {
            match list {
                Ok(members) => {
                    if let Some(confirmation) = removal.confirmation(other, node, members) {
                        return Some(confirmation);
                    }
                    if let Some(id) = members.get(node) {
                        removal.listed.insert(other.clone(), id.clone());
                    }
                }
                Err(error) => removal.last_error = Some(error.to_string()),
            }
        }
        for other in others {
            let Some(id) = removal.listed.get(&other).cloned() else {
                continue;
            };
            removal.requested.insert(id.clone());
            match cluster.remove_member(&other, node, &id).await {
                Ok(()) => removal.is_accepted = true,
                Err(error) => removal.last_error = Some(error.to_string()),
            }
            if let Ok(members) = cluster.members(&other).await
                && let Some(confirmation) = removal.confirmation(&other, node, &members)
            {
                return Some(confirmation);
            }
        }
        // The node may be the leader, and its followers may refuse every change.
        if let Some(id) = removal.requested.first().filter(|_| !removal.is_accepted) {
            removal.is_accepted = cluster.remove_member(node, node, id).await.is_ok();
        }
        None
    }

    /// Adds a node as a new member, optionally with another version, and starts it. Retries both steps until
    /// `CHANGE_TIMEOUT` has passed.
    async fn rejoin_member(
        &self,
        removed: &RemovedMember,
        version: Option<&str>,
    ) -> Result<String, StepError> {
        let node = &removed.node;
        let nodes = std::slice::from_ref(node);
        if let Some(version) = version {
            self.change_versions(nodes, version).await?;
        }
        self.cluster.allow_exit(node, false);
        self.cluster.count_join(node);
        let deadline = Instant::now() + CHANGE_TIMEOUT;
        let mut error = step_error!("no node could be asked to add it");
        let mut joined = None;
        while Instant::now() < deadline {
            if joined.is_none() {
                match self.join_as_new_member(removed).await {
                    Ok(evidence) => joined = Some(evidence),
                    Err(reason) => error = reason,
                }
            }
            if let Some(joined) = &joined {
                match self.coordinator.start(&self.cluster, nodes, None).await {
                    Ok(started) => return Ok(format!("{joined}; {started}")),
                    // The node may not be able to reach its peers yet.
                    Err(reason) => error = reason,
                }
            }
            tokio::time::sleep(RETRY_AFTER).await;
        }
        Err(error)
    }

    /// Adds a node as a new member and wipes its disk. Must not be repeated after it succeeds, because later
    /// data belongs to the new member.
    async fn join_as_new_member(&self, removed: &RemovedMember) -> Result<String, StepError> {
        let (members, evidence) = self.add_member(&removed.node, &removed.ids).await?;
        let emptied = self.cluster.reset_as_new_member(&removed.node, members).await;
        emptied?;
        Ok(evidence)
    }

    /// Asks each peer once to add `node`. Returns the names of all members and the evidence as soon as one
    /// peer lists the node under an id that is not in `old_ids`.
    async fn add_member(
        &self,
        node: &str,
        old_ids: &BTreeSet<String>,
    ) -> Result<(Vec<String>, String), StepError> {
        let mut last_error = step_error!("no other node is up");
        let confirmation = |other: &str, members: &BTreeMap<String, String>| {
            let id = members.get(node).filter(|id| !old_ids.contains(*id))?;
            let evidence = format!("{other} lists {} members, {node} with id {id}", members.len());
            Some((members.keys().cloned().collect(), evidence))
        };
        for other in others(&self.cluster, node) {
            match self.cluster.members(&other).await {
                Ok(members) => {
                    if let Some(confirmed) = confirmation(&other, &members) {
                        return Ok(confirmed);
                    }
                }
                Err(error) => {
                    last_error = error.into();
                    continue;
                }
            }
            if let Err(error) = self.cluster.add_member(&other, node).await {
                last_error = error.into();
            }
            if let Ok(members) = self.cluster.members(&other).await
                && let Some(confirmed) = confirmation(&other, &members)
            {
                return Ok(confirmed);
            }
        }
        Err(last_error)
    }
}

impl Removal {
    /// The evidence, if the member list of `other` shows that it has seen the removal.
    fn confirmation(&self, other: &str, node: &str, members: &BTreeMap<String, String>) -> Option<String> {
        let id = self.listed.get(other)?;
        let is_removed = self.requested.contains(id) && members.get(node) != Some(id);
        is_removed.then(|| format!("{other} lists {} members, without id {id}", members.len()))
    }
}

/// The peers of `node` that are up, rotated by the position of `node` so that requests do not always go to
/// the same peer first.
fn others(cluster: &Cluster, node: &str) -> Vec<String> {
    let is_other = |other: &&String| *other != node && cluster.state(other) == NodeState::Up;
    let mut others: Vec<String> = cluster.nodes().iter().filter(is_other).cloned().collect();
    let index = cluster.nodes().iter().position(|other| other == node);
    let first = index.unwrap_or(0).min(others.len());
    others.rotate_left(first);
    others
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_node_that_has_listed_the_member_can_confirm_its_removal() {
        let list = |ids: &[(&str, &str)]| -> BTreeMap<String, String> {
            let owned = ids.iter().map(|(node, id)| (node.to_string(), id.to_string()));
            owned.collect()
        };
        let mut removal = Removal::default();
        let without = list(&[("n1", "1"), ("n2", "2")]);
        assert_eq!(
            removal.confirmation("n1", "n3", &without),
            None,
            "it may lag behind"
        );
        removal.listed.insert("n1".to_owned(), "3".to_owned());
        assert_eq!(removal.confirmation("n1", "n3", &without), None, "no request yet");
        removal.requested.insert("3".to_owned());
        assert_eq!(
            removal.confirmation("n2", "n3", &without),
            None,
            "it may lag behind"
        );
        let with = list(&[("n1", "1"), ("n2", "2"), ("n3", "3")]);
        assert_eq!(removal.confirmation("n1", "n3", &with), None, "still a member");
        let evidence = removal.confirmation("n1", "n3", &without).unwrap();
        assert_eq!(evidence, "n1 lists 2 members, without id 3");
    }
}

//! Groups: faults that share one primary and keep their relative timing.
//!
//! The first fault of a group waits for its start time, its trigger and the primary, like an ungrouped fault.
//! The other faults begin at their planned offsets from the first. If the first fault is skipped, or another
//! fault gives up waiting for its trigger, all faults that have not begun are skipped.

use super::Task;
use super::failover_wait::Moment;
use crate::{PlannedFault, role};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::Instant;

/// The recorded reason for faults that are skipped with their group.
pub(super) const SKIPPED: &str = "the rest of the group was skipped";

/// The state that the faults of a group share.
pub(super) struct Group {
    pub first: u32,
    pub start_ms: u64,
    /// Whether any fault of the group depends on the primary.
    names_primary: bool,
    state: watch::Sender<GroupState>,
}

#[derive(Clone)]
enum GroupState {
    Waiting,
    Begun(Beginning),
    Skipped,
}

/// The start of a group's first fault.
#[derive(Clone)]
struct Beginning {
    at: Instant,
    /// The primary at that time, or the primary recorded in the schedule if none was known.
    primary: Option<String>,
    /// The delay to record in the executed schedule. It is 0 after a trigger, because a replay waits for the
    /// trigger again.
    late_ms: u64,
}

impl Group {
    /// The groups of a schedule by number.
    pub fn all(faults: &[PlannedFault], nodes: &[String]) -> BTreeMap<u32, Arc<Group>> {
        let mut groups: BTreeMap<u32, Group> = BTreeMap::new();
        for planned in faults {
            let Some(number) = planned.group else { continue };
            let group = groups.entry(number).or_insert_with(|| Group {
                first: planned.id,
                start_ms: planned.start_ms,
                names_primary: false,
                state: watch::Sender::new(GroupState::Waiting),
            });
            if planned.start_ms < group.start_ms {
                (group.first, group.start_ms) = (planned.id, planned.start_ms);
            }
            group.names_primary |= planned.names_primary(nodes);
        }
        let groups = groups.into_iter();
        groups.map(|(number, group)| (number, Arc::new(group))).collect()
    }

    /// Skips all faults that have not begun.
    pub fn skip(&self) {
        self.state.send_replace(GroupState::Skipped);
    }

    /// Waits for the first fault to begin. Returns `None` if the group is skipped.
    async fn begun(&self) -> Option<Beginning> {
        let mut state = self.state.subscribe();
        let has_changed = |state: &GroupState| !matches!(state, GroupState::Waiting);
        // Cannot fail, because `self` owns the sender.
        let state = state.wait_for(has_changed).await.ok()?.clone();
        match state {
            GroupState::Begun(beginning) => Some(beginning),
            GroupState::Waiting | GroupState::Skipped => None,
        }
    }

    /// Waits until the group is skipped.
    async fn skipped(&self) {
        let mut state = self.state.subscribe();
        let is_skipped = |state: &GroupState| matches!(state, GroupState::Skipped);
        let _ = state.wait_for(is_skipped).await;
    }
}

/// Waits until the group is skipped. Never returns if `group` is `None`.
pub(super) async fn skipped(group: Option<&Group>) {
    match group {
        Some(group) => group.skipped().await,
        None => std::future::pending().await,
    }
}

impl Task {
    /// Whether some fault of the group depends on the primary and the primary is not known yet.
    pub(super) fn group_needs_primary(&self) -> bool {
        let group = self.group.as_ref();
        self.primary.is_none() && group.is_some_and(|group| group.names_primary)
    }

    /// Begins the first fault of a group, and with it the group.
    pub(super) async fn lead(&mut self, group: &Group, duration: Duration) -> Option<(Instant, Vec<String>)> {
        let begun = self.begin_alone(duration).await;
        match &begun {
            Some((end, _)) => {
                let beginning = Beginning {
                    at: *end - duration,
                    primary: self.planned.was_primary.clone(),
                    late_ms: self.planned.start_ms.saturating_sub(group.start_ms),
                };
                group.state.send_replace(GroupState::Begun(beginning));
            }
            // At the end of the run, the other faults see the stop signal themselves.
            None if *self.stop.borrow() => {}
            None => group.skip(),
        }
        begun
    }

    /// Begins a later fault of a group, at its planned offset from the first fault.
    pub(super) async fn follow(
        &mut self,
        group: &Group,
        duration: Duration,
    ) -> Option<(Instant, Vec<String>)> {
        let begun = tokio::select! {
            biased;
            _ = self.stop.wait_for(|stop| *stop) => return None,
            begun = group.begun() => begun,
        };
        let Some(first) = begun else {
            return self.skip(SKIPPED);
        };
        self.forget_waits();
        let distance_ms = self.planned.start_ms.saturating_sub(group.start_ms);
        let start = first.at + Duration::from_millis(distance_ms);
        let is_skipped = tokio::select! {
            biased;
            _ = self.stop.wait_for(|stop| *stop) => return None,
            () = group.skipped() => true,
            () = tokio::time::sleep_until(start) => false,
        };
        if is_skipped {
            return self.skip(SKIPPED);
        }
        let start = start + self.reach(Moment::Begin, start).await?;
        self.start += self.delay;
        self.planned.start_ms += first.late_ms;
        self.planned.end_ms += first.late_ms;
        self.primary.clone_from(&first.primary);
        let mut evidence = Vec::new();
        match &first.primary {
            Some(primary) if self.planned.names_primary(self.cluster.nodes()) => {
                self.planned = self.planned.with_primary(primary, self.cluster.nodes());
                let known = format!("{primary} is the primary of the group");
                if !role::hits_a_node(&self.planned.fault) {
                    return self.skip(&format!("{known}, but the fault hits no other node"));
                }
                evidence.push(known);
            }
            Some(primary) => evidence.extend(self.swap_primary(primary)),
            None => {}
        }
        let Some(trigger) = self.planned.when.clone() else {
            return Some((start + duration, evidence));
        };
        evidence.push(self.wait_for(&trigger).await?);
        Some((Instant::now() + duration, evidence))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use history::Fault;

    #[test]
    fn a_group_needs_the_primary_if_any_of_its_faults_does() {
        let planned = |id: u32, group: Option<u32>, start_ms: u64, node: &str| {
            let nodes = vec![node.to_owned()];
            PlannedFault {
                id,
                group,
                ..PlannedFault::new(start_ms, 900, Fault::Pause { nodes })
            }
        };
        let faults = [
            planned(1, Some(7), 20, "primary"),
            planned(2, None, 0, "primary"),
            planned(3, Some(7), 10, "n1"),
            planned(4, Some(7), 10, "n2"),
            planned(5, Some(8), 0, "n1"),
        ];
        let groups = Group::all(&faults, &["n1", "n2"].map(str::to_owned));
        let found: Vec<_> = groups
            .iter()
            .map(|(number, group)| (*number, group.first, group.start_ms, group.names_primary))
            .collect();
        assert_eq!(found, [(7, 3, 10, true), (8, 5, 0, false)]);
    }
}

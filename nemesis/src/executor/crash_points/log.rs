//! The crashes of a run so far, which all its faults share.

use super::choice::{self, Candidate};
use crate::random::stream;
use crate::{PlannedFault, Schedule};
use cluster::Cluster;
use disk::{Aim, DiskStep, Side};
use rand_chacha::ChaCha8Rng;
use std::collections::{BTreeSet, HashMap};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

const STREAM: u64 = 50;

/// A power failure at a crash point.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Crash {
    /// The id of the fault.
    pub fault: u32,
    /// The node that lost power.
    pub node: String,
    /// The disk step.
    pub step: DiskStep,
    /// The side of the step.
    pub side: Side,
}

impl Crash {
    /// `` power failed after `journal` was truncated, before `checkpoint` was written ``
    pub fn describe(&self) -> String {
        let recovery = if self.step.in_recovery {
            " during recovery,"
        } else {
            ""
        };
        format!("power failed{recovery} {}", self.step.point(self.side).describe())
    }
}

#[derive(Debug)]
pub struct CrashLog {
    /// Whether the disks record their steps.
    is_recording: bool,
    state: Mutex<State>,
}

#[derive(Debug)]
struct State {
    crashes: Vec<Crash>,
    counts: HashMap<DiskStep, u32>,
    /// The power failures of explorations, each with the id of its exploration.
    explored: Vec<(u32, PlannedFault)>,
    last_id: u32,
    rng: ChaCha8Rng,
}

impl CrashLog {
    /// Makes the disks record their steps, if the schedule has crash points.
    pub fn start(schedule: &Schedule, cluster: &Cluster) -> CrashLog {
        let is_recording = schedule.faults.iter().any(PlannedFault::has_crash_points);
        for node in cluster.nodes().iter().filter(|_| is_recording) {
            // The faults that need the disk report an error.
            let _ = cluster.disk(node).and_then(|disk| disk.record_steps());
        }
        let ids = schedule.faults.iter().map(|planned| planned.id);
        CrashLog {
            is_recording,
            state: Mutex::new(State {
                crashes: Vec::new(),
                counts: HashMap::new(),
                explored: Vec::new(),
                last_id: ids.max().unwrap_or(0),
                rng: stream(schedule.seed, STREAM),
            }),
        }
    }

    pub fn record(&self, crash: Crash) {
        let mut state = self.state();
        *state.counts.entry(crash.step.clone()).or_default() += 1;
        state.crashes.push(crash);
    }

    pub fn crashes(&self) -> Vec<Crash> {
        self.state().crashes.clone()
    }

    /// The steps of these nodes with their total counts. Each node's steps are in the order of their first
    /// occurrences.
    pub fn steps(&self, cluster: &Cluster, nodes: &[String]) -> Vec<(DiskStep, u64)> {
        let (mut steps, mut positions) = (Vec::<(DiskStep, u64)>::new(), HashMap::new());
        let of_node = |node: &String| cluster.disk(node).and_then(|disk| disk.steps()).ok();
        let nodes = nodes.iter().filter(|_| self.is_recording);
        for (step, count) in nodes.filter_map(of_node).flatten() {
            let position = *positions.entry(step.clone()).or_insert(steps.len());
            match steps.get_mut(position) {
                Some((_, total)) => *total += count,
                None => steps.push((step, count)),
            }
        }
        steps
    }

    /// See [`choice::while_up`].
    pub fn aim_while_up(&self, cluster: &Cluster, nodes: &[String], wait_max: Duration) -> Aim {
        let candidates = self.candidates(cluster, nodes);
        choice::while_up(&candidates, wait_max, &mut self.state().rng)
    }

    /// See [`choice::in_recovery`].
    pub fn aim_in_recovery(&self, cluster: &Cluster, node: &str) -> Aim {
        let candidates = self.candidates(cluster, &[node.to_owned()]);
        choice::in_recovery(&candidates, &mut self.state().rng)
    }

    fn candidates(&self, cluster: &Cluster, nodes: &[String]) -> Vec<Candidate> {
        let steps = self.steps(cluster, nodes);
        let state = self.state();
        let candidate = |(step, seen)| Candidate {
            crashes: state.counts.get(&step).copied().unwrap_or(0),
            step,
            seen,
        };
        steps.into_iter().map(candidate).collect()
    }

    /// An unused id for a power failure at this step. The id's parity selects the loss of data.
    pub fn next_id(&self, step: &DiskStep) -> u32 {
        let mut state = self.state();
        let crashes = state.counts.get(step).copied().unwrap_or(0);
        let id = state.last_id.saturating_add(1);
        let is_odd = choice::loses_everything(step, crashes);
        state.last_id = id.saturating_add(u32::from((id % 2 == 1) != is_odd));
        state.last_id
    }

    /// Reserves the ids for a further period of the schedule, and returns their offset. It is even, to keep their parity.
    pub fn reserve_ids(&self, schedule: &Schedule) -> u32 {
        let ids = schedule.faults.iter().map(|planned| planned.id);
        let mut state = self.state();
        let offset = state.last_id.saturating_add(state.last_id % 2);
        state.last_id = offset.saturating_add(ids.max().unwrap_or(0));
        offset
    }

    /// Records a power failure of the exploration with this id.
    pub fn add_explored(&self, exploration: u32, planned: PlannedFault) {
        self.state().explored.push((exploration, planned));
    }

    /// Replaces each exploration that caused power failures with these failures.
    pub fn replace_explorations(&self, faults: &mut Vec<PlannedFault>) {
        let explored = std::mem::take(&mut self.state().explored);
        let ids: BTreeSet<u32> = explored.iter().map(|(id, _)| *id).collect();
        faults.retain(|planned| !ids.contains(&planned.id));
        faults.extend(explored.into_iter().map(|(_, planned)| planned));
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

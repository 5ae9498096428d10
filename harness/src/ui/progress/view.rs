//! Collects the data of the display from the recorder, the cluster and the checker.

use super::CurrentPhase;
use super::screen::{OperationStats, Snapshot};
use crate::process::mutex::lock;
use crate::recorder::{Recorder, Tally};
use checker::Watch;
use cluster::{Cluster, NodeState};
use evidence::coverage::quorum;
use history::{Fault, Phase};
use std::sync::{Arc, Mutex, Weak};
use std::time::{Duration, Instant};
use tokio::sync::watch;

/// Interval over which rates and latencies are computed.
const RATE_INTERVAL: Duration = Duration::from_secs(1);

/// Sources of the displayed data. The display does not keep the recorder or the cluster alive.
pub struct View {
    /// Source of operations and faults.
    pub recorder: Weak<Recorder>,
    /// Source of node states.
    pub cluster: Weak<Cluster>,
    pub phase: Arc<Mutex<CurrentPhase>>,
    /// In a series, the number of this run and the results so far.
    pub series: Option<String>,
    pub paused: watch::Receiver<bool>,
    pub rate: Rate,
    pub check: Arc<Watch>,
    pub outage: Outage,
}

impl View {
    pub fn snapshot(&mut self) -> Snapshot {
        let phase = lock(&self.phase).clone();
        let is_extended = phase
            .finding_after
            .is_some_and(|time| phase.started.elapsed() > time);
        let mut snapshot = Snapshot {
            phase: phase.name,
            elapsed: phase.started.elapsed(),
            duration: phase.duration,
            status: is_extended
                .then(|| "confirming a suspected finding".to_owned())
                .or(phase.status),
            series: self.series.clone(),
            is_paused: *self.paused.borrow(),
            check: (phase.name == "check").then(|| self.check.progress()),
            ..Snapshot::default()
        };
        // The harness itself stops the nodes in these phases, which is no outage.
        if ["restart", Phase::TearDown.name(), "check", "report"].contains(&phase.name) {
            return snapshot;
        }
        let (Some(recorder), Some(cluster)) = (self.recorder.upgrade(), self.cluster.upgrade()) else {
            return snapshot;
        };
        let tally = recorder.take_tally();
        self.rate.update(&tally, phase.started);
        snapshot.operations = Some(OperationStats {
            total: tally.operations,
            per_second: self.rate.per_second,
            latency: self.rate.latency,
        });
        let nodes = cluster.nodes();
        snapshot.nodes = nodes
            .iter()
            .map(|node| (node.clone(), cluster.state(node)))
            .collect();
        snapshot.quorum = available_quorum(&tally, &snapshot.nodes, &recorder.setup);
        let has_no_quorum = snapshot.quorum.as_ref().is_some_and(Vec::is_empty);
        snapshot.without_quorum = self.outage.update(has_no_quorum);
        let now_ns = recorder.epoch().elapsed().as_nanos() as u64;
        for (_, fault, start_ns) in &tally.faults {
            let duration = Duration::from_nanos(now_ns.saturating_sub(*start_ns));
            snapshot.faults.push((results::text::fault(fault), duration));
        }
        snapshot
    }
}

/// The nodes that can form a majority: empty without a quorum, `None` without active faults.
fn available_quorum(
    tally: &Tally,
    states: &[(String, NodeState)],
    setup: &history::Setup,
) -> Option<Vec<String>> {
    if tally.faults.is_empty() {
        return None;
    }
    let names: Vec<String> = states.iter().map(|(name, _)| name.clone()).collect();
    // A node that is still starting cannot vote either.
    let not_up = states.iter().filter(|(_, state)| *state != NodeState::Up);
    let absent = Fault::Pause {
        nodes: not_up.map(|(name, _)| name.clone()).collect(),
    };
    let mut active: Vec<&Fault> = tally.faults.iter().map(|(_, fault, _)| fault).collect();
    active.push(&absent);
    let members = quorum::members(&names, setup, &active).unwrap_or_default();
    Some(members.into_iter().cloned().collect())
}

/// Total time without a quorum.
#[derive(Debug, Default)]
pub struct Outage {
    /// Sum of the outages that have ended.
    past: Duration,
    since: Option<Instant>,
}

impl Outage {
    /// Records whether there is an outage now, and returns the total so far.
    fn update(&mut self, is_out: bool) -> Duration {
        match (is_out, self.since) {
            (true, None) => self.since = Some(Instant::now()),
            (false, Some(since)) => {
                self.past += since.elapsed();
                self.since = None;
            }
            _ => {}
        }
        self.past + self.since.map_or(Duration::ZERO, |since| since.elapsed())
    }
}

/// Rate and latencies of the operations, recomputed every second.
#[derive(Debug)]
pub struct Rate {
    since: Instant,
    invoked: u64,
    latencies: Vec<Duration>,
    per_second: f64,
    /// Median and 99th percentile.
    latency: Option<(Duration, Duration)>,
}

impl Rate {
    pub fn new() -> Rate {
        Rate {
            since: Instant::now(),
            invoked: 0,
            latencies: Vec::new(),
            per_second: 0.0,
            latency: None,
        }
    }

    /// Counts the operations since the last update, or since `phase_start` if there were none before.
    fn update(&mut self, tally: &Tally, phase_start: Instant) {
        if self.invoked == 0 {
            self.since = self.since.max(phase_start);
        }
        self.latencies.extend(&tally.latencies);
        let elapsed = self.since.elapsed();
        if elapsed < RATE_INTERVAL {
            return;
        }
        self.per_second = (tally.operations.invoked - self.invoked) as f64 / elapsed.as_secs_f64();
        self.invoked = tally.operations.invoked;
        self.since = Instant::now();
        self.latencies.sort_unstable();
        let percentile = |percent: usize| {
            let index = self.latencies.len().saturating_sub(1) * percent / 100;
            self.latencies.get(index).copied()
        };
        self.latency = percentile(50).zip(percentile(99));
        self.latencies.clear();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_time_before_the_first_operation_does_not_lower_the_rate() {
        let Some(start) = Instant::now().checked_sub(Duration::from_secs(20)) else {
            return;
        };
        let mut rate = Rate {
            since: start,
            ..Rate::new()
        };
        let mut tally = Tally::default();
        tally.operations.invoked = 1000;
        rate.update(&tally, start + Duration::from_secs(18));
        // Over the whole twenty seconds, the rate would be 50.
        assert!(rate.per_second > 50.0, "{}", rate.per_second);
    }
}

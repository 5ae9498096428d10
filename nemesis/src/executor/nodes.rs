//! Process faults: kills, power failures and terminations (each followed by a restart), and pauses.

use super::error::step_error;
use super::flapping::{Flapping, Toggle};
use super::{StepError, Task, milliseconds, on_nodes};
use cluster::{Cluster, EndedBy, Killed, NodeState, Terminated};
use disk::{LossPolicy, Lost};
use futures_util::future::join_all;
use history::{Fault, FaultStep, Flap, SlowStart};
use std::time::Duration;
use tokio::time::Instant;

/// The grace period between SIGTERM and SIGKILL.
const SIGTERM_GRACE_PERIOD: Duration = Duration::from_secs(5);

/// The polling interval while a fault waits for one of its nodes to come up.
const POLL_INTERVAL: Duration = Duration::from_millis(5);

/// How nodes are stopped before a restart.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StopMethod {
    /// SIGKILL.
    Kill,
    /// SIGKILL, and the loss of unsynced data.
    PowerFailure,
    /// SIGTERM.
    Terminate,
}

impl Task {
    /// Stops nodes and restarts them at `end`. A restart storm also restarts them several times before `end`.
    pub(super) async fn restart_nodes(
        &mut self,
        fault: &Fault,
        nodes: &[String],
        method: StopMethod,
        end: Instant,
    ) {
        self.wait_for_any(nodes, end, |task, node| task.may_stop(node, method))
            .await;
        let attempts = nodes.iter().map(|node| self.claim_and_stop(node, method));
        let mut stopped = Vec::new();
        let mut evidence = Vec::new();
        for (node, outcome) in nodes.iter().zip(join_all(attempts).await) {
            match outcome {
                Ok(seen) => {
                    let seen = match self.record_crash_point(node) {
                        Some(crash) => format!("{crash}; {seen}"),
                        None => seen,
                    };
                    evidence.push(format!("{node}: {seen}"));
                    stopped.push(node.clone());
                }
                Err(reason) => evidence.push(format!("{node}: {reason}")),
            }
        }
        let evidence = Some(evidence.join("; "));
        if stopped.is_empty() {
            return self.step(FaultStep::Skipped, fault, None, evidence);
        }
        let fault = on_nodes(fault, &stopped);
        self.step(FaultStep::Installed, &fault, Some(true), evidence);
        let times = self.restart_loop(&stopped, method, fault.flap(), end).await;
        self.keep_for_failover(&fault, end).await;
        self.step(FaultStep::Healing, &fault, None, None);
        let mut evidence = self.crash_in_recovery(&stopped[0]).await;
        let slow_start = match fault {
            Fault::Kill { slow_start, .. } => slow_start,
            _ => None,
        };
        let started = self.coordinator.start(&self.cluster, &stopped, slow_start).await;
        let (step, outcome) = match started {
            Ok(started) if times > 1 => (FaultStep::Healed, format!("killed {times} times; {started}")),
            Ok(started) => (FaultStep::Healed, started),
            Err(reason) => (FaultStep::Failed, reason.to_string()),
        };
        match step {
            // Summaries show only the beginning of a failure.
            FaultStep::Failed => evidence.insert(0, outcome),
            _ => evidence.extend(Some(outcome).filter(|outcome| !outcome.is_empty())),
        }
        stopped.iter().for_each(|node| self.coordinator.release(node));
        self.step(step, &fault, None, Some(evidence.join("; ")));
    }

    /// Whether the node's state allows stopping it, and no other fault has claimed it.
    pub(super) fn may_stop(&self, node: &str, method: StopMethod) -> bool {
        can_stop(self.cluster.state(node), method) && !self.coordinator.is_claimed(node)
    }

    /// Alternately starts and stops nodes until `end`, and leaves them in their last state. Returns how many
    /// times they were stopped, including the first time. Without a flap, this only waits.
    async fn restart_loop(
        &mut self,
        nodes: &[String],
        method: StopMethod,
        flap: Option<Flap>,
        end: Instant,
    ) -> u32 {
        let mut flapping = Flapping::new(flap, end);
        while let Some(toggle) = self.next_toggle(&mut flapping).await {
            match toggle {
                Toggle::Off => {
                    // Errors are ignored here: the last start, when the fault is healed, reports
                    // them.
                    let _ = self.coordinator.start(&self.cluster, nodes, None).await;
                }
                Toggle::On => {
                    join_all(nodes.iter().map(|node| self.stop_node(node, method))).await;
                }
            }
        }
        flapping.times
    }

    /// Stops a node, unless its state does not allow that or another fault has claimed it. Returns the
    /// evidence.
    async fn claim_and_stop(&self, node: &str, method: StopMethod) -> Result<String, StepError> {
        let state = self.cluster.state(node);
        if !can_stop(state, method) || !self.coordinator.claim(node) {
            return Err(step_error!("{state}, skipped"));
        }
        let outcome = self.stop_node(node, method).await;
        if outcome.is_err() {
            self.coordinator.release(node);
        }
        Ok(outcome?)
    }

    pub(super) async fn stop_node(&self, node: &str, method: StopMethod) -> Result<String, cluster::Error> {
        let cluster = &self.cluster;
        Ok(match method {
            StopMethod::Kill => describe_kill(cluster.kill(node).await?),
            StopMethod::PowerFailure => {
                let failure = cluster.lose_power(node, self.loss_policy()).await?;
                format!(
                    "{}, {}",
                    describe_kill(failure.killed),
                    describe_loss(&failure.lost)
                )
            }
            StopMethod::Terminate => describe_termination(
                cluster.terminate(node, SIGTERM_GRACE_PERIOD).await?,
                cluster.stop_signal(),
            ),
        })
    }

    /// Faults with an odd id lose all unsynced data; faults with an even id lose a random part of it.
    fn loss_policy(&self) -> LossPolicy {
        match self.planned.id % 2 {
            0 => LossPolicy::Random,
            _ => LossPolicy::Everything,
        }
    }

    /// Waits until the fault can hit at least one of its nodes, or until `end`. Other faults may have stopped
    /// all of them.
    async fn wait_for_any(&mut self, nodes: &[String], end: Instant, can_hit: impl Fn(&Task, &str) -> bool) {
        while !nodes.iter().any(|node| can_hit(self, node)) {
            let next = Instant::now() + POLL_INTERVAL;
            if next >= end || self.stopped_before(next).await {
                return;
            }
        }
    }

    /// Stops nodes with SIGSTOP, and resumes them at `end`.
    pub(super) async fn pause(&mut self, fault: &Fault, nodes: &[String], end: Instant) {
        let can_pause = |task: &Task, node: &str| task.cluster.state(node) == NodeState::Up;
        self.wait_for_any(nodes, end, can_pause).await;
        let attempts = join_all(nodes.iter().map(|node| self.cluster.pause(node))).await;
        let mut paused = Vec::new();
        let mut evidence = Vec::new();
        for (node, outcome) in nodes.iter().zip(attempts) {
            match outcome {
                Ok(pause) => {
                    let took = milliseconds(pause.took);
                    evidence.push(format!("{node}: pid {} stopped after {took}", pause.pid));
                    paused.push(node.clone());
                }
                Err(error) => evidence.push(error.to_string()),
            }
        }
        let evidence = Some(evidence.join("; "));
        if paused.is_empty() {
            return self.step(FaultStep::Skipped, fault, None, evidence);
        }
        let fault = on_nodes(fault, &paused);
        self.step(FaultStep::Installed, &fault, Some(true), evidence);
        self.stopped_before(end).await;
        self.keep_for_failover(&fault, end).await;
        self.step(FaultStep::Healing, &fault, None, None);
        let attempts = join_all(paused.iter().map(|node| self.cluster.resume(node))).await;
        let evidence = paused.iter().zip(attempts).map(|(node, outcome)| match outcome {
            Ok(resumed) => format!("{node} resumed after {}", milliseconds(resumed.took)),
            // Either another fault has killed the node and will restart it, or the node has exited.
            Err(error) => error.to_string(),
        });
        let evidence = evidence.collect::<Vec<_>>().join("; ");
        self.step(FaultStep::Healed, &fault, None, Some(evidence));
    }
}

/// The subset of `nodes` that is down.
pub(super) fn down(cluster: &Cluster, nodes: &[String]) -> Vec<String> {
    let is_down = |node: &&String| cluster.state(node) == NodeState::Down;
    nodes.iter().filter(is_down).cloned().collect()
}

/// Whether a node in this state can be stopped.
fn can_stop(state: NodeState, method: StopMethod) -> bool {
    match state {
        NodeState::Up => true,
        // A stopped process does not handle SIGTERM.
        NodeState::Paused => method != StopMethod::Terminate,
        _ => false,
    }
}

fn describe_kill(killed: Killed) -> String {
    format!("pid {} gone after {}", killed.pid, milliseconds(killed.took))
}

pub(super) fn describe_termination(terminated: Terminated, signal: &str) -> String {
    let (pid, took) = (terminated.pid, milliseconds(terminated.took));
    match terminated.by {
        EndedBy::Sigterm => format!("pid {pid} ended after {took}, {}", terminated.status),
        EndedBy::Sigkill => format!("pid {pid} ignored {signal}, killed after {took}"),
    }
}

fn describe_loss(lost: &Lost) -> String {
    let parts = [
        (lost.writes, "writes"),
        (lost.files, "files"),
        (lost.renames, "renames"),
        (lost.removals, "removals"),
        (lost.torn, "torn writes"),
    ];
    let parts: Vec<String> = parts
        .into_iter()
        .filter(|(count, _)| *count > 0)
        .map(|(count, noun)| format!("{count} {noun}"))
        .collect();
    if parts.is_empty() {
        // Unsynced changes may have survived by chance, or be outside the disk.
        "the disk lost nothing".to_owned()
    } else {
        format!("lost {} ({} bytes)", parts.join(", "), lost.bytes)
    }
}

/// Starts nodes concurrently, optionally pausing each during startup. Returns evidence of how long each node
/// took to respond.
///
/// # Errors
/// The errors of all nodes that did not start.
pub async fn start_all(
    cluster: &Cluster,
    nodes: &[String],
    slow_start: Option<SlowStart>,
) -> Result<String, StepError> {
    let interruption = slow_start.map(|slow_start| cluster::SlowStart {
        after: Duration::from_millis(slow_start.after_ms),
        stopped: Duration::from_millis(slow_start.stopped_ms),
    });
    let starts = nodes.iter().map(|node| async move {
        match interruption {
            None => cluster.start(node).await,
            Some(interruption) => cluster.start_slowly(node, interruption).await,
        }
    });
    let starts = join_all(starts).await;
    let mut evidence = Vec::new();
    let mut errors = Vec::new();
    for (node, start) in nodes.iter().zip(starts) {
        match start {
            Ok(started) => {
                let interrupted = match (started.stopped, slow_start) {
                    (Some(stopped), _) => format!(", stopped for {} during startup", milliseconds(stopped)),
                    (None, Some(_)) => ", could not be stopped during startup".to_owned(),
                    (None, None) => String::new(),
                };
                let took = milliseconds(started.took);
                evidence.push(format!("{node} answering after {took}{interrupted}"));
            }
            Err(error) => errors.push(error),
        }
    }
    if errors.is_empty() {
        return Ok(evidence.join("; "));
    }
    Err(StepError::Start(errors))
}

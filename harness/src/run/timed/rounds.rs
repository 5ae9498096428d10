//! The main phase for a system that decides a single value in its lifetime: many short rounds, each on a new
//! cluster. Round `n` is decree `n` of the history.
//!
//! A round has two waves of competing proposals under faults, then proposals and reads without faults through
//! every node. A wave ends soon after the system could have responded; an operation without a response stays
//! open, and competes with the operations of the next wave.
//!
//! Read next: [`nemesis::schedule::rounds`] for the faults, `wave` for the clients, `faults` for the start of
//! a wave.

mod faults;
mod wave;

use crate::client::{Client, ClientSpec, DecreeResults};
use crate::plan::Plan;
use crate::recorder::Recorder;
use crate::run::finished::TimedExits;
use anyhow::{Context, Result};
use cluster::Cluster;
use faults::WaveFaults;
use nemesis::Journal;
use nemesis::schedule::rounds::{self, WAVE_MS, WAVES};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::Instant;
use wave::Proposers;

/// The context of a run of rounds.
pub struct Rounds<'a> {
    pub plan: &'a Plan,
    pub cluster: &'a Arc<Cluster>,
    pub recorder: &'a Arc<Recorder>,
    pub decrees: &'a DecreeResults,
    pub spec: &'a ClientSpec,
    /// Becomes true when no further round may begin.
    pub stop: watch::Receiver<bool>,
    /// Becomes true when no further fault may begin.
    pub heal: watch::Receiver<bool>,
    pub paused: watch::Receiver<bool>,
}

impl Rounds<'_> {
    /// Runs rounds until a limit of the run is reached. The nodes must be running, and keep running after the
    /// last round. Returns the clients.
    ///
    /// # Errors
    /// If the nodes do not restart.
    pub async fn run(mut self, clients: Vec<Client>, duration: Duration) -> Result<Vec<Client>> {
        let config = &self.plan.config;
        let (start, end) = (Instant::now(), Instant::now() + duration);
        let mut proposers = Proposers::new(self.plan, self.decrees, clients);
        let mut exits = TimedExits::default();
        for round in 1..=rounds::count(config.time_limit) {
            if round > 1 {
                exits.judge(self.cluster, self.recorder, self.decrees);
                self.reset(&mut proposers)
                    .await
                    .with_context(|| format!("cannot begin round {round}"))?;
            }
            self.play(round, &mut proposers).await;
            exits.judge(self.cluster, self.recorder, self.decrees);
            let next = start + self.time_for(round);
            let is_at_limit = config
                .op_limit
                .is_some_and(|limit| self.recorder.operations() >= limit);
            // State that survives the resets would make all further rounds alike.
            if is_at_limit
                || self.decrees.has_unproposed()
                || self.wait_until(next.min(end), end).await.is_none()
            {
                break;
            }
        }
        Ok(proposers.into_clients())
    }

    async fn play(&self, round: u64, proposers: &mut Proposers<'_>) {
        for wave in (round - 1) * WAVES..round * WAVES {
            let mut schedule = self.plan.schedule.wave(wave);
            schedule.faults.retain(|_| !*self.heal.borrow());
            let faults = WaveFaults::begin(&schedule, self.cluster, self.recorder).await;
            proposers.race(round).await;
            faults.heal().await;
            proposers.read_learners(round).await;
        }
        // Nodes that have exited after their decision may leave no quorum for further proposals.
        let has_exited = |node: &String| self.cluster.unexpected_exit_ns(node).is_some();
        let may_be_over = || self.decrees.has_result() && self.cluster.nodes().iter().any(has_exited);
        proposers.confirm(round, may_be_over).await;
        proposers.end_round().await;
    }

    async fn reset(&self, proposers: &mut Proposers<'_>) -> Result<()> {
        if self.cluster.reset().await? {
            proposers.reconnect(self.cluster, self.spec)?;
        }
        self.decrees.next_round();
        Ok(self.cluster.start_all().await?)
    }

    /// The minimum time for this many rounds: their time in the schedule, or more because of `--rate`.
    /// Faster rounds would use up the schedule before the time limit.
    fn time_for(&self, rounds: u64) -> Duration {
        let by_rate = Duration::try_from_secs_f64(self.recorder.operations() as f64 / self.plan.config.rate);
        let by_rate = by_rate.unwrap_or_default().min(self.plan.config.time_limit);
        Duration::from_millis(rounds * WAVES * WAVE_MS).max(by_rate)
    }

    /// Waits until the next round may begin. Returns `None` if the run ends first.
    async fn wait_until(&mut self, next: Instant, end: Instant) -> Option<()> {
        let may_begin = async {
            tokio::time::sleep_until(next).await;
            drop(self.paused.wait_for(|is_paused| !*is_paused).await);
        };
        tokio::select! {
            biased;
            _ = self.stop.wait_for(|stop| *stop) => None,
            () = tokio::time::sleep_until(end) => None,
            () = may_begin => (Instant::now() < end).then_some(()),
        }
    }
}

//! Executes the runs of a series or a campaign, in parallel if the capacity allows that.

use super::capacity::{self, Capacity};
use crate::batch::child;
use crate::process::resources::processors;
use crate::process::stop::Stop;
use anyhow::{Context, Result};
use tokio::task::JoinSet;
use tokio::time::{MissedTickBehavior, interval};

/// A source of runs and the consumer of their results.
pub trait Jobs {
    type Ended: Send + 'static;

    /// Starts the next run. Returns `None` if no more runs should start.
    fn begin(&mut self, stop: &Stop) -> Option<impl Future<Output = Self::Ended> + Send + 'static>;

    fn ended(&mut self, run: Self::Ended) -> Result<()>;
}

/// Executes all runs; after the user stops them, only waits for the runs in progress. Returns the peak number
/// of parallel runs. Must be called from the main thread; see [`crate::batch::child`].
pub async fn execute(jobs: &mut impl Jobs, mut capacity: Capacity, stop: &Stop) -> Result<usize> {
    if capacity.processors_per_run() < processors() {
        child::limit_clusters(capacity.processors_per_run());
    }
    let (mut running, mut most) = (JoinSet::new(), 0);
    let mut measurements = interval(capacity::INTERVAL);
    measurements.set_missed_tick_behavior(MissedTickBehavior::Delay);
    loop {
        while running.len() < capacity.at_once()
            && stop.requested().is_none()
            && let Some(run) = jobs.begin(stop)
        {
            running.spawn(run);
        }
        most = running.len().max(most);
        tokio::select! {
            run = running.join_next() => match run {
                Some(run) => jobs.ended(run.context("a run panicked")?)?,
                None => return Ok(most),
            },
            _ = measurements.tick() => capacity.measure(running.len()),
        }
    }
}

//! Ends the main phase early if no operation has ever succeeded although the system had enough time without faults.
//! The descriptor is then almost certainly wrong, and the rest of the run would test nothing.

use crate::plan::Plan;
use crate::recorder::{Recorder, Tally};
use history::{Note, StopReason};
use nemesis::Journal;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;

/// The time without faults for a first success, besides the failover time. After it, the descriptor is probably wrong.
const GRACE_PERIOD: Duration = Duration::from_secs(10);
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// The time without faults after which a run without a success ends.
pub fn grace_period(plan: &Plan) -> Duration {
    let failover = plan.system.failover.map_or(Duration::ZERO, |failover| failover.0);
    (GRACE_PERIOD + failover).max(plan.config.client_timeout.saturating_mul(2))
}

/// Sets `stop` when the grace period is over. Returns early at the first success, or when the main phase ends.
pub async fn monitor(
    grace_period: Duration,
    recorder: Arc<Recorder>,
    paused: watch::Receiver<bool>,
    stop: watch::Sender<bool>,
) {
    let mut calm = Duration::ZERO;
    loop {
        tokio::time::sleep(POLL_INTERVAL).await;
        let (
            _,
            Tally {
                operations, faults, ..
            },
        ) = recorder.snapshot();
        if operations.ok > 0 || *stop.borrow() {
            return;
        }
        if faults.is_empty() && !*paused.borrow() {
            calm += POLL_INTERVAL;
        }
        if calm >= grace_period && operations.fail + operations.info > 0 {
            recorder.note(Note::Stop(StopReason::Stall));
            stop.send_replace(true);
            return;
        }
    }
}

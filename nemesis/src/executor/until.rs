//! Faults that end on an event.

use super::Task;
use super::trigger::NoEvent;
use crate::Trigger;
use history::Fault;
use std::sync::Arc;
use tokio::sync::watch;
use tokio::time::Instant;

impl Task {
    /// Injects the fault until `end`, or until `event` fires if that is earlier.
    pub(super) async fn inject_until(&mut self, event: &Trigger, fault: &Fault, end: Instant) {
        // The fault sees the event as a stop signal, and heals immediately.
        let (ends, stop) = watch::channel(false);
        let mut end_task = Task {
            stop: std::mem::replace(&mut self.stop, stop),
            ended_by: Arc::clone(&self.ended_by),
            is_active: self.is_active.clone(),
            waits_for_end: true,
            ..self.subtask(self.planned.clone())
        };
        let wait_for_event = async {
            match end_task.triggered(event).await {
                Ok(evidence) => {
                    // Set only here, and only once.
                    let _ = end_task.ended_by.set(format!("ended {evidence}"));
                }
                Err(NoEvent::Stopped) => {}
                Err(NoEvent::Impossible(reason)) => {
                    tracing::warn!("fault {} ends by time only: {reason}", end_task.planned.id);
                    let _ = end_task.stop.wait_for(|stop| *stop).await;
                }
            }
            ends.send_replace(true);
            std::future::pending::<()>().await;
        };
        tokio::select! {
            // Order matters: the trigger's rule must see packets before the fault drops or holds them.
            biased;
            () = wait_for_event => {}
            () = self.inject(fault, end) => {}
        }
        end_task.release_hold();
    }
}

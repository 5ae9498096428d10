//! Faults that end on an event.

use super::Task;
use super::trigger::NoEvent;
use crate::Trigger;
use history::Fault;
use std::sync::Arc;
use tokio::sync::watch;
use tokio::time::Instant;

impl Task {
    /// Carries out the fault until `end`, or until the event of a trigger if that comes first.
    pub(super) async fn inject_until(&mut self, event: &Trigger, fault: &Fault, end: Instant) {
        // To the fault, the event looks like the end of the run, at which it heals at once.
        let (ends, stop) = watch::channel(false);
        let mut watcher = Task {
            planned: self.planned.clone(),
            cluster: Arc::clone(&self.cluster),
            journal: Arc::clone(&self.journal),
            clients: Arc::clone(&self.clients),
            stop: std::mem::replace(&mut self.stop, stop),
            coordinator: Arc::clone(&self.coordinator),
            start: self.start,
            hold: None,
            group: None,
            primary: self.primary.clone(),
            ended_by: Arc::clone(&self.ended_by),
            in_force: self.in_force.clone(),
            is_end: true,
        };
        let watching = async {
            match watcher.triggered(event).await {
                Ok(evidence) => {
                    // Set only here, and only once.
                    let _ = watcher.ended_by.set(format!("ended {evidence}"));
                }
                Err(NoEvent::Stopped) => {}
                Err(NoEvent::Impossible(reason)) => {
                    tracing::warn!("fault {} ends by time only: {reason}", watcher.planned.id);
                    let _ = watcher.stop.wait_for(|stop| *stop).await;
                }
            }
            ends.send_replace(true);
            std::future::pending::<()>().await;
        };
        tokio::select! {
            // In this order: the watch has to see the packets that the fault drops or holds.
            biased;
            () = watching => {}
            () = self.inject(fault, end) => {}
        }
        watcher.release_hold();
    }
}

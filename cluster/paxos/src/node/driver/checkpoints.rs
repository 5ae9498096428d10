//! Checkpoints: they move states from the log to the table in the background, so that the log stays
//! short.

use super::Driver;
use super::decrees::StoredIn;
use crate::Error;
use crate::storage::table::Checkpoint;
use std::sync::Arc;
use tokio::task::JoinHandle;

/// A checkpoint in progress.
pub struct PendingCheckpoint {
    task: JoinHandle<Result<(), Error>>,
    /// The decrees in the checkpoint.
    decrees: Vec<Arc<str>>,
    /// The number of learned decisions in the checkpoint.
    learned: usize,
}

impl Driver {
    /// Begins a checkpoint if the log has grown enough.
    pub(super) fn begin_checkpoint(&mut self) {
        if self.log_bytes_since_checkpoint < self.checkpoint_bytes
            || self.checkpoint.is_some()
            || self.has_stopped()
            // Pending records belong to the old log file.
            || !self.records.is_empty()
        {
            return;
        }
        self.log_bytes_since_checkpoint = 0;
        let mut decrees = Vec::new();
        for (name, decree) in &mut self.decrees {
            if decree.stored_in == StoredIn::Log {
                decree.stored_in = StoredIn::Checkpoint;
                decrees.push((Arc::clone(name), decree.instance.durable(self.config.planted)));
            }
        }
        let (first_learned, learned) = self.catch_up.recent();
        let checkpoint = Checkpoint {
            decrees,
            first_learned,
            learned,
            peer_progress: self.catch_up.progress(),
        };
        let decrees = checkpoint
            .decrees
            .iter()
            .map(|(name, _)| Arc::clone(name))
            .collect();
        let learned = checkpoint.learned.len();
        let writer = self.storage.begin_checkpoint();
        let task = tokio::task::spawn_blocking(move || writer.write(&checkpoint));
        self.checkpoint = Some(PendingCheckpoint {
            task,
            decrees,
            learned,
        });
    }

    /// Completes the checkpoint in progress and drops idle decrees from memory.
    pub(super) fn end_checkpoint(&mut self, result: Result<(), Error>) {
        let Some(checkpoint) = self.checkpoint.take() else {
            return;
        };
        let result = result.and_then(|()| self.storage.table.refresh());
        let is_done = result.is_ok();
        match result {
            Ok(()) => {
                self.metrics.checkpoints.inc();
                self.catch_up.moved_to_table(checkpoint.learned);
            }
            // Nothing is lost, because the old log files still exist. But the table accepts no
            // writes until it is reopened, and without checkpoints the log would grow forever.
            Err(error) => self.metrics.stop_as_acceptor(&error),
        }
        for name in checkpoint.decrees {
            let Some(decree) = self.decrees.get_mut(&name) else {
                continue;
            };
            // A decree that changed during the checkpoint is in the log again.
            if decree.stored_in != StoredIn::Checkpoint {
                continue;
            }
            decree.stored_in = if is_done { StoredIn::Table } else { StoredIn::Log };
            if is_done && decree.instance.is_idle() {
                self.decrees.remove(&name);
            }
        }
        tracing::info!("checkpoint: {} decrees left in memory", self.decrees.len());
    }
}

/// Waits for the checkpoint in progress, forever if there is none.
pub async fn checkpoint_finished(checkpoint: &mut Option<PendingCheckpoint>) -> Result<(), Error> {
    match checkpoint {
        None => std::future::pending().await,
        Some(checkpoint) => (&mut checkpoint.task)
            .await
            .unwrap_or_else(|error| std::panic::resume_unwind(error.into_panic())),
    }
}

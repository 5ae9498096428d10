//! Setting up the cluster once, after its nodes have been started for the first time: `setup` of `[node]`.
//!
//! The program may be started before the nodes listen, and nodes may not be ready before it has succeeded. So
//! it is repeated meanwhile.

use super::readiness::describe_failure;
use super::{Shared, StartError};
use crate::threads::lock;
use history::text::visible;
use std::sync::Mutex;
use std::sync::atomic::Ordering;
use std::time::Duration;

/// Pause between two attempts.
const PAUSE: Duration = Duration::from_millis(200);

/// Length limit of a reason, in characters.
const REASON_CHARS_MAX: usize = 300;

/// Why the last attempt failed.
#[derive(Debug, Default)]
pub struct LastFailure(Mutex<Option<String>>);

impl Shared {
    /// Whether the cluster has still to be set up, and all of its nodes have been started with these.
    pub(super) fn needs_setup(&self, started: &[usize]) -> bool {
        let is_last = started.contains(&(self.nodes.len() - 1));
        is_last && self.nodes[0].setup.is_some() && !self.is_set_up.load(Ordering::Acquire)
    }

    /// Executes the command in the first node until it succeeds.
    pub(super) async fn set_up(&self, last_failure: &LastFailure) {
        let node = &self.nodes[0];
        let Some(command) = &node.setup else { return };
        loop {
            let failure = match node.execute(&command.argv, "setup", self.spec.epoch).await {
                Ok(exit) if exit.status.success() => break,
                Ok(exit) => describe_failure(&exit),
                Err(error) => error.to_string(),
            };
            *lock(&last_failure.0) = Some(failure);
            tokio::time::sleep(PAUSE).await;
        }
        self.is_set_up.store(true, Ordering::Release);
    }

    /// The error of a cluster that could not be set up in time.
    pub(super) fn setup_error(&self, last_failure: &LastFailure) -> StartError {
        let node = &self.nodes[0];
        let command = node.setup.as_ref().map(|command| command.argv.join(" "));
        let failure = lock(&last_failure.0).take();
        StartError::SetUp {
            node: node.name.clone(),
            command: visible(&command.unwrap_or_default(), REASON_CHARS_MAX),
            reason: match failure {
                Some(failure) => visible(&failure, REASON_CHARS_MAX),
                None => "it has not ended".to_owned(),
            },
        }
    }
}

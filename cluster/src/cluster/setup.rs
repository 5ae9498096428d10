//! Setting up the cluster once, after its nodes have been started for the first time: `setup` of `[node]`.
//!
//! The program may be started before the nodes listen, and nodes may not be ready before it has succeeded. So
//! it is repeated meanwhile.

use super::node::Node;
use super::readiness::describe_failure;
use super::{NodeState, Shared, StartError};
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
        let is_started =
            |node: &Node| started.contains(&(node.number - 1)) || node.state() != NodeState::Down;
        let has_setup = self.nodes[self.setup_node()].setup.is_some();
        has_setup && self.nodes.iter().all(is_started) && !self.is_set_up.load(Ordering::Acquire)
    }

    /// The index of the first node with a `setup` command.
    pub(super) fn setup_node(&self) -> usize {
        self.nodes
            .iter()
            .position(|node| node.setup.is_some())
            .unwrap_or(0)
    }

    /// Executes the command until it succeeds.
    pub(super) async fn set_up(&self, last_failure: &LastFailure) {
        let node = &self.nodes[self.setup_node()];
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
        let node = &self.nodes[self.setup_node()];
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

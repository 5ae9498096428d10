//! Runs the `setup` command of `[node]` once, after the first start of all nodes.
//!
//! The command may start before the nodes listen, and the nodes may not become ready until the command has
//! succeeded. So the command is retried while the nodes start.

use super::node::Node;
use super::readiness::describe_failure;
use super::{NodeState, Shared, StartError};
use crate::threads::lock;
use history::text::visible;
use std::sync::Mutex;
use std::sync::atomic::Ordering;
use std::time::Duration;

/// Delay between attempts.
const PAUSE: Duration = Duration::from_millis(200);

/// Maximum length of a reason, in characters.
const REASON_CHARS_MAX: usize = 300;

/// Why the last attempt failed.
#[derive(Debug, Default)]
pub struct LastFailure(Mutex<Option<String>>);

impl Shared {
    /// Whether setup is still pending and can run now: every node is either running or in `started`.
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

    /// Retries the setup command until it succeeds.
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

    /// Builds the error for a setup that timed out.
    pub(super) fn setup_error(&self, last_failure: &LastFailure) -> StartError {
        let node = &self.nodes[self.setup_node()];
        let command = node.setup.as_ref().map(|command| command.argv.join(" "));
        let failure = lock(&last_failure.0).take();
        StartError::SetUp {
            node: node.name.clone(),
            command: visible(&command.unwrap_or_default(), REASON_CHARS_MAX),
            reason: match failure {
                Some(failure) => visible(&failure, REASON_CHARS_MAX),
                None => "the command did not finish in time".to_owned(),
            },
        }
    }
}

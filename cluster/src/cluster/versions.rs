//! Upgrades and downgrades of nodes.
//!
//! Some systems need a hook before the first node changes version or after all nodes have, such as `etcdctl
//! downgrade enable`. The descriptor defines these commands, which are executed inside a running node.

use super::node::Membership;
use super::readiness::describe_failure;
use super::{Cluster, NodeState, Shared, StartError, run_to_completion};
use crate::error::{Error, failure};
use crate::threads::run_blocking;
use descriptor::{NodeVariables, Version};
use history::text::visible;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// Timeout for a hook, including retries.
const COMMAND_MAX: Duration = Duration::from_secs(30);
/// Delay between attempts.
const PAUSE: Duration = Duration::from_millis(200);
/// Maximum length of a failure reason, in characters.
const REASON_CHARS_MAX: usize = 300;

impl Cluster {
    /// The version that a node runs, or will run at its next start. `None` if the descriptor has no versions
    /// or there is no such node.
    pub fn version(&self, node: &str) -> Option<String> {
        let index = self.shared.nodes[self.index_of(node)?].version();
        Some(self.shared.spec.system.versions.get(index)?.name.clone())
    }

    /// Runs the descriptor's pre-upgrade hook for a version. Does nothing if a node already has that version.
    ///
    /// # Errors
    /// If there is no such version, or the hook keeps failing.
    pub async fn prepare_version(&self, version: &str) -> Result<(), Error> {
        self.shared.prepare_version(version).await
    }

    /// Runs the descriptor's post-upgrade hook for a version. Does nothing unless all nodes have that
    /// version.
    ///
    /// # Errors
    /// As [`Cluster::prepare_version`].
    pub async fn finish_version(&self, version: &str) -> Result<(), Error> {
        self.shared.finish_version(version).await
    }

    /// Sets the version for all later starts of a node that is down. Its data is kept. Runs to completion
    /// even if the future is dropped.
    ///
    /// # Errors
    /// If the node is not down, there is no such version, or the node's files cannot be written.
    pub async fn change_version(&self, node: &str, version: &str) -> Result<(), Error> {
        let index = self.known_index(node)?;
        let (shared, version) = (Arc::clone(&self.shared), version.to_owned());
        run_to_completion(async move { shared.change_version(index, &version).await }).await
    }
}

impl Shared {
    pub(super) async fn prepare_version(&self, name: &str) -> Result<(), Error> {
        let (index, version) = self.find_version(name)?;
        if self.nodes.iter().any(|node| node.version() == index) {
            Ok(())
        } else {
            self.execute_for(version, Version::before).await
        }
    }

    pub(super) async fn finish_version(&self, name: &str) -> Result<(), Error> {
        let (index, version) = self.find_version(name)?;
        if self.nodes.iter().all(|node| node.version() == index) {
            self.execute_for(version, Version::after).await
        } else {
            Ok(())
        }
    }

    pub(super) async fn change_version(self: &Arc<Self>, node: usize, name: &str) -> Result<(), Error> {
        let (index, _) = self.find_version(name)?;
        let state = self.nodes[node].state();
        if state != NodeState::Down {
            return Err(failure!(
                "cannot change the version of {}: it is {state}, not down",
                self.nodes[node].name
            ));
        }
        let shared = Arc::clone(self);
        let change =
            move || shared.nodes[node].change_version(&shared.spec, &shared.network, &shared.layout, index);
        run_blocking(change).await
    }

    fn find_version(&self, name: &str) -> Result<(usize, &Version), Error> {
        let mut versions = self.spec.system.versions.iter().enumerate();
        versions
            .find(|(_, version)| version.name == name)
            .ok_or_else(|| failure!("unknown version {name:?}"))
    }

    /// Retries a version's hook in a running node until it succeeds or times out.
    async fn execute_for(
        &self,
        version: &Version,
        command: fn(&Version, &NodeVariables<'_>) -> Vec<String>,
    ) -> Result<(), Error> {
        let deadline = Instant::now() + COMMAND_MAX;
        loop {
            let up = self.nodes.iter().find(|node| node.state() == NodeState::Up);
            let node = up.unwrap_or(&self.nodes[0]);
            let values = node.values(&self.network, &Membership::all(&self.layout));
            let argv = command(version, &values.variables());
            if argv.is_empty() {
                return Ok(());
            }
            let execution = node.execute(&argv, "upgrade", self.spec.epoch);
            let reason = match tokio::time::timeout_at(deadline, execution).await {
                Ok(Ok(exit)) if exit.status.success() => return Ok(()),
                Ok(Ok(exit)) => describe_failure(&exit),
                Ok(Err(error)) => error.to_string(),
                Err(_) => "the command did not finish in time".to_owned(),
            };
            if Instant::now() + PAUSE >= deadline {
                return Err(failure!(
                    "{}: `{}` in {} failed: {}; check [[node.version]] of the descriptor",
                    version.name,
                    visible(&argv.join(" "), REASON_CHARS_MAX),
                    node.name,
                    visible(&reason, REASON_CHARS_MAX)
                ));
            }
            tokio::time::sleep(PAUSE).await;
        }
    }

    /// Starts a node and kills it after the delay `after`.
    pub(super) async fn start_and_kill(&self, index: usize, after: Duration) -> Result<(), StartError> {
        let node = &self.nodes[index];
        let process = {
            let _signals = node.signal_lock.lock().await;
            self.spawn(index)?
        };
        let companions = self.spawn_companions(node, &process);
        if companions.is_ok() {
            tokio::select! {
                () = tokio::time::sleep(after) => {}
                _ = process.ended() => {}
            }
        }
        process.kill();
        process.ended().await;
        companions
    }
}

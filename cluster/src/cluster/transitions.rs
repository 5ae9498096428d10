//! The public operations that change the state of a node, which they find by its name.
//!
//! Read next: `start`, `stop` and `pause`, which do the work.

use super::{
    Cluster, Killed, Paused, PowerLost, Resumed, SlowStart, StartError, Started, Terminated,
    run_to_completion,
};
use crate::error::{Error, failure};
use crate::threads::lock;
use disk::LossPolicy;
use std::sync::Arc;
use std::time::Duration;

impl Cluster {
    /// Starts a node and waits until it is ready. Runs to completion even if the future is dropped.
    ///
    /// # Errors
    /// If the node is not down, or does not become ready. In the second case it is down again.
    pub async fn start(&self, node: &str) -> Result<Started, StartError> {
        self.start_with(node, None).await
    }

    /// Starts nodes concurrently and waits until they are ready. Returns their names in order, each with the
    /// result of its start.
    ///
    /// If one node exits, all nodes are killed and some results are missing. The other nodes may depend on
    /// the exited node, and would otherwise wait until their readiness timeout.
    pub async fn start_together(&self, nodes: &[String]) -> Vec<(String, Result<Started, StartError>)> {
        let indices: Vec<usize> = nodes.iter().filter_map(|node| self.index_of(node)).collect();
        let shared = Arc::clone(&self.shared);
        let guard = Arc::clone(&shared.starts).read_owned().await;
        let results = run_to_completion(async move {
            let _guard = guard;
            shared.start_together(indices).await
        })
        .await;
        let named = results
            .into_iter()
            .map(|(index, result)| (self.nodes()[index].clone(), result));
        named.collect()
    }

    /// Starts a node like [`Cluster::start`], but interrupts its startup by sending SIGSTOP to all of its
    /// processes. The node may then have loaded half of its data, or listen without responding. The
    /// readiness timeout begins after the interruption.
    ///
    /// # Errors
    /// As [`Cluster::start`]. Failing to stop the node is not an error.
    pub async fn start_slowly(&self, node: &str, slow: SlowStart) -> Result<Started, StartError> {
        self.start_with(node, Some(slow)).await
    }

    async fn start_with(&self, node: &str, slow: Option<SlowStart>) -> Result<Started, StartError> {
        let index = self.index_to_start(node)?;
        let shared = Arc::clone(&self.shared);
        let start = async move { shared.start(index, slow).await };
        let result = run_to_completion(start).await.map(|(started, _)| started);
        let exit = result.as_ref().err().and_then(StartError::exit_record);
        if let (Some(exit), Some(sender)) = (exit, &*lock(&self.shared.failed_restarts)) {
            // Fails at the end of a run, when the receiver is gone.
            let _ = sender.send(exit);
        }
        result
    }

    /// Starts a node and kills it after the delay `after`, ready or not. Runs to completion even if the
    /// future is dropped.
    ///
    /// # Errors
    /// If the node is not down, or cannot be started at all.
    pub async fn start_and_kill(&self, node: &str, after: Duration) -> Result<(), StartError> {
        let index = self.index_to_start(node)?;
        let shared = Arc::clone(&self.shared);
        run_to_completion(async move { shared.start_and_kill(index, after).await }).await
    }

    /// Kills all processes of a node with SIGKILL and waits until they are gone. The node may be
    /// paused.
    ///
    /// # Errors
    /// If the node is neither up nor paused, or exited before the signal reached it.
    pub async fn kill(&self, node: &str) -> Result<Killed, Error> {
        let index = self.index_for("kill", node)?;
        self.shared.kill(index).await
    }

    /// Simulates a power failure: kills a node like [`Cluster::kill`], then drops unsynced changes
    /// from its disk according to `policy`. Afterwards the node is down and its disk has power again.
    /// If the node is starting, that start fails. Runs to completion even if the future is dropped.
    ///
    /// # Errors
    /// - If the node is down or stopping, or has no disk. The call then has no effect.
    /// - If the node exited before the signal reached it. Its disk still loses power.
    /// - If the disk cannot be restored. The node then remains in the state *stopping*.
    pub async fn lose_power(&self, node: &str, policy: LossPolicy) -> Result<PowerLost, Error> {
        let index = self.index_for("kill", node)?;
        let shared = Arc::clone(&self.shared);
        run_to_completion(async move { shared.lose_power(index, policy).await }).await
    }

    /// Sends SIGTERM, or the descriptor's `stop_signal`, to a node's process group and waits until the
    /// node has exited. Kills the node after `grace_period`. Neither exit is reported as unexpected. Runs to
    /// completion even if the future is dropped.
    ///
    /// # Errors
    /// If the node is not up. A paused node would not handle the signal.
    pub async fn terminate(&self, node: &str, grace_period: Duration) -> Result<Terminated, Error> {
        self.terminate_until(node, async move { tokio::time::sleep(grace_period).await })
            .await
    }

    /// Like [`Cluster::terminate`], with a grace period that ends with a future.
    ///
    /// # Errors
    /// If the node is not up.
    pub async fn terminate_until(
        &self,
        node: &str,
        grace_period: impl Future<Output = ()> + Send + 'static,
    ) -> Result<Terminated, Error> {
        let index = self.index_for("terminate", node)?;
        let shared = Arc::clone(&self.shared);
        run_to_completion(async move { shared.terminate(index, grace_period).await }).await
    }

    /// Stops every process of a node with SIGSTOP, including processes outside its process group, and
    /// waits until the kernel confirms that all their threads are stopped. Connections stay open but
    /// get no responses. Runs to completion even if the future is dropped.
    ///
    /// # Errors
    /// If the node is not up or exits meanwhile. Also if the kernel does not confirm the stop; the
    /// node then continues to run.
    pub async fn pause(&self, node: &str) -> Result<Paused, Error> {
        let index = self.index_for("pause", node)?;
        let shared = Arc::clone(&self.shared);
        run_to_completion(async move { shared.pause(index).await }).await
    }

    /// Resumes a paused node with SIGCONT and waits until the kernel confirms it. Runs to
    /// completion even if the future is dropped.
    ///
    /// # Errors
    /// If the node is not paused or exits meanwhile. Also if the kernel does not confirm that it
    /// runs; the node is then still paused.
    pub async fn resume(&self, node: &str) -> Result<Resumed, Error> {
        let index = self.index_for("resume", node)?;
        let shared = Arc::clone(&self.shared);
        run_to_completion(async move { shared.resume(index).await }).await
    }

    /// Kills every node that has a process, paused or not, and waits until all are gone.
    pub async fn stop_all(&self) {
        for process in self.shared.kill_all() {
            process.ended().await;
        }
    }

    /// Looks up a node's index. `verb` names the operation in the error message.
    fn index_for(&self, verb: &str, node: &str) -> Result<usize, Error> {
        let index = self.index_of(node);
        index.ok_or_else(|| failure!("cannot {verb} {node:?}: there is no node of this name"))
    }

    fn index_to_start(&self, node: &str) -> Result<usize, StartError> {
        let node = node.to_owned();
        self.index_of(&node).ok_or(StartError::Unknown { node })
    }
}

//! Monitors the primary: throughout the run, every node is polled for whether it claims the role, as
//! `[node.primary]` in the descriptor defines. Each change is recorded in the history.
//!
//! A node has at most one pending query, and gets about ten per second. Polling is faster while a failover
//! may be in progress, because a new primary makes its mistakes in the first milliseconds. The clients use
//! the result; see `load::around_primary`.
//!
//! Read next: `claims` for which node counts as the primary if several claim the role.

mod claims;

pub use claims::Claims;

use crate::recorder::Recorder;
use cluster::{Cluster, LinePattern, LogLines, LogMatch, NodeState};
use futures_util::future::join_all;
use history::{Fault, Note};
use nemesis::Journal;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;
use tokio::task::JoinHandle;

/// Pause between two queries to a node.
const PAUSE: Duration = Duration::from_millis(100);
/// The pause while there is not exactly one primary, or a fault separates the primary from the other nodes.
const PAUSE_DURING_FAILOVER: Duration = Duration::from_millis(10);
/// The pause if each query starts a program.
const PAUSE_BETWEEN_PROGRAMS: Duration = Duration::from_secs(1);

/// Maximum number of log lines recorded per node. The pattern may match far more lines than intended.
const LOG_LINES_MAX: usize = 1_000;

/// Starts polling the nodes, until the task is aborted. Returns the task and a receiver of the claims.
pub fn start(
    cluster: &Arc<Cluster>,
    recorder: &Arc<Recorder>,
    starts_programs: bool,
) -> (JoinHandle<()>, watch::Receiver<Claims>) {
    let observer = Observer {
        cluster: Arc::clone(cluster),
        recorder: Arc::clone(recorder),
        claims: watch::Sender::default(),
        starts_programs,
    };
    let claims = observer.claims.subscribe();
    // This note shows readers of the history that nodes are polled, even if no node ever claims the role.
    observer.record(&Claims::default());
    let task = tokio::spawn(async move {
        let nodes = 0..observer.cluster.nodes().len();
        join_all(nodes.map(|index| observer.poll_node(index))).await;
    });
    (task, claims)
}

/// Records the matching log lines of all nodes, until the task is aborted. They reach the history even if the
/// log itself is full.
pub fn record_log_lines(
    cluster: &Cluster,
    recorder: &Arc<Recorder>,
    pattern: &LinePattern,
) -> JoinHandle<()> {
    let records = join_all(cluster.nodes().iter().map(|node| {
        let lines = cluster.follow_log(node, pattern.clone());
        record_lines(Arc::clone(recorder), node.clone(), lines)
    }));
    tokio::spawn(async move {
        records.await;
    })
}

async fn record_lines(recorder: Arc<Recorder>, node: String, mut lines: LogLines) {
    for _ in 0..LOG_LINES_MAX {
        let Some(LogMatch { line, .. }) = lines.recv().await else {
            return;
        };
        let node = node.clone();
        recorder.note(Note::PrimaryLog { node, line });
    }
}

struct Observer {
    cluster: Arc<Cluster>,
    recorder: Arc<Recorder>,
    claims: watch::Sender<Claims>,
    starts_programs: bool,
}

impl Observer {
    async fn poll_node(&self, index: usize) {
        let node = &self.cluster.nodes()[index];
        loop {
            let answer = self.cluster.ask_if_primary(node).await;
            self.claims.send_if_modified(|claims| {
                let has_changed = claims.update(index, answer);
                if has_changed {
                    // Under the lock of the claims, so that the history has them in order.
                    self.record(claims);
                }
                has_changed
            });
            tokio::time::sleep(self.pause(node)).await;
        }
    }

    fn record(&self, claims: &Claims) {
        let name = |index: usize| self.cluster.nodes()[index].clone();
        let mut nodes = claims.nodes().to_vec();
        nodes.sort_unstable();
        self.recorder.note(Note::Primary {
            nodes: nodes.into_iter().map(name).collect(),
            primary: claims.holder().map(name),
        });
    }

    /// The pause before the next query to a node.
    fn pause(&self, node: &str) -> Duration {
        // A node that is not up gets no query, so checking again soon costs nothing. It may wake up believing
        // that it is still the primary.
        if self.cluster.state(node) != NodeState::Up {
            return PAUSE_DURING_FAILOVER;
        }
        if self.starts_programs {
            PAUSE_BETWEEN_PROGRAMS
        } else if self.may_be_failing_over() {
            PAUSE_DURING_FAILOVER
        } else {
            PAUSE
        }
    }

    /// Whether another node may take over at any moment.
    fn may_be_failing_over(&self) -> bool {
        let primary = match self.claims.borrow().nodes() {
            [primary] => *primary,
            _ => return true,
        };
        let primary = &self.cluster.nodes()[primary];
        let (_, tally) = self.recorder.snapshot();
        tally.faults.iter().any(|(_, fault, _)| separates(fault, primary))
    }
}

/// Whether a fault keeps a node from leading the others.
fn separates(fault: &Fault, node: &str) -> bool {
    let is_cut = |(from, to): &(String, String)| from == node || to == node;
    fault.stopped().iter().any(|stopped| stopped == node) || fault.cut().iter().any(is_cut)
}

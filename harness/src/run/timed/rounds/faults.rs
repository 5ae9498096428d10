//! The faults of one wave. Faults at its very start take effect before the first proposal.

use crate::recorder::Recorder;
use cluster::{Cluster, NodeState};
use history::{Fault, FaultStep, Note};
use nemesis::{Journal, Schedule};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;
use tokio::task::JoinHandle;
use tokio::time::Instant;

/// Time limit for installing the faults at the start of a wave, including restarts.
const PREPARATION_TIMEOUT: Duration = Duration::from_secs(60);

/// Faults that are active, or due later in the wave.
pub struct WaveFaults {
    stop: watch::Sender<bool>,
    executions: Vec<JoinHandle<nemesis::Execution>>,
}

impl WaveFaults {
    /// Installs the faults at the start of a wave, and completes instantaneous faults such as restarts. The
    /// times of the later faults count from the return of this function.
    pub async fn begin(wave: &Schedule, cluster: &Arc<Cluster>, recorder: &Arc<Recorder>) -> WaveFaults {
        let (first, later): (Vec<_>, Vec<_>) = wave
            .faults
            .iter()
            .cloned()
            .partition(|fault| fault.start_ms == 0 && fault.when.is_none());
        let (restarts, lasting): (Vec<_>, Vec<_>) = first.into_iter().partition(|fault| fault.end_ms == 0);
        let journal = Arc::new(Observer {
            recorder: Arc::clone(recorder),
            steps: watch::Sender::default(),
        });
        let stop = watch::Sender::new(false);
        let execute = |faults| {
            let schedule = Schedule {
                faults,
                ..wave.clone()
            };
            let (cluster, journal, stop) = (Arc::clone(cluster), Arc::clone(&journal), stop.subscribe());
            tokio::spawn(async move {
                nemesis::execute(
                    &schedule,
                    cluster,
                    journal,
                    Arc::new(()),
                    Instant::now(),
                    None,
                    stop,
                )
                .await
            })
        };
        // Restarts run first, because other faults could keep the nodes from becoming ready.
        let _ = execute(restarts).await;
        let mut executions = vec![execute(lasting.clone())];
        let mut steps = journal.steps.subscribe();
        let is_past_request = |step: &FaultStep| *step != FaultStep::Requested;
        let installed = steps.wait_for(|steps| {
            lasting.iter().all(|planned| {
                steps.get(&planned.id).is_some_and(is_past_request) || is_blocked(&planned.fault, cluster)
            })
        });
        drop(tokio::time::timeout(PREPARATION_TIMEOUT, installed).await);
        executions.push(execute(later));
        WaveFaults { stop, executions }
    }

    /// Heals all faults, and waits until killed nodes are ready again.
    pub async fn heal(self) {
        self.stop.send_replace(true);
        for execution in self.executions {
            if let Err(error) = execution.await {
                tracing::error!("the nemesis failed: {error}");
            }
        }
    }
}

/// Whether a process fault has to wait for the end of the wave, because all its nodes are stopped already.
fn is_blocked(fault: &Fault, cluster: &Cluster) -> bool {
    let is_stopped = |node: &String| match cluster.state(node) {
        NodeState::Down => true,
        NodeState::Paused => !matches!(fault, Fault::Kill { .. }),
        _ => false,
    };
    !fault.stopped().is_empty() && fault.stopped().iter().all(is_stopped)
}

/// Records the steps of faults, and keeps the latest step of each fault.
struct Observer {
    recorder: Arc<Recorder>,
    steps: watch::Sender<BTreeMap<u32, FaultStep>>,
}

impl Journal for Observer {
    fn note(&self, note: Note) {
        let step = match &note {
            Note::Fault(fault) => Some((fault.id, fault.step)),
            _ => None,
        };
        self.recorder.note(note);
        self.steps.send_modify(|steps| steps.extend(step));
    }

    fn operations(&self) -> u64 {
        self.recorder.operations()
    }

    fn primary(&self) -> Option<String> {
        self.recorder.primary()
    }
}

//! Warns as soon as a program calls another node on localhost, because every later symptom would mislead.

use super::Testbed;
use crate::recorder::Recorder;
use crate::ui::log;
use anyhow::Result;
use cluster::Cluster;
use evidence::LoopbackCall;
use history::Note;
use nemesis::Journal;
use std::sync::{Arc, OnceLock, Weak};
use std::time::Duration;

const POLL_INTERVAL: Duration = Duration::from_millis(250);

#[derive(Clone)]
pub struct LoopbackMonitor {
    /// Weak, because a failed run ends its nodes by dropping the cluster.
    cluster: Weak<Cluster>,
    recorder: Arc<Recorder>,
    reported: Arc<OnceLock<LoopbackCall>>,
}

impl LoopbackMonitor {
    pub fn new(cluster: &Arc<Cluster>, recorder: &Arc<Recorder>) -> LoopbackMonitor {
        LoopbackMonitor {
            cluster: Arc::downgrade(cluster),
            recorder: Arc::clone(recorder),
            reported: Arc::default(),
        }
    }

    pub async fn run(self) {
        while self.check(false).await.is_none() {
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }

    /// Prints and records the call once. See [`Cluster::loopback_call`] for the argument.
    pub async fn check(&self, includes_unready: bool) -> Option<&LoopbackCall> {
        let found = self.cluster.upgrade()?.loopback_call(includes_unready).await?;
        Some(self.reported.get_or_init(|| {
            let call = LoopbackCall {
                finding: found.finding,
                remedy: found.remedy,
            };
            log::println_always(&format!("warning: {call}"));
            self.recorder.note(Note::LoopbackCall(call.clone()));
            call
        }))
    }
}

impl Testbed {
    /// Begins an error with the missing key, if a program has called another node on localhost.
    pub(super) async fn with_loopback_call<T>(&self, result: Result<T>) -> Result<T> {
        let Err(error) = result else {
            return result;
        };
        Err(match self.loopback.check(true).await {
            Some(call) => error.context(format!("{call}. The run has failed")),
            None => error,
        })
    }
}

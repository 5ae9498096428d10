//! Notices a start script that takes most of a node's start. A search repeats it in every round.

use super::report::{Report, format_duration};
use cluster::{Cluster, NodeState, RunningProgram};
use results::text::{command, visible};
use std::time::{Duration, Instant};

const POLL_INTERVAL: Duration = Duration::from_millis(5);
/// A shorter launch is not worth a change.
const LAUNCH_TIME_MIN: Duration = Duration::from_millis(40);
const SHELLS: [&str; 6] = ["sh", "dash", "bash", "zsh", "ksh", "busybox"];

/// The programs that a starting node has run, each with the time at which it was first seen.
pub struct Launch<'a> {
    cluster: &'a Cluster,
    node: &'a str,
    begin: Instant,
    seen: Vec<(RunningProgram, Duration)>,
    ready_after: Option<Duration>,
}

impl<'a> Launch<'a> {
    pub fn new(cluster: &'a Cluster, node: &'a str) -> Launch<'a> {
        Launch {
            cluster,
            node,
            begin: Instant::now(),
            seen: Vec::new(),
            ready_after: None,
        }
    }

    /// Watches the node while `start` runs.
    pub async fn watch<T>(&mut self, start: impl Future<Output = T>) -> T {
        tokio::pin!(start);
        loop {
            let result = tokio::time::timeout(POLL_INTERVAL, &mut start).await;
            if self.ready_after.is_none() {
                self.look();
            }
            if let Ok(result) = result {
                return result;
            }
        }
    }

    fn look(&mut self) {
        let programs = self.cluster.running_programs(self.node);
        if self.seen.is_empty() {
            self.begin = Instant::now();
        }
        let now = self.begin.elapsed();
        for program in programs {
            if self.first_seen(&program).is_none() {
                self.seen.push((program, now));
            }
        }
        self.ready_after = (self.cluster.state(self.node) == NodeState::Up).then_some(now);
    }

    fn first_seen(&self, program: &RunningProgram) -> Option<&(RunningProgram, Duration)> {
        self.seen
            .iter()
            .find(|(known, _)| known.identity == program.identity)
    }

    pub fn report(&self, report: &mut Report) {
        let is_shell = |it: &RunningProgram| SHELLS.iter().any(|shell| it.identity.1.ends_with(shell));
        let programs = self.cluster.running_programs(self.node);
        let server = programs
            .iter()
            .find(|it| !is_shell(it))
            .and_then(|it| self.first_seen(it));
        if let Some(((server, launch), ready)) = server.zip(self.ready_after)
            && *launch >= LAUNCH_TIME_MIN.max(ready / 2)
        {
            report.note(&format!(
                "the launcher of {} takes {} of its start of {}, and runs again in every stepped round; if you can, put the \
                 program that it finally runs into `command`: {}",
                self.node,
                format_duration(*launch),
                format_duration(ready),
                visible(&protocols::secret::mask(&command(&server.words)), 400)
            ));
        }
    }
}

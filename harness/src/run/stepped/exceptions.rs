//! The exceptions that the nodes survive in a stepped round: their first steps, and the nodes that need a liveness check.

use super::round::Purpose;
use crate::plan::Plan;
use crate::recorder::Recorder;
use crate::run::monitors::exceptions::ExceptionMonitor;
use cluster::Cluster;
use evidence::exceptions::{Exception, ExceptionStep};
use history::Note;
use nemesis::Journal;
use std::collections::{BTreeMap, BTreeSet};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::Arc;
use steps::{StepFile, Trace};

/// So many rounds of a cluster get an extra liveness check for one exception. A program that logs an exception in every
/// round must leave time for the search.
const CHECKED_ROUNDS_MAX: usize = 8;
/// Further exceptions get no extra check and no step file.
const DISTINCT_MAX: usize = 20;

pub struct Exceptions {
    monitor: Arc<ExceptionMonitor>,
    /// The exceptions of this round.
    printed: Vec<Exception>,
    /// The number of earlier rounds of the search with each signature.
    rounds: BTreeMap<String, usize>,
    /// The nodes whose current process needs a liveness check.
    pub unchecked: BTreeSet<usize>,
    step_files: Vec<(String, String)>,
}

impl Exceptions {
    pub fn new(cluster: &Cluster) -> Exceptions {
        Exceptions {
            monitor: ExceptionMonitor::start(cluster),
            printed: Vec::new(),
            rounds: BTreeMap::new(),
            unchecked: BTreeSet::new(),
            step_files: Vec::new(),
        }
    }

    /// Forgets what the nodes have printed since the last step, while the harness closed connections and killed them.
    pub fn forget_output(&mut self) {
        self.monitor.take();
        self.unchecked.clear();
    }

    /// Adds the exceptions of the last step, or of the start if the trace has no step.
    pub fn collect(&mut self, trace: &Trace, purpose: &Purpose, plan: &Plan) {
        let round = match purpose {
            Purpose::Search(number) => Some(*number),
            Purpose::Replay | Purpose::Shrink(_) => None,
        };
        for exception in self.monitor.take() {
            let earlier_rounds = self.rounds.get(&exception.signature).copied();
            let has_room = earlier_rounds.is_some() || self.rounds.len() < DISTINCT_MAX;
            let is_due = round.is_some() && has_room && earlier_rounds.unwrap_or(0) < CHECKED_ROUNDS_MAX;
            let node = trace.nodes.iter().position(|it| *it == exception.node);
            self.unchecked.extend(node.filter(|_| is_due));
            if let Some(known) = self
                .printed
                .iter_mut()
                .find(|it| it.signature == exception.signature)
            {
                known.count += exception.count;
                continue;
            }
            let file = (is_due && !trace.steps.is_empty()).then(|| file_name(&exception.signature));
            if let Some(file) = &file {
                let mut step_file = StepFile::from_trace(trace);
                step_file.workload.clone_from(&plan.config.workload);
                self.step_files.push((file.clone(), step_file.to_json()));
            }
            let number = trace.steps.len();
            self.printed.push(Exception {
                step: Some(ExceptionStep { round, number, file }),
                ..exception
            });
        }
    }

    /// Adds the exceptions of the round to the history. Returns the name and the content of their step files.
    pub fn record(&mut self, recorder: &Recorder) -> Vec<(String, String)> {
        for exception in self.printed.drain(..) {
            recorder.note(Note::Exception(exception.clone()));
            if exception.step.is_some_and(|it| it.round.is_some()) {
                *self.rounds.entry(exception.signature).or_default() += 1;
            }
        }
        std::mem::take(&mut self.step_files)
    }
}

/// All clusters of a run choose the same name.
fn file_name(signature: &str) -> String {
    let mut hasher = DefaultHasher::new();
    signature.hash(&mut hasher);
    format!("exception-{:06x}.json", hasher.finish() >> 40)
}

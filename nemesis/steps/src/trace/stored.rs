//! The actions in `trace.json`. The file has their data in other places: the nodes of a wait or a fill in `waiting`, and
//! the rest in `calls`, `operator_calls` and `holds`.

use schemars::JsonSchema;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::{Action, LogLine, Step, Trace};

/// One step. It ends when all nodes are idle.
#[derive(Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "Step")]
pub(super) struct StoredStep {
    /// What the harness did.
    action: Action,
    /// The time that passed on the nodes' clocks during the step, in milliseconds.
    elapsed_ms: u64,
    /// What the nodes logged during the step.
    log: Vec<LogLine>,
    /// For a wait of several nodes: these nodes, in the order in which their overdue timers fired. The action names the
    /// node that ended the wait. For a fill: the connected nodes.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    waiting: Vec<usize>,
}

impl From<Step> for StoredStep {
    fn from(step: Step) -> StoredStep {
        StoredStep {
            waiting: step.action.among().to_vec(),
            action: step.action,
            elapsed_ms: step.elapsed_ms,
            log: step.log,
        }
    }
}

impl From<StoredStep> for Step {
    fn from(mut step: StoredStep) -> Step {
        if let Action::Wait { among, .. } | Action::Fill { among, .. } = &mut step.action {
            *among = step.waiting;
        }
        Step {
            action: step.action,
            elapsed_ms: step.elapsed_ms,
            log: step.log,
        }
    }
}

impl Serialize for Trace {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        Trace::serialize(self, serializer)
    }
}

impl<'de> Deserialize<'de> for Trace {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Trace, D::Error> {
        let mut trace = Trace::deserialize(deserializer)?;
        trace.restore_actions();
        Ok(trace)
    }
}

impl Trace {
    /// Copies the requests and places of the lists into the actions. The indexes of a damaged file may be out of range.
    pub fn restore_actions(&mut self) {
        fn action(steps: &mut [Step], index: usize) -> Option<&mut Action> {
            steps.get_mut(index).map(|step| &mut step.action)
        }
        for call in &self.calls {
            if let Some(Action::Call { operation, .. }) = action(&mut self.steps, call.started) {
                *operation = call.operation();
            }
        }
        for call in &self.operator_calls {
            if let Some(Action::Operate { request, .. }) = action(&mut self.steps, call.started) {
                request.clone_from(&call.request);
            }
        }
        for hold in &self.holds {
            if let Some(Action::Hold { place, .. }) = action(&mut self.steps, hold.started) {
                place.clone_from(&hold.place);
            }
        }
    }
}

//! What a round can end in: a violation, a crash or a stall. The search, replay and shrinking treat them alike.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{Action, Trace};

/// The kind of a finding. A greater kind takes the headline from a lesser kind.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Finding {
    /// A connected majority completes no update.
    Stall,
    /// A node exits, or cannot start again.
    Crash,
    /// The checker rejects the calls.
    Violation,
}

/// The exit of a node that no step asked for.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "StepExit")]
pub struct Exit {
    /// The node.
    pub node: usize,
    /// How the node ended, such as `exit status 1`.
    pub status: String,
    /// The node's panic or failed assertion, without numbers. Exits with the same signature are the same finding.
    #[serde(skip)]
    pub signature: String,
}

/// The last part of a round, in which some nodes run without faults and have to complete an update.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ProgressCheck {
    /// The connected nodes. All other nodes stay silent.
    pub nodes: Vec<usize>,
    /// Index of the first step. A stored trace has only a sample of the steps from there on.
    pub first_step: usize,
    /// The time after which a stall is suspected, in milliseconds on the nodes' clocks.
    pub span_ms: u64,
    /// Index of the first step after that time, when the check began to confirm the stall.
    #[serde(skip)]
    pub confirms_from: Option<usize>,
    /// How long the nodes have run without completing an update, in milliseconds on their clocks.
    pub elapsed_ms: u64,
    /// Whether the check has failed.
    pub is_stall: bool,
}

/// A confirmed stall, as the history records it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct StallNote {
    /// The names of the connected nodes.
    pub nodes: Vec<String>,
    /// The names of the other nodes.
    pub silent: Vec<String>,
    /// The function that never succeeded.
    pub function: String,
    /// See [`ProgressCheck::elapsed_ms`].
    pub elapsed_ms: u64,
    /// Whether the search has never seen an update succeed, so that stepping itself may be the cause.
    pub is_doubtful: bool,
}

impl StallNote {
    /// The kind of the note.
    pub const NOTE: &str = "stall";

    /// `None` unless the trace ends in a stall.
    pub fn of(trace: &Trace, is_doubtful: bool) -> Option<StallNote> {
        let check = trace.progress_check.as_ref().filter(|check| check.is_stall)?;
        let names = |are_connected: bool| {
            let nodes = (0..trace.nodes.len()).filter(|node| check.nodes.contains(node) == are_connected);
            nodes.map(|node| trace.nodes[node].clone()).collect()
        };
        let call = trace.calls.iter().find(|call| call.started >= check.first_step)?;
        Some(StallNote {
            nodes: names(true),
            silent: names(false),
            function: call.function.clone(),
            elapsed_ms: check.elapsed_ms,
            is_doubtful,
        })
    }
}

impl Trace {
    /// What the round has ended in, if anything.
    pub fn finding(&self) -> Option<Finding> {
        if self.is_violation {
            Some(Finding::Violation)
        } else if self.exit.is_some() {
            Some(Finding::Crash)
        } else {
            self.progress_check.as_ref()?.is_stall.then_some(Finding::Stall)
        }
    }

    /// Whether the round has ended in a violation, a crash or a stall.
    pub fn has_finding(&self) -> bool {
        self.finding().is_some()
    }

    /// Whether this round has the finding of another round, so that the same headline fits both.
    pub fn repeats(&self, other: &Trace) -> bool {
        let members = |trace: &Trace| trace.progress_check.as_ref().map(|check| check.nodes.clone());
        self.finding() == other.finding()
            && members(self) == members(other)
            && self.violated_key == other.violated_key
            && (self.is_violation || self.exit == other.exit)
            && (self.is_stall_after_forming() || !other.is_stall_after_forming())
    }

    /// Whether a store stalls after its silent nodes have helped with its first success. A smaller round without that
    /// help could stall for another reason: a correct cluster may need all nodes to form.
    fn is_stall_after_forming(&self) -> bool {
        let first = self
            .calls
            .iter()
            .filter(|call| call.is_ok())
            .filter_map(|call| call.ended)
            .min();
        let check = self
            .progress_check
            .as_ref()
            .filter(|check| check.is_stall && self.has_keys());
        check.zip(first).is_some_and(|(check, first)| {
            (0..=first)
                .filter_map(|step| self.actor(step))
                .any(|node| !check.nodes.contains(&node))
        })
    }

    /// Whether the round ends with a node that exits when it is restarted.
    pub fn is_failed_restart(&self) -> bool {
        let last = self.steps.last().map(|step| step.action);
        self.exit
            .as_ref()
            .is_some_and(|exit| matches!(last, Some(Action::Crash { node, .. }) if node == exit.node))
    }

    /// The number of steps that lead to the progress check, or of all steps. Only these can be shrunk.
    pub fn lead_up(&self) -> usize {
        self.progress_check
            .as_ref()
            .map_or(self.steps.len(), |check| check.first_step)
    }
}

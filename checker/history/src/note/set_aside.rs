//! An entry in the record of the evidence that a run has set aside.

use crate::text::{times, visible};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Observations that count neither for nor against the system.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SetAside {
    /// Stable name of the reason, such as `mixed-line`.
    pub excuse: String,
    /// Whether the observations may be a bug. Doubts that recur at one node make the run unknown.
    pub is_doubt: bool,
    /// The nodes that the observations concern; may be empty.
    pub nodes: Vec<String>,
    /// Distinguishes entries with the same excuse and nodes. Absent if nothing does.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub subject: String,
    /// Number of observations.
    pub count: usize,
    /// The first observation, and why it does not count.
    pub text: String,
}

impl SetAside {
    /// Names the nodes that the observation concerns.
    pub fn at(mut self, nodes: impl IntoIterator<Item = impl Into<String>>) -> SetAside {
        self.nodes = nodes.into_iter().map(Into::into).collect();
        self.nodes.sort_unstable();
        self.nodes.dedup();
        self
    }

    /// Sets the number of observations.
    pub fn times(self, count: usize) -> SetAside {
        SetAside { count, ..self }
    }

    /// Keeps the entry separate from entries with another subject.
    pub fn about(self, subject: impl Into<String>) -> SetAside {
        SetAside {
            subject: subject.into(),
            ..self
        }
    }

    /// The printable text, with the number of observations.
    pub fn clause(&self) -> String {
        let text = visible(&self.text, 400);
        match self.count {
            1 => text,
            count => format!("{text} ({})", times(count)),
        }
    }
}

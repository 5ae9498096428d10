//! A violation in the output of the nodes.

use super::{LogLine, Trace};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Two lines with different values for one position. The texts come from the tested system: escape them.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Disagreement {
    /// The pattern of `[[node.agreement]]` that matches both lines.
    pub pattern: String,
    /// The text of the pattern's group `at`.
    pub position: String,
    /// The lines, in the order of their arrival.
    pub lines: [PrintedLine; 2],
}

/// A line of a disagreement.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct PrintedLine {
    /// The name of the node.
    pub node: String,
    /// The line, without colours.
    pub text: String,
    /// The text of the pattern's group `value`. Absent if the value is the node.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub value: Option<String>,
    /// When the line arrived, in microseconds on the run's clock.
    pub time_us: u64,
}

impl Trace {
    /// Whether a line is part of the round's disagreement, or repeats such a line.
    pub fn disagrees(&self, line: &LogLine) -> bool {
        let mut printed = self.disagreement.iter().flat_map(|it| &it.lines);
        printed.any(|it| it.node == self.nodes[line.node] && line.text.trim_end_matches("\\u{d}") == it.text)
    }
}

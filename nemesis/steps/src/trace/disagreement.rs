//! A violation in the output of the nodes.

use super::{LogLine, Trace};

impl Trace {
    /// Whether a line is part of the round's disagreement, or repeats such a line.
    pub fn disagrees(&self, line: &LogLine) -> bool {
        let mut printed = self.disagreement.iter().flat_map(|it| &it.lines);
        printed.any(|it| it.node == self.nodes[line.node] && line.text.trim_end_matches("\\u{d}") == it.text)
    }
}

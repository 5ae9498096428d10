//! The decisions that the nodes have printed in the current round, for a `read` with `log`.

use super::text::follow;
use cluster::{Cluster, LogMatch};
use descriptor::{TextOperation, TextResponse};
use std::collections::{HashMap, VecDeque};
use tokio::sync::mpsc::UnboundedReceiver;

/// The most decisions that a node keeps for later reads. Two different decisions are already a violation.
const DECISIONS_MAX: usize = 16;

/// The output of each node that serves reads.
#[derive(Default)]
pub(super) struct PrintedDecisions(HashMap<String, Output>);

struct Output {
    lines: UnboundedReceiver<LogMatch>,
    /// The lines with a decision, each with its value. Neighbours have different values.
    decisions: VecDeque<(TextResponse, String)>,
    /// Whether a read has returned the first decision.
    is_first_read: bool,
}

impl PrintedDecisions {
    pub fn new(cluster: &Cluster) -> PrintedDecisions {
        let output = |node: &str| Output {
            lines: follow(cluster, node),
            decisions: VecDeque::new(),
            is_first_read: false,
        };
        let readers = cluster.layout().iter().filter(|node| node.serves("read"));
        PrintedDecisions(
            readers
                .map(|node| (node.name.clone(), output(&node.name)))
                .collect(),
        )
    }

    /// The oldest decision of a node that no read has returned, or else its latest. So a node that changes its
    /// mind cannot hide that between two reads.
    pub fn read(&mut self, node: &str, read: &TextOperation) -> Option<TextResponse> {
        let output = self.0.get_mut(node)?;
        while let Ok(printed) = output.lines.try_recv() {
            let line = TextResponse {
                text: printed.line.into(),
                exit: None,
            };
            // A node that is killed may have printed a line up to its value.
            let value = read.judge(&line, &serde_json::Value::Null).captured;
            let is_new = |value: &String| output.decisions.back().is_none_or(|(_, last)| last != value);
            if let Some(value) = value.filter(|value| !value.is_empty() && is_new(value))
                && output.decisions.len() < DECISIONS_MAX
            {
                output.decisions.push_back((line, value));
            }
        }
        if output.is_first_read && output.decisions.len() > 1 {
            output.decisions.pop_front();
        }
        let (line, _) = output.decisions.front()?;
        output.is_first_read = true;
        Some(line.clone())
    }

    /// Forgets all output so far.
    pub fn clear(&mut self) {
        for output in self.0.values_mut() {
            while output.lines.try_recv().is_ok() {}
            output.decisions.clear();
            output.is_first_read = false;
        }
    }
}

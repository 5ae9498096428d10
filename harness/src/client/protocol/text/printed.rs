//! The decisions that the nodes have printed in the current round, for a `read` with `log`.

use super::terminal::follow;
use cluster::{Cluster, LogLines};
use descriptor::{TextOperation, TextResponse};
use serde_json::Value;
use std::collections::{BTreeSet, HashMap, VecDeque};

/// The most decisions that a node keeps for later reads. Two different decisions are already a violation.
const DECISIONS_MAX: usize = 16;

/// Ways in which an unfinished line could continue. A value that none of them changes is complete.
const CONTINUATIONS: [&str; 5] = ["0", "a", ".0", "-a", " a"];

#[derive(Default)]
pub struct PrintedDecisions {
    /// The output of each node that serves reads.
    outputs: HashMap<String, Output>,
    /// The values that clients have proposed in this round, as a node would print them.
    proposed: BTreeSet<String>,
}

struct Output {
    lines: LogLines,
    /// The lines with a decision, each with its value. Neighbours have different values.
    decisions: VecDeque<(TextResponse, String)>,
    /// Whether a read has returned the first decision.
    is_first_read: bool,
    /// The time of the reset after which the node printed `decisions`.
    reset_ns: u64,
}

impl PrintedDecisions {
    pub fn new(cluster: &Cluster) -> PrintedDecisions {
        let output = |node: &str| Output {
            lines: follow(cluster, node),
            decisions: VecDeque::new(),
            is_first_read: false,
            reset_ns: 0,
        };
        let readers = cluster.layout().iter().filter(|node| node.serves("read"));
        PrintedDecisions {
            outputs: readers
                .map(|node| (node.name.clone(), output(&node.name)))
                .collect(),
            proposed: BTreeSet::new(),
        }
    }

    /// Registers a proposed value.
    pub fn expect(&mut self, value: &Value) {
        if !self.outputs.is_empty() {
            let text = value.as_str().map_or_else(|| value.to_string(), str::to_owned);
            self.proposed.insert(text);
        }
    }

    /// Whether a node has printed a decision in this round. `None` if the node serves no reads.
    pub fn has_decision(&mut self, cluster: &Cluster, node: &str, read: &TextOperation) -> Option<bool> {
        Some(!self.output(cluster, node, read)?.decisions.is_empty())
    }

    /// The node's output, with all that it has printed so far.
    fn output(&mut self, cluster: &Cluster, node: &str, read: &TextOperation) -> Option<&mut Output> {
        let output = self.outputs.get_mut(node)?;
        let reset_ns = cluster.reset_ns(node);
        if reset_ns != output.reset_ns {
            output.decisions.clear();
            (output.is_first_read, output.reset_ns) = (false, reset_ns);
        }
        let (lines, dropped) = output.lines.take();
        if dropped > 0 {
            tracing::warn!("{node} prints so much that {dropped} lines were not searched for a decision");
        }
        for printed in lines {
            // A node that proposes by itself may have decided in a life that no client saw.
            if printed.at_ns >= reset_ns {
                output.add(&printed.line, read);
            }
        }
        for line in cluster.unfinished_lines(node) {
            if has_complete_value(&line, read, &self.proposed) {
                output.add(&line, read);
            }
        }
        Some(output)
    }

    /// The oldest decision of a node that no read has returned, or else its latest. So a node that changes its
    /// mind cannot hide that between two reads.
    pub fn read(&mut self, cluster: &Cluster, node: &str, read: &TextOperation) -> Option<TextResponse> {
        let output = self.output(cluster, node, read)?;
        if output.is_first_read && output.decisions.len() > 1 {
            output.decisions.pop_front();
        }
        let (line, _) = output.decisions.front()?;
        output.is_first_read = true;
        Some(line.clone())
    }

    /// Forgets the proposals of a round. The output of the round ends with the reset of the nodes.
    pub fn next_round(&mut self) {
        self.proposed.clear();
    }
}

impl Output {
    fn add(&mut self, line: &str, read: &TextOperation) {
        let is_new = |value: &String| self.decisions.back().is_none_or(|(_, last)| last != value);
        if let Some(value) = value_in(line, read).filter(is_new)
            && self.decisions.len() < DECISIONS_MAX
        {
            self.decisions.push_back((response(line), value));
        }
    }
}

fn response(line: &str) -> TextResponse {
    TextResponse {
        text: line.into(),
        exit: None,
    }
}

fn value_in(line: &str, read: &TextOperation) -> Option<String> {
    // A node that is killed may have printed a line up to its value.
    let value = read.judge(&response(line), &Value::Null).captured;
    value.filter(|value| !value.is_empty())
}

/// Whether an unfinished line has all of a value: further text cannot change the value, or it is a proposed value
/// with which no other proposed value begins.
fn has_complete_value(line: &str, read: &TextOperation, proposed: &BTreeSet<String>) -> bool {
    let Some(value) = value_in(line, read) else {
        return false;
    };
    let keeps_value = |more: &&str| value_in(&format!("{line}{more}"), read).as_ref() == Some(&value);
    let candidates = proposed.iter().filter(|other| other.starts_with(&value));
    CONTINUATIONS.iter().all(keeps_value) || candidates.eq([&value])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_unfinished_line_counts_once_its_value_cannot_change() {
        for (pattern, line, proposed, is_complete) in [
            (r"decided (\d+) for good", "decided 12 for good", &[][..], true),
            (r"decided (\d+)", "decided 12.", &[], true),
            (r"decided (\d+)", "decided 12", &[], false),
            (r"decided (\d+)", "decided 12", &["12", "31"], true),
            (r"decided (\d+)", "decided 12", &["12", "123"], false),
            (r"decided (\d+)", "decided 1", &["12"], false),
            (r"decided (.+)", "decided red ", &[], false),
            (r"decided (\d+)", "decided ", &["12"], false),
        ] {
            let text = format!(
                "name = 'a'\ndescription = 'a'\nnode = {{ command = ['a'], ports = [1] }}\n\
                 [workload.decree]\npropose.stdin = '{{value}}'\nread.log = '{pattern}'"
            );
            let system = descriptor::System::parse(&text, "a").unwrap();
            let operations = system.operations("decree").unwrap().unwrap();
            let proposed = proposed.iter().map(ToString::to_string).collect();
            let read = operations.text("read").unwrap();
            assert_eq!(has_complete_value(line, read, &proposed), is_complete, "{line}");
        }
    }
}

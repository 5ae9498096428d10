//! Rules about final reads, for models that can only be checked at the end of a run.

use crate::{Rule, list};
use history::History;
use history::text::counted;

const NAME: &str = "final-reads";

/// Each node served a final read of an eventually consistent object.
pub fn every_node_read(history: &History) -> Rule {
    let reads = checker::eventual::final_reads(history);
    if reads.is_empty() {
        return Rule::new(NAME, false, "no final read succeeded".to_owned());
    }
    let is_missing = |node: usize| {
        !reads
            .iter()
            .any(|number| usize::from(history.operations[*number as usize].node) == node)
    };
    let missing = nodes_where(history, is_missing);
    let value = match missing.as_slice() {
        [] if history.nodes.is_empty() => {
            format!("{}, through unknown nodes", counted(reads.len(), "final read"))
        }
        [] => format!("{}, through every node", counted(reads.len(), "final read")),
        missing => format!("no final read through {} succeeded", list(missing)),
    };
    Rule::new(NAME, missing.is_empty(), value)
}

/// Each log was read to its end through every node.
pub fn every_log_read(history: &History) -> Rule {
    let read = checker::anomalies::read_out(history);
    if history.nodes.is_empty() {
        return Rule::not_applicable(NAME, "the history does not name the nodes".to_owned());
    }
    let missing = nodes_where(history, |node| !read.contains(&(node as u16)));
    let value = match missing.as_slice() {
        [] => "every log was read to its end through every node".to_owned(),
        missing => format!("not every log was read to its end through {}", list(missing)),
    };
    Rule::new(NAME, missing.is_empty(), value)
}

fn nodes_where(history: &History, is_wanted: impl Fn(usize) -> bool) -> Vec<&str> {
    let nodes = history.nodes.iter().enumerate();
    nodes
        .filter(|(index, name)| is_wanted(*index) && history.setup.serves_clients(name))
        .map(|(_, name)| name.as_str())
        .collect()
}

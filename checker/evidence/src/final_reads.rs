//! Rules about final reads, for models that can only be checked at the end of a run.

use crate::{Failure, Rule, list, table};
use history::History;
use history::text::counted;

const NAME: &str = table::FINAL_READS;

/// Each node served a final read of an eventually consistent object.
pub fn every_node_read(history: &History) -> Rule {
    let reads = checker::eventual::final_reads(history);
    if reads.is_empty() {
        return Rule::of_system(Failure::Suspected, NAME, false, "no final read succeeded");
    }
    let served: Vec<u16> = reads
        .iter()
        .map(|it| history.operations[*it as usize].node)
        .collect();
    let missing = missing_nodes(history, |node| served.contains(node));
    let value = match missing.as_slice() {
        [] if history.nodes.is_empty() => {
            format!("{}, through unknown nodes", counted(reads.len(), "final read"))
        }
        [] => format!("{}, through every node", counted(reads.len(), "final read")),
        missing => format!("no final read through {} succeeded", list(missing)),
    };
    Rule::of_system(Failure::Suspected, NAME, missing.is_empty(), value)
}

/// Each log was read to its end through every node.
pub fn every_log_read(history: &History) -> Rule {
    let unchecked = checker::anomalies::unchecked_messages(history);
    if unchecked > 0 {
        let messages = counted(unchecked, "acknowledged message");
        let value = format!("no poll returned {messages}, and the final polls or their results are missing");
        return Rule::of_system(Failure::Suspected, NAME, false, value);
    }
    let read = checker::anomalies::read_out(history);
    if history.nodes.is_empty() {
        return Rule::not_applicable(NAME, "the history does not name the nodes");
    }
    let missing = missing_nodes(history, |node| read.contains(node));
    let value = match missing.as_slice() {
        [] => "every log was read to its end through every node".to_owned(),
        missing => format!("not every log was read to its end through {}", list(missing)),
    };
    Rule::of_system(Failure::Suspected, NAME, missing.is_empty(), value)
}

/// The nodes that serve clients, but served no read.
fn missing_nodes(history: &History, has_served: impl Fn(&u16) -> bool) -> Vec<&str> {
    let nodes = history.nodes.iter().zip(0..);
    let missing = nodes.filter(|(name, node)| !has_served(node) && history.setup.serves_clients(name));
    missing.map(|(name, _)| name.as_str()).collect()
}

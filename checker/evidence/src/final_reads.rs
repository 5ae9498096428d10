//! Rules about final reads, for models that can only be checked at the end of a run.

use crate::{Failure, Rule, list, table};
use history::text::counted;
use history::{History, Operation, Outcome, functions, timeline};

const NAME: &str = table::FINAL_READS;

/// Each node served a final read of an eventually consistent object.
pub fn every_node_read(history: &History) -> Rule {
    let reads = checker::final_reads(history);
    let missing = missing_nodes(history, |node| has_read(history, &reads, *node));
    if !reads.is_empty() && missing.is_empty() {
        let nodes = if history.nodes.is_empty() {
            "unknown nodes"
        } else {
            "every node"
        };
        let value = format!("{}, through {nodes}", counted(reads.len(), "final read"));
        return Rule::of_system(Failure::Suspected, NAME, true, value);
    }
    let succeeded = checker::final_reads(&history.without_faults());
    let silent = missing_nodes(history, |node| has_read(history, &succeeded, *node));
    let is_read = |it: &Operation| it.outcome == Outcome::Ok && functions::is_read(history.function_name(it));
    let value = if succeeded.is_empty() {
        let has_reads = history.operations.iter().any(is_read);
        if has_reads && timeline::phases(history).is_empty() {
            "no read succeeded after the last update".to_owned()
        } else {
            "no final read succeeded".to_owned()
        }
    } else if !silent.is_empty() {
        format!("no final read through {} succeeded", list(silent))
    } else if reads.is_empty() {
        "every final read misses updates, which a fault may have delayed".to_owned()
    } else {
        format!(
            "the final reads through {} miss updates, which a fault may have delayed",
            list(missing)
        )
    };
    Rule::of_system(Failure::Suspected, NAME, false, value)
}

fn has_read(history: &History, reads: &[u32], node: u16) -> bool {
    reads
        .iter()
        .any(|it| history.operations[*it as usize].node == node)
}

/// Each log was read to its end through every node.
pub fn every_log_read(history: &History) -> Rule {
    let unchecked = checker::unchecked_messages(history);
    if unchecked > 0 {
        let messages = counted(unchecked, "acknowledged message");
        let value = format!("no poll returned {messages}, and the final polls or their results are missing");
        return Rule::of_system(Failure::Suspected, NAME, false, value);
    }
    let read = checker::read_out(history);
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

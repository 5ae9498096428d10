//! Distinguishes a dirty read from a stale read, by checking whether an observed update was rolled back.
//!
//! A dirty read returns an update that never commits, and all other operations miss that update. A stale read
//! misses an update that other operations observe. Two contradicting operations can be either case, so the
//! decision depends on all other operations on the object.

use history::Operation;
use rustc_hash::FxHashSet;

/// Minimum number of later operations that must miss the update. A single such operation may itself be stale.
const MISSED_MIN: usize = 2;

/// Whether several operations missed an update after the last operation that observed it.
///
/// A single node can lag behind the others. So one of these operations must run on a node that had the
/// update, or they must run on several nodes. `sees` returns whether an operation observed the update, and
/// `None` if its response does not show that.
pub(crate) fn is_rolled_back(operations: &[&Operation], sees: impl Fn(&Operation) -> Option<bool>) -> bool {
    let seen = operations
        .iter()
        .filter(|operation| sees(operation) == Some(true));
    let (mut last_seen, mut nodes) = (None, FxHashSet::default());
    for operation in seen {
        last_seen = last_seen.max(Some(operation.complete));
        nodes.insert(operation.node);
    }
    let is_later = |operation: &&&Operation| last_seen.is_some_and(|last| last < operation.invoke);
    let later = operations.iter().filter(is_later);
    let missed = later.filter(|operation| sees(operation) == Some(false));
    let missed: Vec<u16> = missed.map(|operation| operation.node).collect();
    let is_elsewhere = |node: &u16| *node != missed[0];
    missed.len() >= MISSED_MIN
        && (missed.iter().any(|node| nodes.contains(node)) || missed.iter().any(is_elsewhere))
}

#[cfg(test)]
mod tests {
    use super::*;
    use history::{History, Outcome, read_bytes};

    /// Runs `is_rolled_back` on sequential reads, each given as its node and whether it observes the update.
    fn judged(reads: &[(&str, bool)]) -> bool {
        let mut lines = String::new();
        for (node, shows) in reads {
            for kind in ["invoke", "ok"] {
                lines +=
                    &format!(r#"{{"process":0,"type":"{kind}","f":"read","value":{shows},"node":"{node}"}}"#);
                lines.push('\n');
            }
        }
        let history: History = read_bytes(lines.as_bytes()).unwrap();
        let operations: Vec<&Operation> = history.operations.iter().collect();
        is_rolled_back(&operations, |read| {
            (read.outcome == Outcome::Ok).then(|| &*history.values.json(read.output) == "true")
        })
    }

    #[test]
    fn an_update_that_all_later_reads_miss_was_rolled_back() {
        assert!(judged(&[("n1", true), ("n1", false), ("n1", false)]));
        assert!(judged(&[
            ("n1", false),
            ("n1", true),
            ("n2", false),
            ("n3", false)
        ]));
    }

    #[test]
    fn a_lagging_node_does_not_prove_a_rollback() {
        assert!(!judged(&[("n1", true), ("n2", false), ("n2", false)]));
        assert!(!judged(&[
            ("n1", true),
            ("n2", false),
            ("n3", false),
            ("n1", true)
        ]));
        assert!(!judged(&[("n1", true), ("n1", false)]), "one read may be stale");
        assert!(!judged(&[("n1", false), ("n2", false)]), "nobody saw it");
    }
}

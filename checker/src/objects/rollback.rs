//! Distinguishes a dirty read from a stale read, by checking whether an observed update was rolled back.
//!
//! A dirty read returns an update that never commits, and all other operations miss that update. A stale read
//! misses an update that other operations observe. Two contradicting operations can be either case, so the
//! decision depends on all other operations on the object.

use super::recorded;
use crate::Call;
use crate::model::loss::Replicas;
use history::replicas::Replica;
use history::{History, NEVER};

/// Minimum number of later operations that must miss the update. A single such operation may itself be stale.
const MISSED_MIN: usize = 2;

/// Whether several operations missed an update after the last operation that observed it.
///
/// Any number of replicas can lag, so one of these operations must run on a replica that had the update. `sees` returns
/// whether an operation observed the update, and `None` if its response does not show that.
pub(crate) fn is_rolled_back<I, O>(
    history: &History,
    calls: &[Call<I, O>],
    sees: impl Fn(&Call<I, O>) -> Option<bool>,
) -> bool {
    let replica = |call: &Call<I, O>| recorded::replica(history, call);
    let seen: Vec<&Call<I, O>> = calls.iter().filter(|call| sees(call) == Some(true)).collect();
    let last_seen = seen.iter().map(|call| call.complete).max().unwrap_or(NEVER);
    let later = calls.iter().filter(|call| last_seen < call.invoke);
    let missed: Vec<Replica> = later
        .filter(|call| sees(call) == Some(false))
        .map(replica)
        .collect();
    let had_it = Replicas::from_iter(seen.into_iter().map(replica));
    missed.len() >= MISSED_MIN && missed.iter().any(|it| had_it.contains(it))
}

#[cfg(test)]
mod tests {
    use super::*;
    use history::read_bytes;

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
        let call = |(read, number): (&history::Operation, u32)| Call {
            input: (),
            output: Some(reads[number as usize].1),
            invoke: read.invoke,
            complete: read.complete,
            number,
        };
        let calls: Vec<_> = history.operations.iter().zip(0..).map(call).collect();
        is_rolled_back(&history, &calls, |read| read.output)
    }

    #[test]
    fn an_update_that_all_later_reads_miss_was_rolled_back() {
        assert!(judged(&[("n1", true), ("n1", false), ("n1", false)]));
        assert!(judged(&[
            ("n1", false),
            ("n1", true),
            ("n2", false),
            ("n1", false)
        ]));
    }

    #[test]
    fn a_lagging_node_does_not_prove_a_rollback() {
        assert!(!judged(&[("n1", true), ("n2", false), ("n2", false)]));
        assert!(!judged(&[("n1", true), ("n2", false), ("n3", false)]));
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

//! Recovery times: after each fault, and of each node after the last fault.

use super::attempts::Kind;
use crate::recorded;
use history::timeline::{FaultSpan, phase_start_ns};
use history::{History, Operation, Outcome, Phase};
use std::collections::BTreeSet;

/// Recovery of each node after the last fault.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Recovery {
    /// For each node, the time from the start of the recovery phase to its first success, in nanoseconds;
    /// `None` if the node had no success. Empty if the run had no recovery phase.
    pub nodes: Vec<(String, Option<u64>)>,
    /// Whether only the primary serves clients. Then one recovered node is enough.
    pub served_by_primary: bool,
}

impl Recovery {
    /// Measures the recovery phase of a history.
    pub fn new(history: &History) -> Recovery {
        let Some(healed_ns) = phase_start_ns(history, Phase::Recover) else {
            return Recovery::default();
        };
        let mut recovered: Vec<Option<u64>> = vec![None; history.nodes.len()];
        let succeeded =
            |operation: &&Operation| operation.outcome == Outcome::Ok && operation.start_ns >= healed_ns;
        for operation in history.operations.iter().filter(succeeded) {
            if let Some(first) = recovered.get_mut(usize::from(operation.node)) {
                let after_ns = operation.end_ns.saturating_sub(healed_ns);
                *first = Some(first.map_or(after_ns, |known| known.min(after_ns)));
            }
        }
        // A node that the harness could not ask is not judged.
        let (mut asked, mut unasked) = (BTreeSet::new(), BTreeSet::new());
        let operations = history.operations.iter().enumerate();
        for (number, operation) in operations.filter(|(_, it)| it.start_ns >= healed_ns) {
            let nodes = if recorded::was_sent(history, number) {
                &mut asked
            } else {
                &mut unasked
            };
            nodes.extend(history.node_name(operation));
        }
        let nodes = history.nodes.iter().cloned().zip(recovered);
        Recovery {
            nodes: nodes
                .filter(|(node, _)| history.setup.serves_clients(node))
                .filter(|(node, _)| asked.contains(&**node) || !unasked.contains(&**node))
                .collect(),
            served_by_primary: recorded::is_served_by_primary(history),
        }
    }

    /// Nodes that did not recover.
    pub fn missing(&self) -> Vec<&str> {
        let missing = self.nodes.iter().filter(|(_, after_ns)| after_ns.is_none());
        missing.map(|(node, _)| node.as_str()).collect()
    }

    /// The node that recovered last, and its time in nanoseconds.
    pub fn last(&self) -> Option<(&str, u64)> {
        let recovered = self
            .nodes
            .iter()
            .filter_map(|(node, after_ns)| Some((node.as_str(), (*after_ns)?)));
        recovered.max_by_key(|(_, after_ns)| *after_ns)
    }
}

/// For each fault, nanoseconds from its end until every kind of operation succeeded; sorted.
///
/// A kind that no client tried is ignored. A kind that never succeeded again counts until its last attempt.
/// Faults after which nothing succeeded are omitted.
pub fn recoveries(kinds: &[Kind], faults: &[FaultSpan]) -> Vec<u64> {
    let kinds: Vec<KindOutcomes> = kinds.iter().map(KindOutcomes::new).collect();
    let recovered_ns = |healed_ns: u64| {
        let first_ns = kinds
            .iter()
            .filter_map(|kind| kind.first_success_ns(healed_ns))
            .min()?;
        let failing = kinds.iter().filter_map(|kind| kind.failed_until_ns(healed_ns));
        Some(failing.fold(first_ns, u64::max) - healed_ns)
    };
    let installed = faults.iter().filter(|span| span.installed_ns.is_some());
    let mut times: Vec<u64> = installed
        .filter_map(|span| span.healed_ns.or(span.healing_ns))
        .filter_map(recovered_ns)
        .collect();
    times.sort_unstable();
    times
}

/// The operations of one kind, split by outcome. Both lists hold sorted pairs of start and end.
struct KindOutcomes {
    succeeded: Vec<(u64, u64)>,
    failed: Vec<(u64, u64)>,
}

impl KindOutcomes {
    fn new(kind: &Kind) -> KindOutcomes {
        let times = |is_answered: bool| {
            let ended = kind.attempts.iter().filter(|attempt| attempt.end_ns != u64::MAX);
            let wanted = ended.filter(|attempt| attempt.is_answered == is_answered);
            wanted.map(|attempt| (attempt.start_ns, attempt.end_ns)).collect()
        };
        KindOutcomes {
            succeeded: times(true),
            failed: times(false),
        }
    }

    /// End of the first success that began after a time.
    fn first_success_ns(&self, after_ns: u64) -> Option<u64> {
        /// Bound on concurrency: the first operation to end is assumed to be among this many that began
        /// first.
        const CONCURRENT_MAX: usize = 1_000;
        let later = begun_after(&self.succeeded, after_ns).iter().take(CONCURRENT_MAX);
        later.map(|(_, end_ns)| *end_ns).min()
    }

    /// If the first operation of this kind after `after_ns` failed, the time until which the failures lasted.
    fn failed_until_ns(&self, after_ns: u64) -> Option<u64> {
        let (first_failed_ns, _) = *begun_after(&self.failed, after_ns).first()?;
        match begun_after(&self.succeeded, after_ns).first() {
            Some((start_ns, _)) if *start_ns <= first_failed_ns => None,
            Some(_) => self.first_success_ns(after_ns),
            None => self.failed.last().map(|(_, end_ns)| *end_ns),
        }
    }
}

fn begun_after(times: &[(u64, u64)], after_ns: u64) -> &[(u64, u64)] {
    &times[times.partition_point(|(start_ns, _)| *start_ns < after_ns)..]
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::coverage::attempts::Attempt;
    use history::Fault;

    const MS: u64 = 1_000_000;

    /// A kind with operations of 10 ms each. Each pair is the start in milliseconds, and whether the
    /// operation succeeded.
    fn kind(name: &str, operations: &[(u64, bool)]) -> Kind {
        let attempt = |(start_ms, is_answered): &(u64, bool)| Attempt {
            start_ns: start_ms * MS,
            end_ns: (start_ms + 10) * MS,
            node: 0,
            is_answered: *is_answered,
        };
        Kind {
            name: name.to_owned(),
            attempts: operations.iter().map(attempt).collect(),
        }
    }

    /// Milliseconds from the end of a fault at 1 s until the system has recovered.
    fn recovered_ms(kinds: &[Kind]) -> Option<u64> {
        let fault = FaultSpan {
            id: 1,
            fault: Fault::Pause { nodes: Vec::new() },
            requested_ns: 0,
            installed_ns: Some(0),
            healing_ns: Some(999 * MS),
            healed_ns: Some(1_000 * MS),
            felt: Some(true),
            trouble: None,
            evidence: Vec::new(),
        };
        recoveries(kinds, &[fault]).first().map(|time_ns| time_ns / MS)
    }

    #[test]
    fn successful_reads_do_not_hide_failing_writes() {
        let reads = kind("read", &[(900, true), (1_020, true), (5_000, true)]);
        let writes = kind(
            "write",
            &[(990, true), (1_030, false), (3_000, false), (9_000, true)],
        );
        assert_eq!(recovered_ms(std::slice::from_ref(&reads)), Some(30));
        assert_eq!(recovered_ms(&[reads.clone(), writes]), Some(8_010));
        let to_the_end = kind("write", &[(1_030, false), (3_000, false)]);
        assert_eq!(recovered_ms(&[reads.clone(), to_the_end]), Some(2_010));
        let tried_late = kind("write", &[(900, false), (9_000, true), (9_100, false)]);
        assert_eq!(recovered_ms(&[reads, tried_late]), Some(30), "no earlier attempt");
        assert_eq!(recovered_ms(&[kind("write", &[(1_030, false)])]), None);
    }
}

//! How many final operations got a response, and which objects and nodes did not respond at all.

use crate::{operations, recorded};
use history::text::{count, counted, names};
use history::{History, Operation, Outcome};

/// An object is silent if at least this many of its final operations timed out, and none got a response. A
/// single timeout may be bad luck.
const TIMEOUTS_MIN: usize = 2;

#[derive(Debug)]
pub(crate) struct FinalResponses {
    pub operations: usize,
    pub answered: usize,
    /// Names of the nodes that responded to none of their final operations.
    pub silent_nodes: Vec<String>,
    /// Objects with only timeouts in the final phase, as indices into [`History::keys`].
    pub silent_objects: Vec<u32>,
    /// `final read`, or `final operation` if some final operations are not reads.
    pub noun: &'static str,
}

/// Number of final operations on one object or through one node, by outcome.
#[derive(Clone, Copy, Default)]
struct Tally {
    answered: usize,
    refused: usize,
    timed_out: usize,
    /// Operations that were still open at the deadline of the final phase.
    cut_off: usize,
}

impl Tally {
    fn add(&mut self, is_answered: bool, operation: &Operation) {
        match operation.outcome {
            _ if is_answered => self.answered += 1,
            Outcome::Ok | Outcome::Fail => self.refused += 1,
            Outcome::Info if operation.end_ns == u64::MAX => self.cut_off += 1,
            Outcome::Info => self.timed_out += 1,
        }
    }

    fn total(&self) -> usize {
        self.answered + self.refused + self.timed_out + self.cut_off
    }

    /// Whether enough operations timed out, and none succeeded or was refused.
    fn is_silence(&self) -> bool {
        self.timed_out >= TIMEOUTS_MIN && self.answered + self.refused == 0
    }
}

impl FinalResponses {
    /// Counts the final operations. `None` if the run did not get that far.
    pub fn new(history: &History) -> Option<FinalResponses> {
        let from_ns = recorded::final_ops_ns(history)?;
        let mut all = Tally::default();
        let mut objects = vec![Tally::default(); history.keys.len()];
        let mut nodes = vec![Tally::default(); history.nodes.len()];
        let mut are_reads = true;
        let is_final = |operation: &&Operation| operation.start_ns >= from_ns;
        for operation in history.operations.iter().filter(is_final) {
            are_reads &= matches!(history.function_name(operation), "read" | "txn");
            let is_answered = operations::is_answered(history, operation);
            all.add(is_answered, operation);
            objects[operation.key as usize].add(is_answered, operation);
            if let Some(node) = nodes.get_mut(usize::from(operation.node)) {
                node.add(is_answered, operation);
            }
        }
        let nodes = history.nodes.iter().zip(&nodes);
        let silent_nodes = nodes.filter(|(_, tally)| tally.total() > 0 && tally.answered == 0);
        let silent_objects = (0..).zip(&objects).filter(|(_, tally)| tally.is_silence());
        Some(FinalResponses {
            operations: all.total(),
            answered: all.answered,
            silent_nodes: silent_nodes.map(|(name, _)| name.clone()).collect(),
            silent_objects: silent_objects.map(|(key, _)| key).collect(),
            noun: if are_reads {
                "final read"
            } else {
                "final operation"
            },
        })
    }

    /// `262 of 270 final reads were answered, none through n3`
    pub fn summary(&self) -> String {
        let operations = counted(self.operations, self.noun);
        if self.answered == self.operations {
            return match self.operations {
                1 => format!("the only {} was answered", self.noun),
                _ => format!("all {operations} were answered"),
            };
        }
        let silent = match self.silent_nodes.as_slice() {
            [] => String::new(),
            nodes => format!(", none through {}", names(nodes)),
        };
        format!("{} of {operations} were answered{silent}", count(self.answered))
    }
}

//! The parts of an [`Analysis`](crate::Analysis): the verdict, the counts, and a counterexample for each violation.
//!
//! Read next: [`crate::proof::explain`] for how a [`Violation`] is built.

use super::guarantees::RemainingGuarantees;
use crate::{Label, Limit, Sample, Span};
use isolation::Level;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::time::Duration;

/// The verdict on a history or an object.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Verdict {
    /// The operations of every object have a legal order.
    Valid,
    /// The operations of some object have no legal order.
    Invalid,
    /// A limit was reached before the check was finished.
    Unknown,
}

/// The progress of a search that reached a limit.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Undecided {
    /// Index of the object in `History::keys`.
    pub key: u32,
    /// The limit that was reached.
    pub limit: Limit,
    /// Number of completed operations that the search had placed.
    pub placed: usize,
    /// Number of completed operations.
    pub of: usize,
    /// Event that the search had reached, as its index in the history.
    pub event: u32,
    /// Number of configurations at that event.
    pub width: usize,
    /// Indices of the operations that were pending at that event and multiplied the configurations.
    /// Operations with an unknown outcome come first.
    pub suspects: Vec<u32>,
    /// Samples of the search, at most [`crate::SAMPLES_MAX`]. The last was taken at the
    /// limit.
    pub course: Vec<Sample>,
}

/// Number of objects by verdict.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct KeyCounts {
    /// All objects.
    pub total: usize,
    /// Objects with a legal order.
    pub valid: usize,
    /// Objects without a legal order.
    pub invalid: usize,
    /// Objects that were not decided within the limits.
    pub unknown: usize,
}

impl KeyCounts {
    pub(crate) fn new(total: usize, invalid: usize, unknown: usize) -> KeyCounts {
        KeyCounts {
            total,
            valid: total - invalid - unknown,
            invalid,
            unknown,
        }
    }

    pub(crate) fn verdict(&self) -> Verdict {
        match (self.invalid, self.unknown) {
            (0, 0) => Verdict::Valid,
            (0, _) => Verdict::Unknown,
            _ => Verdict::Invalid,
        }
    }
}

/// Cost of a check.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Stats {
    /// Name of the algorithm. If several were used, lists each with the number of objects that it decided.
    pub algorithm: String,
    /// Whether the operations of some process overlap because their times are equal, and the check could not keep them in
    /// order, for example at its step limit. They then count as concurrent.
    pub has_concurrent_equal_times: bool,
    /// Number of operations of the largest object.
    pub largest_key_ops: usize,
    /// Peak memory of the largest search, in bytes; 0 if no search was needed.
    pub peak_bytes: usize,
    /// Number of configurations that the searches visited; 0 if no search was needed.
    pub states: usize,
    /// Wall-clock time, including verification.
    pub took: Duration,
}

/// A counterexample for one object, small enough to check on paper.
#[derive(Clone, Debug, PartialEq)]
pub struct Violation {
    /// Index of the object in `History::keys`. If the core is on several objects, the object of its last
    /// operation.
    pub key: u32,
    /// Stable code of the kind of violation, such as `decree.two-decisions`.
    pub code: &'static str,
    /// One sentence of at most about 110 characters that names the problem.
    pub sentence: String,
    /// The parts of `sentence`; joined, they are the sentence.
    pub spans: Vec<Span>,
    /// Sentences that name clients, nodes and times.
    pub detail: Vec<String>,
    /// The broken rule, as the end of a sentence: `a decree is decided once.` `None` if no single rule is broken.
    pub rule: Option<String>,
    /// Operations that contradict each other, in the order of their invocations. No order of them
    /// is legal, even if every other operation may take effect at any time or never.
    pub core: Vec<CoreOperation>,
    /// Cycle of "must come before" edges between the operations.
    pub reasons: Vec<Reason>,
    /// Every order of the core, and where it breaks; empty if there are too many.
    pub orders: Vec<BrokenOrder>,
    /// Longest legal prefix of an order of the core. `None` if `orders` are given, or if it takes
    /// too long to find.
    pub frontier: Option<Frontier>,
    /// Operations outside the core, and how they were relaxed.
    pub weakened: Relaxation,
    /// How the core was found.
    pub shrink: Shrink,
    /// Weaker consistency models that the object still satisfies; empty if they were not checked.
    pub still: RemainingGuarantees,
    /// For a local counterexample, the possible states that the core contradicts. `None` if the core is
    /// impossible regardless of the other operations.
    pub possible: Option<PossibleStates>,
    /// For a violation in a subscription: the received events next to the changes in the store.
    pub stream: Option<Stream>,
}

impl Violation {
    /// The details, followed by the broken rule as an [`expectation`](crate::expectation).
    pub fn sentences(&self) -> Vec<String> {
        let expectation = self.rule.as_deref().map(crate::expectation);
        self.detail.iter().cloned().chain(expectation).collect()
    }
}

/// The events that a subscription received around a violation, next to the changes in the store.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Stream {
    /// Index in `History::subscriptions`.
    pub subscription: u32,
    /// Description of the subscription: "client 7 watched x through n2 from revision 41".
    pub about: String,
    /// The changes in revision order, and progress notes.
    pub rows: Vec<StreamRow>,
}

/// A change in the store, and the events that reported it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StreamRow {
    /// The revision; 0 if unknown.
    pub revision: u64,
    /// Description of the change: "x = 9", "x deleted".
    pub change: String,
    /// The operation that made the change, as an index in `History::operations`, if it is known.
    pub written_by: Option<u32>,
    /// Arrival times of the events for this change, in nanoseconds on the run's clock; empty if none arrived.
    pub received_ns: Vec<u64>,
    /// Whether the violation is about this change.
    pub is_problem: bool,
}

/// The states that an object may have had at one point in the history, given the earlier operations.
///
/// If values repeat, hardly any operation can be relaxed, because another operation can replace it. The
/// counterexample then shows that a few later operations contradict all possible states at this point.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PossibleStates {
    /// Index of the event. The states are the possible states immediately before it.
    pub event: u32,
    /// Time of that event in nanoseconds; `None` if the history has no times.
    pub at_ns: Option<u64>,
    /// The states as text, at most [`PossibleStates::LISTED_MAX`]. Empty if the states cannot be printed.
    pub states: Vec<String>,
    /// Number of possible states.
    pub count: usize,
    /// Indices of the operations outside the core that may have changed the object since that event.
    pub updates: Vec<u32>,
    /// The operations from this event on determine the states, regardless of earlier operations. 0 if the
    /// whole history is needed.
    pub since: u32,
    /// A sentence that justifies the states.
    pub sentence: String,
}

impl PossibleStates {
    /// Maximum number of states that are listed.
    pub const LISTED_MAX: usize = 16;
}

/// An operation of a counterexample.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CoreOperation {
    /// Letter in the counterexample: A, B, C, ...
    pub label: Label,
    /// Index in `History::operations`.
    pub operation: u32,
    /// Whether the contradiction depends on the response. If not, only the time of the invocation
    /// matters, and the outcome is treated as unknown.
    pub answer_counts: bool,
}

/// An edge of the argument: `from` must come before `to`. Both are indices of the core.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Reason {
    /// The operation that must come first.
    pub from: usize,
    /// The operation that must come later; equal to `from` if the operation contradicts itself.
    pub to: usize,
    /// The reason for this order.
    pub kind: ReasonKind,
    /// Sentence that refers to operations by their letters. For real time, it states a fact: "A comes before
    /// B: A completed 386 ms before B began." For a value, it states the implied order: "B must come before
    /// A: B returned its own value, so nothing had been decided."
    pub sentence: String,
    /// The parts of `sentence`; joined, they are the sentence.
    pub spans: Vec<Span>,
    /// Short text for a drawing: "A completed 386 ms before B began".
    pub short: String,
}

/// The reason why one operation must come before another.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ReasonKind {
    /// The first operation completed before the second was invoked.
    RealTime {
        /// Time between the two, in nanoseconds.
        gap_ns: u64,
    },
    /// The returned values are only possible in this order.
    Value,
}

/// An order of the core, and why it is not legal.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BrokenOrder {
    /// Indices of the core, first to last.
    pub order: Vec<usize>,
    /// Core index of the first operation that is illegal in this order.
    pub fails_at: usize,
    /// Response that the operation would have had to return there. `None` if there are several, or
    /// if the order does not break at a response.
    pub must: Option<String>,
    /// The actual response. `None` if the order does not break at a response.
    pub was: Option<String>,
    /// Sentence: "B must return 17 here, but returned 42."
    pub sentence: String,
    /// The parts of `sentence`; joined, they are the sentence.
    pub spans: Vec<Span>,
}

/// The longest legal prefix of any order of the core.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Frontier {
    /// Operations of the prefix as indices of the core, first to last.
    pub order: Vec<usize>,
    /// State of the object after each operation of the prefix; `None` if the state cannot be printed. Several
    /// states are possible if other updates may have taken effect in between: `1 or 2`.
    pub states: Vec<Option<String>>,
    /// For each remaining operation, the prefix followed by it, and why that order breaks.
    pub next: Vec<BrokenOrder>,
}

/// How the operations outside the core were relaxed. Relaxing never makes a legal history illegal.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Relaxation {
    /// Reads that were removed, since they change nothing.
    pub dropped_reads: usize,
    /// Updates that may take effect at any time or never.
    pub optional_updates: usize,
}

/// How the core was found.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Shrink {
    /// Number of operations on the object.
    pub from: usize,
    /// Number of operations in the core.
    pub to: usize,
    /// Number of operations that were left after each pass. Each pass relaxes chunks of one size.
    pub steps: Vec<usize>,
    /// Number of relaxed histories that were checked.
    pub checks: usize,
    /// Wall-clock time, including verification.
    pub took: Duration,
    /// Whether relaxing any further operation of the core would make the rest legal.
    pub minimal: bool,
    /// The reason why shrinking stopped before minimality was established.
    pub ended_early: Option<ShrinkEnd>,
    /// Whether the independent checker has tried all orders and confirmed that none is legal.
    pub verified: bool,
}

/// Reason why shrinking stopped early.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ShrinkEnd {
    /// Shrinking was disabled by [`ShrinkBudget::Nothing`](crate::ShrinkBudget::Nothing).
    NotWanted,
    /// The time limit was reached.
    Time,
    /// The memory limit was reached.
    Memory,
    /// The step limit was reached. This happens if values repeat thousands of times, since then
    /// hardly any operation can be relaxed, or if a relaxed history is hard to decide.
    Steps,
}

impl From<Limit> for ShrinkEnd {
    fn from(limit: Limit) -> ShrinkEnd {
        match limit {
            Limit::Time => ShrinkEnd::Time,
            Limit::Memory => ShrinkEnd::Memory,
        }
    }
}

/// The isolation levels that a history breaks and satisfies.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct IsolationLevels {
    /// The requested level.
    pub level: Level,
    /// The weakest levels that are broken.
    pub weakest_broken: Vec<Level>,
    /// The strongest levels that hold.
    pub strongest_held: Vec<Level>,
    /// All anomalies by name, with their number. The requested level may allow some.
    pub anomalies: BTreeMap<&'static str, usize>,
    /// Whether any transaction depends on another. If not, a valid verdict is vacuous.
    pub has_dependencies: bool,
}

impl IsolationLevels {
    /// Whether the transactions satisfy the requested level. Data may have been lost nevertheless.
    pub fn holds(&self) -> bool {
        !self
            .weakest_broken
            .iter()
            .any(|broken| self.level.implies(*broken))
    }
}

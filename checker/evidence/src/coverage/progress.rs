//! Progress: whether each kind of operation succeeded while a majority of nodes was up and fully connected,
//! in both directions.
//!
//! Under faults, some operation must succeed in each span, which is an interval with an unchanged majority.
//! Throughout the main phase, with or without faults, no kind may go without a success for much longer than a
//! failover takes; see `gaps`.
//!
//! The system gets the benefit of the doubt. Spans with few operations are not judged. A fault counts from
//! the first attempt to install it until it is healed, and an operation that is still open may yet succeed.
//! If a system declares a failover time, it only has to make progress after that time.
//!
//! Read next: `spans` for how the spans with a connected majority are found; `attempts` for the operations
//! that count.

mod gaps;
mod spans;

use super::attempts::{Attempt, Kind};
use super::intervals::{lasted_ns, merged};
use history::History;
use history::timeline::FaultSpan;
use spans::{Span, spans};
use std::cmp::Reverse;
use std::collections::BTreeMap;

/// A span of at least this length is judged individually.
const LONG_SPAN_NS: u64 = 2_000_000_000;
const IN_LONG_SPAN: Minimum = Minimum {
    operations: 10,
    lead_ns: 1_000_000_000,
    late_counts: false,
};
/// If no span could be judged individually, all spans of at least this length are judged together.
const SHORT_SPAN_NS: u64 = 500_000_000;
/// Minimum total length of the short spans.
const SHORT_SPANS_TOTAL_NS: u64 = 3_000_000_000;
const IN_SHORT_SPANS: Minimum = Minimum {
    operations: 40,
    lead_ns: 300_000_000,
    // In a short span, a slow operation may have been about to succeed.
    late_counts: true,
};

/// Operations that begin within this time of a span's start are ignored, because messages sent before the
/// fault may complete them.
const SETTLED_NS: u64 = 100_000_000;

/// A longer timeout gives the run a failover time, unless stopped clocks have exaggerated the timeout.
const ELECTION_TIMEOUT_MS_MAX: u64 = 2000;

/// The number of operations of one kind that a span needs in order to be judged.
struct Minimum {
    operations: usize,
    /// The operations must begin at least this long before the end of the span.
    lead_ns: u64,
    /// Whether such an operation also counts if it ended after the span, perhaps only because the fault
    /// ended.
    late_counts: bool,
}

/// Progress of the system.
#[derive(Clone, Debug, Default)]
pub struct Progress {
    /// Number of checks under faults. Each kind of operation is checked once per long span, or once for all
    /// short spans together.
    pub judged: usize,
    /// Whether some majority stayed connected under faults for long enough to be judged individually.
    pub has_long_span: bool,
    /// Number of kinds of operation that were judged in the whole main phase.
    pub judged_throughout: usize,
    /// Periods without a success for some kind of operation, longest first.
    pub stalls: Vec<Stall>,
    /// The failover time that the system is allowed after each fault. `None` if the system declares none.
    pub failover: Option<Failover>,
    /// Number of nodes.
    pub nodes: usize,
}

/// Declared or measured duration of a failover.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Failover {
    /// Name of the system.
    pub system: String,
    /// Maximum failover time after any fault starts or ends, in nanoseconds.
    pub may_take_ns: u64,
}

impl Failover {
    /// The kind of the note with the failover time that a run has measured, in nanoseconds.
    pub const NOTE: &str = crate::notes::FAILOVER.0;

    fn from_header(history: &History) -> Option<Failover> {
        let header = history.header.as_ref()?;
        let may_take_ns = header
            .failover_ns
            .or_else(|| crate::notes::FAILOVER.last(history))
            .filter(|failover_ns| *failover_ns > 0)?;
        Some(Failover {
            system: header.system.clone(),
            may_take_ns,
        })
    }
}

/// A period without a success for some kind of operation, although a majority was up and connected.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Stall {
    /// Name of the kind of operation: a function, or `operation` for all kinds together.
    pub function: String,
    /// Number of operations of this kind that began during the stall.
    pub begun: usize,
    /// Start of the stall, in nanoseconds on the run's clock.
    pub from_ns: u64,
    /// End of the stall, on the same clock.
    pub to_ns: u64,
    /// Total length of the spans, in nanoseconds.
    pub lasted_ns: u64,
    /// Number of disjoint spans.
    pub spans: usize,
    /// The connected majority; empty if the majority changed during the stall.
    pub nodes: Vec<String>,
    /// Whether the stall includes the failover time.
    pub includes_failover: bool,
    /// Whether the system seems to have stopped permanently, so that the rest of the run would test nothing.
    pub is_final: bool,
}

impl Stall {
    /// Whether `other` overlaps this stall in time and covers the same kind of operation.
    fn overlaps(&self, other: &Stall) -> bool {
        let is_same = self.function == other.function || other.function == gaps::ANY;
        is_same && self.from_ns < other.to_ns && other.from_ns < self.to_ns
    }
}

impl Progress {
    /// Judges each kind of operation in the main phase.
    pub fn new(history: &History, faults: &[FaultSpan], main_ns: (u64, u64), kinds: &[Kind]) -> Progress {
        let failover = Failover::from_header(history);
        let mut progress = Progress {
            failover,
            nodes: history.nodes.len(),
            ..Progress::default()
        };
        if history.setup.rounds {
            return progress;
        }
        progress.judge_spans(history, faults, main_ns, kinds);
        // Histories of other tools do not record whether the nodes were up.
        if history.header.is_some() {
            progress.judge_gaps(history, faults, main_ns, kinds);
        }
        progress.stalls.sort_by_key(|stall| Reverse(stall.lasted_ns));
        progress
    }

    fn failover_ns(&self) -> u64 {
        self.failover.as_ref().map_or(0, |failover| failover.may_take_ns)
    }

    /// Looks for spans under faults without any success.
    fn judge_spans(&mut self, history: &History, faults: &[FaultSpan], main_ns: (u64, u64), kinds: &[Kind]) {
        let mut spans = spans(history, faults, main_ns, self.failover_ns());
        spans.retain(|span| span.lasted_ns() >= SHORT_SPAN_NS);
        self.has_long_span = spans.iter().any(|span| span.lasted_ns() >= LONG_SPAN_NS);
        // An operation that begins this long before the end of a span ends within it, or timed out.
        let in_long_span = Minimum {
            lead_ns: IN_LONG_SPAN.lead_ns.max(client_timeout_ns(history)),
            ..IN_LONG_SPAN
        };
        let measured_ns = measured_election_ns(history).filter(|_| self.failover.is_none());
        let election_ns = measured_ns.map_or(0, |it| it.saturating_add(in_long_span.lead_ns));
        for kind in kinds {
            for (spans, attempts) in judge(&kind.attempts, &spans, &in_long_span) {
                // An open operation may still succeed.
                let has_passed = attempts.iter().any(|it| it.is_answered || it.end_ns == u64::MAX);
                let may_be_election = spans.iter().all(|span| span.lasted_ns() < election_ns);
                self.judged += usize::from(has_passed || !may_be_election);
                if has_passed || may_be_election {
                    continue;
                }
                let intervals = intervals(spans);
                self.stalls.push(Stall {
                    function: kind.name.clone(),
                    begun: attempts.len(),
                    from_ns: intervals.first().map_or(0, |first| first.0),
                    to_ns: intervals.last().map_or(0, |last| last.1),
                    lasted_ns: lasted_ns(&intervals),
                    spans: intervals.len(),
                    nodes: match spans {
                        [span] => span.names(&history.nodes),
                        _ => Vec::new(),
                    },
                    includes_failover: false,
                    is_final: true,
                });
            }
        }
    }

    /// Looks for long periods without a success in the whole main phase.
    fn judge_gaps(&mut self, history: &History, faults: &[FaultSpan], main_ns: (u64, u64), kinds: &[Kind]) {
        let (judged, stalls) = gaps::find(history, faults, main_ns, self.failover_ns(), kinds);
        self.judged_throughout = judged;
        for stall in stalls {
            let is_known = |known: &Stall| known.overlaps(&stall) && known.lasted_ns >= stall.lasted_ns;
            if !self.stalls.iter().any(is_known) {
                self.stalls.retain(|known| !known.overlaps(&stall));
                self.stalls.push(stall);
            }
        }
    }
}

/// The time for an election and its repetition, if stepped rounds have measured the election timeout.
pub(super) fn measured_election_ns(history: &History) -> Option<u64> {
    let timeout_ms = crate::recorded::search_report(history)?.log?.election_timeout_ms;
    (timeout_ms > 0).then(|| 2 * timeout_ms.min(ELECTION_TIMEOUT_MS_MAX) * 1_000_000)
}

/// The client timeout in nanoseconds; 0 if unknown.
fn client_timeout_ns(history: &History) -> u64 {
    let header = history.header.as_ref();
    header.map_or(0, |header| header.client_timeout_ns)
}

/// Returns the attempts in each long span that has enough operations. If there is no such span, returns the
/// attempts in all spans together, provided that they reach the minimum length and number of operations.
fn judge<'a>(
    operations: &[Attempt],
    spans: &'a [Span],
    in_long_span: &Minimum,
) -> Vec<(&'a [Span], Vec<Attempt>)> {
    let mut judged: Vec<(&[Span], Vec<Attempt>)> = spans
        .chunks(1)
        .filter(|span| span[0].lasted_ns() >= LONG_SPAN_NS)
        .filter_map(|span| Some((span, attempts(operations, span, in_long_span)?)))
        .collect();
    let is_long_enough = || lasted_ns(&intervals(spans)) >= SHORT_SPANS_TOTAL_NS;
    if judged.is_empty() && spans.len() > 1 && is_long_enough() {
        let together = attempts(operations, spans, &IN_SHORT_SPANS);
        judged.extend(together.map(|attempts| (spans, attempts)));
    }
    judged
}

/// The operations that members of the majority handled during some spans, plus the successes of a
/// primary outside the majority. `None` if too few operations began early enough.
///
/// An operation that began later and succeeded within its span also counts as progress. An operation that
/// ended after the span may have succeeded only because the fault ended.
fn attempts(operations: &[Attempt], spans: &[Span], minimum: &Minimum) -> Option<Vec<Attempt>> {
    // Keyed by index, so that an operation counts once even if spans with different majorities overlap.
    let mut began_early: BTreeMap<usize, bool> = BTreeMap::new();
    for span in spans {
        let before = |time_ns: u64| operations.partition_point(|it| it.start_ns < time_ns);
        let begun = before(span.start_ns.saturating_add(SETTLED_NS))..before(span.end_ns);
        for (index, operation) in begun.clone().zip(&operations[begun]) {
            let is_early = span.end_ns - operation.start_ns >= minimum.lead_ns;
            let is_within = operation.end_ns <= span.end_ns;
            // An open operation may still end within an ongoing span.
            let is_open = operation.end_ns == u64::MAX;
            let counts = is_within || is_early && (minimum.late_counts || is_open);
            let is_served_elsewhere = operation.is_answered && span.may_be_primary(operation.node);
            if counts && (span.contains_node(operation.node) || is_served_elsewhere) {
                *began_early.entry(index).or_default() |= is_early;
            }
        }
    }
    let early = began_early.values().filter(|is_early| **is_early).count();
    (early >= minimum.operations).then(|| began_early.keys().map(|index| operations[*index]).collect())
}

/// Disjoint intervals that some spans cover.
fn intervals(spans: &[Span]) -> Vec<(u64, u64)> {
    merged(spans.iter().map(|span| (span.start_ns, span.end_ns)).collect())
}

#[cfg(test)]
mod tests;

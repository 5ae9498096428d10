//! Progress: whether each kind of operation succeeded while a majority of nodes was up and fully connected,
//! in both directions.
//!
//! Under faults, some operation must succeed in each span, which is an interval with an unchanged majority.
//! Throughout the main phase, with or without faults, no kind may go without a success for much longer than a
//! failover takes; see `gaps`.
//!
//! A success counts only if it ends within its span. Spans with few operations are not judged. A fault counts from
//! the first attempt to install it until it is healed, and an operation that is still open may yet succeed.
//! A span without a success is a stall if it outlasts the [`Allowance`], or if no span had a success; see `silence`.
//! Otherwise the span is set aside.
//!
//! Read next: `spans` for how the spans with a connected majority are found; `attempts` for the operations
//! that count; `live` for how a run avoids spans that prove nothing, and `late` for the failovers that it then sees.

mod allowance;
mod gaps;
mod late;
mod live;
mod silence;
mod spans;

pub use allowance::Allowance;
pub use live::{LiveProgress, needs_failover};

use super::attempts::{Attempt, Kind};
use super::intervals::{contains, fully_active_ns, lasted_ns, merged};
use crate::{SetAside, table};
use allowance::Source;
use history::text::{names, seconds, visible};
use history::timeline::{FaultSpan, phase_start_ns};
use history::{History, Phase};
use late::LateFailover;
use spans::{Span, spans};
use std::cmp::Reverse;
use std::collections::BTreeMap;

/// The longest time for which a run keeps its faults until a system without `failover_ms` serves.
pub const FAILOVER_WAIT_NS: u64 = 30_000_000_000;

/// A span of at least this length is judged individually. In a shorter span, a correct system may well serve nothing.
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
    late_counts: true,
};

/// Operations that begin within this time of a span's start are ignored, because messages sent before the
/// fault may complete them.
const SETTLED_NS: u64 = 100_000_000;

/// If the failover time is only assumed, this many short spans without any success show a stall.
const SILENT_SPANS_MIN: usize = 3;

/// The number of operations of one kind that a span needs in order to be judged.
struct Minimum {
    operations: usize,
    /// The operations must begin at least this long before the end of the span.
    lead_ns: u64,
    /// Whether such an operation counts as an attempt if it ended after the span.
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
    /// How long a fault may prevent every success.
    pub allowance: Allowance,
    /// The periods without a success that prove no stall.
    pub set_aside: Vec<SetAside>,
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
    /// `10 s that redis may take to fail over`
    pub(crate) fn describe(&self) -> String {
        format!(
            "{} s that {} may take to fail over",
            seconds(self.may_take_ns),
            visible(&self.system, 40)
        )
    }

    fn from_header(history: &History) -> Option<Failover> {
        let header = history.header.as_ref()?;
        let may_take_ns = header
            .failover_ns
            .or_else(|| history::notes!(history, MeasuredFailover).next_back().copied())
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
            allowance: Allowance::new(history, failover.as_ref()),
            failover,
            nodes: history.nodes.len(),
            ..Progress::default()
        };
        let has_only_steps =
            history.setup.first_stepped_key.is_some() && phase_start_ns(history, Phase::Run).is_none();
        if history.setup.rounds || has_only_steps {
            return progress;
        }
        let mut late = Vec::new();
        if progress.allowance.may_be_late {
            late = LateFailover::in_spans(&spans(history, faults, main_ns, 0), kinds);
        }
        progress.judge_spans(history, faults, main_ns, kinds, &late);
        // Histories of other tools do not record whether the nodes were up.
        if history.header.is_some() {
            late.extend(progress.judge_gaps(history, faults, main_ns, kinds));
        }
        // A failover within the measured time is not late.
        late.retain(|it| it.to_ns - it.from_ns > progress.failover_ns());
        progress.set_aside.extend(late::set_aside(&late));
        progress.stalls.sort_by_key(|stall| Reverse(stall.lasted_ns));
        progress
    }

    fn failover_ns(&self) -> u64 {
        self.failover.as_ref().map_or(0, |failover| failover.may_take_ns)
    }

    /// Looks for spans under faults without any success.
    fn judge_spans(
        &mut self,
        history: &History,
        faults: &[FaultSpan],
        main_ns: (u64, u64),
        kinds: &[Kind],
        late: &[LateFailover],
    ) {
        let is_explained = |span: &Span| late.iter().any(|it| it.explains(span));
        let all_spans = spans(history, faults, main_ns, self.failover_ns());
        let mut spans = all_spans.clone();
        spans.retain(|span| span.lasted_ns() >= SHORT_SPAN_NS);
        self.has_long_span = spans.iter().any(|span| span.lasted_ns() >= LONG_SPAN_NS);
        // An operation that begins this long before the end of a span ends within it, or timed out.
        let in_long_span = Minimum {
            lead_ns: IN_LONG_SPAN.lead_ns.max(client_timeout_ns(history)),
            ..IN_LONG_SPAN
        };
        let mut excused: Vec<(&Span, &str)> = Vec::new();
        for kind in kinds {
            let stalls = self.stalls.len();
            for (spans, tried) in judge(&kind.attempts, &spans, &in_long_span) {
                let is_stall = match spans {
                    _ if tried.has_success => false,
                    [span] => self.allowance.is_exceeded_by(span.lasted_ns()) && !is_explained(span),
                    // In a short span, a slow operation may have been about to succeed.
                    _ if tried.has_late_success => false,
                    _ => match self.allowance.source {
                        Source::Declared(_) | Source::NoLeader => true,
                        Source::Measured => false,
                        Source::Assumed => intervals(spans).len() >= SILENT_SPANS_MIN,
                    },
                };
                self.judged += usize::from(tried.has_success || is_stall);
                if is_stall {
                    self.add_stall(history, &kind.name, spans, tried.begun);
                } else if let ([span], false) = (spans, tried.has_success) {
                    excused.push((span, &kind.name));
                }
            }
            if self.stalls.len() == stalls
                && let Some((silent, begun)) =
                    silence::under_every_fault(history, kind, &all_spans, &self.allowance)
            {
                self.judged += 1;
                self.add_stall(history, &kind.name, &silent, begun);
            }
        }
        // One fault silences all kinds of operation, and perhaps several majorities.
        excused.sort_by_key(|(span, _)| span.start_ns);
        excused.dedup_by(|(next, _), (kept, _)| next.start_ns < kept.end_ns);
        let lasting = faults
            .iter()
            .filter(|it| live::needs_failover(&it.fault, &history.nodes));
        let lasting = Vec::from_iter(lasting.filter_map(fully_active_ns));
        let has_long_test = lasting
            .iter()
            .any(|(from_ns, to_ns)| to_ns.saturating_sub(*from_ns) >= LONG_SPAN_NS);
        for (span, function) in excused {
            let is_known = |stall: &Stall| stall.from_ns < span.end_ns && span.start_ns < stall.to_ns;
            if self.stalls.iter().any(is_known) {
                continue;
            }
            // No run can settle a silence under other faults, so that is a doubt only if nothing else tests failovers.
            let is_open = !has_long_test || lasting.iter().any(|it| contains(*it, span.end_ns - 1));
            self.set_aside
                .push(self.excuse(history, span, function, is_explained(span), is_open));
        }
    }

    fn add_stall(&mut self, history: &History, function: &str, spans: &[Span], begun: usize) {
        let intervals = intervals(spans);
        let lasted_ns = lasted_ns(&intervals);
        self.stalls.push(Stall {
            function: function.to_owned(),
            begun,
            from_ns: intervals.first().map_or(0, |first| first.0),
            to_ns: intervals.last().map_or(0, |last| last.1),
            lasted_ns,
            spans: intervals.len(),
            nodes: match spans {
                [span] => span.names(&history.nodes),
                _ => Vec::new(),
            },
            includes_failover: false,
            // If the failover time is a guess, the rest of the run has to show whether the system is only slow.
            is_final: self.allowance.is_exceeded_by(lasted_ns / 2),
        });
    }

    /// The entry for a long span without a success that a failover may explain.
    fn excuse(
        &self,
        history: &History,
        span: &Span,
        function: &str,
        is_explained: bool,
        is_open: bool,
    ) -> SetAside {
        let majority = span.names(&history.nodes);
        let reason = if is_explained {
            "but another failover of these nodes took about as long".to_owned()
        } else {
            format!("which is within {}", self.allowance.describe())
        };
        let text = format!(
            "no {} succeeded through {} from {:.1} to {:.1} s, {reason}",
            visible(function, 40),
            names(&majority),
            seconds(span.start_ns),
            seconds(span.end_ns),
        );
        let is_doubt = is_open && !is_explained && !matches!(self.allowance.source, Source::Measured);
        let excuse = if is_doubt {
            table::SHORT_STALL
        } else {
            table::SHORT_FAULT
        };
        table::set_aside(excuse, text).at(history.nodes.iter().filter(|node| !majority.contains(node)))
    }

    /// Looks for long periods without a success in the whole main phase. Returns those that are late failovers.
    fn judge_gaps(
        &mut self,
        history: &History,
        faults: &[FaultSpan],
        main_ns: (u64, u64),
        kinds: &[Kind],
    ) -> Vec<LateFailover> {
        let (judged, mut stalls, unproven) = gaps::find(history, faults, main_ns, self.failover_ns(), kinds);
        let mut late = Vec::new();
        if self.allowance.may_be_late {
            stalls.retain(|gap| {
                let failover = gaps::late_failover(history, faults, main_ns, self.failover_ns(), kinds, gap);
                failover.map(|it| late.push(it)).is_none()
            });
        }
        self.judged_throughout = judged;
        self.set_aside
            .extend(unproven.filter(|_| stalls.is_empty() && self.stalls.is_empty()));
        for stall in stalls {
            let is_known = |known: &Stall| known.overlaps(&stall) && known.lasted_ns >= stall.lasted_ns;
            if !self.stalls.iter().any(is_known) {
                self.stalls.retain(|known| !known.overlaps(&stall));
                self.stalls.push(stall);
            }
        }
        late
    }
}

/// The client timeout in nanoseconds; 0 if unknown.
fn client_timeout_ns(history: &History) -> u64 {
    let header = history.header.as_ref();
    header.map_or(0, |header| header.client_timeout_ns)
}

/// The operations of one kind in some spans.
struct Tried {
    begun: usize,
    /// Whether an operation succeeded within its span, or is still open and may yet succeed.
    has_success: bool,
    /// Whether an operation succeeded after its span, perhaps only because the fault had ended.
    has_late_success: bool,
}

/// Returns the attempts in each long span that has enough operations. If there is no such span, returns the
/// attempts in all spans together, provided that they reach the minimum length and number of operations.
fn judge<'a>(operations: &[Attempt], spans: &'a [Span], in_long_span: &Minimum) -> Vec<(&'a [Span], Tried)> {
    let mut judged: Vec<(&[Span], Tried)> = spans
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
fn attempts(operations: &[Attempt], spans: &[Span], minimum: &Minimum) -> Option<Tried> {
    // Keyed by index, so that an operation counts once even if spans with different majorities overlap.
    let mut began_early: BTreeMap<usize, bool> = BTreeMap::new();
    let (mut has_success, mut has_late_success) = (false, false);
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
                has_success |= operation.is_answered && is_within || is_open;
                has_late_success |= operation.is_answered && !is_within;
            }
        }
    }
    let early = began_early.values().filter(|is_early| **is_early).count();
    (early >= minimum.operations).then_some(Tried {
        begun: began_early.len(),
        has_success,
        has_late_success,
    })
}

/// Disjoint intervals that some spans cover.
fn intervals(spans: &[Span]) -> Vec<(u64, u64)> {
    merged(spans.iter().map(|span| (span.start_ns, span.end_ns)).collect())
}

#[cfg(test)]
mod tests;

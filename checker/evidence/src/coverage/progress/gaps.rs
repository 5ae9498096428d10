//! Gaps: long periods without a success in the whole main phase, with or without faults. While a majority is
//! up and connected and no fault begins or ends, every kind of operation must keep succeeding.
//!
//! A system may elect a new leader at any time, so a failover is always allowed. Some systems serve clients
//! on a single node, so failed attempts prove a gap only if each node of the majority received several
//! requests, and only for as long as clients kept sending requests.
//!
//! A gap can last until the final operations, because clients still read and update while the nodes recover.

use super::super::attempts::{Attempt, Kind};
use super::late::LateFailover;
use super::spans::{Span, steady_spans};
use super::{FAILOVER_WAIT_NS, Stall, client_timeout_ns};
use crate::{SetAside, table};
use history::text::{count, seconds, visible};
use history::timeline::{FaultSpan, phases};
use history::{History, Phase};

/// Name for all kinds of operation together.
pub const ANY: &str = "operation";

/// The failover time that is always allowed, even if the system declares a shorter one.
const FAILOVER_NS_MIN: u64 = 4_000_000_000;
/// A gap must exceed the failover time by this margin.
const BEYOND_FAILOVER_NS: u64 = 2_000_000_000;
/// An ongoing gap counts as permanent once it reaches this multiple of the minimum gap length.
const FINAL_FACTOR: u64 = 2;
/// Failed attempts needed to prove a gap: in total, and through each node.
const ATTEMPTS_MIN: usize = 10;
const ATTEMPTS_PER_NODE_MIN: usize = 3;
/// If clients send no requests for longer than this, the gap is split in two.
const PAUSE_NS_MAX: u64 = 2_000_000_000;

/// Returns the number of kinds that were judged, all gaps, and the longest gap with too few attempts to prove it. The
/// number is 0 if there is such a gap.
///
/// If all kinds stopped at about the same time, there is only one gap, of the kind [`ANY`].
pub fn find(
    history: &History,
    faults: &[FaultSpan],
    main_ns: (u64, u64),
    failover_ns: u64,
    kinds: &[Kind],
) -> (usize, Vec<Stall>, Option<SetAside>) {
    let limit_ns = limit_ns(failover_ns);
    let within_ns = (main_ns.0, final_ns(history, main_ns));
    let search = Search {
        history,
        spans: steady_spans(history, faults, within_ns, limit_ns),
        main_end_ns: main_ns.1,
        limit_ns,
        timeout_ns: match client_timeout_ns(history) {
            0 => u64::MAX,
            timeout_ns => timeout_ns,
        },
    };
    if search.spans.is_empty() {
        return (0, Vec::new(), None);
    }
    let (mut of_any, mut doubtful) = search.gaps(&all(kinds));
    let mut gaps = Vec::new();
    for kind in kinds {
        let (proven, unproven) = search.gaps(kind);
        gaps.extend(proven);
        doubtful.extend(unproven);
    }
    // Drop a gap of one kind if an overlapping gap of all kinds is at least three quarters as long.
    gaps.retain(|gap| {
        let explains = |any: &Stall| gap.overlaps(any) && any.lasted_ns / 3 >= gap.lasted_ns / 4;
        !of_any.iter().any(explains)
    });
    gaps.append(&mut of_any);
    let judged = kinds.iter().filter(|kind| search.is_judged(kind)).count();
    let unproven = doubtful.iter().rev().max_by_key(|gap| gap.lasted_ns).map(|gap| {
        let text = format!(
            "no {} succeeded from {:.1} to {:.1} s, but too few were tried to prove a stall (0 of {})",
            visible(&gap.function, 40),
            seconds(gap.from_ns),
            seconds(gap.to_ns),
            count(gap.begun)
        );
        table::set_aside(table::UNPROVEN_GAP, text)
    });
    (if unproven.is_none() { judged } else { 0 }, gaps, unproven)
}

/// The failover that a gap is, if the gap began soon after a change of the faults, and ended before the next change.
pub fn late_failover(
    history: &History,
    faults: &[FaultSpan],
    main_ns: (u64, u64),
    failover_ns: u64,
    kinds: &[Kind],
    gap: &Stall,
) -> Option<LateFailover> {
    let spans = steady_spans(
        history,
        faults,
        (main_ns.0, final_ns(history, main_ns)),
        gap.lasted_ns,
    );
    // A leader with a lease goes on serving for a while.
    let span = spans.into_iter().find(|span| {
        let first_ns = span.start_ns..=span.start_ns.saturating_add(FAILOVER_NS_MIN);
        span.start_ns > main_ns.0 && first_ns.contains(&gap.from_ns)
    })?;
    let kinds = kinds
        .iter()
        .filter(|kind| [ANY, &kind.name].contains(&&*gap.function));
    let successes = kinds.flat_map(|kind| begun_in(&kind.attempts, &span));
    let successes =
        successes.filter(|it| it.is_answered && it.end_ns >= gap.to_ns && span.contains_node(it.node));
    let to_ns = successes.map(|it| it.end_ns).min()?;
    let longest_ns = limit_ns(failover_ns).saturating_add(FAILOVER_WAIT_NS);
    (to_ns <= span.end_ns && to_ns - span.start_ns <= longest_ns).then_some(LateFailover {
        majority: span,
        from_ns: gap.from_ns,
        to_ns,
    })
}

/// The length of the shortest gap.
fn limit_ns(failover_ns: u64) -> u64 {
    failover_ns
        .max(FAILOVER_NS_MIN)
        .saturating_add(BEYOND_FAILOVER_NS)
}

fn all(kinds: &[Kind]) -> Kind {
    let mut attempts: Vec<Attempt> = kinds.iter().flat_map(|kind| kind.attempts.clone()).collect();
    attempts.sort_by_key(|attempt| attempt.start_ns);
    Kind {
        name: ANY.to_owned(),
        attempts,
    }
}

/// Start of the final operations, or the end of a run that has none.
fn final_ns(history: &History, main_ns: (u64, u64)) -> u64 {
    let phases = phases(history).into_iter();
    let mut later = phases.skip_while(|(phase, ..)| *phase != Phase::Run);
    let is_final = |(phase, ..): &(Phase, u64, u64)| matches!(phase, Phase::Final | Phase::TearDown);
    later
        .find(is_final)
        .map_or(main_ns.1, |(_, start_ns, _)| start_ns)
}

struct Failure {
    start_ns: u64,
    until_ns: u64,
    node: u16,
    successes: usize,
}

struct Search<'a> {
    history: &'a History,
    spans: Vec<Span>,
    main_end_ns: u64,
    limit_ns: u64,
    timeout_ns: u64,
}

impl Search<'_> {
    fn is_judged(&self, kind: &Kind) -> bool {
        let mut spans = self.spans.iter();
        spans.any(|span| begun_in(&kind.attempts, span).len() >= ATTEMPTS_MIN)
    }

    /// The proven gaps of a kind, and the suspected gaps with too few attempts.
    fn gaps(&self, kind: &Kind) -> (Vec<Stall>, Vec<Stall>) {
        let answered = kind.attempts.iter().filter(|attempt| attempt.is_answered);
        let mut successes_ns: Vec<u64> = answered.map(|attempt| attempt.end_ns).collect();
        successes_ns.sort_unstable();
        let (mut gaps, mut doubtful) = (Vec::new(), Vec::new());
        for span in &self.spans {
            let begun = begun_in(&kind.attempts, span).iter();
            let failed = begun.filter(|attempt| {
                !attempt.is_answered && attempt.end_ns != u64::MAX && span.contains_node(attempt.node)
            });
            let failures: Vec<Failure> = failed
                .map(|attempt| self.failure(attempt, span, &successes_ns))
                .collect();
            for unanswered in failures.chunk_by(|one, next| one.successes == next.successes) {
                let proven: Vec<Stall> = unanswered
                    .chunk_by(|one, next| next.start_ns <= one.until_ns.saturating_add(PAUSE_NS_MAX))
                    .filter(|failures| self.is_long(failures) && self.has_enough_attempts(failures, span))
                    .map(|failures| self.stall(&kind.name, failures, span, successes_ns.len()))
                    .collect();
                if proven.is_empty() && self.is_long(unanswered) {
                    doubtful.push(self.stall(&kind.name, unanswered, span, successes_ns.len()));
                }
                gaps.extend(proven);
            }
        }
        (gaps, doubtful)
    }

    fn failure(&self, attempt: &Attempt, span: &Span, successes_ns: &[u64]) -> Failure {
        let successes = successes_ns.partition_point(|success_ns| *success_ns <= attempt.start_ns);
        // A client that notices its timeout late was not being scheduled, and perhaps the system was not
        // either.
        let gave_up_ns = attempt
            .end_ns
            .min(attempt.start_ns.saturating_add(self.timeout_ns));
        // After the main phase, the system may take the whole recovery time.
        let until_ns = match successes_ns.get(successes) {
            Some(next_ns) => gave_up_ns.min(*next_ns).min(self.main_end_ns),
            None => gave_up_ns,
        };
        Failure {
            start_ns: attempt.start_ns,
            until_ns: until_ns.min(span.end_ns),
            node: attempt.node,
            successes,
        }
    }

    fn is_long(&self, failures: &[Failure]) -> bool {
        let (from_ns, to_ns) = interval(failures);
        to_ns - from_ns >= self.limit_ns
    }

    /// Builds the stall for a series of failures. `successes` is the total number of successes of this kind.
    fn stall(&self, kind: &str, failures: &[Failure], span: &Span, successes: usize) -> Stall {
        let (from_ns, to_ns) = interval(failures);
        let is_ongoing = failures.iter().any(|failure| failure.successes == successes);
        Stall {
            function: kind.to_owned(),
            begun: failures.len(),
            from_ns,
            to_ns,
            lasted_ns: to_ns - from_ns,
            spans: 1,
            nodes: span.names(&self.history.nodes),
            includes_failover: true,
            is_final: is_ongoing && to_ns - from_ns >= self.limit_ns.saturating_mul(FINAL_FACTOR),
        }
    }

    /// Whether enough attempts failed, both in total and through each node that could have served clients.
    fn has_enough_attempts(&self, failures: &[Failure], span: &Span) -> bool {
        let through = |node: u16| failures.iter().filter(|failure| failure.node == node).count();
        let nodes = (0u16..).take(self.history.nodes.len());
        failures.len() >= ATTEMPTS_MIN
            && nodes
                .filter(|node| span.contains_node(*node))
                .filter(|node| {
                    self.history
                        .setup
                        .serves_clients(&self.history.nodes[usize::from(*node)])
                })
                .all(|node| through(node) >= ATTEMPTS_PER_NODE_MIN)
    }
}

/// The interval that the failures prove to be a gap, from the start of the first failure.
fn interval(failures: &[Failure]) -> (u64, u64) {
    let from_ns = failures.first().map_or(0, |first| first.start_ns);
    let until_ns = failures.iter().map(|failure| failure.until_ns);
    (from_ns, until_ns.fold(from_ns, u64::max))
}

fn begun_in<'a>(attempts: &'a [Attempt], span: &Span) -> &'a [Attempt] {
    let before = |time_ns: u64| attempts.partition_point(|attempt| attempt.start_ns < time_ns);
    &attempts[before(span.start_ns)..before(span.end_ns)]
}

#[cfg(test)]
mod tests;

//! Long times without a success in the whole main phase, also without faults: while a majority is up
//! and connected and no fault begins or ends, no kind of operation may stop succeeding for good.
//!
//! A system may elect a new leader at any time, so a failover is always allowed. Attempts prove a gap
//! only if each node of the majority was asked several times, since some systems serve on a single
//! node, and only while clients kept asking.
//!
//! A gap can last until the final operations: while the nodes recover, clients still read and update.

use super::super::attempts::{Attempt, Kind};
use super::spans::{Span, steady_spans};
use super::{Stall, client_timeout_ns};
use history::timeline::{FaultSpan, phases};
use history::{History, Phase};

/// Name for all kinds of operation together.
pub const ANY: &str = "operation";

/// Least time that a failover may take, whatever the system declares.
const FAILOVER_NS_MIN: u64 = 4_000_000_000;
/// A gap has to be longer than a failover by this.
const BEYOND_FAILOVER_NS: u64 = 2_000_000_000;
/// A gap that is so many times as long as it has to be does not look as if it will end.
const FINAL_FACTOR: u64 = 2;
/// Attempts that prove a gap: in all, and through each node.
const ATTEMPTS_MIN: usize = 10;
const ATTEMPTS_PER_NODE_MIN: usize = 3;
/// Clients that pause for longer than this begin another gap.
const PAUSE_NS_MAX: u64 = 2_000_000_000;

/// Finds all gaps. Returns them with the number of kinds that were judged: 0 if there may be a gap that
/// too few attempts prove.
///
/// If all kinds stopped at about the same time, there is only one gap, of [`ANY`] operation.
pub fn find(
    history: &History,
    faults: &[FaultSpan],
    main_ns: (u64, u64),
    failover_ns: u64,
    kinds: &[Kind],
) -> (usize, Vec<Stall>) {
    let limit_ns = failover_ns
        .max(FAILOVER_NS_MIN)
        .saturating_add(BEYOND_FAILOVER_NS);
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
        return (0, Vec::new());
    }
    let (mut of_any, mut doubtful) = search.gaps(&all(kinds));
    let mut gaps = Vec::new();
    for kind in kinds {
        let (proven, unproven) = search.gaps(kind);
        gaps.extend(proven);
        doubtful += unproven;
    }
    // Most of the gap is explained by the one of all kinds.
    gaps.retain(|gap| {
        let explains = |any: &Stall| gap.overlaps(any) && any.lasted_ns / 3 >= gap.lasted_ns / 4;
        !of_any.iter().any(explains)
    });
    gaps.append(&mut of_any);
    let judged = kinds.iter().filter(|kind| search.is_judged(kind)).count();
    (if doubtful == 0 { judged } else { 0 }, gaps)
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
    answers: usize,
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

    /// The gaps of a kind, and the number of those that too few attempts prove.
    fn gaps(&self, kind: &Kind) -> (Vec<Stall>, usize) {
        let answered = kind.attempts.iter().filter(|attempt| attempt.is_answered);
        let mut answers_ns: Vec<u64> = answered.map(|attempt| attempt.end_ns).collect();
        answers_ns.sort_unstable();
        let (mut gaps, mut doubtful) = (Vec::new(), 0);
        for span in &self.spans {
            let begun = begun_in(&kind.attempts, span).iter();
            let failed = begun.filter(|attempt| {
                !attempt.is_answered && attempt.end_ns != u64::MAX && span.contains_node(attempt.node)
            });
            let failures: Vec<Failure> = failed
                .map(|attempt| self.failure(attempt, span, &answers_ns))
                .collect();
            for unanswered in failures.chunk_by(|one, next| one.answers == next.answers) {
                let proven: Vec<Stall> = unanswered
                    .chunk_by(|one, next| next.start_ns <= one.until_ns.saturating_add(PAUSE_NS_MAX))
                    .filter(|failures| self.is_long(failures) && self.suffice(failures, span))
                    .map(|failures| self.stall(&kind.name, failures, span, answers_ns.len()))
                    .collect();
                doubtful += usize::from(proven.is_empty() && self.is_long(unanswered));
                gaps.extend(proven);
            }
        }
        (gaps, doubtful)
    }

    fn failure(&self, attempt: &Attempt, span: &Span, answers_ns: &[u64]) -> Failure {
        let answers = answers_ns.partition_point(|answer_ns| *answer_ns <= attempt.start_ns);
        // A client that notices its timeout late was not running, and neither was the system perhaps.
        let gave_up_ns = attempt
            .end_ns
            .min(attempt.start_ns.saturating_add(self.timeout_ns));
        // After the main phase, the system may take the whole recovery time.
        let until_ns = match answers_ns.get(answers) {
            Some(next_ns) => gave_up_ns.min(*next_ns).min(self.main_end_ns),
            None => gave_up_ns,
        };
        Failure {
            start_ns: attempt.start_ns,
            until_ns: until_ns.min(span.end_ns),
            node: attempt.node,
            answers,
        }
    }

    fn is_long(&self, failures: &[Failure]) -> bool {
        let (from_ns, to_ns) = interval(failures);
        to_ns - from_ns >= self.limit_ns
    }

    /// The gap between failures of a kind that was answered `answers` times in all.
    fn stall(&self, kind: &str, failures: &[Failure], span: &Span, answers: usize) -> Stall {
        let (from_ns, to_ns) = interval(failures);
        let goes_on = failures.iter().any(|failure| failure.answers == answers);
        Stall {
            function: kind.to_owned(),
            begun: failures.len(),
            from_ns,
            to_ns,
            lasted_ns: to_ns - from_ns,
            spans: 1,
            nodes: span.names(&self.history.nodes),
            includes_failover: true,
            is_final: goes_on && to_ns - from_ns >= self.limit_ns.saturating_mul(FINAL_FACTOR),
        }
    }

    /// Whether enough attempts failed, and enough through each node that could have served.
    fn suffice(&self, failures: &[Failure], span: &Span) -> bool {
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

/// Start of the first failure, and the time until which some failure proves a gap.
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

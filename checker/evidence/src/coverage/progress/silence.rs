//! Finds a system that stops under every fault, although each single fault is too short to prove a stall.
//!
//! A failover explains a silence only if the fault has hit the leader. So a correct system goes on serving during some of
//! several faults, and a system that needs all its nodes during none.

use super::allowance::{Allowance, Source};
use super::spans::Span;
use super::{Attempt, Kind, LONG_SPAN_NS, SETTLED_NS, SHORT_SPAN_NS};
use history::History;
use history::timeline::{PrimaryClaim, primary_claims};

/// With three nodes, so many faults all hit the leader in about one run of 250.
const SPANS_MIN: usize = 5;
/// Most elections end within a long span, so it counts as this many, unless slow elections were measured.
const LONG_SPAN_WEIGHT: usize = 3;
/// Few operations fit into a shorter span.
const SPAN_NS_MIN: u64 = 250_000_000;
/// A success this shortly before a span shows that the system had a leader.
const SERVING_NS: u64 = 1_000_000_000;

/// The spans that no failover is likely to explain, and the number of their attempts. `None` if they are few, or if any span had
/// a success.
pub fn under_every_fault(
    history: &History,
    kind: &Kind,
    spans: &[Span],
    allowance: &Allowance,
) -> Option<(Vec<Span>, usize)> {
    let begun = |from_ns: u64, to_ns: u64| {
        let before = |time_ns: u64| kind.attempts.partition_point(|it| it.start_ns < time_ns);
        &kind.attempts[before(from_ns)..before(to_ns.max(from_ns))]
    };
    let has_success = |span: &Span| {
        let is_success = |it: &Attempt| it.is_answered && it.end_ns <= span.end_ns && span.may_serve(it.node);
        begun(span.start_ns.saturating_add(SETTLED_NS), span.end_ns)
            .iter()
            .any(is_success)
    };
    if spans.iter().any(has_success) {
        return None;
    }
    let (latency_ns, claims) = (usual_latency_ns(kind)?, primary_claims(history));
    let (mut silent, mut attempts, mut weight) = (Vec::<Span>::new(), 0, 0);
    let is_declared = matches!(allowance.source, Source::Declared(_));
    // A declared failover may end a little late.
    let shortest_ns = if is_declared { SHORT_SPAN_NS } else { SPAN_NS_MIN };
    let mut spans = spans.to_vec();
    spans.retain(|span| span.lasted_ns() >= shortest_ns.max(latency_ns.saturating_mul(2)));
    spans.sort_by_key(|span| span.start_ns);
    for span in spans {
        let half_ns = span.lasted_ns() / 2;
        let early = begun(span.start_ns, span.start_ns + half_ns).iter();
        let failed = Vec::from_iter(
            early.filter(|it| span.contains_node(it.node) && !(it.is_answered && it.end_ns <= span.end_ns)),
        );
        // Quick refusals may come from followers.
        let has_hung = failed
            .iter()
            .any(|it| it.end_ns.saturating_sub(it.start_ns) >= half_ns);
        let mut majority = (0u16..)
            .zip(&history.nodes)
            .filter(|(node, name)| span.contains_node(*node) && history.setup.serves_clients(name));
        let was_asked = has_hung || majority.all(|(node, _)| failed.iter().any(|it| it.node == node));
        let earlier = begun(
            span.start_ns
                .saturating_sub(SERVING_NS.saturating_add(latency_ns)),
            span.start_ns,
        );
        let had_leader = earlier
            .iter()
            .any(|it| it.is_answered && it.end_ns <= span.start_ns);
        let must_serve = is_declared || had_leader && !lacks_primary(history, &claims, &span);
        let is_new = silent.last().is_none_or(|last| last.end_ns <= span.start_ns);
        if is_new && was_asked && must_serve {
            let is_long = span.lasted_ns() >= LONG_SPAN_NS && matches!(allowance.source, Source::Assumed);
            weight += if is_long { LONG_SPAN_WEIGHT } else { 1 };
            silent.push(span);
            attempts += failed.len();
        }
    }
    (weight >= SPANS_MIN).then_some((silent, attempts))
}

/// The lower quartile, because many operations have waited for the end of a fault.
fn usual_latency_ns(kind: &Kind) -> Option<u64> {
    let answered = kind.attempts.iter().filter(|it| it.is_answered);
    let mut latencies = Vec::from_iter(answered.map(|it| it.end_ns.saturating_sub(it.start_ns)));
    latencies.sort_unstable();
    latencies.get(latencies.len() / 4).copied()
}

/// Whether a node outside the majority had claimed to be the primary when the span began.
fn lacks_primary(history: &History, claims: &[PrimaryClaim], span: &Span) -> bool {
    let majority = span.names(&history.nodes);
    claims.iter().any(|claim| {
        claim.start_ns <= span.start_ns
            && span.start_ns <= claim.end_ns.saturating_add(SERVING_NS)
            && !majority.contains(&claim.node)
    })
}

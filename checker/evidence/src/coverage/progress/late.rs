//! Late failovers: periods without a success that end while the same majority is still on its own.
//!
//! A system without `failover_ms` has promised no time, so such a period is only shown. It also explains the faults of the
//! same nodes that ended too early to tell.
//!
//! Read next: `live`, which keeps a fault in place until such a period has ended.

use super::spans::Span;
use super::{FAILOVER_WAIT_NS, IN_LONG_SPAN, Kind, LONG_SPAN_NS, SETTLED_NS, merged};
use crate::{SetAside, table};
use history::text::seconds;

/// A failover may take this many times as long as another one.
const VARIATION: u64 = 2;

pub struct LateFailover {
    pub majority: Span,
    pub from_ns: u64,
    /// The end of the success.
    pub to_ns: u64,
}

impl LateFailover {
    /// The periods in these spans in which many operations of a kind failed before one succeeded.
    pub fn in_spans(spans: &[Span], kinds: &[Kind]) -> Vec<LateFailover> {
        let shortest_ns = LONG_SPAN_NS / VARIATION;
        let mut all = Vec::new();
        for span in spans.iter().filter(|span| span.lasted_ns() >= shortest_ns) {
            for kind in kinds {
                let before = |time_ns: u64| kind.attempts.partition_point(|it| it.start_ns < time_ns);
                let begun = before(span.start_ns.saturating_add(SETTLED_NS))..before(span.end_ns);
                let (mut from_ns, mut failures) = (span.start_ns, 0);
                for attempt in kind.attempts[begun].iter().filter(|it| span.may_serve(it.node)) {
                    if !attempt.is_answered || attempt.end_ns > span.end_ns {
                        failures += 1;
                        continue;
                    }
                    if failures >= IN_LONG_SPAN.operations
                        && attempt.end_ns.saturating_sub(from_ns) >= shortest_ns
                    {
                        all.push(LateFailover {
                            majority: *span,
                            from_ns,
                            to_ns: attempt.end_ns,
                        });
                    }
                    (from_ns, failures) = (attempt.end_ns.max(from_ns), 0);
                }
            }
        }
        all
    }

    /// Whether a like failover may have been in progress throughout a span without a success.
    pub fn explains(&self, span: &Span) -> bool {
        let longest_ns = (self.to_ns - self.from_ns).saturating_mul(VARIATION);
        self.majority.is_part_of(span) && span.lasted_ns() <= longest_ns.min(FAILOVER_WAIT_NS)
    }
}

/// The entry with the number of long failovers, and the time of the slowest. One failover delays all kinds of operation.
pub fn set_aside(failovers: &[LateFailover]) -> Option<SetAside> {
    let mut periods = merged(failovers.iter().map(|it| (it.from_ns, it.to_ns)).collect());
    periods.retain(|(from_ns, to_ns)| to_ns - from_ns >= LONG_SPAN_NS);
    let (from_ns, to_ns) = periods.iter().max_by_key(|(from_ns, to_ns)| to_ns - from_ns)?;
    let text = format!(
        "failovers were slow, and the descriptor has no failover_ms that limits them; the slowest took {:.1} s, from {:.1} s on",
        seconds(to_ns - from_ns),
        seconds(*from_ns)
    );
    Some(table::set_aside(table::LATE_FAILOVER, text).times(periods.len()))
}

//! Intervals in which a system must have completed its failover.
//!
//! Any start or end of a fault may trigger another failover, and flapping faults start and end all the time.
//! Degraded links count as connected here. `progress` is stricter: it looks for fully connected majorities.

use super::intervals::{any_contains, changes, contains, flapping};
use history::timeline::FaultSpan;

/// Shorter intervals are ignored, since few operations begin in them.
const SHORTEST_NS: u64 = 500_000_000;

/// Intervals of the main phase that begin `failover_ns` after a fault starts or ends, and last until the next
/// such change.
///
/// Intervals without a steady quorum, or with an active flapping fault, are omitted.
pub fn spans(
    faults: &[FaultSpan],
    not_steady: &[(u64, u64)],
    main_ns: (u64, u64),
    failover_ns: u64,
) -> Vec<(u64, u64)> {
    let active = faults.iter().filter_map(|span| span.active_ns(u64::MAX));
    let flapping = flapping(faults);
    let is_flapping = |time_ns: u64| flapping.iter().any(|interval| contains(*interval, time_ns));
    let mut spans = Vec::new();
    for &[change, next] in changes(active, main_ns).array_windows() {
        let start_ns = change.saturating_add(failover_ns);
        let is_long_enough = start_ns.saturating_add(SHORTEST_NS) <= next;
        if is_long_enough && !is_flapping(change) && !any_contains(not_steady, change) {
            spans.push((start_ns, next));
        }
    }
    spans
}

//! Arithmetic on half-open intervals, given as pairs of start and end in nanoseconds.

use history::timeline::FaultSpan;

/// Whether an interval contains a time.
pub fn contains((start_ns, end_ns): (u64, u64), time_ns: u64) -> bool {
    (start_ns..end_ns).contains(&time_ns)
}

/// Whether any of the intervals contains a time. The intervals must be sorted and disjoint.
pub fn any_contains(intervals: &[(u64, u64)], time_ns: u64) -> bool {
    containing(intervals, time_ns).is_some()
}

/// The interval that contains a time. The intervals must be sorted and disjoint.
pub fn containing(intervals: &[(u64, u64)], time_ns: u64) -> Option<(u64, u64)> {
    let begun = intervals.partition_point(|(start_ns, _)| *start_ns <= time_ns);
    intervals[..begun]
        .last()
        .copied()
        .filter(|(_, end_ns)| time_ns < *end_ns)
}

/// Sorts intervals, and joins those that overlap or touch.
pub fn merged(mut intervals: Vec<(u64, u64)>) -> Vec<(u64, u64)> {
    intervals.sort_unstable();
    let mut merged: Vec<(u64, u64)> = Vec::new();
    for (start_ns, end_ns) in intervals {
        match merged.last_mut() {
            Some(last) if start_ns <= last.1 => last.1 = last.1.max(end_ns),
            _ => merged.push((start_ns, end_ns)),
        }
    }
    merged
}

/// Both ends of `within`, and all interval starts and ends that lie inside `within`; sorted and distinct.
pub fn changes(intervals: impl Iterator<Item = (u64, u64)>, within: (u64, u64)) -> Vec<u64> {
    let ends = intervals.flat_map(|(start_ns, end_ns)| [start_ns, end_ns]);
    let mut changes: Vec<u64> = ends.filter(|change| contains(within, *change)).collect();
    changes.extend([within.0, within.1]);
    changes.sort_unstable();
    changes.dedup();
    changes
}

/// Total length of disjoint intervals.
pub fn lasted_ns(intervals: &[(u64, u64)]) -> u64 {
    intervals.iter().map(|(start_ns, end_ns)| end_ns - start_ns).sum()
}

/// Total time that two lists of disjoint intervals have in common.
pub fn shared_ns(intervals: &[(u64, u64)], others: &[(u64, u64)]) -> u64 {
    let pairs = intervals.iter().flat_map(|a| others.iter().map(move |b| (a, b)));
    pairs
        .map(|(a, b)| a.1.min(b.1).saturating_sub(a.0.max(b.0)))
        .sum()
}

/// Intervals with an active flapping fault.
pub fn flapping(faults: &[FaultSpan]) -> Vec<(u64, u64)> {
    let flapping = faults.iter().filter(|span| span.fault.flap().is_some());
    flapping.filter_map(|span| span.active_ns(u64::MAX)).collect()
}

/// Interval from the installation of a fault until healing begins. Later operations may succeed only because
/// a node is already recovering.
pub fn fully_active_ns(span: &FaultSpan) -> Option<(u64, u64)> {
    let (start_ns, end_ns) = span.active_ns(u64::MAX)?;
    let healing_ns = span.healing_ns.unwrap_or(end_ns);
    Some((start_ns, end_ns.min(healing_ns).max(start_ns)))
}

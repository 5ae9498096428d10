//! When and how a run failed, for commands that compare runs.

use results::document::ViolationRow;

/// Rules of evidence that fail if the system makes no progress although nothing prevents it, or
/// does not recover after all faults are healed.
pub const LIVENESS_RULES: [&str; 2] = ["progress", "recovered"];

/// The violation that was complete first. The results begin with the worst one instead.
pub fn first_violation(violations: &[ViolationRow]) -> Option<&ViolationRow> {
    violations.iter().min_by_key(|violation| completed_ns(violation))
}

/// The time at which a counterexample was complete: the last answer in it, or the start of the
/// operation if its answer does not matter.
pub fn completed_ns(violation: &ViolationRow) -> u64 {
    let times = violation
        .core
        .iter()
        .map(|operation| match operation.answer_counts {
            true => operation.end_ns.unwrap_or(operation.start_ns),
            false => operation.start_ns,
        });
    times.max().unwrap_or(0)
}

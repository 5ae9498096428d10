//! The context of a violation: the faults that were active during it, and all results returned for its
//! object.
//!
//! Neither is part of the proof, which depends only on the operations of the counterexample.

use super::build::bounded;
use super::{FaultRow, ViolationRow};
use history::{History, Outcome, Value};
use rustc_hash::FxHashMap;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// Maximum number of distinct results listed per node.
const ANSWERS_MAX: usize = 24;

/// The start or end of a fault that was active during a counterexample.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ChangeRow {
    /// Number of the fault in the schedule, as in `faults`.
    pub fault: u32,
    /// `begin` or `end`. A fault without an `end` was active at least until the last operation ended.
    pub event: String,
    /// Time since the start of the first operation. Negative for the `begin` of a fault that was already
    /// active.
    pub after_ms: f64,
    /// Description, such as `kill n3`.
    pub what: String,
}

/// A result that a node returned, and how often.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct AnswerRow {
    /// The result. A result over 4,096 bytes is replaced by a string with its prefix and size.
    pub value: serde_json::Value,
    /// Number of operations that returned it.
    pub count: usize,
}

/// The starts and ends of the faults that were active within a time window, in order.
pub fn changes(faults: &[FaultRow], [from_s, to_s]: [f64; 2]) -> Vec<ChangeRow> {
    let mut changes = Vec::new();
    for fault in faults {
        let is_active = fault.ended_s.is_none_or(|ended_s| ended_s >= from_s);
        let started_s = fault.start_before(to_s).filter(|started_s| {
            let was_active = *started_s < from_s && is_active;
            was_active || (from_s..to_s).contains(started_s)
        });
        let ended_s = fault.ended_s.filter(|ended_s| (from_s..to_s).contains(ended_s));
        let ends = [
            ("begin", started_s, &fault.beginning),
            ("end", ended_s, &fault.ending),
        ];
        changes.extend(ends.into_iter().filter_map(|(event, at_s, what)| {
            Some(ChangeRow {
                fault: fault.id,
                event: event.to_owned(),
                after_ms: (at_s? - from_s) * 1000.0,
                what: what.clone(),
            })
        }));
    }
    changes.sort_by(|a, b| a.after_ms.total_cmp(&b.after_ms));
    changes
}

/// The end of the last update that completed before the counterexample's last operation started, in
/// milliseconds since its first operation started; 0 if there is no such update.
pub fn last_update_ms(violation: &ViolationRow) -> f64 {
    let (Some(first), Some(last)) = (violation.core.first(), violation.core.last()) else {
        return 0.0;
    };
    let updates = violation.core.iter().filter(|member| !member.input.is_null());
    let ends = updates.filter_map(|update| update.end_ns.filter(|end_ns| *end_ns <= last.start_ns));
    ends.max()
        .map_or(0.0, |end_ns| end_ns.saturating_sub(first.start_ns) as f64 / 1e6)
}

/// Counts the results that each node returned for an object, most frequent first.
pub fn answers_by_node(history: &History, key: u32) -> BTreeMap<String, Vec<AnswerRow>> {
    let mut counts: BTreeMap<&str, FxHashMap<Value, usize>> = BTreeMap::new();
    for operation in &history.operations {
        if operation.key != key || operation.outcome != Outcome::Ok {
            continue;
        }
        if let Some(node) = history.node_name(operation) {
            let counts = counts.entry(node).or_default();
            *counts.entry(operation.output).or_default() += 1;
        }
    }
    let rows = |counts: FxHashMap<Value, usize>| {
        let counts = most_frequent(history, counts).into_iter();
        counts
            .map(|(answer, count)| AnswerRow {
                value: bounded(history, answer),
                count,
            })
            .collect()
    };
    counts
        .into_iter()
        .map(|(node, counts)| (node.to_owned(), rows(counts)))
        .collect()
}

/// The most frequent results. Ties are ordered by their JSON text.
fn most_frequent(history: &History, counts: FxHashMap<Value, usize>) -> Vec<(Value, usize)> {
    let text = |value: Value| history.values.json(value);
    let order = |one: &(Value, usize), other: &(Value, usize)| {
        let by_count = other.1.cmp(&one.1);
        by_count.then_with(|| text(one.0).cmp(&text(other.0)))
    };
    let mut counts: Vec<(Value, usize)> = counts.into_iter().collect();
    // A million transactions may all have different results.
    if counts.len() > ANSWERS_MAX {
        counts.select_nth_unstable_by(ANSWERS_MAX, order);
        counts.truncate(ANSWERS_MAX);
    }
    counts.sort_unstable_by(order);
    counts
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::document::Results;

    fn first_results() -> Results {
        let document = include_str!("../../tests/report/golden/results-first.json");
        Results::from_json(document.as_bytes()).unwrap()
    }

    #[test]
    fn changes_outside_the_window_are_left_out() {
        let mut results = first_results();
        results.faults.truncate(1);
        let fault = &mut results.faults[0];
        (fault.started_s, fault.ended_s) = (Some(2.0), Some(5.0));
        let events = |window| -> Vec<(String, f64)> {
            let changes = changes(&results.faults, window).into_iter();
            changes.map(|change| (change.event, change.after_ms)).collect()
        };
        let row = |event: &str, after_ms: f64| (event.to_owned(), after_ms);
        assert_eq!(events([1.5, 4.0]), [row("begin", 500.0)]);
        assert_eq!(events([3.0, 5.5]), [row("begin", -1000.0), row("end", 2000.0)]);
        assert!(events([1.0, 1.9]).is_empty() && events([5.1, 9.0]).is_empty());
    }

    #[test]
    fn a_fault_that_spans_the_window_has_only_a_start() {
        let mut results = first_results();
        let fault = &mut results.faults[0];
        (fault.started_s, fault.ended_s) = (Some(2.0), Some(5.0));
        let found = changes(&results.faults[..1], [2.5, 4.5]);
        assert_eq!(found.len(), 1);
        assert_eq!((found[0].event.as_str(), found[0].after_ms), ("begin", -500.0));
        results.faults[0].ended_s = None;
        assert_eq!(changes(&results.faults[..1], [2.5, 4.5]), found);
        results.faults[0].started_s = None;
        assert!(
            changes(&results.faults[..1], [2.5, 4.5]).is_empty(),
            "it was only requested"
        );
    }
}

//! Checks an eventual counter by the sum of additions, with bounds for unknown outcomes.
//!
//! No search is needed, since the sum does not depend on the order. A wrong final read contradicts
//! all additions together, so the counterexample is that read alone, with the bounds.

use super::definition::kinds;
use super::{SumBounds, by_key, final_reads, is_read};
use crate::proof::format::{plain, through};
use crate::proof::parts;
use crate::verdict::sentence;
use crate::{Analysis, KeyCounts, Stats, Violation};
use crate::{AnyAnalysis, model::Task};
use history::History;
use rustc_hash::FxHashSet;
use std::time::Instant;

/// Checks every final read on its own. The history contains only operations of a counter.
pub(super) fn check(
    Task {
        model,
        history,
        settings,
    }: Task<'_>,
) -> AnyAnalysis {
    let began = Instant::now();
    let finals: FxHashSet<u32> = final_reads(history).into_iter().collect();
    let mut violations = Vec::new();
    let (mut largest_key_ops, mut total) = (0, 0);
    for (key, numbers) in by_key(history) {
        (largest_key_ops, total) = (largest_key_ops.max(numbers.len()), total + 1);
        let bounds = SumBounds::new(history, &numbers);
        let mut reads = numbers.iter().filter(|number| finals.contains(number));
        if let Some(read) = reads.find(|read| !bounds.allow(history, **read)) {
            violations.push(violation(history, key, *read, &bounds, &numbers));
        }
    }
    violations.sort_by_key(|violation| violation.core[0].operation);
    let invalid_keys: Vec<u32> = violations.iter().map(|violation| violation.key).collect();
    let findings = model.findings(&violations);
    violations.truncate(Analysis::VIOLATIONS_MAX);
    let keys = KeyCounts::new(total, invalid_keys.len(), 0);
    let stats = Stats::without_search("sums of the acknowledged and the unknown", largest_key_ops, began);
    Analysis {
        violations,
        invalid_keys,
        findings,
        ..Analysis::new(model, keys, stats, settings.limits)
    }
}

/// Explains a final read that is outside the bounds. `numbers` are the operations on the same counter.
fn violation(history: &History, key: u32, read: u32, bounds: &SumBounds, numbers: &[u32]) -> Violation {
    let began = Instant::now();
    let operation = &history.operations[read as usize];
    let output = plain(&history.values.json(operation.output));
    let expected = match bounds.least == bounds.most {
        true => format!("{}", bounds.least),
        false => format!("{} to {}", bounds.least, bounds.most),
    };
    let sentence = format!(
        "At the end the counter was {}{}, but had to be {}.",
        sentence::value(&output),
        through(history, operation),
        sentence::value(&expected)
    );
    let reads = numbers
        .iter()
        .filter(|number| is_read(history, &history.operations[**number as usize]));
    let kind = kinds::IMPOSSIBLE_SUM;
    let mut violation = parts::violation(key, kind.code, &sentence, &[read], numbers.len());
    violation.detail = vec![
        format!(
            "The {} acknowledged additions sum up to {}; with {} of unknown outcome the sum is {expected}.",
            bounds.acknowledged, bounds.sum, bounds.unknown
        ),
        sentence::expectation("Eventually every node returns the sum of all acknowledged additions."),
    ];
    // The only order of the core: the read after all additions.
    let order = format!(
        "{}, after all additions, must return {}, but returned {}.",
        parts::letter(0),
        sentence::value(&expected),
        sentence::value(&output)
    );
    let order = parts::broken_order(&[0], 0, Some(&expected), Some(&output), &order);
    violation.orders = vec![order];
    violation.weakened.dropped_reads = reads.count() - 1;
    // No search or verification is needed: the two bounds are the proof.
    violation.shrink.steps.dedup();
    violation.shrink.took = began.elapsed();
    violation
}

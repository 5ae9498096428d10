//! Checks an eventual counter by the sum of additions, with bounds for unknown outcomes.
//!
//! No search is needed, since the sum does not depend on the order. A wrong final read contradicts
//! all additions together, so the counterexample is that read alone, with the bounds.

use super::definition::kinds;
use super::{SumBounds, final_reads, is_read, result};
use crate::model::Task;
use crate::objects::findings::findings;
use crate::proof::format::{plain, through};
use crate::proof::parts;
use crate::search::groups::Groups;
use crate::verdict::sentence;
use crate::{Analysis, Diagnoses, Diagnosis, Evidence, Family, Fate, KeyCounts, Violation};
use history::History;
use std::ops::RangeInclusive;
use std::time::Instant;

/// Checks every final read on its own. The history contains only operations of a counter.
pub(super) fn check(task: Task<'_>, diagnoses: &mut Diagnoses) -> Analysis {
    let history = task.history;
    let (finals, by_key) = (final_reads(history), Groups::by_key(history));
    let (mut violations, mut largest_key_ops) = (Vec::new(), 0);
    for key in 0..history.keys.len() as u32 {
        let numbers = by_key.get(key);
        largest_key_ops = largest_key_ops.max(numbers.len());
        let bounds = SumBounds::new(history, numbers);
        let reads = Vec::from_iter(
            numbers
                .iter()
                .copied()
                .filter(|it| finals.binary_search(it).is_ok()),
        );
        if let Some(read) = reads.iter().find(|read| !bounds.allow(history, **read)) {
            diagnoses.objects.insert(key, diagnosis(history, *read, &reads));
            violations.push(violation(history, key, *read, &bounds, numbers));
        }
    }
    violations.sort_by_key(|violation| violation.core[0].operation);
    let keys = KeyCounts::new(history.keys.len(), violations.len(), 0);
    let mut analysis = task.analysis("sums of the acknowledged and the unknown", keys, violations);
    analysis.findings = findings(&analysis.invalid_keys, diagnoses);
    analysis.violations.truncate(Analysis::VIOLATIONS_MAX);
    analysis.stats.largest_key_ops = largest_key_ops;
    analysis
}

/// A wrong sum does not show which updates it lacks or repeats, but other final reads may disagree with it.
fn diagnosis(history: &History, read: u32, finals: &[u32]) -> Diagnosis {
    let sum = |read: u32| result(history, &history.operations[read as usize]);
    let witness = finals.iter().copied().find(|other| sum(*other) != sum(read));
    Diagnosis {
        family: witness.map_or(kinds::IMPOSSIBLE_SUM.family, |_| &Family::DIVERGED),
        evidence: witness.map(|_| Evidence {
            fate: Fate::Diverged,
            update: None,
            read,
            witness,
            last_reads: finals.to_vec(),
            lag_ns: 0,
        }),
    }
}

/// The impossible sums around the result of a read, if that is within the bounds.
fn gap(history: &History, read: u32, bounds: &SumBounds) -> Option<RangeInclusive<i128>> {
    let shown = result(history, &history.operations[read as usize])?;
    let all = bounds.least..=bounds.most;
    bounds.sums.as_ref()?.gaps(&all).find(|gap| gap.contains(&shown))
}

/// Explains a final read of an impossible sum. `numbers` are the operations on the same counter.
fn violation(history: &History, key: u32, read: u32, bounds: &SumBounds, numbers: &[u32]) -> Violation {
    let began = Instant::now();
    let operation = &history.operations[read as usize];
    let output = plain(&history.values.json(operation.output));
    let expected = match gap(history, read, bounds) {
        Some(gap) => format!("at most {} or at least {}", gap.start() - 1, gap.end() + 1),
        None if bounds.least == bounds.most => bounds.least.to_string(),
        None => format!("{} to {}", bounds.least, bounds.most),
    };
    let ([was, must], through) = (
        [&output, &expected].map(|it| sentence::value(it)),
        through(history, operation),
    );
    let sentence = format!("At the end the counter was {was}{through}, but had to be {must}.");
    let reads = numbers
        .iter()
        .filter(|number| is_read(history, &history.operations[**number as usize]));
    let kind = kinds::IMPOSSIBLE_SUM;
    let mut violation = parts::violation(key, kind.code, &sentence, &[read], numbers.len());
    violation.detail = vec![format!(
        "The {} acknowledged additions sum up to {}; with {} of unknown outcome the sum is {expected}.",
        bounds.acknowledged, bounds.sum, bounds.unknown
    )];
    violation.rule = Some(sentence::rule(
        "Eventually every node returns the sum of all acknowledged additions.",
    ));
    // The only order of the core: the read after all additions.
    let read = parts::letter(0);
    let order = format!("{read}, after all additions, must return {must}, but returned {was}.");
    let order = parts::broken_order(&[0], 0, Some(&expected), Some(&output), &order);
    violation.orders = vec![order];
    violation.weakened.dropped_reads = reads.count() - 1;
    // No search or verification is needed: the two bounds are the proof.
    violation.shrink.steps.dedup();
    violation.shrink.took = began.elapsed();
    violation
}

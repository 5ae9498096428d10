//! Linearizability of a history in which the operations of one process overlap.
//!
//! An importer makes operations overlap if one returns at the call time of the other. The order of events cannot
//! also state that several processes each kept their order at that time, so the check of each object ignores
//! these orders. This module checks them afterwards, with the search in process order.

use super::problem::Objects;
use super::{Task, counterexample, verify};
use crate::consistency::process_order::{Entry, RealTime};
use crate::{Analysis, AnyAnalysis, Budget, CheckError, KeyCounts, Verdict};
use history::{History, NEVER, Operation};
use rustc_hash::FxHashMap;

/// Whether some process invokes an operation before the completion of its previous one.
pub(crate) fn has_overlapping_process(history: &History) -> bool {
    let overlaps = |last_end: &mut u32, operation: &Operation| {
        let overlaps = operation.invoke < *last_end;
        if operation.complete != NEVER {
            *last_end = operation.complete.max(*last_end);
        }
        overlaps
    };
    // A table without hashing rules out almost all histories.
    let (mut table, mut exact) = ([0; 4096], FxHashMap::default());
    let operations = || history.operations.iter();
    history.header.is_none()
        && operations().any(|it| overlaps(&mut table[it.process as usize % 4096], it))
        && operations().any(|it| overlaps(exact.entry(it.process).or_default(), it))
}

/// Revises the analysis of a history whose objects are all linearizable.
pub(super) fn revise(task: &Task<'_, '_>, analysis: &mut AnyAnalysis) -> Result<(), CheckError> {
    let objects = task.objects();
    let attempt = |entries: &[Entry]| {
        task.attempt(entries.len(), |budget: &Budget| {
            objects.search(entries, RealTime::Whole, budget)
        })
    };
    // A violation of one object is easier to find and to understand.
    let by_key = task
        .keys()
        .filter(|_| task.keys().len() > 1)
        .map(|key| objects.entries_of(key).collect());
    for entries in by_key {
        let entries: Vec<Entry> = entries;
        if attempt(&entries).is_err_and(|failure| failure.limit.is_none()) {
            return reject(task, &objects, entries, analysis);
        }
    }
    let entries = objects.entries();
    match attempt(&entries) {
        Ok(order) => {
            let verified = verify::order(&objects, &order, RealTime::Whole);
            verified.map_err(|(key, problem)| task.disagreement(key, problem.to_owned()))
        }
        Err(failure) if failure.limit.is_none() => reject(task, &objects, entries, analysis),
        Err(_) => {
            analysis.stats.algorithm += Analysis::EQUAL_TIMES_CONCURRENT;
            Ok(())
        }
    }
}

fn reject(
    task: &Task<'_, '_>,
    objects: &Objects<'_>,
    kept: Vec<Entry>,
    analysis: &mut AnyAnalysis,
) -> Result<(), CheckError> {
    let violation = counterexample::violation(task, objects, kept, RealTime::Whole)?;
    analysis.verdict = Verdict::Invalid;
    analysis.keys = KeyCounts::new(analysis.keys.total, 1, 0);
    analysis.invalid_keys = vec![violation.key];
    analysis.violations = vec![violation];
    analysis.findings = task.model.findings(&analysis.violations);
    Ok(())
}

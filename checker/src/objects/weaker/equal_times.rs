//! Linearizability of a history in which the operations of one process overlap.
//!
//! An importer makes operations overlap if one returns at the call time of the other. The order of events cannot
//! also state that several processes each kept their order at that time, so the check of each object ignores
//! these orders. This module checks them afterwards, with the search in process order.

use super::problem::Objects;
use super::{counterexample, verify};
use crate::consistency::process_order::{Entry, RealTime};
use crate::objects::job::Job;
use crate::{Analysis, CheckError, Consistency, KeyCounts, Limit, Verdict};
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

/// Revises an analysis in which all objects are linearizable, if the events do not state the order of each
/// process.
pub(crate) fn revise(job: &Job<'_>, analysis: &mut Analysis) -> Result<(), CheckError> {
    let is_linearizable =
        (analysis.consistency, analysis.verdict) == (Consistency::Linearizable, Verdict::Valid);
    if !is_linearizable || !has_overlapping_process(job.history) {
        return Ok(());
    }
    let objects = Objects::new(job.history, job.check, &job.by_key);
    let attempt = |part: &[Entry]| {
        let skipped = job.check.skipped_steps();
        let mut result = job.attempt(part.len(), |budget| objects.search(part, RealTime::Whole, budget));
        if let Err(failure) = &mut result
            && job.check.skipped_steps() > skipped
        {
            failure.limit = Some(Limit::Time);
        }
        result
    };
    // A violation of one object is easier to find and to understand.
    let keys = job.keys().filter(|_| job.keys().len() > 1);
    let mut parts = keys.map(|key| Vec::from_iter(objects.entries_of(key)));
    let violated = parts.find(|part| attempt(part).is_err_and(|failure| failure.limit.is_none()));
    let kept = match violated {
        Some(kept) => kept,
        None => match attempt(&objects.entries()) {
            Ok(order) => return verify::order(&objects, &order, RealTime::Whole),
            Err(failure) if failure.limit.is_none() => objects.entries(),
            Err(_) => {
                analysis.stats.has_concurrent_equal_times = true;
                return Ok(());
            }
        },
    };
    let violation = counterexample::violation(job, &objects, kept, RealTime::Whole)?;
    analysis.verdict = Verdict::Invalid;
    analysis.keys = KeyCounts::new(analysis.keys.total, 1, 0);
    analysis.invalid_keys = vec![violation.key];
    analysis.violations = vec![violation];
    analysis.findings = job.model.findings(&analysis.violations);
    Ok(())
}

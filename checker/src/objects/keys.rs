//! Checks the keys of a history in parallel, and collects their verdicts.
//!
//! Each key is an independent object, and linearizability is a local property, so each key is searched
//! separately.

use super::algorithms::AlgorithmCounts;
use super::check::KeyVerdict;
use super::job::Job;
use super::violations;
use crate::search::parallel;
use crate::{Analysis, Budget, CheckError, Diagnoses, KeyCounts};
use history::History;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};

/// Minimum number of operations that a worker thread takes at a time, from one object or several.
const OPERATIONS_PER_TASK: usize = 2_000;

/// Checks every key, and explains the violations.
pub(super) fn decide(job: &Job<'_>, diagnoses: &mut Diagnoses) -> Result<Analysis, CheckError> {
    let algorithms = AlgorithmCounts::default();
    // Only the error of the lowest key is returned, so keys after an error are skipped.
    let first_error = AtomicUsize::new(usize::MAX);
    let check_key = |index: usize, budget: &Budget| {
        let key = index as u32;
        (index <= first_error.load(Relaxed)).then(|| {
            let result = job.watched(key, |operations| job.check_key(key, operations, budget));
            result.inspect_err(|_| _ = first_error.fetch_min(index, Relaxed))
        })
    };
    let unless_valid = |result: Option<Result<(&'static str, KeyVerdict), CheckError>>| {
        let verdict = result?.map(|(algorithm, verdict)| {
            algorithms.count(algorithm);
            verdict
        });
        (!matches!(verdict, Ok(KeyVerdict::Valid))).then_some(verdict)
    };
    let (total, per_task) = (job.keys().len(), keys_per_task(job.history));
    let verdicts = parallel::search_each(total, per_task, &job.budget, |_| None, check_key, unless_valid);
    let (mut contradictions, mut undecided) = (Vec::new(), Vec::new());
    for verdict in verdicts {
        match verdict? {
            KeyVerdict::Valid => {}
            KeyVerdict::Unknown(key) => undecided.push(key),
            KeyVerdict::Invalid(contradiction) => contradictions.push(contradiction),
        }
    }
    let keys = KeyCounts::new(total, contradictions.len(), undecided.len());
    let mut analysis = job.analysis(&algorithms.names(job.check.algorithm()), keys, Vec::new());
    analysis.undecided = undecided;
    violations::explain(job, &contradictions, &mut analysis, diagnoses)?;
    Ok(analysis)
}

/// Number of keys per worker task. Batching amortizes the cost of distributing small keys.
fn keys_per_task(history: &History) -> usize {
    let operations_per_key = history.operations.len() / history.keys.len().max(1);
    (OPERATIONS_PER_TASK / operations_per_key.max(1)).clamp(1, 64)
}

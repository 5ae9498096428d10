//! Checks the keys of a history in parallel, and collects their verdicts.
//!
//! Each key is an independent object, and linearizability is a local property, so each key is searched
//! separately.

use crate::objects::algorithms::AlgorithmCounts;
use crate::objects::check::{KeyVerdict, ObjectCheck};
use crate::objects::violations;
use crate::search::groups::Groups;
use crate::search::parallel;
use crate::{Analysis, AnyAnalysis, AnyModel, Budget, CheckError, KeyCounts, Settings, Stats, Watch};
use history::History;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use std::time::Instant;

/// Minimum number of operations that a worker thread takes at a time, from one object or several.
const OPERATIONS_PER_TASK: usize = 2_000;

/// Checks every key, and explains the violations.
pub(crate) fn check_all<'h>(
    history: &'h History,
    model: AnyModel,
    check: &(dyn ObjectCheck<'h> + 'h),
    options: &Settings,
    watch: &Watch,
) -> Result<AnyAnalysis, CheckError> {
    let began = Instant::now();
    let budget = Budget::shared(&options.limits, Arc::clone(&watch.held));
    watch.begin(history.keys.len(), history.operations.len(), &options.limits);
    let by_key = Groups::by_key(history);
    let algorithms = AlgorithmCounts::default();
    // Only the error of the lowest key is returned, so keys after an error are skipped.
    let first_error = AtomicUsize::new(usize::MAX);
    let check_key = |index: usize, budget: &Budget| {
        let (key, operations) = (index as u32, by_key.get(index as u32));
        (index <= first_error.load(Relaxed)).then(|| {
            let check_key = || check.check_key(key, operations, options.algorithm, budget);
            let result = watch.during(|| history.key_name(key), operations.len(), check_key);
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
    let (total, per_task) = (history.keys.len(), keys_per_task(history));
    let verdicts = parallel::search_each(total, per_task, &budget, |_| None, check_key, unless_valid);
    let (mut contradictions, mut undecided) = (Vec::new(), Vec::new());
    for verdict in verdicts {
        match verdict? {
            KeyVerdict::Valid => {}
            KeyVerdict::Unknown(key) => undecided.push(key),
            KeyVerdict::Invalid(contradiction) => contradictions.push(contradiction),
        }
    }
    let explained = violations::explain(check, history, model, &by_key, contradictions, options, &budget)?;
    let keys = KeyCounts::new(total, explained.keys.len(), undecided.len());
    let key_sizes = (0..total as u32).map(|key| by_key.get(key).len());
    let stats = Stats {
        algorithm: algorithms.names(check.algorithm()),
        largest_key_ops: key_sizes.max().unwrap_or(0),
        peak_bytes: budget.peak_bytes(),
        states: budget.states(),
        took: began.elapsed(),
    };
    Ok(Analysis {
        findings: super::findings::findings(model, &explained),
        violations: explained.violations,
        invalid_keys: explained.keys,
        undecided,
        census: check.element_summary(),
        ..Analysis::new(model, keys, stats, options.limits)
    })
}

/// Number of keys per worker task. Batching amortizes the cost of distributing small keys.
fn keys_per_task(history: &History) -> usize {
    let operations_per_key = history.operations.len() / history.keys.len().max(1);
    (OPERATIONS_PER_TASK / operations_per_key.max(1)).clamp(1, 64)
}

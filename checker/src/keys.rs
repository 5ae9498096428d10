//! Checks the keys of a history in parallel, and collects their verdicts.
//!
//! Each key names an independent object, so each is searched on its own (linearizability is local).

use crate::algorithms::AlgorithmCounts;
use crate::groups::Groups;
use crate::history_check::{HistoryCheck, KeyVerdict};
use crate::severity;
use crate::violations::{self, Elapsed};
use crate::{Analysis, Budget, CheckError, KeyCounts, Model, Settings, Stats, Watch};
use history::History;
use rayon::prelude::*;
use std::sync::Arc;
use std::time::Instant;

/// Minimum number of operations that a worker thread takes at a time, from one object or several.
const OPERATIONS_PER_TASK: usize = 2_000;

/// Checks every key, and explains the violations.
pub(crate) fn check_all<'h>(
    history: &'h History,
    model: Model,
    check: &(dyn HistoryCheck<'h> + 'h),
    options: &Settings,
    watch: &Watch,
) -> Result<Analysis, CheckError> {
    let began = Instant::now();
    let budget = Budget::shared(&options.limits, Arc::clone(&watch.held));
    watch.begin(history.keys.len(), history.operations.len(), &options.limits);
    let by_key = Groups::by_key(history);
    let algorithms = AlgorithmCounts::default();
    let verdicts: Vec<KeyVerdict> = (0..history.keys.len() as u32)
        .into_par_iter()
        .with_min_len(keys_per_task(history))
        .map(|key| {
            let operations = by_key.get(key);
            let check_key = || {
                let (algorithm, verdict) = check.check_key(key, operations, options.algorithm, &budget)?;
                algorithms.count(algorithm);
                Ok(verdict)
            };
            watch.during(|| history.key_name(key), operations.len(), check_key)
        })
        .filter(|verdict| !matches!(verdict, Ok(KeyVerdict::Valid)))
        .collect::<Result<_, CheckError>>()?;
    let elapsed = Elapsed {
        began,
        until_verdict: began.elapsed(),
    };
    let (mut contradictions, mut undecided) = (Vec::new(), Vec::new());
    for verdict in verdicts {
        match verdict {
            KeyVerdict::Valid => {}
            KeyVerdict::Unknown(key) => undecided.push(key),
            KeyVerdict::Invalid(contradiction) => contradictions.push(contradiction),
        }
    }
    let explained = violations::explain(check, history, model, &by_key, contradictions, options, &elapsed)?;
    let total = history.keys.len();
    let keys = KeyCounts::new(total, explained.keys.len(), undecided.len());
    let key_sizes = (0..total as u32).map(|key| by_key.get(key).len());
    Ok(Analysis {
        model,
        verdict: keys.verdict(),
        keys,
        findings: severity::findings(model, &explained),
        violations: explained.violations,
        invalid_keys: explained.keys,
        undecided,
        isolation: None,
        census: check.element_summary(),
        stats: Stats {
            algorithm: algorithms.names(check.algorithm()),
            largest_key_ops: key_sizes.max().unwrap_or(0),
            peak_bytes: budget.peak_bytes(),
            states: budget.states(),
            took: began.elapsed(),
        },
        limits: options.limits,
    })
}

/// Number of keys that a worker takes at a time, since handing over each would cost more.
fn keys_per_task(history: &History) -> usize {
    let operations_per_key = history.operations.len() / history.keys.len().max(1);
    (OPERATIONS_PER_TASK / operations_per_key.max(1)).clamp(1, 64)
}

//! A weaker consistency model as the verdict of a check.
//!
//! The rest of [`crate::consistency`] gives quick answers for one object. A verdict needs more: it covers the
//! whole history, uses the limits of the check, and comes with a proof.
//!
//! Read next: `regularity`; `whole_history` for the two sequential models, with `problem` for its input,
//! `search` for its algorithm, `counterexample` for its violations and `verify` for its second checker.

mod counterexample;
mod problem;
mod regularity;
mod search;
mod verify;
mod whole_history;

pub(crate) use counterexample::{exported_events, is_about_whole_history};

use super::Consistency;
use crate::groups::Groups;
use crate::history_check::HistoryCheck;
use crate::{
    Analysis, Budget, CheckError, KeyCounts, Model, Settings, Stats, Undecided, Violation, Watch, severity,
};
use history::History;
use std::sync::Arc;
use std::time::Instant;

/// The input of a check.
struct Task<'a, 'h> {
    history: &'h History,
    check: &'a (dyn HistoryCheck<'h> + 'h),
    by_key: Groups,
    settings: &'a Settings,
    budget: Budget,
    watch: &'a Watch,
}

/// The part of an [`Analysis`] that depends on the consistency model.
#[derive(Default)]
struct Decision {
    algorithm: &'static str,
    keys: KeyCounts,
    violations: Vec<Violation>,
    invalid_keys: Vec<u32>,
    undecided: Vec<Undecided>,
}

/// Checks a history for [`Settings::consistency`], which must be weaker than linearizability.
pub(crate) fn check<'h>(
    history: &'h History,
    model: Model,
    check: &(dyn HistoryCheck<'h> + 'h),
    settings: &Settings,
    watch: &Watch,
) -> Result<Analysis, CheckError> {
    let began = Instant::now();
    check.validate()?;
    watch.begin(history.keys.len(), history.operations.len(), &settings.limits);
    let task = Task {
        history,
        check,
        by_key: Groups::by_key(history),
        settings,
        budget: Budget::shared(&settings.limits, Arc::clone(&watch.held)),
        watch,
    };
    let decision = match settings.consistency {
        Consistency::Regular => regularity::decide(&task)?,
        _ => whole_history::decide(&task)?,
    };
    let stats = Stats {
        algorithm: decision.algorithm.to_owned(),
        largest_key_ops: task
            .keys()
            .map(|key| task.by_key.get(key).len())
            .max()
            .unwrap_or(0),
        peak_bytes: task.budget.peak_bytes(),
        states: task.budget.states(),
        took: began.elapsed(),
    };
    // The summary calls an element lost if the last reads lack it, but the sequential models allow stale reads.
    let has_summary = settings.consistency == Consistency::Regular;
    Ok(Analysis {
        consistency: settings.consistency,
        findings: severity::by_violation(&decision.violations),
        violations: decision.violations,
        invalid_keys: decision.invalid_keys,
        undecided: decision.undecided,
        census: has_summary.then(|| check.element_summary()).flatten(),
        ..Analysis::new(model, decision.keys, stats, settings.limits)
    })
}

impl Task<'_, '_> {
    fn keys(&self) -> std::ops::Range<u32> {
        0..self.history.keys.len() as u32
    }

    /// Runs an attempt that may fail without harm, with enough steps for an ordinary history of `calls` calls.
    fn attempt<T>(&self, calls: usize, run: impl FnOnce(&Budget) -> T) -> T {
        const STEPS_MIN: u64 = 2_000_000;
        const STEPS_PER_CALL: u64 = 2_000;
        let budget = self
            .budget
            .at_most_steps(STEPS_MIN + STEPS_PER_CALL * calls as u64);
        let result = run(&budget);
        self.budget.add_statistics(&budget);
        result
    }

    fn disagreement(&self, key: u32, problem: String) -> CheckError {
        let key = self.history.key_name(key);
        CheckError::Disagreement { key, problem }
    }
}

#[cfg(test)]
mod tests;

//! A weaker consistency model as the verdict of a check.
//!
//! [`crate::consistency`] gives quick answers for one object. A verdict needs more: it covers the
//! whole history, uses the limits of the check, and comes with a proof.
//!
//! Read next: `regularity`; `whole_history` for the two sequential models, with `problem` for its input,
//! `counterexample` for its violations and `verify` for its second checker;
//! `equal_times` for the use of their search in a check of linearizability.

mod counterexample;
mod equal_times;
mod problem;
mod regularity;
mod verify;
mod whole_history;

pub(crate) use counterexample::exported_events;
use equal_times::has_overlapping_process;

use super::initial;
use crate::objects::check::ObjectCheck;
use crate::search::groups::Groups;
use crate::{
    Analysis, AnyAnalysis, AnyModel, Budget, CheckError, Consistency, KeyCounts, Settings, Stats, Undecided,
    Verdict, Violation, Watch,
};
use history::History;
use std::sync::Arc;
use std::time::Instant;

/// The input of a check.
struct Task<'a, 'h> {
    model: AnyModel,
    history: &'h History,
    check: &'a (dyn ObjectCheck<'h> + 'h),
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
    model: AnyModel,
    check: &(dyn ObjectCheck<'h> + 'h),
    settings: &Settings,
    watch: &Watch,
) -> Result<AnyAnalysis, CheckError> {
    let began = Instant::now();
    check.validate()?;
    watch.begin(history.keys.len(), history.operations.len(), &settings.limits);
    let task = Task::new(model, history, check, settings, watch);
    let mut decision = task.decide()?;
    initial::suggest(check, history, &mut decision.violations, |changed| {
        let mut settings = settings.clone();
        settings.shrink = crate::ShrinkBudget::Nothing;
        let task = Task {
            budget: initial::budget(history, &task.budget),
            ..Task::new(model, history, changed, &settings, watch)
        };
        task.decide()
            .is_ok_and(|decision| decision.keys.verdict() == Verdict::Valid)
    });
    // Regularity knows only real time.
    let ignores_orders = settings.consistency == Consistency::Regular && has_overlapping_process(history);
    let suffix = if ignores_orders {
        Analysis::EQUAL_TIMES_CONCURRENT
    } else {
        ""
    };
    let stats = Stats {
        algorithm: decision.algorithm.to_owned() + suffix,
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
        findings: model.findings(&decision.violations),
        violations: decision.violations,
        invalid_keys: decision.invalid_keys,
        undecided: decision.undecided,
        census: has_summary.then(|| check.element_summary()).flatten(),
        ..Analysis::new(model, decision.keys, stats, settings.limits)
    })
}

/// Checks a linearizable history for the orders of processes that its events do not state.
pub(crate) fn check_equal_times<'h>(
    history: &'h History,
    check: &(dyn ObjectCheck<'h> + 'h),
    settings: &Settings,
    watch: &Watch,
    analysis: &mut AnyAnalysis,
) -> Result<(), CheckError> {
    if analysis.verdict != Verdict::Valid || !has_overlapping_process(history) {
        return Ok(());
    }
    let mut settings = settings.clone();
    settings.limits.time = settings
        .limits
        .time
        .map(|time| time.saturating_sub(analysis.stats.took));
    equal_times::revise(
        &Task::new(analysis.model, history, check, &settings, watch),
        analysis,
    )
}

impl<'a, 'h> Task<'a, 'h> {
    fn new(
        model: AnyModel,
        history: &'h History,
        check: &'a (dyn ObjectCheck<'h> + 'h),
        settings: &'a Settings,
        watch: &'a Watch,
    ) -> Self {
        Task {
            model,
            history,
            check,
            by_key: Groups::by_key(history),
            settings,
            budget: Budget::shared(&settings.limits, Arc::clone(&watch.held)),
            watch,
        }
    }

    fn decide(&self) -> Result<Decision, CheckError> {
        match self.settings.consistency {
            Consistency::Regular => regularity::decide(self),
            _ => whole_history::decide(self),
        }
    }

    fn objects(&self) -> problem::Objects<'_> {
        problem::Objects::new(self.history, self.check, &self.by_key)
    }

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

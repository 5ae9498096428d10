//! Tests the alternative to every diagnosis: updates that were recorded as failed took effect. That happens if a
//! client records a timeout as a failure.
//!
//! The model's own checker decides whether the object is then legal. The verdict stays the same, but the diagnosis
//! shows such an update, and names no other cause. Nor does it name one if this check reaches its limit.
//!
//! Read next: `candidates` for the failures that count, `needed` for the search, `revise` for the new diagnosis.

mod candidates;
mod needed;
mod revise;

use super::Task;
use crate::search::groups::Groups;
use crate::{Analysis, Budget, Diagnoses, Settings, ShrinkBudget};
use candidates::Candidates;
use history::{History, NEVER, Operation};
use std::collections::BTreeSet;

/// Operation numbers, ascending, each with the operation that replaces it.
pub(crate) type Changes = [(u32, Operation)];

/// Decides whether the object with a key is legal after some changes. `None` if it reaches a limit.
pub(crate) type Trial<'a> = dyn FnMut(u32, &Changes, &Budget) -> Option<bool> + 'a;

/// The step limit of an object has an amount per operation, and a share of a fixed amount.
const STEPS_PER_OPERATION: u64 = 400;
const STEPS_PER_OBJECT_MAX: u64 = 4_000_000;
const STEPS_SHARED: u64 = 20_000_000;
/// The cost of reading an operation in a trial.
pub(crate) const STEPS_PER_READ_OPERATION: usize = 8;

/// Revises the diagnoses of the invalid objects. Returns whether any has changed.
pub(crate) fn diagnose(
    task: Task<'_>,
    budget: &Budget,
    analysis: &mut Analysis,
    diagnoses: &mut Diagnoses,
    trial: &mut Trial<'_>,
) -> bool {
    let explained = analysis.violations.iter().map(|it| it.key);
    let keys = BTreeSet::from_iter(explained.chain(diagnoses.objects.keys().copied()));
    if keys.is_empty() {
        return false;
    }
    let history = task.history;
    let by_key = Groups::by_key(history);
    let share = (STEPS_SHARED / keys.len() as u64).min(STEPS_PER_OBJECT_MAX);
    let mut has_changed = false;
    for key in keys {
        let mut numbers = if analysis.consistency.is_compositional() {
            by_key.get(key).to_vec()
        } else {
            Vec::from_iter(0..history.operations.len() as u32)
        };
        // A failure that is itself the wrong response would become legal without taking effect.
        let violations = analysis.violations.iter().filter(|it| it.key == key);
        let core = violations.clone().flat_map(|it| &it.core);
        let ends = core.map(|it| history.operations[it.operation as usize].complete);
        let until = ends.filter(|end| *end != NEVER).max().unwrap_or(0);
        let others = violations.filter(|it| !revise::shows_failure(task.model, it) && it.stream.is_none());
        let members = BTreeSet::from_iter(others.flat_map(|it| &it.core).map(|it| it.operation));
        numbers.retain(|number| !members.contains(number));
        let budget = budget.at_most_steps(share + STEPS_PER_OPERATION * numbers.len() as u64);
        let mut is_legal = |changes: &Changes| trial(key, changes, &budget);
        if let Some(failed) = needed::find(history, Candidates::new(history, &numbers), until, &mut is_legal)
        {
            if !failed.is_unlikely {
                revise::object(task, key, &failed, analysis, diagnoses);
                has_changed = true;
            }
            diagnoses.failed_updates.insert(key, failed);
        }
    }
    if has_changed {
        revise::findings(analysis, diagnoses);
    }
    has_changed
}

/// Like [`diagnose`], for a model that can only `check` whole histories.
pub(crate) fn diagnose_whole(
    task: Task<'_>,
    budget: &Budget,
    analysis: &mut Analysis,
    diagnoses: &mut Diagnoses,
    check: &dyn Fn(Task<'_>, &Budget) -> Option<Analysis>,
) -> bool {
    let is_compositional = analysis.consistency.is_compositional();
    let mut copy: Option<History> = None;
    let mut check_changed = |changes: &Changes, budget: &Budget| {
        if budget.is_late() {
            return None;
        }
        let history = copy.get_or_insert_with(|| task.history.clone());
        history.operations.clone_from(&task.history.operations);
        for (number, operation) in changes {
            history.operations[*number as usize] = *operation;
        }
        let mut settings = Settings {
            shrink: ShrinkBudget::Nothing,
            is_brief: true,
            ..task.settings.clone()
        };
        settings.limits.time = budget.time_left();
        let result = check(
            Task {
                history,
                settings: &settings,
                ..task
            },
            budget,
        );
        budget.add_steps(STEPS_PER_READ_OPERATION * history.operations.len());
        result
    };
    let verdict = |analysis: &Analysis, key: u32| {
        let is_invalid = analysis
            .invalid_keys
            .iter()
            .any(|it| *it == key || !is_compositional);
        (is_invalid || analysis.keys.unknown == 0).then_some(!is_invalid)
    };
    // One check with all failures usually answers for all objects.
    let mut with_all = None;
    diagnose(task, budget, analysis, diagnoses, &mut |key, changes, budget| {
        let with_all =
            with_all.get_or_insert_with(|| check_changed(&candidates::all_unknown(task.history), budget));
        if with_all.as_ref().and_then(|it| verdict(it, key)) == Some(false) {
            return Some(false);
        }
        verdict(&check_changed(changes, budget)?, key)
    })
}

//! Suggests an initial value for objects that returned a value which no operation wrote.

use super::check::{KeyVerdict, ObjectCheck};
use crate::model::initial::{add_hint, as_argument, valid_hint};
use crate::search::groups::Groups;
use crate::{Algorithm, Budget, Violation};
use history::History;

/// The budget for a second check with another initial value: the step count of a typical check.
pub(crate) fn budget(history: &History, budget: &Budget) -> Budget {
    const STEPS: u64 = 10_000_000;
    const STEPS_PER_OPERATION: u64 = 100;
    budget.at_most_steps(STEPS + STEPS_PER_OPERATION * history.operations.len() as u64)
}

/// Suggests an initial value if the only problem is a value that was read but never written. `is_valid`
/// checks the whole history with that value.
pub(crate) fn suggest<'h>(
    check: &(dyn ObjectCheck<'h> + 'h),
    history: &History,
    violations: &mut [Violation],
    is_valid: impl FnOnce(&(dyn ObjectCheck<'h> + 'h)) -> bool,
) {
    if history.values.initial().is_some() {
        return;
    }
    let Some((changed, json)) = violations
        .iter()
        .filter(|violation| violation.possible.is_none())
        .find_map(|violation| check.with_found_initial(violation))
    else {
        return;
    };
    if let Some(argument) = as_argument(&json)
        && is_valid(&*changed)
    {
        add_hint(violations.iter_mut(), &valid_hint(&json, &argument));
    }
}

/// Like [`suggest`], for linearizability.
pub(crate) fn suggest_for_keys<'h>(
    check: &(dyn ObjectCheck<'h> + 'h),
    history: &History,
    by_key: &Groups,
    violations: &mut [Violation],
    whole_budget: &Budget,
) {
    // Check the currently invalid keys first: they are the most likely to remain invalid.
    let invalid: Vec<u32> = violations.iter().map(|violation| violation.key).collect();
    suggest(check, history, violations, |changed| {
        let budget = budget(history, whole_budget);
        invalid
            .into_iter()
            .chain(0..history.keys.len() as u32)
            .all(|key| {
                let result = changed.check_key(key, by_key.get(key), Algorithm::Best, &budget);
                !budget.is_late() && matches!(result, Ok((_, KeyVerdict::Valid)))
            })
    });
}

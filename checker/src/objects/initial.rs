//! Suggests an initial value for objects that returned a value which no operation wrote.

use super::check::{KeyVerdict, ObjectCheck};
use super::job::Job;
use super::weaker;
use crate::model::Task;
use crate::model::initial::{add_hint, as_argument, valid_hint};
use crate::{Algorithm, Consistency, Diagnoses, ShrinkBudget, Verdict, Violation};
use history::History;
use history::functions::{self, Effect};

/// Step limit for the second check, which is the step count of a typical check.
const STEPS: u64 = 10_000_000;
const STEPS_PER_OPERATION: u64 = 100;

/// Suggests an initial value if the only problem is a value that was read but never written. Returns that value, unless
/// some operation has tried to write it.
pub(super) fn suggest(job: &Job<'_>, violations: &mut [Violation]) -> Option<String> {
    if job.history.values.initial().is_some() {
        return None;
    }
    let mut candidates = violations.iter().filter(|violation| violation.possible.is_none());
    let (changed, json) = candidates.find_map(|it| job.check.with_found_initial(it))?;
    if !is_valid(job, &*changed, violations) {
        return None;
    }
    if let Some(argument) = as_argument(&json) {
        add_hint(violations.iter_mut(), &valid_hint(&json, &argument));
    }
    (!is_written(job.history, &json)).then_some(json)
}

/// Whether any update has this new value, whatever its key and its outcome.
fn is_written(history: &History, json: &str) -> bool {
    let value = history::value::exact_json(json);
    history.operations.iter().any(|operation| {
        let (f, argument) = (
            history.function_name(operation),
            history.values.to_json(operation.input),
        );
        match functions::effect(f) {
            Some(Effect::Read) => false,
            Some(Effect::Conditional) => {
                [argument.get(1), argument.get("value")].contains(&Some(&value)) || argument == value
            }
            _ => argument == value,
        }
    })
}

/// Whether the whole history is valid with a changed model.
fn is_valid(job: &Job<'_>, changed: &dyn ObjectCheck, violations: &[Violation]) -> bool {
    let budget = job
        .budget
        .at_most_steps(STEPS + STEPS_PER_OPERATION * job.history.operations.len() as u64);
    if job.consistency() == Consistency::Linearizable {
        // Check the currently invalid keys first: they are the most likely to remain invalid.
        let invalid = violations.iter().map(|violation| violation.key);
        return invalid.chain(job.keys()).all(|key| {
            let result = changed.check_key(key, job.by_key.get(key), Algorithm::Best, &budget);
            !budget.is_late() && matches!(result, Ok((_, KeyVerdict::Valid)))
        });
    }
    let settings = &mut job.settings.clone();
    settings.shrink = ShrinkBudget::Nothing;
    let task = Task {
        settings,
        ..job.task()
    };
    let mut job = Job::new(task, changed, job.watch);
    job.budget = budget;
    weaker::decide(&job, &mut Diagnoses::default()).is_ok_and(|analysis| analysis.verdict == Verdict::Valid)
}

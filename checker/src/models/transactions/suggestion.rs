//! Suggests an initial value for transactions that read a value which no transaction wrote.

use super::definition::kinds;
use crate::model::initial::{add_hint, as_argument, valid_hint};
use crate::verdict::sentence;
use crate::{Analysis, Verdict, Violation};
use history::{History, Operation, transaction};
use rustc_hash::FxHashSet;

/// Adds a hint to the reads of unwritten values, if one initial value explains all of them. `check` repeats
/// the check with another history. Returns that value if it makes the history valid.
pub(crate) fn suggest(
    history: &History,
    analysis: &mut Analysis,
    check: &dyn Fn(&History) -> Option<Analysis>,
) -> Option<String> {
    let (json, second) = check_with_found_value(history, &analysis.violations, check)?;
    if let Some(hint) = hint(&json, &second) {
        add_hint(
            analysis.violations.iter_mut().filter(|it| is_unwritten(it)),
            &hint,
        );
    }
    (second.verdict == Verdict::Valid).then_some(json)
}

fn is_unwritten(violation: &Violation) -> bool {
    violation.code == kinds::UNWRITTEN_READ.code
}

fn check_with_found_value(
    history: &History,
    violations: &[Violation],
    check: &dyn Fn(&History) -> Option<Analysis>,
) -> Option<(String, Analysis)> {
    let first = violations.iter().find(|violation| is_unwritten(violation))?;
    let reader = first
        .core
        .first()
        .filter(|_| history.values.initial().is_none())?;
    let json = unwritten_value(history, &history.operations[reader.operation as usize])?;
    let mut changed = history.clone();
    changed.values.set_initial(&serde_json::from_str(&json).ok()?);
    Some((json, check(&changed)?))
}

fn hint(json: &str, second: &Analysis) -> Option<String> {
    let argument = as_argument(json)?;
    if second.verdict == Verdict::Valid {
        return Some(valid_hint(json, &argument));
    }
    let value = sentence::value(json);
    (!second.reached_time_limit() && !second.violations.iter().any(is_unwritten)).then(|| {
        format!(
            "If registers initially hold {value}, pass `--initial {argument}` to check the rest of the \
             history."
        )
    })
}

/// A value that `reader` read and that no transaction wrote to any register, as JSON text.
fn unwritten_value(history: &History, reader: &Operation) -> Option<String> {
    let values = |transaction, reads: bool| {
        let steps = transaction::steps(&history.values, transaction).flatten();
        steps
            .filter(move |step| step.is_read() == reads)
            .map(|step| step.value)
    };
    let mut read = values(reader.output, true);
    let mut candidates: FxHashSet<&str> = read.clone().filter(|value| *value != "null").collect();
    for operation in &history.operations {
        // Some recorders omit the argument.
        let steps = if operation.input.is_null() {
            operation.output
        } else {
            operation.input
        };
        for written in values(steps, false) {
            candidates.remove(written);
        }
    }
    read.find(|value| candidates.contains(value)).map(str::to_owned)
}

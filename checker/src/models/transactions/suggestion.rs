//! Suggests an initial value for transactions that read a value which no transaction wrote.

use super::definition::kinds;
use crate::model::initial::{add_hint, as_argument, valid_hint};
use crate::verdict::sentence;
use crate::{AnyAnalysis, Verdict, Violation};
use history::{History, Operation, transaction};
use rustc_hash::FxHashSet;

/// Adds a hint to the reads of unwritten values, if one initial value explains all of them. `check` repeats
/// the check with another history.
pub(crate) fn suggest(
    history: &History,
    analysis: &mut AnyAnalysis,
    check: &dyn Fn(&History) -> Option<AnyAnalysis>,
) {
    let is_unwritten = |violation: &Violation| violation.code == kinds::UNWRITTEN_READ.code;
    if history.values.initial().is_some() {
        return;
    }
    let first = analysis
        .violations
        .iter()
        .find(|violation| is_unwritten(violation));
    let reader = first.and_then(|violation| violation.core.first());
    let Some(json) =
        reader.and_then(|it| unwritten_value(history, &history.operations[it.operation as usize]))
    else {
        return;
    };
    let (Some(argument), Ok(value)) = (as_argument(&json), serde_json::from_str(&json)) else {
        return;
    };
    let mut changed = history.clone();
    changed.values.set_initial(&value);
    let hint = match check(&changed) {
        Some(second) if second.verdict == Verdict::Valid => valid_hint(&json, &argument),
        Some(second) if !second.reached_time_limit() && !second.violations.iter().any(is_unwritten) => {
            format!(
                "If registers initially hold {}, pass `--initial {argument}` to check the rest of the history.",
                sentence::value(&json)
            )
        }
        _ => return,
    };
    let violations = analysis.violations.iter_mut();
    add_hint(violations.filter(|violation| is_unwritten(violation)), &hint);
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

//! The panel for operations with many values, such as the steps of a transaction or account balances, which
//! do not fit into the drawing.
//!
//! This panel replaces `outputs`, which compares single values.

use crate::document::{CoreRow, ViolationRow};
use crate::text::{count, transaction, visible};
use serde_json::Value;

/// Maximum number of lines per operation.
const LINES_MAX: usize = 24;
const LINE_CHARS_MAX: usize = 300;

/// The letter of an operation, and a line for each of its values.
pub type FullOperation = (String, Vec<String>);

/// The operations of a counterexample. Empty if any of them has a single value.
pub fn in_full(row: &ViolationRow) -> Vec<FullOperation> {
    let operations = row.shown().iter().map(|it| Some((it.label.clone(), lines(it)?)));
    operations.collect::<Option<_>>().unwrap_or_default()
}

fn lines(member: &CoreRow) -> Option<Vec<String>> {
    let lines: Vec<String> = match member.value() {
        Value::Array(steps) => steps
            .iter()
            .map(|step| transaction(&Value::from(vec![step.clone()]), LINE_CHARS_MAX))
            .collect::<Option<_>>()?,
        Value::Object(entries) => entries
            .iter()
            .map(|(name, value)| format!("{name}: {value}"))
            .collect(),
        _ => return None,
    };
    let more = lines.len().saturating_sub(LINES_MAX);
    let more = (more > 0).then(|| format!("{} more in the history file", count(more)));
    let shown = lines
        .iter()
        .take(LINES_MAX)
        .map(|line| visible(line, LINE_CHARS_MAX));
    (!lines.is_empty()).then(|| shown.chain(more).collect())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::document::Results;
    use serde_json::json;

    /// The lines of the first operation, if the counterexample returned these values.
    fn lines_of(outputs: [Value; 2]) -> Option<Vec<String>> {
        let document = include_str!("../../../../tests/report/golden/results-first.json");
        let mut results = Results::from_json(document.as_bytes()).unwrap();
        let mut row = results.violations.swap_remove(0);
        assert_eq!(row.core.len(), outputs.len());
        for (member, output) in row.core.iter_mut().zip(outputs) {
            member.output = output;
        }
        in_full(&row).into_iter().next().map(|(_, lines)| lines)
    }

    #[test]
    fn a_transaction_has_a_line_for_each_step() {
        let steps = json!([["append", 1, 5], ["r", 2, [3, 4]]]);
        let lines = lines_of([steps.clone(), steps]).unwrap();
        assert_eq!(lines, ["append 1 5", "r 2 [3,4]"]);
        let balances = json!({"1": 95, "2": 105});
        assert_eq!(
            lines_of([balances.clone(), balances]).unwrap(),
            ["1: 95", "2: 105"]
        );
    }

    #[test]
    fn single_values_get_no_full_operation_panel() {
        for output in [json!(7), json!([1, 2]), json!([]), json!(null)] {
            assert_eq!(lines_of([json!([["r", 1, 5]]), output.clone()]), None, "{output}");
        }
    }
}

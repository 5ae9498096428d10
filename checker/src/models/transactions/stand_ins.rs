//! Keys and values of any JSON type. The crate `isolation` takes only integers and strings, so strings stand
//! in for the others.

use history::transaction::{self, Step};
use history::{History, Value};
use rustc_hash::FxHashMap;
use std::borrow::Cow;

/// The original JSON text of each stand-in.
pub(super) type Originals = FxHashMap<String, String>;

fn is_plain(json: &str) -> bool {
    json.starts_with('"') || json.parse::<i64>().is_ok()
}

/// The JSON text of a step with another key and value.
pub(super) fn step_text(step: &Step<'_>, key: &str, value: &str) -> String {
    format!("[\"{}\",{key},{value}]", step.action.name())
}

/// The same transactions with stand-ins. Malformed transactions stay unchanged, and so does a history whose
/// only other values are lists or objects that reads returned: those responses are malformed.
pub(super) fn replace<'h>(history: Cow<'h, History>, originals: &mut Originals) -> Cow<'h, History> {
    let needs_one = |step: Step<'_>| {
        let is_exempt = step.is_read() && (step.value == "null" || step.value.starts_with(['[', '{']));
        !is_plain(step.key) || !is_plain(step.value) && !is_exempt
    };
    let values = history.operations.iter().flat_map(|it| [it.input, it.output]);
    let steps = values.flat_map(|value| transaction::steps(&history.values, value));
    if !steps.flatten().any(needs_one) {
        return history;
    }
    let mut stand_in = |json: &str| {
        if is_plain(json) {
            return json.to_owned();
        }
        let stand_in = serde_json::Value::from(format!("\0{json}")).to_string();
        originals.insert(stand_in.clone(), json.to_owned());
        stand_in
    };
    let mut changed = History::clone(&history);
    let mut rewritten = |transaction: Value| {
        let steps = transaction::steps(&history.values, transaction).map(|step| {
            let step = step.ok()?;
            let is_initial = step.is_read() && step.value == "null";
            let value = (!is_initial).then(|| stand_in(step.value));
            Some(step_text(
                &step,
                &stand_in(step.key),
                value.as_deref().unwrap_or("null"),
            ))
        });
        let steps: Vec<String> = steps.collect::<Option<_>>()?;
        changed.values.parse(&format!("[{}]", steps.join(","))).ok()
    };
    for operation in &mut changed.operations {
        for value in [&mut operation.input, &mut operation.output] {
            *value = rewritten(*value).unwrap_or(*value);
        }
    }
    Cow::Owned(changed)
}

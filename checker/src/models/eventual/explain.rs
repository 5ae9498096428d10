//! Explains a final read of a set that misses an element.
//!
//! The reduced history contains only that read, so it does not show whether other reads saw the element.

use super::definition::kinds;
use super::is_read;
use crate::Violation;
use crate::proof::format::{plain, through};
use crate::verdict::sentence;
use history::{History, Operation};

/// Replaces the code and sentence of a violation if an element is missing.
pub(super) fn explain(history: &History, violation: &mut Violation) {
    let core = || {
        let members = violation.core.iter();
        members.map(|member| &history.operations[member.operation as usize])
    };
    let Some(read) = core().find(|operation| is_read(history, operation)) else {
        return;
    };
    let returned = elements(history, read);
    let element = |add: &Operation| history.values.json(add.input).into_owned();
    let is_missing =
        |operation: &&Operation| !is_read(history, operation) && !returned.contains(&element(operation));
    let Some(missing) = core().find(is_missing) else {
        return;
    };
    let sentence = format!(
        "The {} of {}{} was acknowledged, but at the end {} did not return it.",
        history.function_name(missing),
        sentence::value(&plain(&element(missing))),
        through(history, missing),
        history.node_name(read).map_or_else(|| "a read".to_owned(), plain)
    );
    violation.code = kinds::MISSING.code;
    (violation.sentence, violation.spans) = sentence::split(&sentence);
}

fn elements(history: &History, read: &Operation) -> Vec<String> {
    let output = serde_json::from_str(&history.values.json(read.output));
    let elements: Vec<serde_json::Value> = output.unwrap_or_default();
    elements.iter().map(ToString::to_string).collect()
}

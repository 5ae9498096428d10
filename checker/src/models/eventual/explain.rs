//! Explains a final read of a set that misses an element.
//!
//! The reduced history contains only that read, so it does not show whether other reads saw the element.

use super::definition::kinds;
use super::{
    divergence::{disagreement, node},
    is_read,
};
use crate::model::anomalies::marked;
use crate::objects::elements::{array_elements, array_text};
use crate::proof::format::through;
use crate::verdict::sentence;
use crate::{Diagnoses, Fate, Violation};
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
    let text = array_text(&history.values, read.output).unwrap_or("[]");
    let is_returned = |element: &str| array_elements(text, 1).any(|(json, _)| json == element);
    let is_missing = |it: &&Operation| !is_read(history, it) && !is_returned(&history.values.json(it.input));
    let Some(missing) = core().find(is_missing) else {
        return;
    };
    let sentence = format!(
        "The {} of {}{} was acknowledged, but at the end {} did not return it.",
        history.function_name(missing),
        marked(&history.values.json(missing.input)),
        through(history, missing),
        node(history, read, "a read")
    );
    violation.rule = Some(sentence::rule(
        "Eventually every node returns all acknowledged elements.",
    ));
    violation.code = kinds::MISSING.code;
    (violation.sentence, violation.spans) = sentence::split(&sentence);
}

/// Replaces the sentence about a missing element if another final read returns the element.
pub(super) fn name_divergence(history: &History, violation: &mut Violation, diagnoses: &Diagnoses) {
    if let Some(evidence) = diagnoses.evidence(violation.key)
        && (evidence.fate, violation.code) == (Fate::Diverged, kinds::MISSING.code)
        && let (Some(update), Some(witness)) = (evidence.update, evidence.witness)
    {
        let [update, witness, read] =
            [update, witness, evidence.read].map(|it| &history.operations[it as usize]);
        (violation.sentence, violation.spans) =
            sentence::split(&disagreement(history, update.input, [witness, read]));
    }
}

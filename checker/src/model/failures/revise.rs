//! Rewrites the diagnosis and the headlines of an object that failed updates explain, or may explain.

use crate::model::Task;
use crate::model::anomalies::marked;
use crate::proof::format::plain;
use crate::verdict::kind::kinds::GENERAL;
use crate::verdict::{sentence, severity};
use crate::{
    Analysis, Capability, Diagnoses, Diagnosis, FailedUpdates, Family, Fate, Kind, Model, Scope, Severity,
    Violation,
};
use history::History;

/// The families whose headlines only state what clients observed. Other headlines may deny a failed update.
const OBSERVATIONS: [Family; 4] = [
    Family::MISSED_UPDATE,
    Family::STALE_READ,
    Family::TWO_WINNERS,
    Family::TOO_MANY_HOLDERS,
];

/// Whether the counterexample itself shows the effect of a failed update.
pub(super) fn shows_failure(model: Model, violation: &Violation) -> bool {
    *model.kind(violation).family == Family::FAILED_UPDATE
}

pub(super) fn object(
    task: Task<'_>,
    key: u32,
    failed: &FailedUpdates,
    analysis: &mut Analysis,
    diagnoses: &mut Diagnoses,
) {
    let mut families = Vec::new();
    let mut example = None;
    for violation in analysis.violations.iter_mut().filter(|it| it.key == key) {
        families.push(*task.model.kind(violation).family);
        example = failed.example(task.history, violation);
        if !shows_failure(task.model, violation) {
            reword(
                task,
                violation,
                example,
                failed.is_complete && failed.updates.len() == 1,
            );
        }
    }
    let old = diagnoses.objects.remove(&key);
    families.extend(old.as_ref().map(|it| *it.family));
    let family = if failed.updates.is_empty() {
        match &old {
            Some(old) if is_cause(old.family) => {
                missing_kind(task.model).map_or(&Family::MISSED_UPDATE, |it| it.family)
            }
            Some(old) => old.family,
            None => return,
        }
    } else if families
        .iter()
        .any(|it| [Family::FAILED_UPDATE, Family::FROM_NOWHERE].contains(it))
    {
        &Family::FAILED_UPDATE
    } else if families.iter().any(|it| it.misses_update) {
        &Family::MISSED_OR_FAILED
    } else {
        &Family::PERHAPS_FAILED
    };
    let mut evidence = old.and_then(|it| it.evidence).filter(|_| family.misses_update);
    if let Some(evidence) = &mut evidence {
        evidence.fate = Fate::Undecided;
        evidence.witness = example;
        evidence.last_reads.clear();
    }
    diagnoses.objects.insert(key, Diagnosis { family, evidence });
}

/// Whether a family says what became of an update, and not only that a response missed it.
fn is_cause(family: &Family) -> bool {
    let is_lost_or_late = matches!(family.severity, Severity::DataLost | Severity::StaleRead);
    let is_neutral = [Family::MISSED_UPDATE, Family::MISSING_AT_END].contains(family);
    is_lost_or_late && family.misses_update && !family.is_final && !is_neutral
        || *family == Family::DIRTY_READ
}

fn kind_of(model: Model, family: Family) -> Option<&'static Kind> {
    model.kinds().find(|kind| *kind.family == family)
}

fn missing_kind(model: Model) -> Option<&'static Kind> {
    kind_of(model, Family::MISSING_AT_END).or_else(|| kind_of(model, Family::MISSED_UPDATE))
}

/// `example` is a failed update that the object needs; `None` if the check reached its limit.
fn reword(
    Task { model, history, .. }: Task<'_>,
    violation: &mut Violation,
    example: Option<u32>,
    is_only: bool,
) {
    let kind = model.kind(violation);
    let names_cause = is_cause(kind.family) && kind.scope != Scope::Transactions;
    if names_cause {
        violation.code = missing_kind(model).unwrap_or(&GENERAL).code;
    } else if [Family::FROM_NOWHERE, Family::ELEMENT_TWICE].contains(kind.family) && example.is_some() {
        violation.code = kind_of(model, Family::FAILED_UPDATE).unwrap_or(kind).code;
    }
    let keeps_headline = OBSERVATIONS.contains(kind.family);
    let results = match history.keys[violation.key as usize] {
        key if key.is_null() || kind.scope == Scope::History || model.has(Capability::WholeDatabase) => {
            "The results".to_owned()
        }
        _ => format!(
            "The results for key {}",
            plain(history.key_name(violation.key).trim_matches('"'))
        ),
    };
    let headline = match example.map(|number| request(history, number)) {
        Some(update) if keeps_headline => {
            let (text, spans) = sentence::split(&if is_only {
                format!(" The failed {update} would explain that.")
            } else {
                format!(" The failed {update} and others would explain that.")
            });
            violation.sentence += &text;
            violation.spans.extend(spans);
            return;
        }
        Some(update) if is_only => {
            format!("{results} are impossible, unless the failed {update} took effect.")
        }
        Some(update) => {
            format!("{results} are impossible, unless failed updates took effect, such as {update}.")
        }
        None if names_cause && !keeps_headline => format!("{results} miss an update, for an unknown reason."),
        None => return,
    };
    (violation.sentence, violation.spans) = sentence::split(&headline);
}

/// `write(3) of client 2`
fn request(history: &History, number: u32) -> String {
    let operation = &history.operations[number as usize];
    let mut call = plain(history.function_name(operation));
    if !operation.input.is_null() {
        call += &format!("({})", marked(&history.values.json(operation.input)));
    }
    format!("{call} of client {}", history.client_name(operation))
}

/// Counts the findings again, and moves the worst violation to the front.
pub(super) fn findings(analysis: &mut Analysis, diagnoses: &Diagnoses) {
    let model = analysis.model;
    let diagnosed = |key: &u32| diagnoses.objects.get(key).map(|it| *it.family);
    let family = |violation: &Violation| diagnosed(&violation.key).unwrap_or(*model.kind(violation).family);
    let mut families = Vec::from_iter(analysis.violations.iter().map(family));
    if !model.has(Capability::Anomalies) {
        analysis.violations.sort_by_key(|it| family(it).severity);
        let explained = Vec::from_iter(analysis.violations.iter().map(|it| it.key));
        analysis.invalid_keys.retain(|key| !explained.contains(key));
        families.extend(analysis.invalid_keys.iter().filter_map(diagnosed));
        analysis.invalid_keys.splice(0..0, explained);
    }
    analysis.findings.clear();
    for family in families {
        severity::add(&mut analysis.findings, family);
    }
    severity::sort(&mut analysis.findings);
}

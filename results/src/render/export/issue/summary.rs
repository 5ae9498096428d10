//! The first screen of a bug report: the effect, its cause as far as it is known, the version and the main events.

use super::{Repetition, Run, liveness_failures};
use crate::document::{Results, ViolationRow};
use crate::redaction::Redaction;
use crate::render::markdown::{code_block, prose};
use crate::text::operation::call;
use crate::text::{capitalized, line, visible};
use history::Outcome;
use history::timeline::final_reads_ns;

pub(super) fn sections(
    run: &Run<'_>,
    results: &Results,
    repetition: &Repetition,
    redaction: &Redaction,
) -> Vec<String> {
    let violation = results.violations.first();
    let expected = match violation.and_then(ViolationRow::rule) {
        Some(rule) => capitalized(rule),
        None if results.is_disagreement() => "The nodes agree on one value for each position.".to_owned(),
        None if violation.is_some() => "The operations have a legal order.".to_owned(),
        None => "Nodes keep running, and serve requests once the faults are over.".to_owned(),
    };
    let happened = match (violation, liveness_failures(results)) {
        (Some(_), _) if results.has_headline_of_trace() => results.reason.sentence.clone(),
        (Some(violation), _) => violation.sentence.clone(),
        (None, failures) if failures.is_empty() || results.is_disagreement() => {
            results.reason.sentence.clone()
        }
        (None, failures) => format!("{}.", capitalized(&failures.join("; "))),
    };
    let mut sections = vec![
        format!("**Expected:** {}", prose(&line(&expected))),
        format!("**Happened:** {}", prose(&line(&happened))),
    ];
    if results.is_disagreement() {
        sections.push(code_block("text", &results.reason.detail.join("\n")));
    }
    let readers = results.elements.as_ref().and_then(|it| it.readers_sentence());
    sections.extend(readers.map(|sentence| prose(&line(&sentence))));
    let scenario = results.run.as_ref().and_then(|run| run.scenario.as_ref());
    if let Some(about) = repetition.about.as_ref().or(scenario.map(|it| &it.about)) {
        sections.push(format!(
            "**Scenario:** {}",
            prose(&visible(&redaction.apply(about), 1_000))
        ));
    }
    if let Some(system) = &results.system {
        let version = system.version.as_deref().unwrap_or("unknown");
        sections.push(format!("**Version:** {}", prose(&visible(version, 200))));
    }
    let story = results.stepped_finding().and_then(|_| results.story());
    let mut events = story.map(|story| story.main_events()).unwrap_or_default();
    if !events.is_empty() {
        // After a search, these reads belong to the round before shrinking, which may have had other values.
        if results.is_step_replay() {
            events.extend(final_reads(run));
        }
        sections.push(format!(
            "**Main events:**\n\n{}",
            code_block("text", &events.join("\n"))
        ));
    }
    sections
}

/// The results of the reads that followed a stepped round. They tell a lost write from a stale read.
fn final_reads(run: &Run<'_>) -> Option<String> {
    let (history, key) = (run.history, run.analysis?.violations.first()?.key);
    let from_ns = final_reads_ns(history, key)?;
    let operations = history.operations.iter();
    let reads = operations.filter(|it| it.key == key && it.start_ns >= from_ns && it.outcome == Outcome::Ok);
    let reads = Vec::from_iter(reads.filter_map(|it| {
        Some(format!(
            "{} on {}",
            call(history, it),
            visible(history.node_name(it)?, 40)
        ))
    }));
    (!reads.is_empty()).then(|| format!("In the end, with all nodes connected: {}", reads.join(", ")))
}

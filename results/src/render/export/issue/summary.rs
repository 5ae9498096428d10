//! The first screen of a bug report: the effect, its cause as far as it is known, the version and the main events.

use super::{Repetition, Run};
use crate::document::{Finding, FindingKind, Results};
use crate::redaction::Redaction;
use crate::render::markdown::{code_block, prose};
use crate::text::operation::call;
use crate::text::{capitalized, line, visible};
use history::Outcome;
use history::timeline::final_reads_ns;

pub(super) fn sections(
    run: &Run<'_>,
    results: &Results,
    finding: &Finding,
    repetition: &Repetition,
    redaction: &Redaction,
) -> Vec<String> {
    let expected = match finding.kind {
        FindingKind::Violation => {
            let rule = results.first_violation().and_then(|it| it.expected.as_deref());
            capitalized(rule.unwrap_or("the operations have a legal order."))
        }
        FindingKind::Disagreement => "The nodes agree on one value for each position.".to_owned(),
        FindingKind::Crash | FindingKind::Stall => {
            "Nodes keep running, and serve requests once the faults are over.".to_owned()
        }
        FindingKind::UnmetRequirement => "The required share of the operations succeeds.".to_owned(),
    };
    // Under timed faults, a stall or a crash often fails several rules, each with another symptom.
    let findings = results.conclusion.findings.iter();
    let findings = findings.take(if finding.is_conclusive() { 1 } else { usize::MAX });
    let happened = Vec::from_iter(findings.map(|it| it.sentence.as_str())).join(" ");
    let mut sections = vec![
        format!("**Expected:** {}", prose(&line(&expected))),
        format!("**Happened:** {}", prose(&line(&happened))),
    ];
    if finding.kind == FindingKind::Disagreement {
        sections.push(code_block("text", &results.reason.detail.join("\n")));
    }
    let story = results.stepped_finding().and_then(|_| results.story());
    if let Some(text) = story.as_ref().and_then(|story| story.explanation()) {
        let is_stall = story
            .as_ref()
            .is_some_and(|it| it.trace.finding() == Some(steps::Finding::Stall));
        let label = if is_stall { "Observed" } else { "Broken rule" };
        sections.push(format!("**{label}:** {}", prose(&text)));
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

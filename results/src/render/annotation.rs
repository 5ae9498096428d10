//! GitHub Actions annotations, which GitHub shows beside a commit. An annotation is a workflow command:
//!
//! `::error title=INVALID paxos decree::Decree 147 was decided twice: first as 17, then as 42.`
//!
//! A run has at most one annotation, because GitHub shows only ten per step. The details are in the job
//! summary; see [`mod@crate::render::markdown`].

use crate::document::Results;
use crate::text::{line, visible};

/// Formats the annotation of a run, without a newline: an error for an invalid run and for a stall or crash with steps, and
/// otherwise a warning for a doubt.
pub fn annotation(results: &Results) -> Option<String> {
    let (level, message) = if results.conclusion.headline().is_some() {
        ("error", results.reason.sentence.clone())
    } else {
        let doubt = results.conclusion.set_aside.iter().find(|it| it.is_doubt)?;
        ("warning", format!("Set aside: {}", doubt.clause()))
    };
    let title = match &results.run {
        Some(run) => format!(
            "{} {} {}",
            results.label(),
            visible(&run.system, 60),
            visible(&run.workload, 60)
        ),
        None => results.label().to_owned(),
    };
    // A colon or comma would end the property value, so escape them too.
    let title = escaped(&title).replace(':', "%3A").replace(',', "%2C");
    Some(format!("::{level} title={title}::{}", escaped(&line(&message))))
}

/// Escapes text like GitHub's own toolkit: percent signs and line breaks.
fn escaped(text: &str) -> String {
    text.replace('%', "%25").replace('\r', "%0D").replace('\n', "%0A")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::document::{Certainty, Finding, FindingKind};
    use history::History;

    #[test]
    fn a_sentence_cannot_inject_a_workflow_command() {
        let sentence = "First as a%0A::error::b\n::warning::c".to_owned();
        let mut results = Results::error(None, &History::default(), sentence, vec![]);
        assert_eq!(annotation(&results), None, "only violations are annotated");
        results.verdict = crate::Outcome::Invalid;
        let finding = Finding::new(FindingKind::Violation, Certainty::Proven, "code", "");
        results.conclusion.findings.push(finding);
        assert_eq!(
            annotation(&results).unwrap(),
            "::error title=INVALID::First as a%250A::error::b\\u{a}::warning::c"
        );
    }
}

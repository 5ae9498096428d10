//! The conclusion of a stored document from before `findings`. Its verdict stays as it was stored.

use super::advice::STANDSTILL;
use super::reason::{FINDING, RULES_STATED_IN_FULL, Subject};
use super::{Certainty, Failure, Finding, FindingKind, Outcome, Results, RunInfo};
use evidence::conclusion::failed_rules;
use evidence::{agreement, crashes};

impl Results {
    /// Restores the first finding and the weaknesses from the codes. Does nothing for a current document.
    pub(super) fn restore_conclusion(&mut self) {
        let is_missing = self.conclusion.findings.is_empty() && self.conclusion.weaknesses.is_empty();
        if !is_missing || matches!(self.verdict, Outcome::Valid | Outcome::Error) {
            return;
        }
        let (code, is_in_steps) = (self.reason.code.as_str(), self.reason.kind == FINDING);
        let has_stopped = self.advice.first().is_some_and(|it| it.cause == STANDSTILL);
        if self.verdict == Outcome::Unknown {
            let crash = (code == crashes::RULE).then_some(Failure::Crash);
            let stall = (is_in_steps || has_stopped).then_some(Failure::Stall);
            self.failure = self.failure.or(crash).or(stall);
        }
        let first = match (self.verdict, self.failure, code) {
            (Outcome::Invalid, ..) if !self.violations.is_empty() => {
                Some((FindingKind::Violation, Certainty::Proven))
            }
            (Outcome::Invalid, _, agreement::CODE) => Some((FindingKind::Disagreement, Certainty::Proven)),
            (Outcome::Invalid, _, crashes::CODE) => Some((FindingKind::Crash, Certainty::Proven)),
            (Outcome::Invalid, ..) => Some((FindingKind::UnmetRequirement, Certainty::Proven)),
            (_, Some(Failure::Crash), _) => Some((FindingKind::Crash, Certainty::Observed)),
            (_, Some(Failure::Stall), _) => Some((FindingKind::Stall, Certainty::Observed)),
            _ if !self.violations.is_empty() => Some((FindingKind::Violation, Certainty::Suspected)),
            _ => None,
        };
        let ending = self.steps.as_ref().and_then(steps::Trace::finding);
        let sentence = &self.reason.sentence;
        self.conclusion
            .findings
            .extend(first.map(|(kind, certainty)| Finding {
                kind,
                certainty,
                excuse: None,
                code: code.to_owned(),
                sentence: sentence.clone(),
                is_stepped: match kind {
                    FindingKind::Violation | FindingKind::Disagreement => {
                        ending == Some(steps::Finding::Violation)
                    }
                    FindingKind::Crash if certainty == Certainty::Proven => {
                        ending == Some(steps::Finding::Crash)
                    }
                    FindingKind::Crash | FindingKind::Stall | FindingKind::UnmetRequirement => is_in_steps,
                },
            }));
        let strictness = self.run.as_ref().map(RunInfo::strictness).unwrap_or_default();
        let mut failed = failed_rules(&self.coverage.evidence, strictness);
        failed.retain(|rule| !self.conclusion.has_failed(&rule.rule));
        self.conclusion.weaknesses = failed.into_iter().cloned().collect();
        // These documents say only by their sentences what the headline repeats.
        self.reason.subject = if self.violations.first().is_some_and(|it| it.sentence == *sentence) {
            Some(Subject::Violation)
        } else if [crashes::CODE, crashes::RULE].contains(&code)
            || self.crashes.first().is_some_and(|it| it.sentence == *sentence)
        {
            Some(Subject::Crash)
        } else {
            RULES_STATED_IN_FULL.contains(&code).then_some(Subject::Rule)
        };
    }
}

//! The conclusion of a run, as data: its findings, the weaknesses of the test, and what was set aside.
//!
//! The verdict follows from these three lists. Outputs match on them, and never on a sentence.
//!
//! Read next: `decide` for how the lists are filled and ranked, `excuse` for stalls that are only suspected.

mod decide;
mod excuse;
mod outcome;

pub use decide::{Facts, StepsEnding, failed_rules, is_root_cause, is_violated};
pub use excuse::{StallExcuse, only_primary_serves};
pub use outcome::{Outcome, WORST_FIRST, verdicts};

use crate::{Failure, Rule, SetAside, crashes, table};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// What a run has shown.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Conclusion {
    /// The ways in which the system has failed, the gravest first. They begin with one entry for each of `violations`,
    /// in the same order. Absent if there are none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub findings: Vec<Finding>,
    /// The failed evidence rules that count and are no finding, causes first. Absent if there are none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub weaknesses: Vec<Rule>,
    /// Observations that count neither for nor against the system, doubts first. Absent if there are none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub set_aside: Vec<SetAside>,
}

/// One way in which the system has failed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Finding {
    /// What went wrong.
    pub kind: FindingKind,
    /// What the finding means for the verdict.
    pub certainty: Certainty,
    /// The kind of violation, such as `register.stale-read` or `crash`, or else the failed evidence rule.
    pub code: String,
    /// The finding in words. If the run has its steps, the sentence is about those steps.
    pub sentence: String,
    /// Whether this is the finding that the run's `steps.json` ends in.
    pub is_stepped: bool,
    /// Why a stall under timed faults is only suspected. Absent for other findings.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub excuse: Option<StallExcuse>,
}

/// The kinds of finding. Of two findings with the same certainty, the earlier kind is the graver one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum FindingKind {
    /// The responses to clients contradict the model.
    Violation,
    /// Two lines of `[[node.agreement]]` have different values for one position.
    Disagreement,
    /// A node exited, or could not restart.
    Crash,
    /// The system stopped serving.
    Stall,
    /// The run missed a requirement of the user, such as `--availability`.
    UnmetRequirement,
}

/// How certain it is that a finding is a bug.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Certainty {
    /// No correct system has this finding. The run is invalid.
    Proven,
    /// The system has failed, but perhaps by design. The run is unknown, and labelled STALL or CRASH.
    Observed,
    /// The descriptor, the load or the harness may be the cause. The run is unknown.
    Suspected,
}

impl Finding {
    /// A finding without steps and without an excuse.
    pub fn new(kind: FindingKind, certainty: Certainty, code: &str, sentence: &str) -> Finding {
        Finding {
            kind,
            certainty,
            code: code.to_owned(),
            sentence: history::text::line(sentence),
            is_stepped: false,
            excuse: None,
        }
    }

    /// The evidence rule that reports the finding. `None` if the checker reports it.
    pub fn rule(&self) -> Option<&str> {
        match self.kind {
            FindingKind::Violation => None,
            FindingKind::Disagreement => Some(table::NODES_AGREED),
            FindingKind::Crash if self.code == crashes::CODE => Some(crashes::RULE),
            FindingKind::Crash | FindingKind::Stall | FindingKind::UnmetRequirement => Some(&self.code),
        }
    }

    /// Whether the finding stands whatever evidence is missing: it is proven, or a stepped round shows it.
    pub fn is_conclusive(&self) -> bool {
        match self.certainty {
            Certainty::Proven => true,
            Certainty::Observed => self.is_stepped,
            Certainty::Suspected => false,
        }
    }
}

impl Conclusion {
    /// Never [`Outcome::Error`]: a run with an error has no conclusion.
    pub fn verdict(&self) -> Outcome {
        match self.findings.first() {
            Some(first) if first.certainty == Certainty::Proven => Outcome::Invalid,
            None if self.weaknesses.is_empty() => Outcome::Valid,
            _ => Outcome::Unknown,
        }
    }

    /// How the system has failed, if the verdict is unknown. `None` if the test was only too weak.
    pub fn failure(&self) -> Option<Failure> {
        match self.findings.first().map(|first| (first.certainty, first.kind)) {
            Some((Certainty::Proven, _)) => None,
            Some((Certainty::Observed, FindingKind::Crash)) => Some(Failure::Crash),
            Some((Certainty::Observed, _)) => Some(Failure::Stall),
            Some((Certainty::Suspected, _)) => Some(Failure::Suspected),
            None => self.suspicion().map(|_| Failure::Suspected),
        }
    }

    /// The first finding, if it is [conclusive](Finding::is_conclusive). It then has the headline.
    pub fn headline(&self) -> Option<&Finding> {
        self.findings.first().filter(|first| first.is_conclusive())
    }

    /// The first finding of a kind.
    pub fn finding(&self, kind: FindingKind) -> Option<&Finding> {
        self.findings.iter().find(|finding| finding.kind == kind)
    }

    /// The sentence of the first finding, or else of the first weakness that may be a failure of the system.
    pub fn suspicion(&self) -> Option<String> {
        let finding = self.findings.first().map(|first| first.sentence.clone());
        let suspect = || self.weaknesses.iter().find(|rule| rule.failure.is_some());
        finding.or_else(|| suspect().map(Rule::sentence))
    }

    /// Whether a rule has failed, and counts at the run's level of `--evidence`.
    pub fn has_failed(&self, rule: &str) -> bool {
        self.weaknesses.iter().any(|weakness| weakness.rule == rule)
            || self.findings.iter().any(|finding| finding.rule() == Some(rule))
    }
}

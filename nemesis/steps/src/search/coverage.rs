//! Judges finished rounds: in how many of them has each rule of the protocol been *exercised*?
//!
//! A round exercises a rule if the rule's situation occurred, and clients would then have seen the damage of a mistake.
//! That depends only on the trace and on what was recognised in it. This module knows no agenda and no plan, so tuning the
//! search cannot change how a round counts.
//!
//! `log` and `decree` have the rules and judge one round, the `tally` adds up the rounds, and `need` explains why a
//! situation cannot occur. `progress`, `copies` and `saves` have the rules that both protocols share.

mod copies;
pub(super) mod decree;
pub(super) mod log;
mod need;
mod progress;
mod saves;
mod tally;

pub(super) use copies::Copies;
pub use need::Addition;
pub(crate) use need::Need;
pub(super) use saves::SaveRounds;
pub(super) use tally::{Standing, Tally, rows};

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

const SEE_MANUAL: &str = "see `harness docs stepped-rounds`";
const MORE_ROUNDS: &str = "search for longer";
/// The reason that runs without counts have stored for a rule with few rounds.
const UNCOUNTED_FEW: &str = "too few rounds had the situation";

/// A rule of a protocol.
#[derive(Debug)]
pub(crate) struct Rule {
    /// The name in `results.json`.
    pub(crate) name: &'static str,
    /// It completes "Not tested: ".
    text: &'static str,
    pub(crate) needs: &'static [Need],
    /// The number of rounds that usually expose a bug against the rule. `benchmark/README.md` says how to calibrate it.
    enough: usize,
}

/// A rule whose situation has occurred in a round.
pub(crate) struct Occurrence {
    pub(crate) rule: &'static Rule,
    /// Whether the round would have shown the damage of a mistake.
    pub(crate) is_exercised: bool,
}

/// How often the stepped rounds have exercised one rule of the protocol.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
#[schemars(rename = "RuleCoverage")]
pub struct Coverage {
    /// The rule, as the situation that depends on it: `two candidates in one term`.
    pub rule: String,
    /// The short name of the rule, if it has one.
    pub plan: Option<String>,
    /// Absent for a limit of the search that is no rule, and in the runs of earlier versions.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub rounds: Option<RuleRounds>,
    /// Null if the rule has had enough rounds.
    pub gap: Option<Gap>,
}

/// The rounds of one rule.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct RuleRounds {
    /// The rounds in which the situation occurred.
    pub occurred: usize,
    /// The rounds in which clients would also have seen the damage of a mistake.
    pub exercised: usize,
    /// The number of such rounds that usually expose a bug against the rule.
    pub enough: usize,
}

/// How well a rule was covered.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Depth {
    /// The rule has had the rounds that usually expose its bugs.
    Enough,
    /// The rule was exercised in fewer rounds.
    Few,
    /// The situation occurred, but no round would have shown the damage.
    Unchecked,
    /// The situation never occurred, or cannot occur in this run.
    Untested,
    /// The situation does not exist in this system.
    NotApplicable,
    /// The row is no rule, but a question that the search has left open, such as a suspected stall.
    Open,
}

/// Why a rule has not had enough rounds.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
#[schemars(rename = "CoverageGap")]
pub struct Gap {
    /// A name for all rules with this reason, such as `snapshots`.
    pub topic: Option<String>,
    /// The reason. It can quote the tested system: escape it.
    pub reason: String,
    /// Null if the rule does not apply to this system.
    pub remedy: Option<String>,
    /// The options that, with further rounds, may close the gap. `None` if no command line can. It is not stored.
    #[serde(skip)]
    pub additions: Option<Vec<Addition>>,
}

impl Coverage {
    /// The kind of the notes in a history that each have a list of rules.
    pub const NOTE: &str = "coverage";

    /// A question that the search has left open.
    pub fn untested(rule: &str, reason: &str, remedy: &str) -> Coverage {
        Coverage {
            rule: rule.to_owned(),
            gap: Some(Gap::new(reason, remedy)),
            ..Coverage::default()
        }
    }

    fn counted(rule: &str, occurred: usize, exercised: usize, enough: usize) -> Coverage {
        let reason = match (occurred, exercised) {
            (0, _) => "the situation never occurred",
            (_, 0) => "the situation occurred, but no client would have seen a mistake",
            _ => "only a few rounds",
        };
        Coverage {
            rule: rule.to_owned(),
            plan: None,
            rounds: Some(RuleRounds {
                occurred,
                exercised,
                enough,
            }),
            gap: (exercised < enough).then(|| Gap {
                additions: Some(Vec::new()),
                ..Gap::new(reason, MORE_ROUNDS)
            }),
        }
    }

    /// Classifies the row, also for a run that has stored no counts.
    pub fn depth(&self) -> Depth {
        let Some(gap) = &self.gap else {
            return Depth::Enough;
        };
        match self.rounds {
            _ if gap.remedy.is_none() => Depth::NotApplicable,
            Some(RuleRounds { exercised: 1.., .. }) => Depth::Few,
            Some(RuleRounds { occurred: 1.., .. }) => Depth::Unchecked,
            None if gap.reason == UNCOUNTED_FEW => Depth::Few,
            None if self.plan.is_none() => Depth::Open,
            _ => Depth::Untested,
        }
    }
}

impl Gap {
    /// The topic of the rule about progress, if the system needs every node.
    pub const FAILOVER: &str = "failover";

    /// Whether nothing is known to be missing, except further rounds.
    pub fn needs_only_rounds(&self) -> bool {
        self.remedy.as_deref() == Some(MORE_ROUNDS)
    }

    fn new(reason: &str, remedy: &str) -> Gap {
        Gap {
            topic: None,
            additions: None,
            reason: reason.to_owned(),
            remedy: Some(remedy.to_owned()),
        }
    }

    fn about(self, topic: &str) -> Gap {
        Gap {
            topic: Some(topic.to_owned()),
            ..self
        }
    }

    fn not_applicable(reason: &str) -> Gap {
        Gap {
            reason: reason.to_owned(),
            ..Gap::default()
        }
    }
}

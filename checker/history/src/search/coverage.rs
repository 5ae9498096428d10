//! The rules of a protocol that a search has exercised, and the search that would exercise more.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The reason that runs without counts have stored for a rule with few rounds.
const UNCOUNTED_FEW: &str = "too few rounds had the situation";

/// How often the stepped rounds have exercised one rule of the protocol.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
#[schemars(rename = "RuleCoverage")]
pub struct Coverage {
    /// The rule, as the situation that depends on it: `two candidates in one term`.
    pub rule: String,
    /// The short name of the rule, if it has one.
    pub plan: Option<String>,
    /// Absent for a limit of the search that is no rule, and if the rounds were not counted.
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
    /// A question that the search has left open.
    pub fn untested(rule: &str, reason: &str, remedy: &str) -> Coverage {
        Coverage {
            rule: rule.to_owned(),
            gap: Some(Gap::new(reason, remedy)),
            ..Coverage::default()
        }
    }

    /// A rule with its rounds, and with a gap unless they are enough.
    pub fn counted(rule: &str, occurred: usize, exercised: usize, enough: usize) -> Coverage {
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
                ..Gap::new(reason, Gap::MORE_ROUNDS)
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
    /// The remedy for a rule that only needs further rounds.
    pub const MORE_ROUNDS: &str = "search for longer";
    /// The topic of the rule about progress, if the system needs every node.
    pub const FAILOVER: &str = "failover";

    /// Whether nothing is known to be missing, except further rounds.
    pub fn needs_only_rounds(&self) -> bool {
        self.remedy.as_deref() == Some(Gap::MORE_ROUNDS)
    }

    /// A gap with a remedy.
    pub fn new(reason: &str, remedy: &str) -> Gap {
        Gap {
            topic: None,
            additions: None,
            reason: reason.to_owned(),
            remedy: Some(remedy.to_owned()),
        }
    }

    /// Sets the topic.
    pub fn about(self, topic: &str) -> Gap {
        Gap {
            topic: Some(topic.to_owned()),
            ..self
        }
    }

    /// The situation does not exist in the system.
    pub fn not_applicable(reason: &str) -> Gap {
        Gap {
            reason: reason.to_owned(),
            ..Gap::default()
        }
    }
}

/// A change of the command line that makes further situations possible.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Addition {
    /// An item for `--nemesis`.
    Fault(&'static str),
    /// A value for `--node-count`.
    Nodes(usize),
}

/// The options in which the most useful next search differs from a run, besides `--steps only`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct NextSearch {
    /// The rounds that the search should have.
    pub rounds: usize,
    /// The time for these rounds, at the speed of this run.
    pub minutes: u64,
    /// Further items for `--nemesis`.
    pub faults: Vec<String>,
    /// Null if the nodes stay the same.
    pub node_count: Option<usize>,
}

//! Decides whether a search has sufficed. The search's budget, `doctor`, the evidence rules and the headline all ask here.

use super::report::{LogReport, RuleTotals, SearchReport};
use crate::text::counted;

/// The fewest rounds that show that a search holds no message, and that it compares too few decisions.
const ROUNDS_WITHOUT_MESSAGES: usize = 3;
const ROUNDS_WITHOUT_DECISIONS: usize = 12;
/// The fewest rounds that show that a search cannot change the leader.
const ROUNDS_WITHOUT_LEADER_CHANGE: usize = 3;
/// One long round can have many situations, but is too little for a verdict. So after its first round, the search of a log
/// needs one round for this many possible rules.
const RULES_PER_ROUND: usize = 6;

/// What the rounds of a search amount to.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Sufficiency {
    /// The rounds have tested nothing, and further rounds would not help.
    Futile(Shortfall),
    /// The first rounds have tested nothing.
    Starting(Shortfall),
    /// The search of a log works, but needs further rounds for a verdict.
    TooShort,
    /// The rounds count for a verdict, but they took random steps, because the phases of Paxos are unknown.
    Unrecognised,
    /// The rounds count for a verdict, but they have exercised less than a third of the possible rules.
    Narrow,
    /// The verdict needs no caveat.
    Sufficient,
}

/// A reason why the rounds of a search have tested nothing.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Shortfall {
    /// The nodes did not talk to each other over the network.
    NoMessages,
    /// Fewer than a quarter of the rounds had two decisions to compare.
    FewDecisions,
    /// No acknowledged write was read after a change of leader.
    NoLeaderChange,
}

impl Sufficiency {
    /// Why the rounds have tested nothing.
    pub fn shortfall(self) -> Option<Shortfall> {
        match self {
            Sufficiency::Futile(shortfall) | Sufficiency::Starting(shortfall) => Some(shortfall),
            _ => None,
        }
    }

    /// Whether the search alone can make a run valid.
    pub fn supports_verdict(self) -> bool {
        matches!(
            self,
            Sufficiency::Unrecognised | Sufficiency::Narrow | Sufficiency::Sufficient
        )
    }

    /// Whether the search supports no verdict yet, but may do so after further rounds.
    pub fn needs_rounds(self) -> bool {
        matches!(self, Sufficiency::Starting(_) | Sufficiency::TooShort)
    }
}

impl SearchReport {
    /// Without numbers of rules, the plans count as rules.
    pub fn sufficiency(&self) -> Sufficiency {
        if let Some(shortfall) = self.shortfall() {
            let patience = match shortfall {
                Shortfall::NoMessages => ROUNDS_WITHOUT_MESSAGES,
                Shortfall::FewDecisions => ROUNDS_WITHOUT_DECISIONS,
                Shortfall::NoLeaderChange => ROUNDS_WITHOUT_LEADER_CHANGE,
            };
            return if self.rounds < patience {
                Sufficiency::Starting(shortfall)
            } else {
                Sufficiency::Futile(shortfall)
            };
        }
        let RuleTotals { possible, exercised } = self.rules.unwrap_or(RuleTotals {
            possible: self.plans_reached.len() + self.plans_missed.len() + self.plans_not_played.len(),
            exercised: self.plans_reached.len(),
        });
        let third = possible.div_ceil(3);
        match self.log {
            Some(_) if self.rounds <= possible.div_ceil(RULES_PER_ROUND) => Sufficiency::TooShort,
            // A correct system may never get into some situations, so as many rounds with a leader also suffice.
            Some(log) if self.plans_reached.len().max(log.plans_begun) < third => Sufficiency::TooShort,
            None if self.protocol.is_none() => Sufficiency::Unrecognised,
            _ if exercised < third => Sufficiency::Narrow,
            _ => Sufficiency::Sufficient,
        }
    }

    /// A clause that says why the search has not sufficed.
    pub fn weakness(&self) -> Option<String> {
        let rounds = counted(self.rounds, "stepped round");
        Some(match self.sufficiency() {
            Sufficiency::Futile(shortfall) | Sufficiency::Starting(shortfall) => self.explain(shortfall),
            Sufficiency::TooShort => format!("it ended after only {rounds}"),
            Sufficiency::Unrecognised => "the phases of Paxos were not recognised".to_owned(),
            Sufficiency::Narrow => format!("{rounds} reached few of the situations that can expose a bug"),
            Sufficiency::Sufficient => return None,
        })
    }

    /// `None` if the rounds count as a test.
    fn shortfall(&self) -> Option<Shortfall> {
        if self.rounds > 0 && self.rounds_with_messages == 0 {
            Some(Shortfall::NoMessages)
        } else if let Some(log) = self.log {
            (log.writes_read_again == 0).then_some(Shortfall::NoLeaderChange)
        } else {
            let is_short = self.rounds_compared == 0 || self.rounds_compared < self.rounds.div_ceil(4);
            is_short.then_some(Shortfall::FewDecisions)
        }
    }

    /// The shortfall in words.
    pub fn explain(&self, shortfall: Shortfall) -> String {
        match shortfall {
            Shortfall::NoMessages => {
                "no message between the nodes was seen; only TCP and UDP can be held, not \
                                      Unix sockets, pipes or shared files"
                    .to_owned()
            }
            Shortfall::FewDecisions => format!(
                "only {} of {} had two decisions to compare",
                self.rounds_compared,
                counted(self.rounds, "stepped round")
            ),
            Shortfall::NoLeaderChange => match self.log.unwrap_or_default() {
                LogReport {
                    acknowledged_writes: 0,
                    ..
                } => "no write succeeded in the stepped rounds",
                LogReport {
                    is_leaderless: true, ..
                } => "no read succeeded at another node in the stepped rounds",
                LogReport {
                    leader_changes: 0, ..
                } => "the stepped rounds could not change the leader",
                _ => "no read succeeded after a leader change in the stepped rounds",
            }
            .to_owned(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::Shortfall::{FewDecisions, NoLeaderChange, NoMessages};
    use super::Sufficiency::*;
    use super::*;
    use serde_json::json;

    #[test]
    fn each_kind_of_search_has_its_sufficiency() {
        let log = |leaders: usize| json!({"writes_read_again": 1, "plans_begun": leaders});
        for (changes, expected) in [
            (json!({}), Sufficient),
            (json!({"rounds_with_messages": 0}), Futile(NoMessages)),
            (json!({"rounds_compared": 4}), Futile(FewDecisions)),
            (json!({"rounds": 5, "rounds_compared": 0}), Starting(FewDecisions)),
            (json!({"protocol": null}), Unrecognised),
            (json!({"rules": {"possible": 21, "exercised": 6}}), Narrow),
            (json!({"rules": null, "plans_missed": ["race"]}), Narrow),
            (json!({"log": {}}), Futile(NoLeaderChange)),
            (json!({"log": log(7)}), Sufficient),
            (json!({"log": log(6)}), TooShort),
            (json!({"log": log(7), "rounds": 4}), TooShort),
        ] {
            let mut report = json!({
                "rounds": 20, "rounds_with_messages": 20, "rounds_compared": 20, "protocol": {},
                "rules": {"possible": 21, "exercised": 7},
            });
            report
                .as_object_mut()
                .unwrap()
                .extend(changes.as_object().unwrap().clone());
            let report: SearchReport = serde_json::from_value(report).unwrap();
            assert_eq!(report.sufficiency(), expected, "{changes}");
        }
    }
}

//! The learner: whether this node knows the chosen value of one decree.
//!
//! Pure. A learned value is final, so a node can return it without a quorum and can pass it on to other
//! nodes.

use crate::ballot::{Ballot, NodeId};
use crate::bug::{Bug, PlantedBug};
use crate::message::Proposal;
use crate::value::Value;

/// The state of a learner for one decree.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Learner {
    chosen: Option<Value>,
    /// The acceptances of this node's own proposals.
    tallies: Vec<Tally>,
}

/// The acceptors that have accepted a proposal.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Tally {
    proposal: Proposal,
    accepted_by: Vec<NodeId>,
}

impl Learner {
    /// The chosen value, if learned.
    pub fn chosen(&self) -> Option<&Value> {
        self.chosen.as_ref()
    }

    /// Starts counting acceptances for one of this node's proposals.
    ///
    /// Acceptances count even after a later attempt has begun, because any proposal that a majority accepts
    /// is chosen.
    pub fn track(&mut self, proposal: Proposal) {
        self.tallies.push(Tally {
            proposal,
            accepted_by: Vec::new(),
        });
    }

    /// Rule *chosen*: a value is chosen once a majority has accepted it under the *same ballot*.
    ///
    /// Records an acceptance and returns the value if it is chosen. `quorum` returns the required
    /// number of acceptances, given the number received.
    pub fn on_accepted(
        &mut self,
        from: &NodeId,
        ballot: &Ballot,
        quorum: impl Fn(usize) -> usize,
        planted: PlantedBug,
    ) -> Option<Value> {
        let tally = self
            .tallies
            .iter_mut()
            .find(|tally| tally.proposal.ballot == *ballot)?;
        // A duplicated message must not count twice.
        if planted.is(Bug::DuplicateAnswersCounted) || !tally.accepted_by.contains(from) {
            tally.accepted_by.push(from.clone());
            tally.accepted_by.sort();
        }
        let value = tally.proposal.value.clone();
        let count = if planted.is(Bug::CountAcrossBallots) {
            let mut acceptors: Vec<&NodeId> =
                self.tallies.iter().flat_map(|tally| &tally.accepted_by).collect();
            acceptors.sort();
            acceptors.dedup();
            acceptors.len()
        } else {
            tally.accepted_by.len()
        };
        let required = if planted.is(Bug::DecideOnMinority) {
            quorum(count) - 1
        } else {
            quorum(count)
        };
        (count >= required).then_some(value)
    }

    /// Rule *learn*: records a value that a quorum has accepted or another node has learned.
    ///
    /// Returns false, and changes nothing, if a value was learned before.
    pub fn learn(&mut self, value: &Value) -> bool {
        self.tallies.clear();
        let is_first = self.chosen.is_none();
        if is_first {
            self.chosen = Some(value.clone());
        }
        is_first
    }

    /// Ignores a proposal that arrives after the value was learned, unless a bug is planted.
    pub fn on_late_proposal(&mut self, proposal: &Proposal, planted: PlantedBug) {
        if planted.is(Bug::OverwriteLearned) {
            self.chosen = Some(proposal.value.clone());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ballot::majority;
    use serde_json::json;

    fn value(n: i32) -> Value {
        Value::new(&json!(n)).unwrap()
    }

    fn proposal(round: u64, n: i32) -> Proposal {
        let ballot = Ballot {
            round,
            node: NodeId::new("n1"),
            start: 1,
        };
        Proposal {
            ballot,
            value: value(n),
        }
    }

    /// Delivers acceptances, each an acceptor and a round, to a learner in a five-node cluster. Returns the
    /// result of the last acceptance.
    fn deliver(acceptances: &[(&str, u64)], planted: PlantedBug) -> Option<Value> {
        let mut learner = Learner::default();
        learner.track(proposal(1, 10));
        learner.track(proposal(2, 20));
        acceptances.iter().fold(None, |_, (from, round)| {
            let ballot = &proposal(*round, 0).ballot;
            learner.on_accepted(&NodeId::new(from), ballot, |_| majority(5), planted)
        })
    }

    #[test]
    fn rule_chosen_a_value_is_chosen_when_a_majority_has_accepted_one_ballot() {
        assert_eq!(deliver(&[("n1", 2), ("n2", 2)], PlantedBug::NONE), None);
        assert_eq!(
            deliver(&[("n1", 2), ("n2", 2), ("n3", 2)], PlantedBug::NONE),
            Some(value(20))
        );
        let out_of_order = [("n1", 1), ("n1", 2), ("n2", 1), ("n3", 1)];
        assert_eq!(
            deliver(&out_of_order, PlantedBug::NONE),
            Some(value(10)),
            "an earlier ballot still counts"
        );
    }

    #[test]
    fn rule_chosen_acceptances_of_different_ballots_do_not_add_up() {
        let mixed = [("n1", 1), ("n2", 1), ("n3", 2)];
        assert_eq!(deliver(&mixed, PlantedBug::NONE), None);
        assert_eq!(
            deliver(&mixed, Some(Bug::CountAcrossBallots).into()),
            Some(value(20))
        );
    }

    #[test]
    fn rule_chosen_a_duplicated_acceptance_counts_once() {
        let twice = [("n1", 1), ("n2", 1), ("n2", 1)];
        assert_eq!(deliver(&twice, PlantedBug::NONE), None);
        assert_eq!(
            deliver(&twice, Some(Bug::DuplicateAnswersCounted).into()),
            Some(value(10))
        );
    }

    #[test]
    fn rule_chosen_a_minority_does_not_decide() {
        let minority = [("n1", 1), ("n2", 1)];
        assert_eq!(deliver(&minority, PlantedBug::NONE), None);
        assert_eq!(
            deliver(&minority, Some(Bug::DecideOnMinority).into()),
            Some(value(10))
        );
    }

    #[test]
    fn rule_learn_a_learned_value_is_final() {
        let mut learner = Learner::default();
        assert_eq!(learner.chosen(), None);
        assert!(learner.learn(&value(17)));
        assert!(!learner.learn(&value(42)), "already learned");
        learner.on_late_proposal(&proposal(9, 42), PlantedBug::NONE);
        assert_eq!(learner.chosen(), Some(&value(17)));
        learner.on_late_proposal(&proposal(9, 42), Some(Bug::OverwriteLearned).into());
        assert_eq!(learner.chosen(), Some(&value(42)));
    }
}

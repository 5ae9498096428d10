//! The acceptor: one node's promise and accepted proposal for one decree.
//!
//! Pure. [`crate::instance`] makes the new state durable before the response leaves the node.

use crate::ballot::Ballot;
use crate::bug::{Bug, PlantedBug};
use crate::message::Proposal;
use serde::{Deserialize, Serialize};

/// The state of an acceptor for one decree.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Acceptor {
    /// The highest promised ballot. The acceptor refuses all proposals below it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub promised: Option<Ballot>,
    /// The accepted proposal with the highest ballot.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub accepted: Option<Proposal>,
}

/// The refusal of a ballot below the promised ballot.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Refusal {
    /// The promised ballot.
    pub promised: Ballot,
}

impl Acceptor {
    /// Rule 1b: promises a ballot unless a higher ballot is promised, and returns the accepted proposal.
    ///
    /// A ballot *equal* to the promised ballot is a retransmission by the same proposer, which missed the
    /// response: no two proposers, and no two starts of one proposer, share a ballot (rule 1a).
    ///
    /// # Errors
    /// [`Refusal`] if a higher ballot is promised.
    pub fn prepare(&mut self, ballot: &Ballot, planted: PlantedBug) -> Result<Option<Proposal>, Refusal> {
        if let Some(promised) = &self.promised
            && ballot < promised
            && !planted.is(Bug::PromiseBelowPromise)
        {
            let promised = promised.clone();
            return Err(Refusal { promised });
        }
        self.promised = Some(ballot.clone());
        Ok(self.accepted.clone())
    }

    /// Rule 2b: accepts a proposal, and promises its ballot, unless a higher ballot is promised.
    ///
    /// # Errors
    /// [`Refusal`] if a higher ballot is promised.
    pub fn accept(&mut self, proposal: &Proposal, planted: PlantedBug) -> Result<(), Refusal> {
        if let Some(promised) = &self.promised
            && proposal.ballot < *promised
            && !planted.is(Bug::AcceptBelowPromise)
        {
            let promised = promised.clone();
            return Err(Refusal { promised });
        }
        if !planted.is(Bug::AcceptKeepsPromise) {
            self.promised = Some(proposal.ballot.clone());
        }
        if !(planted.is(Bug::FirstAcceptedKept) && self.accepted.is_some()) {
            self.accepted = Some(proposal.clone());
        }
        Ok(())
    }

    /// The part of the state that has to be durable before the response leaves the node: all of it,
    /// unless a bug is planted.
    pub fn durable(&self, planted: PlantedBug) -> Acceptor {
        let mut durable = self.clone();
        if planted.is(Bug::ForgetPromiseOnRestart) {
            durable.promised = None;
        }
        if planted.is(Bug::ForgetAcceptedOnRestart) {
            durable.accepted = None;
        }
        durable
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ballot::NodeId;
    use crate::value::Value;
    use serde_json::json;

    const CORRECT: PlantedBug = PlantedBug::NONE;

    fn ballot(round: u64) -> Ballot {
        Ballot {
            round,
            node: NodeId::new("n1"),
            start: 1,
        }
    }

    fn proposal(round: u64, value: i32) -> Proposal {
        Proposal {
            ballot: ballot(round),
            value: Value::new(&json!(value)).unwrap(),
        }
    }

    #[test]
    fn rule_1b_a_prepare_below_the_promise_is_refused_with_the_promise() {
        let mut acceptor = Acceptor::default();
        assert_eq!(acceptor.prepare(&ballot(5), CORRECT), Ok(None));
        for round in [1, 4] {
            let refusal = Refusal { promised: ballot(5) };
            assert_eq!(acceptor.prepare(&ballot(round), CORRECT), Err(refusal));
        }
        assert_eq!(acceptor.prepare(&ballot(6), CORRECT), Ok(None));
        assert_eq!(acceptor.promised, Some(ballot(6)));
    }

    #[test]
    fn rule_1b_a_repeated_prepare_gets_the_same_response() {
        let mut acceptor = Acceptor::default();
        acceptor.accept(&proposal(3, 42), CORRECT).unwrap();
        let first = acceptor.prepare(&ballot(5), CORRECT);
        assert_eq!(acceptor.prepare(&ballot(5), CORRECT), first);
    }

    #[test]
    fn rule_1b_a_promise_reports_the_accepted_proposal_with_the_highest_ballot() {
        let mut acceptor = Acceptor::default();
        acceptor.accept(&proposal(1, 17), CORRECT).unwrap();
        acceptor.accept(&proposal(3, 42), CORRECT).unwrap();
        assert_eq!(acceptor.prepare(&ballot(9), CORRECT), Ok(Some(proposal(3, 42))));
    }

    #[test]
    fn rule_2b_a_proposal_below_the_promise_is_refused_and_one_at_the_promise_accepted() {
        let mut acceptor = Acceptor::default();
        acceptor.prepare(&ballot(5), CORRECT).unwrap();
        let refusal = Refusal { promised: ballot(5) };
        assert_eq!(acceptor.accept(&proposal(4, 17), CORRECT), Err(refusal));
        assert_eq!(acceptor.accepted, None);
        acceptor.accept(&proposal(5, 17), CORRECT).unwrap();
        assert_eq!(acceptor.accepted, Some(proposal(5, 17)));
    }

    #[test]
    fn rule_2b_an_accept_raises_the_promise() {
        let mut acceptor = Acceptor::default();
        acceptor.accept(&proposal(7, 17), CORRECT).unwrap();
        assert!(acceptor.prepare(&ballot(6), CORRECT).is_err());
    }

    #[test]
    fn rules_1b_and_2b_the_promise_and_the_accepted_proposal_are_durable() {
        let mut acceptor = Acceptor::default();
        acceptor.accept(&proposal(7, 17), CORRECT).unwrap();
        assert_eq!(acceptor.durable(CORRECT), acceptor);
    }

    #[test]
    fn each_planted_bug_breaks_its_rule() {
        let with = |bug, accepted: Option<Proposal>| {
            let promised = Some(ballot(5));
            (Acceptor { promised, accepted }, PlantedBug::from(Some(bug)))
        };
        let (mut acceptor, planted) = with(Bug::PromiseBelowPromise, None);
        assert!(acceptor.prepare(&ballot(4), planted).is_ok());
        let (mut acceptor, planted) = with(Bug::AcceptBelowPromise, None);
        assert!(acceptor.accept(&proposal(4, 1), planted).is_ok());
        let (mut acceptor, planted) = with(Bug::AcceptKeepsPromise, None);
        acceptor.accept(&proposal(6, 1), planted).unwrap();
        assert_eq!(acceptor.promised, Some(ballot(5)));
        let (mut acceptor, planted) = with(Bug::FirstAcceptedKept, Some(proposal(3, 1)));
        acceptor.accept(&proposal(6, 2), planted).unwrap();
        assert_eq!(acceptor.accepted, Some(proposal(3, 1)));
        let (acceptor, planted) = with(Bug::ForgetPromiseOnRestart, Some(proposal(3, 1)));
        assert_eq!(acceptor.durable(planted).promised, None);
        let (acceptor, planted) = with(Bug::ForgetAcceptedOnRestart, Some(proposal(3, 1)));
        assert_eq!(acceptor.durable(planted).accepted, None);
    }
}

//! The proposer: one attempt, under one ballot, to get a value chosen or to establish that no value was
//! chosen.
//!
//! Pure: it takes responses and returns their consequences. An attempt ends when a higher ballot overtakes
//! it; [`crate::instance`] then starts a new attempt. [`crate::learner`] counts the acceptances.

use crate::ballot::{Ballot, NodeId};
use crate::bug::Bug;
use crate::config::Config;
use crate::message::Proposal;
use crate::value::Value;

/// An attempt under one ballot.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Attempt {
    ballot: Ballot,
    /// The promises received and the proposal that each reports, sorted by acceptor.
    promises: Vec<(NodeId, Option<Proposal>)>,
    /// The proposal, once phase 2 has begun.
    proposal: Option<Proposal>,
    refused_by: Vec<NodeId>,
    /// How many times the requests of the current phase have been resent.
    pub resends: u32,
}

/// The result of phase 1, from a quorum of promises.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Phase1Result {
    /// The accepted proposal with the highest ballot.
    Accepted {
        /// The value of the proposal.
        value: Value,
        /// Whether every promise reports a proposal. Only planted bugs use it.
        by_all: bool,
    },
    /// No accepted proposal. After these promises, no lower ballot can be chosen any more.
    Empty,
}

impl Attempt {
    /// Creates an attempt. Its ballot must never have been used before (rule 1a).
    pub fn new(ballot: Ballot) -> Attempt {
        Attempt {
            ballot,
            promises: Vec::new(),
            proposal: None,
            refused_by: Vec::new(),
            resends: 0,
        }
    }

    /// The attempt's ballot.
    pub fn ballot(&self) -> &Ballot {
        &self.ballot
    }

    /// The proposal, or `None` in phase 1.
    pub fn proposal(&self) -> Option<&Proposal> {
        self.proposal.as_ref()
    }

    /// Records a promise and the accepted proposal that it reports.
    ///
    /// Returns the result of phase 1 when a quorum has promised. Later promises return `None`.
    pub fn on_promise(
        &mut self,
        config: &Config,
        from: &NodeId,
        accepted: Option<Proposal>,
        is_read: bool,
    ) -> Option<Phase1Result> {
        if self.proposal.is_some() {
            return None;
        }
        // A duplicated message must not count twice.
        if config.planted.is(Bug::DuplicateAnswersCounted)
            || self.promises.iter().all(|(node, _)| node != from)
        {
            let index = self.promises.partition_point(|(node, _)| node <= from);
            self.promises.insert(index, (from.clone(), accepted));
        }
        let result = self.phase_1_result(config);
        let missing = config
            .quorum(self.promises.len(), self.resends)
            .saturating_sub(self.promises.len());
        let accepts_minority =
            config.planted.is(Bug::UndecidedOnMinority) && is_read && result == Phase1Result::Empty;
        (missing == 0 || missing == 1 && accepts_minority).then_some(result)
    }

    /// Rule 2a, first half: selects the accepted proposal with the highest ballot.
    fn phase_1_result(&self, config: &Config) -> Phase1Result {
        let mut accepted = self.promises.iter().filter_map(|(_, accepted)| accepted.as_ref());
        let proposal = if config.planted.is(Bug::ValueOfFirstPromise) {
            accepted.next()
        } else if config.planted.is(Bug::ValueOfLowestBallot) {
            accepted.min_by_key(|proposal| &proposal.ballot)
        } else {
            accepted.max_by_key(|proposal| &proposal.ballot)
        };
        match proposal {
            None => Phase1Result::Empty,
            Some(proposal) => Phase1Result::Accepted {
                value: proposal.value.clone(),
                by_all: self.promises.iter().all(|(_, accepted)| accepted.is_some()),
            },
        }
    }

    /// Begins phase 2 and returns the proposal for all acceptors.
    pub fn propose(&mut self, config: &Config, value: Value) -> Proposal {
        let ballot = self.ballot.clone();
        let proposal = Proposal { ballot, value };
        self.proposal = Some(proposal.clone());
        self.refused_by.clear();
        if !config.planted.is(Bug::RetryKeepsPromises) {
            self.promises.clear();
        }
        proposal
    }

    /// Records a refusal. Returns true if the attempt is overtaken: too few acceptors are left for
    /// a quorum.
    pub fn on_refusal(&mut self, config: &Config, from: &NodeId) -> bool {
        if !self.refused_by.contains(from) {
            self.refused_by.push(from.clone());
            self.refused_by.sort();
        }
        let left = config.acceptors.len() - self.refused_by.len();
        let is_overtaken = left < config.quorum(config.acceptors.len(), 0);
        if is_overtaken {
            // Prevents further resends.
            self.resends = u32::MAX;
        }
        is_overtaken
    }

    /// Creates the next attempt. It starts without promises, because a promise is for one ballot.
    pub fn retry(&self, config: &Config, ballot: Ballot) -> Attempt {
        let mut next = Attempt::new(ballot);
        if config.planted.is(Bug::RetryKeepsPromises) {
            next.promises = self.promises.clone();
        }
        next
    }
}

#[cfg(test)]
mod tests;

//! The experiment: tests a guess about the phases, and measures the quorum.
//!
//! Proposer `a` gets as few promises as possible. Its supposed request for votes then reaches all acceptors, and
//! nothing else of its proposal does. If the guess is right, proposer `b` has to adopt the value of `a`. If the
//! request was only a greeting or a request for promises, `b` chooses its own value.

use super::profile::{ACCEPT, PREPARE};
use super::traffic::{Broadcast, Role};
use crate::search::Played;
use crate::search::decree::execute::Move::{Ask, Choose, Exchange, Prepare};
use crate::search::decree::round::Round;
use crate::trace::{Fate, Outcome};

/// With a wrong guess, retries could fill a whole round.
const STEPS_PER_NODE: usize = 60;

/// The result of an experiment.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Finding {
    /// The second proposer has returned the value of the first.
    Adopted,
    /// The second proposer has returned its own value.
    Ignored,
    /// The first proposer has asked for votes, but the values show nothing.
    Unclear,
    /// The first proposer has never sent the supposed request for votes.
    NotSteered,
}

impl Round<'_> {
    /// With `is_swapped`, the proposer that is listed last begins.
    pub(super) fn experiment(&mut self, is_swapped: bool) -> Played<Finding> {
        let proposers = &self.options.proposers;
        let (mut a, mut b) = (proposers[0], proposers[proposers.len() - 1]);
        if is_swapped {
            (a, b) = (b, a);
        }
        self.later_proposer = Some(b);
        self.steps_max = self.steps_max.min(STEPS_PER_NODE * self.trace().nodes.len());
        self.begin_proposal(a)?;
        self.learn_acceptors(a);
        if self.profile.is_sequential
            && !self.profile.acceptors.contains(&a)
            && !self.options.proposals_start_nodes
        {
            self.reject_all_requests(b)?;
        }
        if !self.measure_first_phase(a, b)? {
            return Ok(Finding::NotSteered);
        }
        let mut voters = self.profile.acceptors.clone();
        voters.retain(|&node| !self.is_spared(node));
        self.attempt(&Ask(a, ACCEPT, voters))?;
        if a != b {
            self.measure_second_phase(b, a)?;
        }
        Ok(self.compare_values(a, b))
    }

    fn learn_acceptors(&mut self, proposer: usize) {
        let request = Role::Request(self.broadcast(proposer));
        let nodes = 0..self.trace().nodes.len();
        let asked = nodes.filter(|&node| self.any_message(request, |message| message.to == node));
        self.profile.is_sequential = asked.count() == 1;
        // A node's messages to itself can be invisible. If one proposer is an acceptor, probably all are.
        let proposers = &self.options.proposers;
        if self.profile.asks_itself || proposers.iter().any(|node| self.profile.acceptors.contains(node)) {
            proposers.iter().for_each(|&node| self.profile.add_acceptor(node));
        }
    }

    /// Lets more and more acceptors respond, until the proposer asks for votes. Returns whether it does.
    fn measure_first_phase(&mut self, proposer: usize, rival: usize) -> Played<bool> {
        let (order, majority) = (self.acceptors_between(proposer, rival), self.profile.majority());
        if order.len() < 2 {
            return Ok(false);
        }
        self.attempt(&Exchange(proposer, PREPARE, order[..majority].to_vec()))?;
        self.profile.outwaits_quorum |= self.broadcast(proposer).phase == PREPARE;
        for size in majority..=order.len() {
            if self.attempt(&Prepare(proposer, order[..size].to_vec()))? {
                self.profile.least_quorum = self.responders(proposer, PREPARE);
                self.profile.outwaits_quorum &= self.profile.quorum() < order.len();
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Completes a proposal with as few acceptors as possible. The votes can need more acceptors than the promises.
    fn measure_second_phase(&mut self, proposer: usize, rival: usize) -> Played {
        let (order, first) = (self.acceptors_between(proposer, rival), self.profile.quorum());
        for size in first..=order.len() {
            // If the guess is wrong, the real request for votes looks like an announcement. It must not wait.
            self.attempt(&Prepare(proposer, order[..size].to_vec()))?;
            while self.has_pending_call(proposer)
                && self.exchange_one(self.broadcast(proposer), &order[..size])?
            {}
            if self.attempt(&Choose(proposer, order[..size].to_vec()))? {
                if size > first {
                    self.profile.least_quorum = self.responders(proposer, ACCEPT).max(first);
                }
                break;
            }
        }
        Ok(())
    }

    /// The acceptors, with `first` at the start and `last` at the end if these are acceptors.
    fn acceptors_between(&self, first: usize, last: usize) -> Vec<usize> {
        let mut acceptors = self.profile.acceptors.clone();
        acceptors.sort_by_key(|&node| (node != first, node == last));
        acceptors
    }

    /// The number of acceptors that the proposer has heard in a phase of its latest attempt, including itself.
    fn responders(&self, proposer: usize, phase: usize) -> usize {
        let response = Role::Response(Broadcast {
            phase,
            ..self.broadcast(proposer)
        });
        let is_heard = |node: &&usize| {
            **node == proposer
                || self.any_message(response, |m| {
                    m.from == **node && matches!(m.fate, Fate::Delivered(_))
                })
        };
        self.profile.acceptors.iter().filter(is_heard).count()
    }

    fn compare_values(&self, a: usize, b: usize) -> Finding {
        if self.options.nodes_propose_unasked {
            let asked = self.ledger.polls.first().map(|it| it.vote.value);
            return if asked.is_some() && asked == self.seen_value() {
                Finding::Adopted
            } else {
                Finding::Unclear
            };
        }
        let trace = self.trace();
        let calls = |node: usize| trace.calls.iter().filter(move |call| call.node == node);
        let has_proposed = |node, value: i64| {
            let text = trace.values.get(&value);
            calls(node)
                .filter_map(|call| call.value())
                .any(|own| own == value || text.is_some() && trace.values.get(&own) == text)
        };
        let result = calls(b).find_map(|call| match &call.outcome {
            Outcome::Ok(value) => value.as_i64(),
            _ => None,
        });
        match result.map(|value| (has_proposed(a, value), has_proposed(b, value))) {
            Some((true, false)) => Finding::Adopted,
            Some((false, true)) => Finding::Ignored,
            _ => Finding::Unclear,
        }
    }
}

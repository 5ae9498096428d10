//! Finds the votes in a finished round, for its story.
//!
//! The ledger knows what a correct acceptor would do, but the story is about an acceptor that may be wrong. So a vote needs a
//! reply like the vote in the survey.

use std::collections::BTreeSet;

use super::profile::{ACCEPT, PREPARE, Profile};
use super::traffic::{Broadcast, Role, Traffic};
use crate::content::Content;
use crate::search::decree::ledger::{Input, Ledger, Meaning};
use crate::trace::{Fate, Trace, Vote, VoteEvidence};

/// A smaller number may name a node.
const BALLOT_MIN: i64 = 10;

pub(super) struct Votes<'a> {
    pub(super) trace: &'a Trace,
    pub(super) traffic: &'a Traffic,
    pub(super) ledger: &'a Ledger,
    pub(super) profile: &'a Profile,
}

impl Votes<'_> {
    pub(super) fn all(&self) -> Vec<Vote> {
        let (mut votes, mut broadcasts) = (Vec::new(), Vec::new());
        for (index, request) in self.trace.messages.iter().enumerate() {
            let Some(broadcast) = self.broadcast_of(index) else {
                continue;
            };
            let value = self.value_in(index);
            let mut add = |step, node, evidence| {
                votes.push(Vote {
                    step,
                    node,
                    value,
                    evidence,
                })
            };
            if !broadcasts.contains(&broadcast)
                && !self.profile.asks_itself
                && self.profile.acceptors.contains(&request.from)
            {
                broadcasts.push(broadcast);
                add(request.sent, request.from, VoteEvidence::OwnRequest);
            }
            if let Fate::Delivered(step) = request.fate
                && self.profile.acceptors.contains(&request.to)
                && let Some(evidence) = self.evidence(index, step, broadcast)
            {
                add(step, request.to, evidence);
            }
        }
        votes.sort_by_key(|it| it.step);
        votes
    }

    /// `None` unless the message is a request for a vote. A proposer's request to itself has the broadcast of its siblings.
    fn broadcast_of(&self, index: usize) -> Option<Broadcast> {
        let (message, contents) = (&self.trace.messages[index], &self.traffic.contents);
        let of_request = |index: usize| match self.traffic.roles[index] {
            Role::Request(broadcast @ Broadcast { phase: ACCEPT, .. }) => Some(broadcast),
            _ => None,
        };
        if message.from != message.to {
            // A reaction to a request may be a reply that only resembles a request.
            let cause = self.trace.delivered(self.trace.first_sent(index));
            let is_reply = cause.is_some_and(|it| matches!(self.traffic.roles[it], Role::Request(_)))
                && self.trace.is_reply(index);
            let (example, _) = self.profile.stages.vote_exchange()?;
            return of_request(index).filter(|_| !is_reply && example.resembles(&contents[index]));
        }
        let mut siblings = (0..contents.len()).filter(|&it| self.trace.messages[it].sent == message.sent);
        siblings.find_map(|it| of_request(it).filter(|_| contents[it] == contents[index]))
    }

    fn value_in(&self, index: usize) -> Option<i64> {
        match self.profile.own_value_in(&self.traffic.contents[index]) {
            // The token of a word is no number.
            Some(value) => self.traffic.contents[index].has_number(value).then_some(value),
            None => self.trace.only_value_in(&self.trace.messages[index]),
        }
    }

    /// `None` if the acceptor has refused the request, or has not replied.
    fn evidence(&self, request: usize, step: usize, broadcast: Broadcast) -> Option<VoteEvidence> {
        let (messages, acceptor) = (&self.trace.messages, self.trace.messages[request].to);
        let is_outbid = self.ledger.journal.iter().any(|it| {
            let is_low = matches!(it.input, Input::Message(Meaning::Accept(vote), _) if Some(vote.ballot) < it.before.promised);
            (it.step, it.node) == (step, acceptor) && is_low
        }) || acceptor == broadcast.proposer && self.is_outbid_by_rival(step, broadcast);
        // A reply that a timer sends comes before the acceptor's next input.
        let is_input = |&later: &usize| {
            self.trace
                .delivered(later)
                .is_some_and(|it| messages[it].to == acceptor)
        };
        let end = (step + 1..self.trace.steps.len())
            .find(is_input)
            .unwrap_or(usize::MAX);
        let replies = Vec::from_iter((request + 1..messages.len()).filter(|&index| {
            let (reply, role) = (&messages[index], self.traffic.roles[index]);
            let is_reply = role == Role::Response(broadcast)
                || reply.sent == step
                    && (role == Role::Relay || reply.to == acceptor && acceptor == broadcast.proposer);
            reply.from == acceptor && (step..end).contains(&reply.sent) && is_reply
        }));
        if replies
            .iter()
            .any(|&reply| self.is_consent(request, reply, is_outbid))
        {
            return Some(VoteEvidence::Consent);
        }
        let (_, consent) = self.profile.stages.vote_exchange()?;
        let may_be_consent = |&reply: &usize| {
            !is_outbid
                || consent.has_shape_of(&self.traffic.contents[reply])
                    && consent.tag() == self.traffic.contents[reply].tag()
        };
        replies
            .iter()
            .any(may_be_consent)
            .then_some(VoteEvidence::UnclearReply)
    }

    /// Whether a proposer has promised a higher ballot than its own by the time of its request for votes.
    fn is_outbid_by_rival(&self, step: usize, broadcast: Broadcast) -> bool {
        let poll = self.ledger.polls.iter().find(|it| it.broadcast == broadcast);
        let mut earlier = self
            .ledger
            .journal
            .iter()
            .filter(|it| it.node == broadcast.proposer && it.step <= step);
        poll.is_some_and(|poll| earlier.any(|it| Some(poll.vote.ballot) < it.before.promised))
    }

    /// If a correct acceptor would refuse, only a reply that names itself like a vote counts.
    fn is_consent(&self, request: usize, reply: usize, is_outbid: bool) -> bool {
        let Some((example, consent)) = self.profile.stages.vote_exchange() else {
            return false;
        };
        // A receipt is the same for any request.
        if self.profile.stages.answer(PREPARE) == Some(consent) {
            return false;
        }
        let (request, reply) = (&self.traffic.contents[request], &self.traffic.contents[reply]);
        if consent.is_binary() {
            return !is_outbid && consent.has_shape_of(reply) && consent.tag() == reply.tag();
        }
        let name = own_words(consent, example);
        let asked = Vec::from_iter(example.numbers().zip(request.numbers()));
        // Some acceptors refuse with a flag, or by replying with their higher ballot.
        let refuses = |pair: (Option<i64>, Option<i64>)| match pair {
            (Some(0), Some(1)) | (Some(1), Some(0)) if is_outbid => true,
            (Some(usual), _) if is_outbid || usual >= BALLOT_MIN => {
                asked.iter().any(|it| it.0 == pair.0) && !asked.contains(&pair)
            }
            _ => false,
        };
        name == own_words(reply, request)
            && if name.is_empty() {
                !is_outbid && consent.has_shape_of(reply)
            } else {
                true
            }
            && !consent.numbers().zip(reply.numbers()).any(refuses)
    }
}

/// The words of a reply that its request lacks. The others may be a value.
fn own_words(reply: &Content, request: &Content) -> BTreeSet<u64> {
    let words = reply.words().iter().copied();
    words.filter(|it| !request.words().contains(it)).collect()
}

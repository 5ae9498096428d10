//! Recognises the votes of acceptors by the usual names of Paxos messages.
//!
//! A search recognises votes by the phases that it has confirmed. The replay of a step file has no search, and only these names.

use crate::content::Content;
use crate::trace::{Call, Fate, Message, Trace, Vote, VoteEvidence};

/// Parts of a message that show a refusal, and parts that show consent, in lower case.
const REFUSALS: [&str; 11] = [
    "nack", "nak", "reject", "refus", "deni", "deny", "declin", "fail", "false", "error", "ignor",
];
const CONSENTS: [&str; 4] = ["accepted", "ack", "ok", "true"];
/// A smaller number may name a node.
pub(crate) const BALLOT_MIN: i64 = 10;

impl Trace {
    /// The proposed value in a message, if the message has exactly one.
    pub(crate) fn only_value_in(&self, message: &Message) -> Option<i64> {
        let content = Content::of(message);
        let proposals = self.calls.iter().filter(|call| call.started <= message.sent);
        let mut values = proposals
            .filter_map(Call::value)
            .filter(|&it| content.has_value(self, message, it));
        let first = values.next()?;
        // Several numbers may stand for one value of a list.
        let is_same = |other| {
            other == first
                || self
                    .values
                    .get(&other)
                    .is_some_and(|it| Some(it) == self.values.get(&first))
        };
        values.all(is_same).then_some(first)
    }

    /// The votes for requests that are named like `accept`, and have a proposed value.
    pub fn named_votes(&self) -> Vec<Vote> {
        let mut votes = Vec::new();
        let is_sent_by = |node, index: &usize| self.messages[*index].from == node;
        for (index, request) in self.messages.iter().enumerate() {
            let Some(value) = self
                .only_value_in(request)
                .filter(|_| self.is_named_accept(index))
            else {
                continue;
            };
            let mut add = |step, node, evidence| {
                votes.push(Vote {
                    step,
                    node,
                    value: Some(value),
                    evidence,
                })
            };
            let is_acceptor = self
                .calls
                .iter()
                .any(|it| it.node == request.to && it.argument.is_some())
                || self.messages.iter().any(|it| {
                    it.to == request.from && mentions(it, &["prepare"]) && !mentions(it, &CONSENTS)
                });
            let asks_itself = self.sent_in(request.sent).any(|it| it.to == request.from);
            if is_acceptor && !asks_itself && request.copy_of.is_none() {
                add(request.sent, request.from, VoteEvidence::OwnRequest);
            }
            let Fate::Delivered(step) = request.fate else {
                continue;
            };
            let later = (index + 1..self.messages.len()).filter(|&it| self.messages[it].sent == step);
            let mut replies = later.filter(|it| is_sent_by(request.to, it) && !self.is_named_accept(*it));
            let Some(reply) =
                replies.find(|&it| request.from != request.to || self.messages[it].to == request.to)
            else {
                continue;
            };
            let (reply, asked) = (&self.messages[reply], Content::of(request));
            // Some acceptors refuse by replying with their higher ballot.
            let mut numbers = Vec::from_iter(Content::of(reply).numbers().flatten()).into_iter();
            let has_other_ballot = numbers.any(|it| it >= BALLOT_MIN && !asked.has_number(it));
            if !mentions(reply, &REFUSALS) {
                let is_consent = mentions(reply, &CONSENTS) && !has_other_ballot;
                add(
                    step,
                    request.to,
                    if is_consent {
                        VoteEvidence::Consent
                    } else {
                        VoteEvidence::UnclearReply
                    },
                );
            }
        }
        votes.sort_by_key(|it| it.step);
        votes.dedup();
        votes
    }

    fn is_named_accept(&self, index: usize) -> bool {
        let message = &self.messages[index];
        let text = message.shown().map(|it| it.to_lowercase()).unwrap_or_default();
        let is_verb = |(at, name): (usize, &str)| {
            !["ed", "or"]
                .iter()
                .any(|it| text[at + name.len()..].starts_with(it))
        };
        text.match_indices("accept").any(is_verb)
            && !mentions(
                message,
                &["promise", "prepare", "reply", "response", "_ok", "_ack"],
            )
            && !self.is_response(index)
    }
}

fn mentions(message: &Message, parts: &[&str]) -> bool {
    let text = message.shown().map(|it| it.to_lowercase()).unwrap_or_default();
    parts.iter().any(|part| text.contains(part))
}

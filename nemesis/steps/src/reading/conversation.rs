//! A trace, read with its baseline: the phase and ballot of each request, and the request and verdict of each reply.

use std::collections::BTreeSet;

use super::ballots::Ballot;
use super::parts::{self, Pairing, Part, Verdict};
use super::protocol::{self, Protocol};
use crate::examined::{Baseline, Unexplained};
use crate::trace::{Fate, Outcome, Phase, Trace};

/// The rules compare all pairs of messages.
const MESSAGES_MAX: usize = 6000;
/// An entry of a log has an index, a ballot and a command.
const REPORT_NUMBERS_MIN: usize = 3;
/// A handwritten step file may have smaller values, which are often equal to a term or an index.
pub(crate) const DISTINCT_VALUE_MIN: i64 = 100;

pub(crate) struct Conversation<'a> {
    pub(crate) trace: &'a Trace,
    pub(crate) baseline: &'a Baseline,
    pub(crate) parts: Vec<Part>,
    pub(crate) voters: BTreeSet<usize>,
    /// `ballot` or `term`.
    pub(crate) ballot_noun: &'static str,
    /// The values that clients have proposed, written or got.
    pub(crate) values: BTreeSet<i64>,
    pub(super) protocol: Box<dyn Protocol + 'a>,
}

/// A reply that certainly grants a request of one of the phases.
#[derive(Clone, Copy)]
pub(crate) struct Consent<'a> {
    pub(crate) request: &'a Part,
    pub(crate) reply: &'a Part,
    pub(crate) ballot: &'a Ballot,
}

impl<'a> Conversation<'a> {
    pub(crate) fn new(trace: &'a Trace, baseline: &'a Baseline) -> Result<Conversation<'a>, Unexplained> {
        let round = Conversation::with(trace, baseline)?;
        // If the baseline has no election, only this round can test the names of its messages.
        let is_tested = baseline.exchanges.iter().any(|it| it.phase == Phase::Prepare);
        let has_led = |vote: Consent<'_>| {
            let mut appends = round.requests(Phase::Accept);
            vote.request.phase == Some(Phase::Prepare)
                && appends.any(|it| it.0.from == vote.request.from && it.1 == vote.ballot)
        };
        if !is_tested && round.requests(Phase::Prepare).next().is_some() && !round.consents().any(has_led) {
            return Err(Unexplained::WrongNames);
        }
        Ok(round)
    }

    pub(super) fn with(trace: &'a Trace, baseline: &'a Baseline) -> Result<Conversation<'a>, Unexplained> {
        // A stored trace lacks the messages of its fills, so their writes would seem to have reached no node.
        let has_messages = |step: usize| trace.sent_in(step).any(|it| it.fate == Fate::Delivered(step));
        if trace.messages.len() > MESSAGES_MAX
            || (0..trace.steps.len()).any(|step| trace.is_fill(step) && !has_messages(step))
        {
            return Err(Unexplained::TooLong);
        }
        let mut parts = parts::split(trace);
        let protocol = protocol::read_requests(trace, baseline, &mut parts)?;
        let results = trace.calls.iter().filter_map(|call| match &call.outcome {
            Outcome::Ok(result) => result.as_i64(),
            _ => None,
        });
        let asked = parts.iter().filter_map(|it| it.value).filter(|&it| it > 0);
        let proposed = trace.calls.iter().filter_map(|it| it.value());
        let mut conversation = Conversation {
            trace,
            baseline,
            voters: baseline.voters.clone(),
            ballot_noun: if protocol.has_terms() { "term" } else { "ballot" },
            values: proposed.chain(results).chain(asked).collect(),
            parts,
            protocol,
        };
        conversation.pair_replies();
        conversation.judge_replies();
        if baseline.is_log {
            // The baseline may have missed a slow voter.
            let votes = conversation
                .consents()
                .filter(|it| it.request.phase == Some(Phase::Prepare));
            let nodes = Vec::from_iter(votes.flat_map(|it| [it.request.from, it.reply.from]));
            conversation.voters.extend(nodes);
        } else {
            // A proposer that asks in turn has not needed all acceptors in the baseline.
            let was_asked = |node| {
                baseline
                    .exchanges
                    .iter()
                    .any(|it| it.phase == Phase::Prepare && it.to == node)
            };
            let asked = conversation.requests(Phase::Prepare).map(|it| it.0.to);
            let nodes = Vec::from_iter(asked.filter(|&it| !was_asked(it)));
            conversation.voters.extend(nodes);
        }
        Ok(conversation)
    }

    /// A ballot as the labels of messages show it: `13` or `(1,n3)`, in the order of the message. Of the parts after the second,
    /// it has only those that vary.
    pub(crate) fn spelled(&self, ballot: &Ballot) -> String {
        let fields = self.protocol.ballot_layout().into_iter();
        let parts = Vec::from_iter(fields.enumerate().filter_map(|(position, (rank, is_node))| {
            let number = ballot.0.get(rank)?;
            let mut ballots = self.parts.iter().filter_map(|it| it.ballot.as_ref());
            let is_shown = position < 2 || ballots.any(|other| other.0.get(rank) != Some(number));
            let node = usize::try_from(*number).ok().filter(|_| is_node);
            let name = node.and_then(|it| self.trace.nodes.get(it.checked_sub(1)?));
            is_shown.then(|| name.cloned().unwrap_or_else(|| number.to_string()))
        }));
        match &parts[..] {
            [number] => number.clone(),
            _ => format!("({})", parts.join(",")),
        }
    }

    /// What a reply says on its face, whether or not its sender has a reason to refuse.
    pub(crate) fn verdict(&self, request: &Part, reply: &Part) -> Verdict {
        let has_value = || {
            let is_value =
                |it: &i64| self.values.contains(it) && (*it >= DISTINCT_VALUE_MIN || !self.baseline.is_log);
            reply.numbers().iter().any(is_value)
        };
        let has_report =
            request.phase == Some(Phase::Prepare) && (self.is_long(request, reply) || has_value());
        let is_unreadable = reply.fields.all.is_empty() && reply.is_cut;
        if is_unreadable {
            Verdict::Unclear
        } else {
            self.protocol.verdict(request, reply, has_report)
        }
    }

    fn pair_replies(&mut self) {
        let parts = &self.parts;
        let mut pairing = Pairing::new(self.trace, parts.iter().filter(|it| it.phase.is_some()));
        let mut requests: Vec<Option<usize>> = Vec::new();
        for reply in parts {
            let may_grant = |request: &Part| {
                let echo = self.protocol.echo(request, reply);
                self.verdict(request, reply) >= Verdict::Extended
                    && (echo.is_none() || echo == request.ballot)
            };
            // A proposer asks itself without a message, but its vote may go to the learners.
            let is_own_request = |it: &&Part| {
                let is_own = (it.from, it.sent, it.phase) == (reply.from, reply.sent, Some(Phase::Accept));
                is_own && it.value.is_some_and(|value| reply.carries(value)) && may_grant(it)
            };
            // A promise to oneself goes to no other node, unlike a heartbeat of the same step.
            let may_answer = |it: &Part| {
                let is_private = it.phase == Some(Phase::Prepare) && it.from == it.to;
                (!is_private || reply.to == it.from) && self.protocol.may_answer(it, reply)
            };
            requests.push(match reply.original {
                _ if reply.phase.is_some() => None,
                Some(original) => requests[original],
                None => (parts.iter().find(is_own_request).map(|it| it.index))
                    .or_else(|| pairing.request(parts, reply, may_answer, may_grant)),
            });
        }
        for (index, request) in requests.into_iter().enumerate() {
            self.parts[index].request = request;
            if let Some(request) = request {
                let (request, reply) = (&self.parts[request], &self.parts[index]);
                self.protocol.note_reply(request, reply);
                self.parts[index].echo = self.protocol.echo(request, reply);
            }
        }
    }

    fn judge_replies(&mut self) {
        for index in 0..self.parts.len() {
            let reply = &self.parts[index];
            let Some(request) = self.request_of(reply) else {
                continue;
            };
            let is_contested = self.parts.iter().any(|it| {
                let is_known = it.from == reply.from && it.sent <= reply.sent
                    || it.to == reply.from && it.has_arrived_by(reply.sent);
                let is_rival =
                    it.ballot > request.ballot || it.ballot == request.ballot && it.from != request.from;
                is_known && is_rival
            });
            let is_repeated = |it: &Part| {
                it.index != request.index
                    && it.ballot == request.ballot
                    && it.phase == request.phase
                    && it.to == request.to
            };
            self.parts[index].verdict = match self.verdict(request, reply) {
                Verdict::Extended if is_contested => Verdict::Unclear,
                Verdict::Extended => Verdict::Consent,
                // An acceptor has no reason to refuse, so this may be another form of consent.
                Verdict::Refusal
                    if !self.baseline.is_log && !is_contested && !self.parts.iter().any(is_repeated) =>
                {
                    Verdict::Unclear
                }
                verdict => verdict,
            };
        }
    }

    /// Whether a written value can be told from terms and indexes.
    pub(crate) fn can_trace(&self, value: i64) -> bool {
        self.baseline.value.is_some() && (value >= DISTINCT_VALUE_MIN || self.protocol.locates_values())
    }

    /// Whether a part has a written value. For any other part than a request to store entries, that may be a guess.
    pub(crate) fn has_write(&self, part: &Part, value: i64) -> bool {
        if part.phase == Some(Phase::Accept)
            && let Some(has_value) = self.protocol.has_in_place(part, value)
        {
            return has_value;
        }
        match part.phase {
            _ if value >= DISTINCT_VALUE_MIN || !part.carries(value) => part.carries(value),
            Some(phase) => phase == Phase::Heartbeat,
            None => self
                .request_of(part)
                .is_none_or(|request| self.is_long(request, part)),
        }
    }

    /// Whether a reply has so many more numbers than the usual consent that it may report entries of a log.
    fn is_long(&self, request: &Part, reply: &Part) -> bool {
        let consents = self.protocol.consents(request).into_iter();
        reply.numbers().len() >= consents.map(|it| it.numbers.len()).max().unwrap_or(0) + REPORT_NUMBERS_MIN
    }

    /// Whether requests of this type have got replies in the baseline.
    pub(crate) fn expects_reply(&self, request: &Part) -> bool {
        !self.protocol.consents(request).is_empty()
    }

    pub(crate) fn request_of(&self, reply: &Part) -> Option<&Part> {
        reply.request.map(|request| &self.parts[request])
    }

    /// The requests of a phase, each with its ballot.
    pub(crate) fn requests(&self, phase: Phase) -> impl DoubleEndedIterator<Item = (&Part, &Ballot)> + Clone {
        let requests = self.parts.iter().filter(move |it| it.phase == Some(phase));
        requests.filter_map(|it| Some((it, it.ballot.as_ref()?)))
    }

    /// In the order of sending. A vote that goes to several nodes is in the list several times.
    pub(crate) fn consents(&self) -> impl DoubleEndedIterator<Item = Consent<'_>> + Clone {
        let replies = self.parts.iter().filter(|it| it.verdict == Verdict::Consent);
        replies.filter_map(|reply| {
            let request = self.request_of(reply)?;
            let ballot = request
                .ballot
                .as_ref()
                .filter(|_| request.phase != Some(Phase::Announce))?;
            Some(Consent {
                request,
                reply,
                ballot,
            })
        })
    }

    /// The parts that have reached a node by a step, in the order of their arrival.
    pub(crate) fn inbox(&self, node: usize, last: usize) -> Vec<&Part> {
        let mut parts = Vec::from_iter(
            self.parts
                .iter()
                .filter(|it| it.to == node && it.has_arrived_by(last)),
        );
        parts.sort_by_key(|it| it.arrived);
        parts
    }

    /// Whether a part may be a consent to a request that passes a test. A reply to an unknown request may be any reply.
    pub(crate) fn may_grant(&self, reply: &Part, is_wanted: impl Fn(&Part) -> bool) -> bool {
        match self.request_of(reply) {
            Some(request) => reply.verdict != Verdict::Refusal && is_wanted(request),
            None => {
                let mut requests = self
                    .parts
                    .iter()
                    .filter(|it| it.phase.is_some() && it.to == reply.from);
                reply.phase.is_none()
                    && requests.any(|it| {
                        it.has_arrived_by(reply.sent)
                            && is_wanted(it)
                            && self.protocol.may_answer(it, reply)
                            && (reply.is_opaque() || self.verdict(it, reply) != Verdict::Refusal)
                    })
            }
        }
    }

    /// Whether a node has sent something that the baseline does not explain, between two steps.
    pub(crate) fn sends_unknown(&self, node: usize, first: usize, last: usize) -> bool {
        let mut own = self
            .parts
            .iter()
            .filter(|it| it.from == node && (first..=last).contains(&it.sent));
        own.any(|it| it.phase.is_none() && it.request.is_none() && !it.may_be_greeting)
    }

    /// Whether a node is a voter whose consent to its own requests no message shows.
    pub(crate) fn votes_unseen(&self, node: usize) -> bool {
        self.voters.contains(&node)
            && !self
                .parts
                .iter()
                .any(|it| it.from == it.to && it.ballot.is_some())
    }

    pub(crate) fn majority(&self) -> usize {
        self.voters.len() / 2 + 1
    }

    /// Whether the replies to two requests have the same type, so that they mean the same.
    pub(crate) fn is_answered_like_accept(&self, request: &Part) -> bool {
        self.protocol.is_answered_like_accept(request)
    }
}

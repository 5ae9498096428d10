//! One sentence of fact about a stall. It says what the connected nodes do, and accuses no one: the messages do not show which
//! timer or condition has failed.
//!
//! The sentence has no step numbers, because a story shows only a sample of these steps.

use std::collections::BTreeSet;

use history::text::{counted, listed};

use super::wording::Wording;
use crate::examined::{Baseline, Explanation};
use crate::reading::{Consent, Conversation, Part, Verdict};
use crate::trace::{Call, Fate, LivenessCheck, Message, Outcome, Phase, Trace};

/// A longer check is judged by its beginning, because reading compares all pairs of messages.
const MESSAGES_MAX: usize = 2000;

/// The code of a fact, its subject, and its sentence without the full stop.
type Fact = (&'static str, usize, String);

struct Stall<'a> {
    trace: &'a Trace,
    check: &'a LivenessCheck,
    /// The connected nodes, or only the member that does not catch up.
    subjects: Vec<usize>,
}

/// The trace has to have all steps of its liveness check.
pub(super) fn fact(trace: &Trace, baseline: Option<&Baseline>) -> Option<Explanation> {
    let check = trace.liveness_check.as_ref()?;
    let mut subjects = check.nodes.clone();
    subjects.retain(|&node| check.lag.as_ref().is_none_or(|lag| lag.node == trace.nodes[node]));
    let stall = Stall {
        trace,
        check,
        subjects,
    };
    let beginning = beginning(trace);
    let of_protocol = baseline
        .and_then(|it| Conversation::new(beginning.as_ref().unwrap_or(trace), it).ok())
        .and_then(|round| {
            let (code, node, text) = stall
                .idle_quorum(&round)
                .or_else(|| stall.futile_request(&round))?;
            let scope = beginning
                .as_ref()
                .map(|it| format!("In the first {} of the stall, ", duration(it, check.first_step)));
            Some((code, node, scope.unwrap_or_default() + &text))
        });
    let (code, node, text) = of_protocol
        .or_else(|| stall.silence())
        .or_else(|| stall.traffic())?;
    Some(Explanation {
        rule: format!("stall-{code}"),
        text: text + ".",
        node,
        steps: Vec::new(),
    })
}

/// `None` if the whole trace is short enough.
fn beginning(trace: &Trace) -> Option<Trace> {
    let first = trace.messages.partition_point(|it| it.sent < trace.lead_up());
    let end = trace.messages.get(first + MESSAGES_MAX)?.sent;
    let mut trace = trace.clone();
    trace.steps.truncate(end);
    trace.messages.retain(|it| it.sent < end);
    for message in &mut trace.messages {
        if matches!(message.fate, Fate::Delivered(step) if step >= end) {
            message.fate = Fate::Held;
        }
    }
    Some(trace)
}

/// The time from a step to the end of the trace.
fn elapsed_ms(trace: &Trace, first: usize) -> u64 {
    trace.steps[first..].iter().map(|it| it.elapsed_ms).sum()
}

fn duration(trace: &Trace, first: usize) -> String {
    match elapsed_ms(trace, first) {
        ms @ ..2000 => format!("{ms} ms"),
        ms => format!("{} s", ms / 1000),
    }
}

impl Stall<'_> {
    fn calls(&self) -> impl Iterator<Item = &Call> + Clone {
        self.trace
            .calls
            .iter()
            .filter(|it| it.started >= self.check.first_step)
    }

    /// The messages that a node sends during the check to other nodes.
    fn sent_by(&self, node: usize) -> impl Iterator<Item = &Message> + Clone {
        let first = self.check.first_step;
        let messages = self
            .trace
            .messages
            .iter()
            .filter(move |it| it.from == node && it.to != node);
        messages.filter(move |it| it.sent >= first)
    }

    fn names(&self, nodes: impl IntoIterator<Item = usize>) -> String {
        listed(
            &Vec::from_iter(nodes.into_iter().map(|it| self.trace.nodes[it].clone())),
            "and",
        )
    }

    /// A node hears the consent of a majority, and never takes the next step.
    fn idle_quorum(&self, round: &Conversation<'_>) -> Option<Fact> {
        let first = self.check.first_step;
        let consents = Vec::from_iter(round.consents().filter(|it| {
            it.request.sent >= first && it.reply.to == it.request.from && it.reply.arrived.is_some()
        }));
        let quorum = |own: &Consent<'_>, is_wanted: &dyn Fn(&Part) -> bool| {
            let node = own.request.from;
            let same = consents
                .iter()
                .filter(|it| it.request.from == node && it.ballot == own.ballot);
            let nodes = same.filter(|it| is_wanted(it.request)).map(|it| it.reply.from);
            let nodes = BTreeSet::from_iter(nodes.filter(|it| round.voters.contains(it)));
            let counts_itself = round.votes_unseen(node) && nodes.len() < round.majority();
            let itself = if counts_itself { " with itself" } else { "" };
            (nodes.len() + usize::from(counts_itself) >= round.majority())
                .then(|| format!("{}, a majority{itself}", self.names(nodes)))
        };
        let words = Wording::new(round);
        let is_log = round.baseline.is_log;
        let after_votes = |it: &Consent<'_>| {
            let node = it.request.from;
            // An update has succeeded before a check of reads or of convergence.
            let mut calls = self.calls().filter(|call| call.node == node);
            let is_completed = |call: &Call| call.node == node && call.is_ok() && call.ended >= Some(first);
            if it.request.phase != Some(Phase::Accept) || self.trace.calls.iter().any(is_completed) {
                return None;
            }
            let value = if is_log {
                let is_carried = |&value: &i64| round.can_trace(value) && round.has_write(it.request, value);
                calls.find_map(|call| call.value().filter(is_carried))?
            } else {
                calls.next().and(it.request.value)?
            };
            let voters = quorum(it, &|other| {
                other.phase == Some(Phase::Accept) && other.carries(value)
            })?;
            let (name, value) = (words.node(node), words.value(value));
            Some((
                "quorum",
                node,
                format!("{name} gets the consent to {value} from {voters}, and completes no call"),
            ))
        };
        let after_promises = |it: &Consent<'_>| {
            let node = it.request.from;
            let mut own = round
                .parts
                .iter()
                .filter(|it| it.from == node && it.sent >= first);
            if own.any(|it| matches!(it.phase, Some(Phase::Accept | Phase::Heartbeat)))
                || round.sends_unknown(node, it.reply.arrived?, it.reply.arrived? + 1)
            {
                return None;
            }
            let voters = quorum(it, &|other| other.phase == Some(Phase::Prepare))?;
            let (noun, next) = if is_log {
                ("vote", "acts as the leader")
            } else {
                ("promise", "asks for votes")
            };
            let (name, ballot) = (words.node(node), words.ballot(it.ballot));
            Some((
                "quorum",
                node,
                format!("{name} gets the {noun} for {ballot} from {voters}, and never {next}"),
            ))
        };
        // The next step may lie beyond the beginning of a long check.
        let early = || consents.iter().take(consents.len().div_ceil(2));
        let fact = early()
            .find_map(after_votes)
            .or_else(|| early().find_map(after_promises));
        fact.filter(|_| self.check.lag.is_none() && self.check.awaited_read.is_none())
    }

    /// The most frequent request that a node never grants, or stops granting.
    fn futile_request(&self, round: &Conversation<'_>) -> Option<Fact> {
        let first = self.check.first_step;
        let mut verdicts = vec![None; round.parts.len()];
        for reply in &round.parts {
            if let Some(request) = round.request_of(reply) {
                verdicts[request.index] = verdicts[request.index].max(Some(round.verdict(request, reply)));
            }
        }
        let fact = |from: usize, to: usize, phase: Phase| {
            let requests = Vec::from_iter(round.parts.iter().filter(|it| {
                (it.from, it.to, it.phase) == (from, to, Some(phase))
                    && it.arrived >= Some(first)
                    && round.expects_reply(it)
            }));
            let futile = requests
                .iter()
                .rev()
                .take_while(|it| verdicts[it.index] <= Some(Verdict::Refusal));
            let count = futile.clone().count();
            // The check first delivers the held messages, which are often out of date.
            let recent = futile.clone().filter(|it| it.sent >= first).count();
            let since = futile.clone().last()?.arrived?;
            // A reply to an unknown request may be the consent.
            let is_unpaired = |it: &Part| {
                (it.from, it.to) == (to, from)
                    && it.sent >= since
                    && it.phase.is_none()
                    && it.request.is_none()
            };
            if 2 * count <= requests.len() || round.parts.iter().any(is_unpaired) {
                return None;
            }
            let refusals = futile.filter(|it| verdicts[it.index].is_some()).count();
            let (code, reaction) = match refusals {
                0 => ("unanswered", "never replies".to_owned()),
                _ if refusals == count => ("refused", "always refuses".to_owned()),
                _ => ("refused", format!("refuses {refusals} and ignores the rest")),
            };
            let purpose = match (phase, round.baseline.is_log) {
                (Phase::Prepare, false) => "for a promise",
                (Phase::Prepare, true) | (_, false) => "for a vote",
                (_, true) => "to append to its log",
            };
            let [sender, receiver] = [from, to].map(|it| &self.trace.nodes[it]);
            let run = if count < requests.len() { " in a row" } else { "" };
            let text = format!(
                "{receiver} gets {} {purpose}{run} from {sender}, and {reaction}",
                counted(count, "request")
            );
            Some(((recent, count), (code, to, text)))
        };
        let links = self
            .check
            .nodes
            .iter()
            .flat_map(|&from| self.subjects.iter().map(move |&to| (from, to)));
        let facts =
            links.flat_map(|(from, to)| [Phase::Prepare, Phase::Accept].map(|phase| fact(from, to, phase)));
        let ((recent, count), fact) = facts.flatten().max_by_key(|it| it.0)?;
        // One lost election says nothing about nodes that go on talking.
        let requests = round
            .parts
            .iter()
            .filter(|it| it.phase.is_some() && it.arrived >= Some(first));
        (recent > 2 || requests.count() <= 2 * count).then_some(fact)
    }

    /// A node that gets messages or calls, and sends nothing to the connected nodes for most of the check.
    fn silence(&self) -> Option<Fact> {
        let (trace, check) = (self.trace, self.check);
        let facts = self.subjects.iter().filter_map(|&node| {
            let last = self
                .sent_by(node)
                .filter(|it| check.nodes.contains(&it.to))
                .last();
            let first = last.map_or(check.first_step, |it| it.sent + 1);
            if 4 * elapsed_ms(trace, first) < 3 * elapsed_ms(trace, check.first_step) {
                return None;
            }
            let has_arrived = |it: &&Message| matches!(it.fate, Fate::Delivered(step) if step >= first);
            let messages = trace
                .messages
                .iter()
                .filter(|it| it.to == node && it.from != node);
            let messages = messages.filter(has_arrived).count();
            let calls = self.calls().filter(|it| it.node == node && !it.is_ok());
            let refused = calls.clone().filter(|it| it.outcome == Outcome::Fail).count();
            let open = calls.count() - refused;
            let input = if messages > open {
                format!("gets {}", counted(messages, "message"))
            } else if open > 0 {
                format!("leaves {} without a result", counted(open, "call"))
            } else if refused > 0 {
                format!("refuses {}", counted(refused, "call"))
            } else {
                return None;
            };
            let receivers = self.sent_by(node).filter(|it| it.sent >= first);
            let receivers = BTreeSet::from_iter(receivers.map(|it| it.to));
            let output = if receivers.is_empty() {
                "sends nothing to other nodes".to_owned()
            } else {
                format!(
                    "sends messages only to the disconnected {}",
                    self.names(receivers)
                )
            };
            let text = format!(
                "{} {input}, and {output} for {}",
                trace.nodes[node],
                duration(trace, first)
            );
            Some(((messages.max(open), messages), ("silent", node, text)))
        });
        facts.max_by_key(|it| it.0).map(|it| it.1)
    }

    fn traffic(&self) -> Option<Fact> {
        let nodes = &self.check.nodes;
        let messages = nodes
            .iter()
            .flat_map(|&node| self.sent_by(node))
            .filter(|it| nodes.contains(&it.to));
        let refused = self.calls().filter(|it| it.outcome == Outcome::Fail).count();
        let open = self.calls().filter(|it| !it.is_ok()).count() - refused;
        let text = format!(
            "{} exchange {} in {}, refuse {}, and leave {open} without a result",
            self.names(nodes.iter().copied()),
            counted(messages.count(), "message"),
            duration(self.trace, self.check.first_step),
            counted(refused, "call"),
        );
        Some(("traffic", *self.subjects.first()?, text))
    }
}

//! The protocol's messages within the messages of a trace, and the requests that they may answer.

use super::ballots::Ballot;
use super::fields::Fields;
use crate::trace::{Fate, Message, Phase, Trace};

/// A trace cuts longer texts.
const TEXT_CHARS_MAX: usize = 2000;

/// What a reply says about its request.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Verdict {
    Refusal,
    Unclear,
    /// The reply is like a consent with further fields. It consents unless its sender has a reason to refuse.
    Extended,
    Consent,
}

/// One message of the protocol. TCP can join several in one message of the trace.
#[derive(Debug, Clone)]
pub(crate) struct Part {
    /// The position among the parts, which is the order of sending.
    pub(crate) index: usize,
    pub(crate) message: usize,
    pub(crate) from: usize,
    pub(crate) to: usize,
    /// The step in which the node sent the part, or the original of a copy.
    pub(crate) sent: usize,
    pub(crate) arrived: Option<usize>,
    /// The original of a copy.
    pub(crate) original: Option<usize>,
    /// For a request of a known type.
    pub(crate) phase: Option<Phase>,
    /// For a request of one of the phases.
    pub(crate) ballot: Option<Ballot>,
    /// For a request for a vote in a decree.
    pub(crate) value: Option<i64>,
    /// For a reply: the position of its request.
    pub(crate) request: Option<usize>,
    /// For a reply: the ballot at the place where a consent repeats the ballot of its request.
    pub(crate) echo: Option<Ballot>,
    /// For a reply.
    pub(crate) verdict: Verdict,
    /// Whether the trace lacks the end of the content.
    pub(super) is_cut: bool,
    pub(super) content: String,
    pub(super) fields: Fields,
}

impl Part {
    /// Whether the content has a number, such as a written value.
    pub(crate) fn carries(&self, number: i64) -> bool {
        self.fields.numbers.contains(&number)
    }

    /// Whether a reply has a number, other than in the ballot that it repeats.
    pub(crate) fn reports(&self, number: i64) -> bool {
        let count = |numbers: &[i64]| numbers.iter().filter(|&&it| it == number).count();
        count(self.numbers()) > self.echo.as_ref().map_or(0, |echo| count(&echo.0))
    }

    pub(crate) fn numbers(&self) -> &[i64] {
        &self.fields.numbers
    }

    /// Whether the part may have values that it does not show, as a snapshot does.
    pub(crate) fn is_opaque(&self) -> bool {
        const SHORT_FIELDS_MAX: usize = 5;
        let is_unknown = self.phase.is_none() && self.request.is_none();
        self.is_cut || self.fields.has_blob || is_unknown && self.fields.all.len() > SHORT_FIELDS_MAX
    }

    pub(crate) fn has_arrived_by(&self, step: usize) -> bool {
        self.arrived.is_some_and(|arrived| arrived <= step)
    }
}

pub(super) fn split(trace: &Trace) -> Vec<Part> {
    let mut parts: Vec<Part> = Vec::new();
    for (index, message) in trace.messages.iter().enumerate() {
        let originals = message
            .copy_of
            .map(|it| parts.partition_point(|part| part.message < it));
        for (position, (content, fields)) in contents(trace, message).into_iter().enumerate() {
            parts.push(Part {
                index: parts.len(),
                message: index,
                from: message.from,
                to: message.to,
                sent: trace.first_sent(index),
                arrived: match message.fate {
                    Fate::Delivered(step) => Some(step),
                    _ => None,
                },
                original: originals.map(|first| first + position),
                phase: None,
                ballot: None,
                value: None,
                request: None,
                echo: None,
                verdict: Verdict::Unclear,
                is_cut: match &message.text {
                    Some(text) => text.len() >= TEXT_CHARS_MAX || text.contains('…'),
                    None => content.len() < 2 * message.bytes,
                },
                content,
                fields,
            });
        }
    }
    parts
}

/// Each value is spelled as its number. A text is split if each of its lines is a whole message.
fn contents(trace: &Trace, message: &Message) -> Vec<(String, Fields)> {
    let mut text = match &message.text {
        Some(text) => text.trim().to_owned(),
        None => format!("0x{}", message.hex.as_deref().unwrap_or_default()),
    };
    for (number, spelled) in trace.values.iter().filter(|_| message.text.is_some()) {
        text = with_number(&text, spelled, *number);
    }
    let parse = |text: &str| (text.to_owned(), Fields::parse(text, &trace.nodes));
    let joined = text.replace("}{", "}\n{");
    let lines = Vec::from_iter(joined.lines().map(parse));
    let is_whole = |(line, fields): &(String, Fields)| {
        fields.all.len() > 1 && line.matches(['{', '[']).count() == line.matches(['}', ']']).count()
    };
    if lines.len() > 1 && lines.iter().all(is_whole) {
        lines
    } else {
        vec![parse(&text)]
    }
}

fn with_number(text: &str, spelled: &str, number: i64) -> String {
    let (mut result, mut end) = (String::new(), 0);
    for (start, _) in text.match_indices(spelled).filter(|_| !spelled.is_empty()) {
        let after = start + spelled.len();
        if !text[..start].ends_with(char::is_alphanumeric)
            && !text[after..].starts_with(char::is_alphanumeric)
        {
            result += &format!("{}{number}", &text[end..start]);
            end = after;
        }
    }
    result + &text[end..]
}

/// Finds the requests of replies, in the order of the parts.
pub(super) struct Pairing<'a> {
    trace: &'a Trace,
    /// For each node, the requests that it gets, and whether it has answered them.
    inboxes: Vec<Vec<(usize, bool)>>,
}

impl<'a> Pairing<'a> {
    pub(super) fn new(trace: &'a Trace, requests: impl Iterator<Item = &'a Part>) -> Pairing<'a> {
        let mut inboxes = vec![Vec::new(); trace.nodes.len()];
        for request in requests.filter(|it| it.arrived.is_some()) {
            inboxes[request.to].push((request.index, false));
        }
        Pairing { trace, inboxes }
    }

    /// The request that a part answers. `fits` says whether the part may be the consent to a request.
    pub(super) fn request(
        &mut self,
        parts: &[Part],
        reply: &Part,
        fits: impl Fn(&Part) -> bool,
    ) -> Option<usize> {
        let (trace, node) = (self.trace, reply.from);
        let start = (0..reply.sent).rfind(|&step| trace.is_restart(step) && trace.actor(step) == Some(node));
        let inbox = self.inboxes[node]
            .iter()
            .map(|&(request, is_answered)| (&parts[request], is_answered));
        let inbox =
            Vec::from_iter(inbox.filter(|(it, _)| {
                it.index < reply.index && it.has_arrived_by(reply.sent) && it.arrived > start
            }));
        // A vote may go to other nodes than the proposer.
        let handled_in = |step: usize| {
            let handled = inbox.iter().filter(|it| it.0.arrived == Some(step));
            let order = |&&(it, is_answered): &&(&Part, bool)| {
                (
                    it.from != reply.to,
                    if is_answered {
                        usize::MAX - it.index
                    } else {
                        it.index
                    },
                )
            };
            handled.min_by_key(order).map(|it| it.0)
        };
        // A timer or another thread has sent the reply, perhaps after several inputs.
        let mut open = Vec::from_iter(
            inbox
                .iter()
                .filter(|it| !it.1 && it.0.from == reply.to)
                .map(|it| it.0),
        );
        let last_output = parts[..reply.index]
            .iter()
            .rfind(|it| it.from == node && it.sent < reply.sent)
            .map(|it| it.sent);
        let is_recent = |it: &&Part| it.arrived > last_output;
        let recent = Vec::from_iter(open.iter().copied().filter(is_recent));
        open.retain(|it| fits(it));
        if open.iter().any(is_recent) {
            open.retain(is_recent);
        }
        let request = match (handled_in(reply.sent), &open[..], &recent[..]) {
            (Some(request), ..) => request,
            (None, [first, others @ ..], _) => others
                .iter()
                .all(|it| it.content == first.content)
                .then_some(*first)?,
            (None, [], [_, _, ..]) => return None,
            (None, [], [only]) if only.arrived == Some(trace.input_step(reply.sent)) => only,
            (None, [], [_]) => return None,
            (None, [], []) => handled_in(trace.input_step(reply.sent))?,
        };
        let entry = self.inboxes[node].iter_mut().find(|it| it.0 == request.index)?;
        entry.1 |= request.from == reply.to;
        Some(request.index)
    }
}

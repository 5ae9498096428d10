//! Finds the step in which a leader has won: the response that made it address all its peers.

use std::ops::RangeInclusive;

use super::Reign;
use crate::content::{self, Content};
use crate::trace::{Action, Call, Message, Outcome, Trace};

fn sent_by(trace: &Trace, node: usize, step: usize) -> impl Iterator<Item = &Message> {
    let messages = trace.sent_in(step);
    messages.filter(move |message| message.from == node && message.to != node)
}

/// The last step among `steps` in which a node has won an election.
pub(super) fn victory(trace: &Trace, leader: usize, steps: RangeInclusive<usize>) -> Option<usize> {
    let (since, before) = (*steps.start(), *steps.end());
    let is_own = |step: &usize| trace.actor(*step) == Some(leader);
    let is_relay = |step: &usize| {
        is_own(step)
            && trace.is_relay(*step)
            && !asks_next_peer(trace, leader, *step)
            && trace.delivered(*step).is_some_and(|vote| trace.is_reply(vote))
    };
    let root = |step: usize| trace.lineage(step).last().unwrap_or(step);
    // A campaign begins with a timer, or with a call that the node refuses at once.
    let is_refused = |call: &Call| call.outcome == Outcome::Fail && call.ended == Some(call.started);
    let is_campaign = |step: &usize| match trace.steps[root(*step)].action {
        Action::Call { .. } => trace
            .calls
            .iter()
            .any(|call| call.started == root(*step) && is_refused(call)),
        _ => true,
    };
    let is_recent = |step: &usize| trace.lineage(*step).nth(2).is_some_and(|asked| asked >= since);
    let mut relays = steps.rev().filter(is_relay).filter(is_recent).filter(is_campaign);
    // A late response can wake a leader whose heartbeat is overdue. That broadcast only repeats the answered request.
    let last =
        (relays.clone().find(|step| !is_repetition(trace, leader, *step))).or_else(|| relays.next())?;
    // Pre-votes precede the victory, and news of the first commit can follow it. An earlier broadcast was already a
    // leader's only if it has the words that tell a leader's requests from the campaign.
    let request = |step: usize| sent_by(trace, leader, step).last().map(Content::of);
    let latest = (last + 1..=before).rev().find_map(request);
    // If a pre-vote is followed by a silent victory, the last broadcast is the request for votes.
    let calls = trace.calls.iter().map(|call| call.started);
    let of_call = calls
        .filter(|step| (last..=before).contains(step))
        .find_map(request);
    if let (Some(own), Some(of_call), Some(earlier)) =
        (request(last), of_call, answered(trace, last).map(Content::of))
        && earlier.has_words_common_to(&own, &of_call)
        && !of_call.has_words_common_to(&own, &earlier)
    {
        return None;
    }
    let is_leaders = |step: &usize| {
        let (Some(own), Some(latest), Some(broadcast)) = (request(*step), &latest, request(last)) else {
            return false;
        };
        let has_common_words = |content: &Content| content.has_words_common_to(latest, &broadcast);
        has_common_words(&own) && request(root(last)).is_some_and(|campaign| !has_common_words(&campaign))
    };
    Some(
        trace
            .lineage(last)
            .filter(is_relay)
            .take_while(is_leaders)
            .last()
            .unwrap_or(last),
    )
}

/// The request whose response arrives in a step.
fn answered(trace: &Trace, step: usize) -> Option<&Message> {
    Some(&trace.messages[trace.delivered(trace.lineage(step).nth(1)?)?])
}

/// Whether a response makes a node send the same type of request again.
fn is_repetition(trace: &Trace, node: usize, step: usize) -> bool {
    let kind = |message: &Message| Content::of(message).type_hash();
    answered(trace, step).map(kind) == sent_by(trace, node, step).last().map(kind)
}

/// Whether a step only continues a broadcast, as in a program that calls one peer after another.
fn asks_next_peer(trace: &Trace, node: usize, step: usize) -> bool {
    let sent = Vec::from_iter(sent_by(trace, node, step));
    let ([next], Some(previous)) = (&sent[..], answered(trace, step)) else {
        return false;
    };
    // Encrypted requests show their type at most by their size.
    let is_alike = is_repetition(trace, node, step) || next.text.is_none() && next.bytes == previous.bytes;
    is_alike && sent_by(trace, node, previous.sent).all(|it| it.to != next.to)
}

/// The reign that the response of a step begins.
pub(super) fn reign(trace: &Trace, step: usize) -> Option<Reign> {
    let (leader, request) = (trace.actor(step)?, answered(trace, step));
    let asked_in = |step: usize| trace.lineage(step).nth(2);
    let campaign = Vec::from_iter(std::iter::successors(asked_in(step), |&step| {
        asked_in(step).filter(|_| asks_next_peer(trace, leader, step))
    }));
    let is_vote = |other: &usize| {
        asked_in(*other).is_some_and(|it| campaign.contains(&it))
            || answered(trace, *other)
                .zip(request)
                .is_some_and(|(it, last)| it.from == leader && (&it.text, &it.hex) == (&last.text, &last.hex))
    };
    let own = (0..=step).rev().filter(|&it| trace.actor(it) == Some(leader));
    let votes = own
        .take_while(|&it| !trace.is_restart(it))
        .filter(is_vote)
        .filter_map(|it| trace.delivered(it));
    let mut voters = Vec::from_iter(
        votes
            .map(|vote| trace.messages[vote].from)
            .filter(|&it| it != leader),
    );
    voters.sort_unstable();
    voters.dedup();
    // A victory without a majority accuses the program, so it needs a new type of request, and a complete count.
    if voters.len() < trace.nodes.len() / 2 {
        if is_repetition(trace, leader, step) {
            return None;
        } else if campaign.iter().all(|&it| sent_by(trace, leader, it).count() < 2) {
            voters.clear();
        }
    }
    Some(Reign {
        voters,
        ..Reign::exact(trace, leader, step)
    })
}

/// The types of the answered request and of the broadcast, if a response makes its receiver address all peers anew.
pub(super) fn signature(trace: &Trace, step: usize) -> Option<[u64; 2]> {
    if !trace.is_reply(trace.delivered(step)?) || !trace.is_relay(step) {
        return None;
    }
    let broadcast = sent_by(trace, trace.actor(step)?, step).last()?;
    let kinds = [answered(trace, step)?, broadcast].map(content::kind);
    (kinds[0] != kinds[1]).then_some(kinds)
}

//! Finds the steps of a trace in which nodes became leaders, without knowing the protocol.
//!
//! A node that sends a client's call to all its peers is a leader. Its reign began when a response made it address them
//! all. A leader that gets no call in the trace stays unknown.

use crate::content::Content;
use crate::trace::{Action, Call, Message, Outcome, Trace};

/// The beginning of a reign.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Reign {
    /// Index of the step in which the deciding vote arrived.
    pub step: usize,
    /// The new leader.
    pub leader: usize,
    /// The other nodes whose responses the leader had got by then.
    pub voters: Vec<usize>,
}

/// The reigns of a round with keys, in order.
pub fn reigns(trace: &Trace) -> Vec<Reign> {
    let calls = trace.calls.iter().filter(|_| trace.has_keys());
    let mut victories: Vec<usize> = (calls.flat_map(|call| evidence(trace, call)))
        .filter_map(|(leader, step)| victory(trace, leader, step))
        .collect();
    victories.sort_unstable();
    victories.dedup();
    let mut reigns: Vec<Reign> = Vec::new();
    for reign in victories.into_iter().filter_map(|step| reign(trace, step)) {
        let restarts = |step: usize| trace.is_restart(step) && trace.actor(step) == Some(reign.leader);
        let goes_on = |last: &Reign| last.leader == reign.leader && !(last.step..reign.step).any(restarts);
        if !reigns.last().is_some_and(goes_on) {
            reigns.push(reign);
        }
    }
    reigns
}

/// The steps in which a call shows that its node leads.
fn evidence(trace: &Trace, call: &Call) -> Vec<(usize, usize)> {
    let mut receivers = sent_by(trace, call.node, call.started).map(|message| message.to);
    let first = receivers.next();
    let is_broadcast = receivers.any(|receiver| Some(receiver) != first);
    // A follower would forward the call to one node.
    let success = call
        .ended
        .filter(|_| call.is_ok() && (is_broadcast || first.is_none()));
    let steps = is_broadcast.then_some(call.started).into_iter().chain(success);
    steps.map(|step| (call.node, step)).collect()
}

fn sent_by(trace: &Trace, node: usize, step: usize) -> impl Iterator<Item = &Message> {
    let messages = trace.messages.iter();
    messages.filter(move |message| message.sent == step && message.from == node && message.to != node)
}

/// The step in which a node won the last election before a step.
fn victory(trace: &Trace, leader: usize, before: usize) -> Option<usize> {
    let is_own = |step: &usize| trace.actor(*step) == Some(leader);
    let is_relay = |step: &usize| {
        is_own(step)
            && trace.is_relay(*step)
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
    let since_restart = (0..=before)
        .rev()
        .take_while(|step| !(is_own(step) && trace.is_restart(*step)));
    // A late response can wake a leader whose heartbeat is overdue. That broadcast only repeats the answered request.
    let is_repetition = |step: &usize| {
        let answered = trace.lineage(*step).nth(1).and_then(|step| trace.delivered(step));
        let kind = |message: &Message| Content::of(message).type_hash();
        answered.map(|index| kind(&trace.messages[index])) == sent_by(trace, leader, *step).last().map(kind)
    };
    let last = since_restart
        .filter(is_relay)
        .filter(is_campaign)
        .min_by_key(is_repetition)?;
    // Pre-votes precede the victory, and news of the first commit can follow it. An earlier broadcast was already a
    // leader's only if it has the words that tell a leader's requests from the campaign.
    let request = |step: usize| sent_by(trace, leader, step).last().map(Content::of);
    let latest = (last + 1..=before).rev().find_map(request);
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

fn reign(trace: &Trace, step: usize) -> Option<Reign> {
    let leader = trace.actor(step)?;
    let request = |step: usize| trace.lineage(step).nth(2);
    let is_vote = |other: &usize| trace.actor(*other) == Some(leader) && request(*other) == request(step);
    let votes = (0..=step)
        .filter(is_vote)
        .filter_map(|step| trace.delivered(step));
    let mut voters = Vec::from_iter(votes.map(|vote| trace.messages[vote].from));
    voters.sort_unstable();
    voters.dedup();
    Some(Reign { step, leader, voters })
}

//! Finds the steps of a trace in which nodes became leaders, without knowing the protocol.
//!
//! A node that sends a client's call to all its peers is a leader. Its reign began when a response made it address them
//! all. A leader that gets no call in the trace stays unknown, and so does a leader that sends nothing when it wins.

use crate::content::Content;
use crate::trace::{Action, Call, Message, Outcome, Trace};

/// The beginning of a reign.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Reign {
    /// Index of the step in which the deciding vote arrived.
    pub step: usize,
    /// The new leader.
    pub leader: usize,
    /// The other nodes whose responses the leader had got by then. Empty if the trace does not show all of them.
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
    let since_restart = (0..=before)
        .rev()
        .take_while(|step| !(is_own(step) && trace.is_restart(*step)));
    // A late response can wake a leader whose heartbeat is overdue. That broadcast only repeats the answered request.
    let last = since_restart
        .filter(is_relay)
        .filter(is_campaign)
        .min_by_key(|step| is_repetition(trace, leader, *step))?;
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

fn reign(trace: &Trace, step: usize) -> Option<Reign> {
    let (leader, request) = (trace.actor(step)?, answered(trace, step));
    let asked_in = |step: usize| trace.lineage(step).nth(2);
    let campaign = Vec::from_iter(std::iter::successors(asked_in(step), |&step| {
        asked_in(step).filter(|_| asks_next_peer(trace, leader, step))
    }));
    let is_vote = |other: &usize| {
        asked_in(*other).is_some_and(|it| campaign.contains(&it))
            || answered(trace, *other)
                .zip(request)
                .is_some_and(|(it, last)| it.from == leader && Content::of(it) == Content::of(last))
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
    Some(Reign { step, leader, voters })
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    const ALL: &[usize] = &[1, 2, 3, 4];
    const ASK: &str = "RequestVote term=1 last=0";
    const HEARTBEAT: &str = "Append term=1 entries=[]";

    /// The step and the voters of each reign of node 0, among five nodes. In each turn, a peer responds, or with 0 a timer
    /// fires. Node 0 then sends a text to some peers. A call follows the last turn.
    fn marks(turns: &[(usize, &str, &[usize])]) -> Vec<(usize, Vec<usize>)> {
        let (mut steps, mut messages) = (Vec::new(), Vec::new());
        let mut step = |action, from: usize, text: &str, receivers: &[usize]| {
            let first = messages.len();
            for to in receivers {
                messages.push(json!({"from": from, "to": to, "text": text, "bytes": 1, "sent": steps.len(), "fate": "held"}));
            }
            steps.push(json!({"action": action, "elapsed_ms": 0, "log": []}));
            first
        };
        let deliver = |message: usize| json!({"do": "deliver", "message": message});
        let mut requests = [0; 5];
        for &(peer, text, receivers) in turns {
            let action = match peer {
                0 => json!({"do": "wait", "node": 0, "limit_ms": 5000}),
                _ => deliver(step(deliver(requests[peer]), peer, "Yes", &[0])),
            };
            for (to, index) in receivers.iter().zip(step(action, 0, text, receivers)..) {
                requests[*to] = index;
            }
        }
        step(
            json!({"do": "call", "node": 0}),
            0,
            "Append term=1 entries=[write]",
            ALL,
        );
        let call = json!({"node": 0, "function": "write", "started": steps.len() - 1, "outcome": "pending"});
        let trace = json!({
            "nodes": ["a", "b", "c", "d", "e"], "key": 1, "steps": steps, "messages": messages,
            "calls": [call], "is_violation": true
        });
        let reigns = reigns(&serde_json::from_value(trace).unwrap());
        reigns.into_iter().map(|it| (it.step, it.voters)).collect()
    }

    #[test]
    fn a_candidate_that_asks_in_turn_wins_with_all_its_votes() {
        assert_eq!(
            marks(&[(0, ASK, &[1]), (1, ASK, &[2]), (2, HEARTBEAT, ALL)]),
            [(4, vec![1, 2])]
        );
        let with_timeout = marks(&[
            (0, ASK, &[1]),
            (1, ASK, &[2]),
            (0, ASK, &[3]),
            (3, HEARTBEAT, &[1]),
            (1, HEARTBEAT, &[2]),
        ]);
        assert_eq!(with_timeout, [(5, vec![1, 3])]);
    }

    #[test]
    fn a_silent_victory_has_no_mark() {
        assert_eq!(marks(&[(0, ASK, &[1]), (1, ASK, &[2]), (2, "", &[])]), []);
        let pre_vote = (0, "PreVote term=1 last=0", ALL);
        assert_eq!(
            marks(&[pre_vote, (1, "", &[]), (2, ASK, ALL), (1, "", &[]), (2, "", &[])]),
            []
        );
    }

    #[test]
    fn a_leader_with_too_few_votes_is_marked() {
        assert_eq!(marks(&[(0, ASK, ALL), (1, HEARTBEAT, ALL)]), [(2, vec![1])]);
    }
}

//! What a trace shows about leaders, writes and snapshots, whatever the plan has intended.

use super::pattern::Role;
use super::{Record, reads, terms};
use crate::reigns::Reign;
use crate::search::log::SnapshotSigns;
use crate::trace::{Attempt, Call, Fate, MemberStep, OperatorCall, Outcome, Trace};

/// `N` is a node, or its role in a situation.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Event<N> {
    /// Only in a pattern: this event does not occur between its neighbours.
    Not(&'static Event<Role>),
    Wins(N),
    /// The first node gets a message from the second.
    Hears(N, N),
    /// A timer makes a node that does not lead address a peer.
    Campaigns(N),
    /// The first node gets a request of the second node's campaign.
    HearsCandidate(N, N),
    /// The same for a campaign in the term that the first node has last heard of.
    HearsRival(N, N),
    /// The node gets a response to a campaign that it has given up.
    HearsLateVote(N),
    /// The node gets a request of a leader, and has heard of a later term.
    HearsDeposed(N),
    /// The node has got a write that succeeds. It gets an older request of that leader, or one that a timer has repeated
    /// before that success.
    HearsOutdated(N),
    Restarts(N),
    GetsRead(N),
    GetsRetry(N),
    /// The node accepts an update, and does not acknowledge it before another node wins.
    Strands(N),
    /// An update succeeds at the node.
    Acknowledges(N),
    /// An update succeeds while the node gets no message.
    Misses(N),
    /// The node accepts a call while an update of the same key is open.
    Competes(N),
    /// The node shows that it has a snapshot.
    Compacts(N),
    GetsSnapshot(N),
    /// The node accepts a request of the operator that names no other node.
    Maintains(N),
    /// The first node accepts a request that names the second.
    Transfers(N, N),
    /// The node is asked to remove a member, and has not done so when another node wins.
    StrandsRemoval(N),
    /// The removal of the node succeeds.
    Leaves(N),
    Joins(N),
    /// The node has compacted its log, and gets a request other than a snapshot. The sender had not heard the node's last
    /// response before the compaction.
    HearsCompacted(N),
    /// A read succeeds at the node, of a key that has had an update.
    Rereads(N),
    /// A read succeeds at the node, of a key that another node had acknowledged before a change of leader.
    Audits(N),
    /// The node acknowledges an update that is audited later.
    Commits(N),
    /// The node is a follower in the bare majority behind such an update, which it got in an [`Event::HearsCompacted`].
    BacksCompacted(N),
    /// The node gets a read of a key that another node has acknowledged behind its back, in a round in which reads work.
    GetsStaleRead(N),
}

impl<N> Event<N> {
    pub(super) fn map<M>(self, node: impl Fn(N) -> M) -> Event<M> {
        match self {
            Event::Not(event) => Event::Not(event),
            Event::Wins(a) => Event::Wins(node(a)),
            Event::Campaigns(a) => Event::Campaigns(node(a)),
            Event::HearsCandidate(a, b) => Event::HearsCandidate(node(a), node(b)),
            Event::Hears(a, b) => Event::Hears(node(a), node(b)),
            Event::HearsLateVote(a) => Event::HearsLateVote(node(a)),
            Event::HearsDeposed(a) => Event::HearsDeposed(node(a)),
            Event::HearsOutdated(a) => Event::HearsOutdated(node(a)),
            Event::HearsRival(a, b) => Event::HearsRival(node(a), node(b)),
            Event::Restarts(a) => Event::Restarts(node(a)),
            Event::GetsRead(a) => Event::GetsRead(node(a)),
            Event::GetsRetry(a) => Event::GetsRetry(node(a)),
            Event::Strands(a) => Event::Strands(node(a)),
            Event::Acknowledges(a) => Event::Acknowledges(node(a)),
            Event::Misses(a) => Event::Misses(node(a)),
            Event::Competes(a) => Event::Competes(node(a)),
            Event::Compacts(a) => Event::Compacts(node(a)),
            Event::GetsSnapshot(a) => Event::GetsSnapshot(node(a)),
            Event::Maintains(a) => Event::Maintains(node(a)),
            Event::Transfers(a, b) => Event::Transfers(node(a), node(b)),
            Event::StrandsRemoval(a) => Event::StrandsRemoval(node(a)),
            Event::Leaves(a) => Event::Leaves(node(a)),
            Event::Joins(a) => Event::Joins(node(a)),
            Event::HearsCompacted(a) => Event::HearsCompacted(node(a)),
            Event::Rereads(a) => Event::Rereads(node(a)),
            Event::Audits(a) => Event::Audits(node(a)),
            Event::Commits(a) => Event::Commits(node(a)),
            Event::BacksCompacted(a) => Event::BacksCompacted(node(a)),
            Event::GetsStaleRead(a) => Event::GetsStaleRead(node(a)),
        }
    }
}

/// Events, each with its step.
pub(super) type Timeline = Vec<(usize, Event<usize>)>;

/// The events of a round, in their order.
pub(super) fn events(record: Record<'_>) -> Vec<Event<usize>> {
    let trace = record.trace;
    let mut timeline = Vec::from_iter(record.reigns.iter().map(|it| (it.step, Event::Wins(it.leader))));
    let snapshots = SnapshotSigns::new(trace);
    let mut compactions = vec![None; trace.nodes.len()];
    for step in 0..trace.steps.len() {
        timeline.extend(
            compacted_receiver(trace, step, &compactions)
                .filter(|_| snapshots.receiver(step).is_none())
                .map(|node| (step, Event::HearsCompacted(node))),
        );
        for event in of_step(trace, record, &snapshots, step) {
            if let Event::Compacts(node) = event {
                compactions[node] = Some(step);
            }
            timeline.push((step, event));
        }
    }
    terms::add(&mut timeline, record);
    for call in &trace.calls {
        add_call(&mut timeline, trace, record, call);
    }
    for call in &trace.operator_calls {
        add_request(&mut timeline, record, call);
    }
    reads::add(&mut timeline, record);
    timeline.sort_by_key(|(step, _)| *step);
    timeline.into_iter().map(|(_, event)| event).collect()
}

fn of_step(
    trace: &Trace,
    record: Record<'_>,
    snapshots: &SnapshotSigns<'_>,
    step: usize,
) -> impl Iterator<Item = Event<usize>> {
    let mut events = Vec::new();
    if let Some(message) = record.delivered(step).map(|index| &trace.messages[index]) {
        events.push(Event::Hears(message.to, message.from));
    }
    if let Some(node) = snapshots.receiver(step) {
        events.extend([Event::GetsSnapshot(node), Event::Compacts(node)]);
    }
    events.extend(snapshots.owners(step).map(Event::Compacts));
    if trace.is_restart(step) {
        events.extend(trace.actor(step).map(Event::Restarts));
    }
    events.into_iter()
}

/// The node of an [`Event::HearsCompacted`]. `compactions` has the step of each node's last compaction.
fn compacted_receiver(trace: &Trace, step: usize, compactions: &[Option<usize>]) -> Option<usize> {
    let request = &trace.messages[trace.delivered(step)?];
    let compaction = compactions[request.to]?;
    let reply = trace
        .messages
        .iter()
        .rposition(|it| (it.from, it.to) == (request.to, request.from) && it.sent <= compaction)?;
    let was_heard = matches!(trace.messages[reply].fate, Fate::Delivered(at) if at <= request.sent);
    (trace.is_response(reply) && !was_heard).then_some(request.to)
}

fn add_call(timeline: &mut Timeline, trace: &Trace, record: Record<'_>, call: &Call) {
    let &Call { node, started, .. } = call;
    let is_open = |other: &Call| {
        other.key == call.key
            && other.started < started
            && other.ended.is_none_or(|end| end > started)
            && !record.store.is_read(other)
    };
    if call.outcome != Outcome::Fail && trace.calls.iter().any(is_open) {
        timeline.push((started, Event::Competes(node)));
    }
    if record.store.is_read(call) {
        return timeline.push((started, Event::GetsRead(node)));
    }
    timeline.extend(
        record
            .audits_with_writes
            .then_some((started, Event::GetsRead(node))),
    );
    timeline.extend((call.attempt == Attempt::Retry).then_some((started, Event::GetsRetry(node))));
    let success = call.ended.filter(|_| call.is_ok());
    let is_refused =
        call.outcome == Outcome::Fail && call.ended.is_some_and(|end| trace.input_step(end) == started);
    if !is_refused && is_overtaken(record, node, started, success) {
        timeline.push((started, Event::Strands(node)));
    }
    if let Some(end) = success {
        timeline.push((end, Event::Acknowledges(node)));
        timeline.extend(deaf_nodes(trace, started, end).map(|peer| (end, Event::Misses(peer))));
    }
}

/// Whether another node wins between the start of a request and its success.
fn is_overtaken(record: Record<'_>, node: usize, started: usize, success: Option<usize>) -> bool {
    let overtakes =
        |it: &Reign| it.leader != node && it.step > started && success.is_none_or(|end| end >= it.step);
    record.reigns.iter().any(overtakes)
}

/// The nodes that take no part in the steps from `first` to `last`.
fn deaf_nodes(trace: &Trace, first: usize, last: usize) -> impl Iterator<Item = usize> {
    (0..trace.nodes.len()).filter(move |&node| {
        (first..=last)
            .all(|step| trace.actor(step) != Some(node) && !trace.steps[step].action.among().contains(&node))
    })
}

fn add_request(timeline: &mut Timeline, record: Record<'_>, call: &OperatorCall) {
    let &OperatorCall { node, started, .. } = call;
    if call.outcome == Outcome::Fail && call.ended == Some(started) {
        return;
    }
    let success = call.ended.filter(|_| call.is_ok());
    match (MemberStep::named(&call.request.name), call.request.member) {
        (None, Some(heir)) => timeline.push((started, Event::Transfers(node, heir))),
        (None, None) => timeline.push((started, Event::Maintains(node))),
        (Some(MemberStep::Remove), Some(member)) => {
            timeline.extend(
                is_overtaken(record, node, started, success)
                    .then_some((started, Event::StrandsRemoval(node))),
            );
            timeline.extend(success.map(|end| (end, Event::Leaves(member))));
        }
        (Some(MemberStep::Join), _) => timeline.extend(success.map(|end| (end, Event::Joins(node)))),
        _ => {}
    }
}

//! What a trace shows about leaders, writes and snapshots, whatever the plan has intended.

use crate::search::log::recognise::SnapshotSigns;
use crate::search::log::round::Ledger;
use crate::trace::{Action, Attempt, Call, MemberStep, OperatorCall, Outcome, Trace};

/// `N` is a node, or its role in a situation.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Event<N> {
    /// An election begins that the node wins.
    Wins(N),
    /// A timer makes the node address a peer.
    TimesOut(N),
    /// The first node gets a message from the second.
    Hears(N, N),
    /// The node gets a message from before the last election.
    HearsOld(N),
    /// The first node gets a request for its vote. The second node has timed out after the last but one election, and had
    /// heard nothing of the last election, so it probably campaigns in the same term.
    HearsRival(N, N),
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
}

impl<N> Event<N> {
    pub(super) fn map<M>(self, node: impl Fn(N) -> M) -> Event<M> {
        match self {
            Event::Wins(a) => Event::Wins(node(a)),
            Event::TimesOut(a) => Event::TimesOut(node(a)),
            Event::Hears(a, b) => Event::Hears(node(a), node(b)),
            Event::HearsOld(a) => Event::HearsOld(node(a)),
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
        }
    }
}

/// Events, each with its step.
type Timeline = Vec<(usize, Event<usize>)>;

/// The events before the step `end`, in their order.
pub(crate) fn events(trace: &Trace, ledger: &Ledger<'_>, end: usize) -> Vec<Event<usize>> {
    let mut timeline = Vec::from_iter(
        ledger
            .reigns
            .iter()
            .map(|&(step, node)| (step, Event::Wins(node))),
    );
    let snapshots = SnapshotSigns::new(trace);
    for step in 0..end {
        timeline.extend(of_step(trace, ledger, &snapshots, step).map(|event| (step, event)));
    }
    for call in &trace.calls {
        add_call(&mut timeline, trace, ledger, call);
    }
    for call in &trace.operator_calls {
        add_request(&mut timeline, ledger, call);
    }
    timeline.retain(|(step, _)| *step < end);
    timeline.sort_by_key(|(step, _)| *step);
    timeline.into_iter().map(|(_, event)| event).collect()
}

fn of_step(
    trace: &Trace,
    ledger: &Ledger<'_>,
    snapshots: &SnapshotSigns<'_>,
    step: usize,
) -> impl Iterator<Item = Event<usize>> {
    let mut events = Vec::new();
    if let Some(message) = trace.delivered(step).map(|index| &trace.messages[index]) {
        let is_old = ledger
            .reigns
            .iter()
            .any(|(start, _)| (message.sent + 1..step).contains(start));
        events.push(Event::Hears(message.to, message.from));
        events.extend(
            is_from_rival(trace, ledger, step, message.from)
                .then_some(Event::HearsRival(message.to, message.from)),
        );
        events.extend(is_old.then_some(Event::HearsOld(message.to)));
    }
    if let Some(node) = snapshots.receiver(step) {
        events.extend([Event::GetsSnapshot(node), Event::Compacts(node)]);
    }
    events.extend(snapshots.owners(step).map(Event::Compacts));
    match trace.steps[step].action {
        Action::Wait { node, .. } if trace.sent_in(step).any(|it| it.from == node && it.to != node) => {
            events.push(Event::TimesOut(node));
        }
        _ if trace.is_restart(step) => events.extend(trace.actor(step).map(Event::Restarts)),
        _ => {}
    }
    events.into_iter()
}

fn add_call(timeline: &mut Timeline, trace: &Trace, ledger: &Ledger<'_>, call: &Call) {
    let &Call { node, started, .. } = call;
    let is_open = |other: &Call| {
        other.key == call.key
            && other.started < started
            && other.ended.is_none_or(|end| end > started)
            && !ledger.is_read(other)
    };
    if call.outcome != Outcome::Fail && trace.calls.iter().any(is_open) {
        timeline.push((started, Event::Competes(node)));
    }
    if ledger.is_read(call) {
        return timeline.push((started, Event::GetsRead(node)));
    }
    timeline.extend((call.attempt == Attempt::Retry).then_some((started, Event::GetsRetry(node))));
    let success = call.ended.filter(|_| call.is_ok());
    let is_refused =
        call.outcome == Outcome::Fail && call.ended.is_some_and(|end| trace.input_step(end) == started);
    if !is_refused && is_overtaken(ledger, node, started, success) {
        timeline.push((started, Event::Strands(node)));
    }
    if let Some(end) = success {
        timeline.push((end, Event::Acknowledges(node)));
        timeline.extend(deaf_nodes(trace, started, end).map(|peer| (end, Event::Misses(peer))));
    }
}

/// Whether another node begins to win between the start of a request and its success.
fn is_overtaken(ledger: &Ledger<'_>, node: usize, started: usize, success: Option<usize>) -> bool {
    let overtakes = |&(start, leader): &(usize, usize)| {
        leader != node && start > started && success.is_none_or(|end| end >= start)
    };
    ledger.reigns.iter().any(overtakes)
}

/// Whether the message of a step goes back to the timer of a node that has not led, and knew nothing of the last election.
fn is_from_rival(trace: &Trace, ledger: &Ledger<'_>, step: usize, sender: usize) -> bool {
    let reigns = &ledger.reigns[..ledger.reigns.partition_point(|it| it.0 <= step)];
    let ([.., (election, _)], Some(timeout)) = (reigns, trace.lineage(step).last()) else {
        return false;
    };
    let mut recent = reigns.iter().rev().take(2);
    matches!(trace.steps[timeout].action, Action::Wait { node, .. } if node == sender)
        && recent.all(|&(start, leader)| leader != sender && (start == *election || start < timeout))
        && (*election..timeout).all(|it| trace.delivered(it).is_none() || trace.actor(it) != Some(sender))
}

/// The nodes that take no part in the steps from `first` to `last`.
fn deaf_nodes(trace: &Trace, first: usize, last: usize) -> impl Iterator<Item = usize> {
    (0..trace.nodes.len()).filter(move |&node| {
        (first..=last)
            .all(|step| trace.actor(step) != Some(node) && !trace.steps[step].waiting.contains(&node))
    })
}

fn add_request(timeline: &mut Timeline, ledger: &Ledger<'_>, call: &OperatorCall) {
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
                is_overtaken(ledger, node, started, success)
                    .then_some((started, Event::StrandsRemoval(node))),
            );
            timeline.extend(success.map(|end| (end, Event::Leaves(member))));
        }
        (Some(MemberStep::Join), _) => timeline.extend(success.map(|end| (end, Event::Joins(node)))),
        _ => {}
    }
}

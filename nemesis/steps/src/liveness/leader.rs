//! Whether the nodes of a check have a leader. A jump of the clocks would depose that leader, and so cure its stall.

use std::collections::{BTreeMap, BTreeSet};

use crate::content::Content;
use crate::trace::{Action, Trace};

/// Whether, in the second half of the steps from `first_step` on, the timers of only one node of a store have sent something,
/// and all others have answered. Messages that the timers of every node send, such as pings, do not count.
pub(super) fn is_steady(trace: &Trace, nodes: &[usize], first_step: usize) -> bool {
    let steps = || first_step.midpoint(trace.steps.len())..trace.steps.len();
    let timers = steps().filter(|&step| matches!(trace.steps[step].action, Action::Wait { .. }));
    let mut senders: BTreeMap<u64, BTreeSet<usize>> = BTreeMap::new();
    for message in timers.flat_map(|step| trace.sent_in(step)) {
        if message.to != message.from && nodes.contains(&message.to) {
            let kind = Content::of(message).type_hash();
            senders.entry(kind).or_default().insert(message.from);
        }
    }
    let mut senders = senders.values().filter(|it| it.len() < nodes.len()).flatten();
    let Some(&leader) = senders.next().filter(|_| trace.has_keys()) else {
        return false;
    };
    let has_answered = |&node: &usize| {
        let mut arrivals = steps().filter_map(|step| trace.delivered(step));
        node == leader
            || arrivals.any(|it| (trace.messages[it].from, trace.messages[it].to) == (node, leader))
    };
    senders.all(|&node| node == leader) && nodes.iter().all(has_answered)
}

/// Whether the nodes of a store have talked since `first_step`, but not steadily, as in an election.
pub(super) fn may_be_new(trace: &Trace, nodes: &[usize], first_step: usize) -> bool {
    let has_talked = (first_step..trace.steps.len()).any(|step| trace.delivered(step).is_some());
    trace.has_keys() && has_talked && !is_steady(trace, nodes, first_step)
}

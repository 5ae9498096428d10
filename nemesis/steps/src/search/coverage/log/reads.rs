//! The events in which a client would see damage: reads of earlier writes, and the writes that such reads check.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;

use super::Record;
use super::events::{Event, Timeline};
use crate::trace::{Call, Fate, Outcome, Trace};

pub(super) fn add(timeline: &mut Timeline, record: Record<'_>) {
    let (reads, updates): (Vec<&Call>, Vec<&Call>) = record
        .trace
        .calls
        .iter()
        .partition(|call| record.store.is_read(call));
    let reads = if record.audits_with_writes {
        updates.clone()
    } else {
        reads
    };
    let do_reads_work = reads.iter().any(|read| read.is_ok());
    for read in &reads {
        let earlier = || {
            updates
                .iter()
                .filter(|it| it.key == read.key && it.started < read.started)
        };
        if do_reads_work && earlier().any(|update| is_behind(record, read, update)) {
            timeline.push((read.started, Event::GetsStaleRead(read.node)));
        }
        let Some(end) = success(read) else { continue };
        if earlier().any(|update| update.outcome != Outcome::Fail) {
            timeline.push((end, Event::Rereads(read.node)));
        }
        if earlier().any(|update| audits(record, read, update)) {
            timeline.push((end, Event::Audits(read.node)));
        }
    }
    for update in updates {
        if let Some(end) = success(update)
            && reads.iter().any(|read| audits(record, read, update))
        {
            timeline.push((end, Event::Commits(update.node)));
            let followers = senders(record.trace, update.node, update.started..=end);
            if followers.len() <= record.trace.nodes.len() / 2 {
                for node in followers {
                    let arrival = arrival(record.trace, update, node);
                    if arrival.is_some_and(|step| timeline.contains(&(step, Event::HearsCompacted(node)))) {
                        timeline.push((end, Event::BacksCompacted(node)));
                    }
                }
            }
        }
    }
}

/// The first step in which a follower gets a message that may contain an update.
fn arrival(trace: &Trace, update: &Call, follower: usize) -> Option<usize> {
    (update.started..=update.ended?).find(|&step| {
        let message = trace.delivered(step).map(|index| &trace.messages[index]);
        message.is_some_and(|it| (it.from, it.to) == (update.node, follower) && it.sent >= update.started)
    })
}

fn success(call: &Call) -> Option<usize> {
    call.ended.filter(|_| call.is_ok())
}

/// The winner of the last election by a step.
fn leader_at(record: Record<'_>, step: usize) -> Option<usize> {
    record
        .reigns
        .iter()
        .rfind(|it| it.step <= step)
        .map(|it| it.leader)
}

/// Whether a read has to return an update that another node has acknowledged.
fn must_show(read: &Call, update: &Call) -> bool {
    read.key == update.key
        && read.node != update.node
        && success(update).is_some_and(|end| end < read.started)
}

/// A follower may forward a read, so another node alone does not show that the update has outlived its leader.
fn audits(record: Record<'_>, read: &Call, update: &Call) -> bool {
    read.is_ok()
        && must_show(read, update)
        && read.ended.and_then(|end| leader_at(record, end)) != leader_at(record, update.started)
}

/// Whether the node of a read has neither won an election nor heard from the node of an update, since that update began.
fn is_behind(record: Record<'_>, read: &Call, update: &Call) -> bool {
    must_show(read, update)
        && record
            .reigns
            .iter()
            .all(|it| it.leader != read.node || !(update.started..=read.started).contains(&it.step))
        && !senders(record.trace, read.node, update.started..=read.started).contains(&update.node)
}

/// The peers that a node has heard from in some steps.
fn senders(trace: &Trace, node: usize, steps: RangeInclusive<usize>) -> BTreeSet<usize> {
    let received = trace.messages.iter().filter(|it| {
        it.to == node && it.from != it.to && matches!(it.fate, Fate::Delivered(at) if steps.contains(&at))
    });
    received.map(|it| it.from).collect()
}

#[cfg(test)]
mod tests {
    use super::Event::{Audits, Commits, GetsStaleRead, Rereads};
    use super::*;
    use crate::reigns::Reign;
    use crate::stepper::Store;
    use crate::trace::Attempt;

    /// The events of a write to key 1 at node 0 in step 1, and of a read in step 3.
    fn events(reigns: &[(usize, usize)], node: usize, key: u64, outcome: Outcome) -> Vec<Event<usize>> {
        let call = |function: &str, node, key, step, outcome| Call {
            node,
            function: function.to_owned(),
            key,
            argument: None,
            attempt: Attempt::First,
            started: step,
            ended: Some(step),
            outcome,
            process: None,
            is_mismatch: false,
        };
        let trace = &Trace {
            calls: vec![
                call("write", 0, 1, 1, Outcome::Ok(7.into())),
                call("read", node, key, 3, outcome),
            ],
            ..Trace::default()
        };
        let store = &Store::Registers { has_cas: false };
        let reigns = &Vec::from_iter(
            reigns
                .iter()
                .map(|&(step, leader)| Reign::silent(leader, step, step)),
        );
        let mut timeline = Timeline::new();
        add(
            &mut timeline,
            Record {
                trace,
                store,
                reigns,
                background: &[],
                audits_with_writes: false,
            },
        );
        timeline.into_iter().map(|it| it.1).collect()
    }

    #[test]
    fn only_a_successful_read_of_its_key_under_another_leader_audits_a_write() {
        let ok = || Outcome::Ok(7.into());
        let change = [(0, 0), (2, 1)];
        assert_eq!(events(&change, 1, 1, ok()), [Rereads(1), Audits(1), Commits(0)]);
        assert_eq!(events(&change, 1, 1, Outcome::Fail), []);
        assert_eq!(events(&change, 1, 2, ok()), []);
        assert_eq!(events(&change, 0, 1, ok()), [Rereads(0)]);
        assert_eq!(events(&change[..1], 1, 1, ok()), [GetsStaleRead(1), Rereads(1)]);
    }
}

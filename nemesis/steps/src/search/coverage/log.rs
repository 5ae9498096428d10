//! Judges a round of a replicated log: looks for the `pattern` of each of the `rules` among the `events` of the trace.

mod events;
mod pattern;
mod reads;
mod rules;
mod terms;

use super::{Occurrence, Rule};
use crate::handshake;
use crate::reigns::Reign;
use crate::stepper::{Options, Store};
use crate::trace::Trace;
use pattern::Positions;
use rules::RULES;

/// The rules that also apply to a store without a leader.
const LEADERLESS: [&str; 2] = ["competing-calls", "walk"];

/// A finished round.
#[derive(Clone, Copy)]
pub(crate) struct Record<'a> {
    trace: &'a Trace,
    store: &'a Store,
    /// Whether a write stands in for a read, because it makes its node print what the node has applied.
    audits_with_writes: bool,
    /// For each message, whether it is no part of the protocol, as a health probe is.
    background: &'a [bool],
    reigns: &'a [Reign],
}

impl<'a> Record<'a> {
    pub(crate) fn new(
        trace: &'a Trace,
        options: &'a Options,
        background: &'a [bool],
        reigns: &'a [Reign],
    ) -> Self {
        Record {
            trace,
            store: options.store.as_ref().expect("a log has a store"),
            audits_with_writes: options.audits_with_writes(),
            background,
            reigns,
        }
    }

    /// The message of the protocol that arrives in a step.
    fn delivered(&self, step: usize) -> Option<usize> {
        self.trace.delivered(step).filter(|&index| {
            !self.background[index] && !handshake::is_tls_control(&self.trace.messages[index])
        })
    }

    /// Whether a node sends a message of the protocol to a peer in a step.
    fn has_sent(&self, node: usize, step: usize) -> bool {
        let first = self.trace.messages.partition_point(|it| it.sent < step);
        let mut sent = self.trace.sent_in(step).zip(&self.background[first..]);
        sent.any(|(it, is_background)| it.from == node && it.to != node && !is_background)
    }
}

pub(crate) fn rules(is_leaderless: bool) -> impl Iterator<Item = &'static Rule> {
    let all = RULES.iter().map(|it| &it.rule);
    all.filter(move |rule| !is_leaderless || LEADERLESS.contains(&rule.name))
}

pub(crate) fn judge(record: Record<'_>) -> Vec<Occurrence> {
    let positions = Positions::new(&events::events(record), record.trace.nodes.len());
    let occurred = RULES.iter().filter(|it| positions.show(it.situation));
    Vec::from_iter(occurred.map(|it| Occurrence {
        rule: &it.rule,
        // A finding ends its round, and is damage that was seen.
        is_exercised: record.trace.is_violation || positions.show(&[it.situation, it.check].concat()),
    }))
}

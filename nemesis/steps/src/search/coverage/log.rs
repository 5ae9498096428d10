//! Judges a round of a replicated log: looks for the `pattern` of each of the `rules` among the `events` of the trace.

mod events;
mod pattern;
mod reads;
mod rules;

use super::{Occurrence, Rule};
use crate::stepper::Store;
use crate::trace::Trace;
use pattern::Positions;
use rules::RULES;

/// The rules that also apply to a store without a leader.
const LEADERLESS: [&str; 2] = ["competing-calls", "walk"];

/// A finished round.
#[derive(Clone, Copy)]
pub(crate) struct Record<'a> {
    pub(crate) trace: &'a Trace,
    pub(crate) store: &'a Store,
    /// Whether a write stands in for a read, because it makes its node print what the node has applied.
    pub(crate) audits_with_writes: bool,
    /// For each message, whether it is no part of the protocol, as a health probe is.
    pub(crate) background: &'a [bool],
    /// For each election that showed the signs of a victory: its first step, and its winner.
    pub(crate) reigns: &'a [(usize, usize)],
}

impl Record<'_> {
    /// The message of the protocol that arrives in a step.
    fn delivered(&self, step: usize) -> Option<usize> {
        self.trace
            .delivered(step)
            .filter(|&index| !self.background[index])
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

#[cfg(test)]
mod tests {
    use super::events::Event::{Acknowledges, GetsRead, Hears, Rereads, TimesOut, Wins};
    use super::*;

    #[test]
    fn an_undisturbed_reign_has_no_situation() {
        let exchange = [TimesOut(0), Hears(1, 0), Hears(2, 0), Hears(0, 1), Hears(0, 2)];
        let work = [&exchange[..], &[Acknowledges(0), GetsRead(0), Rereads(0)]].concat();
        let positions = Positions::new(&[vec![Wins(0)], work.repeat(20)].concat(), 3);
        for it in &RULES {
            assert!(!positions.show(it.situation), "{}", it.rule.name);
        }
    }

    #[test]
    fn each_rule_needs_every_event_of_its_situation_and_of_its_check() {
        for it in &RULES {
            let pattern = [it.situation, it.check].concat();
            let events = Vec::from_iter(pattern.iter().map(|event| event.map(|role| role as usize)));
            assert!(Positions::new(&events, 5).show(&pattern), "{}", it.rule.name);
            for missing in 0..events.len() {
                let mut others = events.clone();
                others[missing] = GetsRead(5);
                assert!(
                    !Positions::new(&others, 5).show(&pattern),
                    "{}: {missing}",
                    it.rule.name
                );
            }
        }
    }
}

//! Finds the contradiction in an illegal decree. Prefers the fewest operations, then the most obvious
//! contradiction.

use super::Case;
use crate::proof::argument::Argument;
use crate::proof::verify;
use crate::{ReasonKind, Violation};
use history::{Operation, Outcome};
use rustc_hash::FxHashMap;
use std::cmp::min_by_key;

/// Maximum number of distinct responses that are considered for the clearest pair.
const VALUES_MAX: usize = 16;

impl Case<'_> {
    /// Finds the contradiction and explains it; `None` if the decree is legal.
    pub(super) fn find(&self) -> Option<Violation> {
        let returned_null = |it: &Operation| it.outcome == Outcome::Ok && it.output.is_null();
        let mut null_proposals = self.numbers(|it| returned_null(it) && self.decree.is_propose(it));
        if let Some(number) = null_proposals.next() {
            return Some(self.null_response(number));
        }
        let first_responses = self.first_responses();
        if let Some(contradiction) = first_responses.iter().find_map(|it| self.without_proposal(*it)) {
            return Some(contradiction);
        }
        if first_responses.len() > 1 {
            return self.clearest_pair(&first_responses);
        }
        let response = *first_responses.first()?;
        let mut later = self.numbers(|it| returned_null(it) && self.operation(response).precedes(it));
        later.next().map(|read| self.undone(response, read))
    }

    /// The first operation to complete with each returned value, in the order of completion.
    fn first_responses(&self) -> Vec<u32> {
        let complete = |number: &u32| self.operation(*number).complete;
        let mut by_value = FxHashMap::default();
        for number in self.numbers(|it| !it.output.is_null()) {
            let first = by_value.entry(self.operation(number).output).or_insert(number);
            *first = min_by_key(*first, number, complete);
        }

        let mut firsts: Vec<u32> = by_value.into_values().collect();
        firsts.sort_by_key(complete);
        firsts.truncate(VALUES_MAX);
        firsts
    }

    /// Reports `response` if no proposal explains its value.
    fn without_proposal(&self, response: u32) -> Option<Violation> {
        if self.decree.has_own_values() {
            return None;
        }
        let (value, complete) = (self.operation(response).output, self.operation(response).complete);
        let proposes = |it: &Operation| self.decree.is_propose(it) && it.input == value;
        let possible = self.numbers(|it| proposes(it) && it.outcome != Outcome::Fail);
        let later: Vec<u32> = possible.take(verify::CORE_MAX - 1).collect();
        let is_early = |number: &u32| self.operation(*number).invoke < complete;
        if later.iter().any(is_early) {
            return None;
        }
        let failed = self.numbers(proposes).find(is_early);
        Some(match (failed, later.is_empty()) {
            (Some(failed), true) => self.failed_took_effect(failed, response),
            (_, false) => self.proposed_later(response, &later),
            (None, true) => self.unproposed(response),
        })
    }

    /// The clearest pair of different responses. Ideally, the first completed before the second was invoked,
    /// and the second is a proposal that returned its own value.
    fn clearest_pair(&self, firsts: &[u32]) -> Option<Violation> {
        let mut argument = Argument::default();
        let mut nodes = std::collections::BTreeMap::new();
        for first in firsts {
            let earlier = self.operation(*first);
            let others = self.numbers(|it| !it.output.is_null() && it.output != earlier.output);
            // The candidates are the first operation invoked after `earlier` completed, and the first that
            // overlaps it.
            let (after, overlapping): (Vec<u32>, Vec<u32>) =
                others.partition(|number| earlier.precedes(self.operation(*number)));
            let own = after.iter().find(|number| self.returned_own_value(**number));
            for &other in [own, after.first(), overlapping.first()].into_iter().flatten() {
                let mut node = |number| *nodes.entry(number).or_insert_with(|| argument.operation(number));
                let (a, b) = (node(*first), node(other));
                let weight = if self.returned_own_value(other) { 0 } else { 10 };
                // Two values that contradict each other are harder to see than a value that
                // contradicts real time.
                let (kind, weight) = if earlier.precedes(self.operation(other)) {
                    (self.subject.real_time(*first, other), weight)
                } else {
                    (ReasonKind::Value, weight + 50)
                };
                argument.before(a, b, kind, weight);
                argument.before(b, a, ReasonKind::Value, weight);
            }
        }
        let cycle = argument.shortest_cycle();
        let (a, b) = (cycle.first()?.0, cycle.get(1)?.0);
        // Operations are numbered in the order of their invocations.
        Some(self.two_decisions(a.min(b), a.max(b)))
    }
}

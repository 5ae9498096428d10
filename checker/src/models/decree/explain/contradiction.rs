//! Finds the contradiction in an illegal decree. Prefers the fewest operations, then the most obvious
//! contradiction.

use super::Case;
use crate::proof::argument::Argument;
use crate::proof::verify;
use crate::{ReasonKind, Violation};
use history::{Outcome, Value};
use rustc_hash::FxHashMap;
use std::cmp::min_by_key;

/// Maximum number of distinct responses that are considered for the clearest pair.
const VALUES_MAX: usize = 16;

impl Case<'_> {
    /// Finds the contradiction and explains it; `None` if the decree is legal.
    pub(super) fn find(&self) -> Option<Violation> {
        let returned_null = |number: &u32| {
            self.decree.is_propose(self.operation(*number)) && self.operation(*number).output.is_null()
        };
        if let Some(number) = self.returned().find(returned_null) {
            return Some(self.null_response(number));
        }
        let first_responses = self.first_responses();
        if let Some(contradiction) = first_responses
            .iter()
            .find_map(|response| self.without_proposal(*response))
        {
            return Some(contradiction);
        }
        if first_responses.len() > 1 {
            return self.clearest_pair(&first_responses);
        }
        let response = *first_responses.first()?;
        let t0 = self.operation(response).complete;
        let found_nothing =
            |number: &u32| self.operation(*number).output.is_null() && self.operation(*number).invoke > t0;
        self.returned()
            .find(found_nothing)
            .map(|read| self.undone(response, read))
    }

    /// The first operation to complete with each returned value, in the order of completion.
    fn first_responses(&self) -> Vec<u32> {
        let complete = |number: &u32| self.operation(*number).complete;
        let mut by_value = FxHashMap::default();
        for number in self.returned() {
            let first = by_value.entry(self.operation(number).output).or_insert(number);
            *first = min_by_key(*first, number, complete);
        }
        by_value.remove(&Value::NULL);
        let mut firsts: Vec<u32> = by_value.into_values().collect();
        firsts.sort_unstable_by_key(complete);
        firsts.truncate(VALUES_MAX);
        firsts
    }

    /// Reports `response` if no proposal explains its value.
    fn without_proposal(&self, response: u32) -> Option<Violation> {
        let (value, complete) = (self.operation(response).output, self.operation(response).complete);
        let proposals = || {
            let all = self.operations.iter().copied();
            all.filter(|number| {
                self.decree.is_propose(self.operation(*number)) && self.operation(*number).input == value
            })
        };
        let may_take_effect = |number: &u32| self.operation(*number).outcome != Outcome::Fail;
        if proposals()
            .filter(may_take_effect)
            .any(|number| self.operation(number).invoke < complete)
        {
            return None;
        }
        let later: Vec<u32> = proposals()
            .filter(may_take_effect)
            .take(verify::CORE_MAX - 1)
            .collect();
        let failed =
            proposals().find(|number| !may_take_effect(number) && self.operation(*number).invoke < complete);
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
            let others = self.returned().filter(|number| {
                !self.operation(*number).output.is_null() && self.operation(*number).output != earlier.output
            });
            // The candidates are the first operation invoked after `earlier` completed, and the first that
            // overlaps it.
            let (after, overlapping): (Vec<u32>, Vec<u32>) =
                others.partition(|number| earlier.precedes(self.operation(*number)));
            let own = after.iter().find(|number| self.returned_own_value(**number));
            for other in own
                .into_iter()
                .chain(after.first())
                .chain(overlapping.first())
                .copied()
            {
                let mut node = |number| *nodes.entry(number).or_insert_with(|| argument.operation(number));
                let (a, b) = (node(*first), node(other));
                let weight = if self.returned_own_value(other) { 0 } else { 10 };
                // Two values that contradict each other are harder to see than a value that
                // contradicts real time.
                let (kind, weight) = match earlier.precedes(self.operation(other)) {
                    true => (self.subject.real_time(*first, other), weight),
                    false => (ReasonKind::Value, weight + 50),
                };
                argument.before(a, b, kind, weight);
                argument.before(b, a, ReasonKind::Value, weight);
            }
        }
        let cycle = argument.shortest_cycle();
        let (a, b) = (cycle.first()?.0, cycle.get(1)?.0);
        let (first, second) = if self.operation(a).invoke < self.operation(b).invoke {
            (a, b)
        } else {
            (b, a)
        };
        Some(self.two_decisions(first, second))
    }
}

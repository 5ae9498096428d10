//! The reasons why the operations of a core contradict each other, as a cycle of "must come before" edges.
//!
//! A specification supplies the wording of a reason ([`SequentialSpec::why`]). That wording is used only if
//! it is self-contained: the operations that it names must force the order, regardless of all other
//! operations. If values repeat, a reason can name the wrong writer, or omit an operation that it depends on.
//! The reason of `dead_end` then replaces it.

use super::Counterexample;
use super::dead_end::letters;
use crate::proof::argument::Argument;
use crate::proof::parts::{self, letter};
use crate::proof::{shrink, verify};
use crate::spec::is_pure;
use crate::verdict::sentence::{SpanKind, response, split, unmarked};
use crate::{BrokenOrder, CallOf, Reason, ReasonKind, SequentialSpec};
use history::text::listed;
use petgraph::graph::NodeIndex;
use std::cell::{Cell, LazyCell};

/// Larger cores get only a general reason.
pub(super) const REASONED_MAX: usize = 8;
/// Number of configurations that may be tried to check one reason.
const CLAIM_CONFIGURATIONS_MAX: usize = 100_000;

impl<S: SequentialSpec + ?Sized> Counterexample<'_, S> {
    /// Whether the core has a legal order if `before` replaces real time; `None` if a limit was reached.
    fn has_order(&self, before: &dyn Fn(usize, usize) -> bool) -> Option<bool> {
        let is_late = || self.budget.is_late();
        let order = verify::some_order_within(
            self.spec,
            &self.kept,
            &self.free,
            before,
            &self.remaining,
            &is_late,
        );
        Some(order.ok()?.is_some())
    }

    /// The shortest cycle of "must come before" edges, or one general reason if none was found.
    pub(super) fn reasons(&self, orders: &[BrokenOrder]) -> Vec<Reason> {
        let cycle = self.argument(orders).shortest_cycle();
        if cycle.is_empty() {
            return vec![self.general_reason(orders)];
        }
        let ends = cycle.iter().cycle().skip(1).map(|(index, _)| *index as usize);
        cycle
            .iter()
            .zip(ends)
            .map(|((from, kind), to)| self.reason(*from as usize, to, *kind, orders))
            .collect()
    }

    /// The orders that real time and values force between members.
    fn argument(&self, orders: &[BrokenOrder]) -> Argument {
        let size = self.kept.len();
        let mut argument = Argument::default();
        let nodes: Vec<NodeIndex> = (0..size as u32).map(|index| argument.operation(index)).collect();
        if size > REASONED_MAX {
            return argument;
        }
        // Whether the responses alone, without real time, force the first member before the second.
        let has_any_order = LazyCell::new(|| self.has_order(&|_, _| false) == Some(true));
        let is_forced_by_value = |first: usize, second: usize| {
            *has_any_order && self.has_order(&|a, b| (a, b) == (second, first)) == Some(false)
        };
        // Several edges may each be reversed. The best one is from the wrong read to the last update that it missed.
        let wrong = self
            .dead_end(orders, None)
            .map_or(size.saturating_sub(1), |end| end.member);
        let kept = Vec::from_iter(&self.kept);
        let weight = |first: usize, second: usize| {
            let has_wording = self.spec.why(&kept, second, first).is_some();
            match (second == wrong, has_wording) {
                (true, _) if is_pure(self.spec, kept[second]) => 20 + (size - first) as u32,
                (_, true) => 30,
                (true, false) => 31,
                (false, false) => 32,
            }
        };
        for (first, second) in pairs(size) {
            if self.precedes(first, second) {
                let kind = self
                    .subject
                    .real_time(self.kept[first].number, self.kept[second].number);
                argument.before(nodes[first], nodes[second], kind, 1);
                // If removing only this edge allows a legal order, the values force the opposite order. A
                // transitive edge cannot be removed alone.
                let is_between = |other: usize| self.precedes(first, other) && self.precedes(other, second);
                let without_edge = |a: usize, b: usize| (a, b) != (first, second) && self.precedes(a, b);
                if !(0..size).any(is_between) && self.has_order(&without_edge) == Some(true) {
                    argument.before(
                        nodes[second],
                        nodes[first],
                        ReasonKind::Value,
                        weight(first, second),
                    );
                }
            } else if !self.precedes(second, first) && is_forced_by_value(first, second) {
                argument.before(nodes[first], nodes[second], ReasonKind::Value, 10);
            }
        }
        argument
    }

    fn general_reason(&self, orders: &[BrokenOrder]) -> Reason {
        // The last call of a core that was not shrunk need not be the wrong one.
        let is_shrunk = self.core.minimal || self.kept.len() < self.calls.len() || !orders.is_empty();
        if let Some(end) = self.dead_end(orders, None).filter(|_| is_shrunk) {
            let (text, short) = self.describe(&end);
            return parts::reason(
                end.member,
                end.member,
                ReasonKind::Value,
                &format!("{text}."),
                &short,
            );
        }
        let labels = letters(&Vec::from_iter(0..self.kept.len()));
        let sentence = match self.kept.len() {
            ..=REASONED_MAX => format!("The responses exclude each other: {}.", self.responses()),
            _ => format!("No order explains the responses of {labels}."),
        };
        parts::reason(
            0,
            0,
            ReasonKind::Value,
            &sentence,
            &format!("no order explains {labels}"),
        )
    }

    /// `A returned 1 and B returned 2`
    fn responses(&self) -> String {
        let responses = self.kept.iter().enumerate().filter_map(|(index, call)| {
            let output = self.spec.show_output(call.output.as_ref()?);
            Some(format!("{} returned {}", letter(index), response(&output)))
        });
        listed(&Vec::from_iter(responses), "and")
    }

    fn reason(&self, from: usize, to: usize, kind: ReasonKind, orders: &[BrokenOrder]) -> Reason {
        if let ReasonKind::RealTime { .. } = kind {
            let number = |index: usize| (index, self.kept[index].number);
            return parts::by_real_time(self.subject, number(from), number(to));
        }
        let kept: Vec<&CallOf<S>> = self.kept.iter().collect();
        let why = self.spec.why(&kept, from, to);
        if let Some(why) = why.filter(|why| self.holds(from, to, why)) {
            return parts::by_value(from, to, &why);
        }
        let Some(end) = self.dead_end(orders, Some((to, from))) else {
            return parts::by_value(from, to, &format!("{}.", self.responses()));
        };
        let (text, short) = self.describe(&end);
        Reason {
            short: unmarked(&short),
            ..parts::by_value(from, to, &format!("{text}."))
        }
    }

    /// Whether the operations that a reason names suffice to force `from` before `to`.
    fn holds(&self, from: usize, to: usize, why: &str) -> bool {
        let named = self.named(from, to, why);
        if named.len() == self.kept.len() {
            // The search for reasons has tried all orders of the core.
            return true;
        }
        let indices: Vec<u32> = named.iter().map(|index| self.core.members[*index]).collect();
        let core: Vec<CallOf<S>> = named.iter().map(|index| self.kept[*index].clone()).collect();
        let members: Vec<&CallOf<S>> = core.iter().collect();
        let free = self
            .spec
            .around(&members, shrink::free(self.spec, self.calls, &indices));
        let before = |first: usize, second: usize| {
            let (first, second) = (named[first], named[second]);
            (first, second) == (to, from) || self.precedes(first, second)
        };
        let remaining = Cell::new(CLAIM_CONFIGURATIONS_MAX);
        let is_late = || self.budget.is_late();
        let order = verify::some_order_within(self.spec, &core, &free, &before, &remaining, &is_late);
        matches!(order, Ok(None))
    }

    /// The members that a reason names by letter or, without letters, by their values.
    fn named(&self, from: usize, to: usize, why: &str) -> Vec<usize> {
        let (_, spans) = split(why);
        let texts = |kind: SpanKind| -> Vec<&str> {
            let spans = spans.iter().filter(|span| span.kind == kind);
            spans.map(|span| span.text.as_str()).collect()
        };
        let (letters, values) = (texts(SpanKind::Operation), texts(SpanKind::Value));
        let is_named = |index: usize| {
            if letters.is_empty() {
                values.iter().any(|value| self.is_about(index, value))
            } else {
                letters.contains(&unmarked(&letter(index)).as_str())
            }
        };
        (0..self.kept.len())
            .filter(|index| *index == from || *index == to || is_named(*index))
            .collect()
    }

    /// Whether a value is an argument or the response of a member.
    fn is_about(&self, index: usize, value: &str) -> bool {
        let call = &self.kept[index];
        let output = call.output.as_ref().map(|output| self.spec.show_output(output));
        let input = self.spec.show_input(&call.input);
        let arguments = input.split_once('(').map_or("", |(_, arguments)| arguments);
        output.is_some_and(|output| unmarked(&output) == value)
            || arguments
                .trim_end_matches(')')
                .split(", ")
                .any(|argument| argument == value)
    }
}

fn pairs(size: usize) -> impl Iterator<Item = (usize, usize)> {
    (0..size)
        .flat_map(move |a| (0..size).map(move |b| (a, b)))
        .filter(|(a, b)| a != b)
}

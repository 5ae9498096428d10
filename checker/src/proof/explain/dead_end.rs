//! A reason for any object: the response at which the best order of a core breaks, and the state that it contradicts.

use super::{Counterexample, ORDERED_MAX};
use crate::proof::parts::letter;
use crate::proof::verify::CORE_MAX;
use crate::verdict::sentence::response;
use crate::{BrokenOrder, SequentialSpec};
use history::text::listed;

/// A legal order of some members, and a member that cannot follow them.
pub(super) struct DeadEnd {
    before: Vec<usize>,
    pub member: usize,
}

impl<S: SequentialSpec + ?Sized> Counterexample<'_, S> {
    /// The longest of the broken `orders` that respects real time and the further edge `assumed`.
    pub(super) fn dead_end(
        &self,
        orders: &[BrokenOrder],
        assumed: Option<(usize, usize)>,
    ) -> Option<DeadEnd> {
        let size = self.kept.len();
        let is_before = |a: usize, b: usize| self.precedes(a, b) || assumed == Some((a, b));
        let ends = orders.iter().filter(|it| it.was.is_some()).filter_map(|broken| {
            let (order, member) = (&broken.order, broken.fails_at);
            let length = order.iter().position(|it| *it == member)?;
            let is_in_turn = |at: usize| {
                (0..size).all(|other| !is_before(other, order[at]) || order[..at].contains(&other))
            };
            (0..=length).all(is_in_turn).then(|| DeadEnd {
                before: order[..length].to_vec(),
                member,
            })
        });
        ends.rev().max_by_key(|it| it.before.len()).or_else(|| {
            let member = size.checked_sub(1)?;
            let follows_all = (0..member).all(|other| is_before(other, member));
            follows_all.then(|| DeadEnd {
                before: (0..member).collect(),
                member,
            })
        })
    }

    /// `B (pop) cannot return 7 after A (pop → 7), when the state is empty`, and a shorter form for drawings.
    pub(super) fn describe(&self, end: &DeadEnd) -> (String, String) {
        let input = |index: usize| self.spec.show_input(&self.kept[index].input);
        let output = |index: usize| {
            let output = self.spec.show_output(self.kept[index].output.as_ref()?);
            (output != "ok").then(|| response(&output))
        };
        let label = letter(end.member);
        let outcome = output(end.member).map_or("succeed".to_owned(), |it| format!("return {it}"));
        let mut text = format!("{label} ({}) cannot {outcome}", input(end.member));
        let mut short = format!("{label} cannot {outcome}");
        if let Some(&last) = end.before.last() {
            let result = output(last).map_or_else(String::new, |it| format!(" → {it}"));
            text += &format!(" after {} ({}{result})", letters(&end.before), input(last));
            short += &format!(" after {}", letter(last));
            if !self.free.is_empty() || self.kept.len() > CORE_MAX {
                text += ", whichever other updates took effect";
            } else if let Some(state) = self.state_at(&end.before) {
                text += &format!(", when the state is {}", response(&state));
            }
        } else {
            text += ", neither in the initial state nor after any updates that can precede it";
        }
        if (0..self.kept.len()).any(|it| it != end.member && !self.precedes(it, end.member)) {
            text += "; other orders fail too";
        }
        (text, short)
    }

    fn state_at(&self, order: &[usize]) -> Option<String> {
        let mut calls = order.iter().map(|index| &self.kept[*index]);
        let state = calls.try_fold(self.spec.initial(), |state, call| {
            self.spec.step(&state, &call.input, call.output.as_ref())
        })?;
        self.spec.show_state(&state)
    }
}

/// `A, B and C`, or `A to K`.
pub(super) fn letters(members: &[usize]) -> String {
    match members {
        [first, .., last] if members.len() > ORDERED_MAX && members.iter().copied().eq(*first..=*last) => {
            format!("{} to {}", letter(*first), letter(*last))
        }
        _ => listed(&Vec::from_iter(members.iter().copied().map(letter)), "and"),
    }
}

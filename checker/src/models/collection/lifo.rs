//! The LIFO stack.
//!
//! If every element is added once, the stack is decided recursively from the bottom up (following Lee and
//! Mathur, 2025). At a *cut*, a point where no element is certainly present, the stack can be empty, and the
//! elements before and after it form independent stacks. Without a cut, one element must be at the bottom the
//! whole time: it can be pushed before any other call completes, and popped after every other call was
//! invoked. Any element that qualifies can be chosen, because a legal history stays legal without it. If no
//! element qualifies, the history is illegal.
//!
//! When the elements are sorted by the last points of their pushes, each part is a contiguous range. Segment
//! trees over that order find a cut and a bottom element in O(log n) each.

mod tree;

use super::elements::{Elements, NO_CALL, empty_points};
use super::explain::{self, Kinds, distinct, of_element};
use super::{Collection, CollectionCall, Discipline, missing};
use crate::objects::indices::sorted_indices;
use crate::objects::stop::Stop;
use crate::{Budget, Kind};
use history::Value;
use linearizable_core::minimise;
use tree::{CoverTree, MaxTree};

#[derive(Debug)]
pub(crate) struct Lifo;

impl Discipline for Lifo {
    type State = Vec<Value>;

    const NAMES: [&'static [&'static str]; 2] = [&["push"], &["pop"]];
    const PAST: [&'static str; 2] = ["pushed", "popped"];
    const NOUN: &'static str = "stack";
    const MONITOR: &'static str = "stack, intervals";
    const SEARCH: &'static str = "stack, search";
    const RULE: &'static str = "A stack is last in, first out.";
    const IS_LAST_FIRST: Option<bool> = Some(true);
    const KINDS: Kinds = explain::kinds_of!("stack");

    fn add(state: &mut Vec<Value>, element: Value) {
        state.push(element);
    }

    fn remove(state: &mut Vec<Value>) -> Option<Value> {
        state.pop()
    }

    fn next(state: &Vec<Value>) -> Option<Value> {
        state.last().copied()
    }

    fn len(state: &Vec<Value>) -> usize {
        state.len()
    }

    fn disorder(collection: &Collection<'_, Lifo>, core: &[&CollectionCall]) -> Option<(Kind, String)> {
        let &[a, b] = distinct(core).as_slice() else {
            return None;
        };
        let is_below = |below, above| {
            let ((below, popped), (above, later)) = (of_element(core, below), of_element(core, above));
            let first = later.is_none_or(|later| popped.is_some_and(|popped| popped.precedes(later)));
            Some(first && below?.precedes(above?) && popped.is_some())
        };
        let mut pairs = [(a, b), (b, a)].into_iter();
        let (below, above) = pairs.find(|(a, b)| is_below(*a, *b) == Some(true))?;
        let [x, y] = [below, above].map(|element| collection.show_value(element));
        let sentence = format!("{x} was popped while {y}, pushed later, was still on top of it.");
        Some((Lifo::KINDS.order, sentence))
    }

    fn decide(elements: &mut Elements, budget: &Budget) -> Result<Vec<u32>, Stop> {
        let mut account = budget.account();
        account.set_held_bytes(elements.all.len() * 128)?;
        missing::assume_removed(elements);
        match nest(elements, &empty_points(elements)?) {
            Ok(order) => missing::insert_removals::<Lifo>(order, elements).ok_or(Stop::Undecided),
            Err(part) => Err(Stop::Illegal(elements.suspects(&smallest_part(elements, part)))),
        }
    }
}

/// An item of the work stack that replaces recursion.
enum Task {
    /// Orders the elements in this half-open range of ranks.
    Part(u32, u32),
    Call(u32),
}

/// Orders all calls.
///
/// # Errors
/// Returns the elements of a part that has neither a cut nor a bottom element.
fn nest(elements: &Elements, empties: &[(u32, u32)]) -> Result<Vec<u32>, Vec<u32>> {
    let ranked = sorted_indices(&elements.all, |element| element.added.1);
    let at = |rank: u32| &elements.all[ranked[rank as usize] as usize];
    let size = ranked.len() as u32;
    let until =
        |point: u32| ranked.partition_point(|number| elements.all[*number as usize].added.1 < point) as u32;
    let mut cover = CoverTree::new(size as usize);
    for rank in 0..size {
        cover.add(rank + 1, until(at(rank).removed.0), 1);
    }
    let mut latest_pop_begin = MaxTree::new((0..size).map(|rank| Some(at(rank).removed.0)));
    let mut earliest_push = MaxTree::new((0..size).map(|rank| Some(!at(rank).added.0)));
    let mut latest_pop = MaxTree::new((0..size).map(|_| None));
    let mut remaining = MaxTree::new((0..size).map(|rank| Some(!rank)));
    let mut last_remaining = MaxTree::new((0..size).map(Some));
    // The work stack starts with the empty pops and the parts between them, in reverse order.
    let (mut tasks, mut end) = (Vec::new(), size);
    for (point, call) in empties.iter().rev() {
        let start = until(*point);
        tasks.extend([Task::Part(start, end), Task::Call(*call)]);
        end = start;
    }
    tasks.push(Task::Part(0, end));
    let mut order = Vec::with_capacity(elements.calls.len());
    while let Some(task) = tasks.pop() {
        let (from, to) = match task {
            Task::Call(call) => {
                order.push(call);
                continue;
            }
            Task::Part(from, to) => (from, to),
        };
        let (Some((_, first)), Some((_, last))) = (remaining.max(from, to), last_remaining.max(from, to))
        else {
            continue;
        };
        if let Some(cut) = cover.first_zero(first + 1, last + 1) {
            tasks.push(Task::Part(cut, to));
            tasks.push(Task::Part(from, cut));
            continue;
        }
        // An element that can be pushed before the first push completes keeps that property in every smaller
        // part.
        let push_by = at(first).added.1;
        while let Some((push, rank)) = earliest_push.max(from, to)
            && !push <= push_by
        {
            earliest_push.set(rank, None);
            latest_pop.set(rank, Some(at(rank).removed.1));
        }
        let bottom = latest_pop.max(from, to);
        let begun = latest_pop_begin.max(from, to).map_or(0, |(begin, _)| begin);
        let Some((_, rank)) = bottom.filter(|(pop, _)| *pop >= begun) else {
            let rest = (from..to).filter(|rank| remaining.max(*rank, rank + 1).is_some());
            return Err(rest.map(|rank| ranked[rank as usize]).collect());
        };
        for tree in [
            &mut latest_pop_begin,
            &mut earliest_push,
            &mut latest_pop,
            &mut remaining,
            &mut last_remaining,
        ] {
            tree.set(rank, None);
        }
        cover.add(rank + 1, until(at(rank).removed.0), -1);
        let element = at(rank);
        if element.remove != NO_CALL {
            tasks.push(Task::Call(element.remove));
        }
        tasks.push(Task::Part(from, to));
        tasks.push(Task::Call(element.add));
    }
    Ok(order)
}

/// Minimises an illegal set of elements.
fn smallest_part(elements: &Elements, part: Vec<u32>) -> Vec<u32> {
    minimise(part, |numbers| {
        let numbers = numbers.iter();
        let elements = Elements {
            calls: elements.calls,
            all: numbers.map(|number| elements.all[*number as usize]).collect(),
            empties: Vec::new(),
            unknown: Vec::new(),
            has_repeated: false,
        };
        Some(nest(&elements, &[]).is_err())
    })
}

//! The priority queue, which returns the smallest element first.
//!
//! If every element is added once, a history is legal if and only if each removal has a point at which no
//! smaller element is certainly present, and each empty removal has a point at which no element is certainly
//! present (Gibbons, Bruno and Phillips, 2002; Bouajjani, Enea and Wang, "Checking linearizability of
//! concurrent priority queues", 2017). The algorithm processes the elements in ascending order. Each removal
//! takes the first such point, and its element then counts as certainly present for all greater elements.
//!
//! *Sufficiency*: remove each element at its point, smaller elements first at the same point, and add it as
//! late as possible. Suppose that v is smaller than w, and w is removed at m while v is present. Then m is
//! not before the last point at which v can be added, and no element smaller than v is certainly present at
//! m. If v's removal was invoked by m, v can be removed at m, so the first such point, which v took, is not
//! after m. Otherwise v is certainly present at m. Both cases are contradictions.

use super::elements::{AFTER, Elements, NO_CALL, chain, empty_points};
use super::explain::{self, Kinds, any_of, distinct, of_element};
use super::{Collection, CollectionCall, Discipline, element, missing};
use crate::objects::indices::sorted_indices;
use crate::objects::stop::Stop;
use crate::search::calls::select;
use crate::{Budget, Kind};
use history::Value;
use rangemap::RangeSet;
use std::collections::BTreeMap;

#[derive(Debug)]
pub(crate) struct Ranked;

type Counts = BTreeMap<i64, u32>;

fn priority(element: Value) -> i64 {
    element.as_integer().unwrap_or_default()
}

impl Discipline for Ranked {
    type State = Counts;

    const NAMES: [&'static [&'static str]; 2] = [&["insert", "enqueue"], &["delete-min", "dequeue"]];
    const PAST: [&'static str; 2] = ["inserted", "removed"];
    const NOUN: &'static str = "priority queue";
    const MONITOR: &'static str = "priority queue, intervals";
    const SEARCH: &'static str = "priority queue, search";
    const RULE: &'static str = "A priority queue returns its smallest element first.";
    const IS_LAST_FIRST: Option<bool> = None;
    const KINDS: Kinds = explain::kinds_of!("priority-queue");

    fn problem(element: Value) -> Option<&'static str> {
        let problem = "an element of a priority queue must be an integer of at most 61 bits";
        element.as_integer().is_none().then_some(problem)
    }

    fn add(state: &mut Counts, element: Value) {
        *state.entry(priority(element)).or_default() += 1;
    }

    fn remove(state: &mut Counts) -> Option<Value> {
        let mut first = state.first_entry()?;
        let element = Value::integer(*first.key());
        *first.get_mut() -= 1;
        if *first.get() == 0 {
            first.remove();
        }
        element
    }

    fn next(state: &Counts) -> Option<Value> {
        Value::integer(*state.first_key_value()?.0)
    }

    fn len(state: &Counts) -> usize {
        state.len()
    }

    fn disorder(collection: &Collection<'_, Ranked>, core: &[&CollectionCall]) -> Option<(Kind, String)> {
        let mut elements = distinct(core);
        elements.sort_by_key(|element| priority(*element));
        let (greatest, smaller) = elements.split_last()?;
        // All smaller elements were added, but the greatest was removed.
        let is_added = |element: &Value| of_element(core, *element).0.is_some();
        let is_removed = of_element(core, *greatest).1.is_some();
        let sentence = format!(
            "{} was removed while {} was in the queue.",
            collection.show_value(*greatest),
            any_of(collection, smaller)
        );
        (is_removed && !smaller.is_empty() && smaller.iter().all(is_added))
            .then_some((Ranked::KINDS.order, sentence))
    }

    fn decide(elements: &mut Elements, budget: &Budget) -> Result<Vec<u32>, Stop> {
        let mut account = budget.account();
        account.set_held_bytes(elements.all.len() * 128)?;
        let original = elements.has_missing().then(|| elements.all.clone());
        missing::assume_removed(elements);
        if let Some(order) = missing::insert_removals::<Ranked>(order(elements)?, elements) {
            return Ok(order);
        }
        elements.all = original.ok_or(Stop::Undecided)?;
        account.set_held_bytes(elements.all.len() * 192)?;
        let urgent = urgent_removals(elements);
        elements.match_unknown(urgent.into_iter());
        // Another assignment of the removals may be legal.
        order(elements).map_err(|_| Stop::Undecided)
    }
}

/// The missing elements that must be removed by some deadline, earliest deadline first. An element has a
/// deadline if the removal of a greater element, or an empty removal, can only take effect after its
/// addition.
fn urgent_removals(elements: &Elements) -> Vec<u32> {
    // Maps the first point of each removal that imposes a deadline to its last point. An interval that
    // contains another interval is dropped, so both points ascend, and the next interval to begin is also the
    // next to end.
    let mut deadlines: BTreeMap<u32, u32> = BTreeMap::new();
    let add_deadline = |(first, last): (u32, u32), deadlines: &mut BTreeMap<u32, u32>| {
        let next = deadlines.range(first..).next();
        if next.is_some_and(|(_, end)| *end <= last) {
            return;
        }
        while let Some((&begin, &end)) = deadlines.range(..=first).next_back()
            && end >= last
        {
            deadlines.remove(&begin);
        }
        deadlines.insert(first, last);
    };
    for (_, points) in &elements.empties {
        add_deadline(*points, &mut deadlines);
    }
    let mut urgent: Vec<(u32, u32)> = Vec::new();
    for number in by_priority(elements).iter().rev() {
        let element = &elements.all[*number as usize];
        if element.remove != NO_CALL {
            add_deadline(element.removed, &mut deadlines);
        } else if let Some((_, end)) = deadlines.range(element.added.1 + 1..).next() {
            urgent.push((*end, *number));
        }
    }
    urgent.sort_unstable();
    urgent.into_iter().map(|(_, number)| number).collect()
}

fn by_priority(elements: &Elements) -> Vec<u32> {
    sorted_indices(&elements.all, |it| {
        element(&elements.calls[it.add as usize]).map_or(0, priority)
    })
}

/// The position of a call in the order: its point, whether it only adds, the element's rank, and
/// whether it removes.
type Position = (u32, bool, u32, bool);

/// Orders all calls.
///
/// # Errors
/// Returns calls that contradict each other.
fn order(elements: &Elements) -> Result<Vec<u32>, Stop> {
    let points = empty_points(elements)?;
    let ranked = by_priority(elements);
    let mut cover: RangeSet<u32> = RangeSet::new();
    let mut calls: Vec<(Position, u32)> = Vec::with_capacity(elements.calls.len());
    for (number, index) in ranked.iter().zip(0u32..) {
        let element = &elements.all[*number as usize];
        let (from, until) = element.present();
        let point = match element.remove {
            NO_CALL => AFTER,
            remove => {
                let first = element.removed.0;
                let point = cover.get(&first).map_or(first, |range| range.end);
                if point > element.removed.1 {
                    let smaller = select(&elements.all, &ranked[..index as usize]);
                    let mut suspects = elements.suspects(&select(&ranked, &chain(&smaller, element.removed)));
                    suspects.extend([element.add, remove]);
                    return Err(Stop::Illegal(suspects));
                }
                calls.push(((point, false, index, true), remove));
                point
            }
        };
        let only_adds = point > element.added.1;
        calls.push(((point.min(element.added.1), only_adds, index, false), element.add));
        if from < until {
            cover.insert(from..until);
        }
    }
    for (point, call) in points {
        calls.push(((point, false, u32::MAX, true), call));
    }
    calls.sort_unstable();
    Ok(calls.into_iter().map(|(_, call)| call).collect())
}

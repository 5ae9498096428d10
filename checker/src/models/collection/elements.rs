//! The time intervals of each element's addition and removal.
//!
//! A *point* is the gap after an event, and has that event's number. A call takes effect at one of the points
//! from its invocation to just before its completion. An element is *certainly present* from the completion
//! of its addition to the invocation of its removal. At a point where no element is certainly present, the
//! collection can be empty, and the calls before and after it form two independent histories. All three
//! interval algorithms rely on this (Gibbons, Bruno and Phillips, "Black-box correctness tests for basic
//! parallel data structures", 2002; Henzinger, Sezgin and Vafeiadis, "Aspect-oriented linearizability
//! proofs", 2013; Lee and Mathur, "Efficient linearizability monitoring for sets, stacks, queues and priority
//! queues", 2025).

use super::{CollectionCall, Op, Response};
use crate::objects::indices::indices;
use crate::objects::stop::Stop;
use indexmap::IndexMap;
use rangemap::RangeSet;
use rustc_hash::FxBuildHasher;

/// The point after the end of the history. Elements that no call removed are removed there.
pub(crate) const AFTER: u32 = u32::MAX;
/// Sentinel for a missing call index.
pub(crate) const NO_CALL: u32 = u32::MAX;

/// The last point of a call of unknown outcome.
const LAST: u32 = AFTER - 1;

/// An element that was added once. `added` and `removed` each hold the first and last possible point.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Element {
    pub add: u32,
    /// The call that removed the element, or [`NO_CALL`].
    pub remove: u32,
    pub added: (u32, u32),
    pub removed: (u32, u32),
}

impl Element {
    /// The half-open range of points where the element is certainly present. The range may be empty.
    pub fn present(&self) -> (u32, u32) {
        (self.added.1 + 1, self.removed.0)
    }

    pub fn is_missing(&self, calls: &[CollectionCall]) -> bool {
        self.remove == NO_CALL || calls[self.remove as usize].output.is_none()
    }

    /// Assigns the removal of the element to a call that stays pending until the end.
    pub fn assign_removal(&mut self, call: u32, invoke: u32) {
        self.remove = call;
        self.removed = (invoke.max(self.added.0), LAST);
    }
}

/// The unique elements of a history. An element is included only if its addition took effect.
#[derive(Debug)]
pub(crate) struct Elements<'a> {
    pub calls: &'a [CollectionCall],
    /// Sorted by the invocation of their additions.
    pub all: Vec<Element>,
    /// Removals that found the collection empty, in invocation order, with their first and last point.
    pub empties: Vec<(u32, (u32, u32))>,
    /// Removals with an unknown outcome, in invocation order.
    pub unknown: Vec<u32>,
    /// Whether some elements were added more than once. Those are not in `all`.
    pub has_repeated: bool,
}

#[derive(Clone, Copy, Default)]
struct ValueCalls {
    /// Numbers of calls that added and removed the value.
    added: u32,
    removed: u32,
    add: u32,
    remove: u32,
}

impl<'a> Elements<'a> {
    /// Matches each removal with the addition of its element.
    ///
    /// # Errors
    /// Returns the calls that prove that a returned element was not present in any order.
    pub fn new(calls: &'a [CollectionCall]) -> Result<Elements<'a>, Stop> {
        let mut values = IndexMap::with_capacity_and_hasher(calls.len() / 2, FxBuildHasher);
        let (mut empties, mut unknown) = (Vec::new(), Vec::new());
        for (call, index) in calls.iter().zip(0u32..) {
            let value = match (call.input, call.output) {
                (Op::Remove, Some(Response::Empty)) => {
                    empties.push((index, (call.invoke, call.complete - 1)));
                    continue;
                }
                (Op::Remove, None) => {
                    unknown.push(index);
                    continue;
                }
                (Op::Remove, Some(Response::Done)) => return Err(Stop::Illegal(vec![index])),
                (Op::Add(value), _) | (Op::Remove, Some(Response::Element(value))) => value,
            };
            let calls_of: &mut ValueCalls = values.entry(value).or_default();
            match call.input {
                Op::Add(_) => (calls_of.added, calls_of.add) = (calls_of.added + 1, index),
                Op::Remove => (calls_of.removed, calls_of.remove) = (calls_of.removed + 1, index),
            }
        }
        let mut elements = Elements {
            calls,
            all: Vec::with_capacity(values.len()),
            empties,
            unknown,
            has_repeated: false,
        };
        for calls_of in values.into_values() {
            if calls_of.removed > calls_of.added {
                let output = calls[calls_of.remove as usize].output;
                return Err(Stop::Illegal(indices(calls, |call| call.output == output)));
            }
            if calls_of.added > 1 {
                elements.has_repeated = true;
                continue;
            }
            elements.push(calls_of)?;
        }
        elements.all.sort_by_key(|element| element.added.0);
        Ok(elements)
    }

    /// Adds an element that was added once.
    fn push(&mut self, calls_of: ValueCalls) -> Result<(), Stop> {
        let add = &self.calls[calls_of.add as usize];
        let (remove, removed) = if calls_of.removed > 0 {
            let remove = &self.calls[calls_of.remove as usize];
            (
                calls_of.remove,
                (remove.invoke.max(add.invoke), remove.complete - 1),
            )
        } else if add.is_required() {
            (NO_CALL, (AFTER, AFTER))
        } else {
            return Ok(());
        };
        if removed.1 < add.invoke {
            return Err(Stop::Illegal(vec![calls_of.add, remove]));
        }
        self.all.push(Element {
            add: calls_of.add,
            remove,
            added: (add.invoke, (add.complete - 1).min(removed.1)),
            removed,
        });
        Ok(())
    }

    /// Whether some missing element may have been removed by a call of unknown outcome.
    pub fn has_missing(&self) -> bool {
        !self.unknown.is_empty() && self.all.iter().any(|element| element.remove == NO_CALL)
    }

    /// Pairs the missing elements in `wanted` with the removals of unknown outcome, in order.
    pub fn match_unknown(&mut self, wanted: impl Iterator<Item = u32>) {
        for (element, call) in wanted.zip(self.unknown.iter().copied()) {
            self.all[element as usize].assign_removal(call, self.calls[call as usize].invoke);
        }
    }

    /// The calls on the given elements. Each removal with an unknown outcome can explain one missing element.
    /// So if one of the elements is missing, the result also includes those removals and every missing
    /// element that was added no later.
    pub fn suspects(&self, elements: &[u32]) -> Vec<u32> {
        let mut suspects = Vec::new();

        let mut latest = None;
        for element in elements.iter().map(|element| &self.all[*element as usize]) {
            suspects.push(element.add);
            if element.is_missing(self.calls) {
                latest = latest.max(Some(element.added.1));
            } else {
                suspects.push(element.remove);
            }
        }
        if let Some(latest) = latest.filter(|_| !self.unknown.is_empty()) {
            let is_earlier = |it: &&Element| it.is_missing(self.calls) && it.added.1 <= latest;
            suspects.extend(self.all.iter().filter(is_earlier).map(|element| element.add));
            suspects.extend(&self.unknown);
        }
        suspects.sort_unstable();
        suspects.dedup();
        suspects
    }
}

/// The first possible point of each removal that found the collection empty, paired with that call; sorted.
///
/// # Errors
/// Returns the calls that prove that one of these removals has no such point.
pub(crate) fn empty_points(elements: &Elements) -> Result<Vec<(u32, u32)>, Stop> {
    if elements.empties.is_empty() {
        return Ok(Vec::new());
    }
    let present = elements.all.iter().map(Element::present);
    let cover: RangeSet<u32> = present
        .filter(|(from, until)| from < until)
        .map(|(from, until)| from..until)
        .collect();
    let mut points = Vec::with_capacity(elements.empties.len());
    for &(call, (first, last)) in &elements.empties {
        let point = cover.get(&first).map_or(first, |range| range.end);
        if point > last {
            let mut suspects = elements.suspects(&chain(&elements.all, (first, last)));
            suspects.push(call);
            return Err(Stop::Illegal(suspects));
        }
        points.push((point, call));
    }
    points.sort_unstable();
    Ok(points)
}

/// A smallest set of elements such that one is certainly present at every point from `first` to `last`.
pub(crate) fn chain(elements: &[Element], (first, last): (u32, u32)) -> Vec<u32> {
    let mut intervals: Vec<(u32, u32, u32)> = elements
        .iter()
        .zip(0u32..)
        .map(|(element, number)| (element.present().0, element.present().1, number))
        .filter(|(from, until, _)| from < until && *until > first && *from <= last)
        .collect();
    intervals.sort_unstable();
    let (mut chain, mut covered, mut next) = (Vec::new(), first, 0);
    while covered <= last {
        let mut best = None;
        while let Some((from, until, number)) = intervals.get(next)
            && *from <= covered
        {
            best = best.max(Some((*until, *number)));
            next += 1;
        }
        let Some((until, number)) = best.filter(|(until, _)| *until > covered) else {
            break;
        };
        chain.push(number);
        covered = until;
    }
    chain
}

//! Explanations of violations of a set: the kind, its sentence, and the reasons for an order.

use super::context::{element, set_of};
use super::definition::kinds;
use super::{Function, Op, ReadSet, Response, Set, SetCall};
use crate::objects::visibility::{Visibility, Writes};

use crate::objects::recorded::{calls, on_same_object, operation, wait};
use crate::objects::rollback;
use crate::proof::parts::letter;
use crate::verdict::sentence;
use crate::{Explanation, Kind};
use history::Outcome;
use rustc_hash::{FxHashMap, FxHashSet};

/// The code of a violation and its sentence.
type Problem = (Kind, String);

impl Set<'_> {
    /// Classifies a core: returns the kind of violation, its sentence and the violated rule.
    pub(super) fn classify(&self, name: &str, core: &[&SetCall]) -> Explanation {
        let kind = match core {
            [call] => self.explain_call(name, call),
            [first, second] => self
                .explain_reads(name, first, second)
                .or_else(|| self.explain_change(name, first, second)),
            _ => None,
        };
        match kind {
            Some((kind, sentence)) => {
                kind.explanation(sentence, "An element is in a set from its add to its remove.")
            }
            None => Explanation::general(name, core.len()),
        }
    }

    /// Explains a call that observed an impossible element.
    fn explain_call(&self, name: &str, call: &SetCall) -> Option<Problem> {
        let read_set = self.returned_set(call);
        if let Some(duplicate) = read_set.and_then(|read_set| read_set.duplicate) {
            let shown = self.show_value(duplicate);
            let sentence = format!("A read of {name} returned {shown} twice.");
            return Some((kinds::DUPLICATED, sentence));
        }
        let read = read_set.map_or(&[] as &[u32], |read_set| &read_set.elements[..]);
        let mut elements = read.iter().copied().chain(element(call));
        let (calls, complete) = (
            calls(self, self.history, call),
            operation(self.history, call).complete,
        );
        let others = calls
            .iter()
            .filter(|it| it.invoke < complete && it.number != call.number);
        let possible: FxHashSet<u32> = others.filter_map(added).collect();
        let impossible = elements.find(|it| self.saw(call, *it) == Some(true) && !possible.contains(it))?;
        let has_failed = on_same_object(self.history, call).any(|it| {
            let is_add = self.functions[it.f as usize] == Function::Add;
            is_add && it.outcome == Outcome::Fail && self.arguments[&it.input] == impossible
        });
        let (kind, problem) = if !has_failed {
            (kinds::UNEXPECTED, "but had not been added")
        } else if self.is_rolled_back(call, impossible) {
            (kinds::DIRTY_READ, "for a while although its add failed")
        } else {
            (kinds::ABORTED, "although its add failed")
        };
        let shown = self.show_value(impossible);
        Some((kind, format!("{shown} was in {name} {problem}.")))
    }

    /// Two reads that contradict each other.
    fn explain_reads(&self, name: &str, first: &SetCall, second: &SetCall) -> Option<Problem> {
        let (one, other) = (self.returned_set(first)?, self.returned_set(second)?);
        // Prefer an acknowledged element over an element that may never have been committed.
        let calls = calls(self, self.history, first);
        let acknowledged: FxHashSet<u32> = calls
            .iter()
            .filter(|it| it.is_required())
            .filter_map(added)
            .collect();
        let only_in = |set: &ReadSet, other: &ReadSet| {
            let elements = set.elements.iter().copied().filter(|it| !other.has(*it));
            elements.min_by_key(|element| !acknowledged.contains(element))
        };
        match (only_in(one, other), only_in(other, one)) {
            (Some(lost), _) if first.precedes(second) => Some(self.explain_loss(name, first, second, lost)),
            (Some(a), Some(b)) => {
                let (a, b) = (self.show_value(a), self.show_value(b));
                Some((
                    kinds::DIVERGING,
                    format!("One read of {name} returned {a} but not {b}, another {b} but not {a}."),
                ))
            }
            _ => None,
        }
    }

    /// An element that `first` observed and the later `second` did not.
    fn explain_loss(&self, name: &str, first: &SetCall, second: &SetCall, lost: u32) -> Problem {
        let (shown, wait) = (self.show_value(lost), wait(self.history, first, second));
        if self.is_rolled_back(first, lost) {
            (
                kinds::DIRTY_READ,
                format!("{shown} was in {name}, but it did not last:{wait} later it was gone."),
            )
        } else {
            (
                kinds::GOING_BACK,
                format!("{shown} was in {name}, but{wait} later it was not."),
            )
        }
    }

    /// Two calls on one element, where the second did not observe the state that the first left.
    fn explain_change(&self, name: &str, first: &SetCall, second: &SetCall) -> Option<Problem> {
        let changed = element(first).or(element(second))?;
        let (left, found) = (self.leaves(first, changed)?, self.saw(second, changed)?);
        if left == found || !first.precedes(second) {
            return None;
        }
        let (shown, wait) = (self.show_value(changed), wait(self.history, first, second));
        let is_update = first.output != Some(Response::Bool(false));
        let sees =
            |call: &SetCall| call.input != Op::Remove(changed) && self.saw(call, changed) == Some(true);
        let (kind, before, after) = match (&first.input, left) {
            (Op::Add(_), true) if is_update && !calls(self, self.history, first).iter().any(sees) => {
                let sentence =
                    format!("The add of {shown} to {name} was acknowledged, but no client ever saw it.");
                return Some((kinds::MISSED_UPDATE, sentence));
            }
            (Op::Add(_), true) if is_update => (kinds::MISSED_UPDATE, "added to", "was missing"),
            (Op::Remove(_), false) if is_update => (kinds::MISSED_UPDATE, "removed from", "was still there"),
            (_, true) => return Some(self.explain_loss(name, first, second, changed)),
            (_, false) => (kinds::GOING_BACK, "not in", "was"),
        };
        let sentence = format!("{shown} was {before} {name}, but{wait} later it {after}.");
        Some((kind, sentence))
    }

    /// Explains why one call of a core must come before another, as the end of a sentence.
    pub(super) fn explain_order(&self, core: &[&SetCall], first: usize, second: usize) -> Option<String> {
        let (a, b) = (core[first], core[second]);
        let read = [a, b].into_iter().filter_map(|call| self.returned_set(call));
        let read = read.flat_map(|read_set| read_set.elements.iter().copied());
        let mut elements = element(a).or(element(b)).into_iter().chain(read);
        let differing = elements.find(|element| {
            let (left, found) = (self.leaves(a, *element), self.leaves(b, *element));
            left.is_some() && found.is_some() && left != found
        })?;
        let saw = |index: usize, is_present: bool| {
            let (call, shown) = (letter(index), self.show_value(differing));
            if is_present {
                format!("{call} found {shown}.")
            } else {
                format!("{call} did not find {shown}.")
            }
        };
        // The first call's observation counts only if that call did not change the element.
        match (self.saw(a, differing), self.saw(b, differing)) {
            (Some(is_present), _) if self.leaves(a, differing) == Some(is_present) => {
                Some(saw(first, is_present))
            }
            (_, Some(is_present)) => Some(saw(second, is_present)),
            _ => None,
        }
    }

    pub(super) fn element_visibility(&self, calls: &[SetCall]) -> Visibility<'_, Self> {
        // Each element is a register that holds whether the element is present.
        let mut elements: FxHashMap<u32, Writes<bool>> = FxHashMap::default();
        for call in calls {
            if let Op::Add(changed) | Op::Remove(changed) = call.input {
                elements
                    .entry(changed)
                    .or_default()
                    .add(call, added(call).is_some());
            }
        }
        Box::new(move |update, observer| {
            let changed = element(update)?;
            let found = self.saw(observer, changed)?;
            Some(
                elements
                    .get(&changed)?
                    .effect((update, None), (observer, found), false),
            )
        })
    }

    /// Whether an element was present when a call took effect; `None` if the response does not say.
    fn saw(&self, call: &SetCall, element: u32) -> Option<bool> {
        match (&call.input, call.output) {
            (Op::Read, Some(Response::Set(number))) => Some(self.read_set(number).has(element)),
            (Op::Contains(own), Some(Response::Bool(is_present))) if *own == element => Some(is_present),
            (Op::Add(own), Some(Response::Bool(changed))) if *own == element => Some(!changed),
            (Op::Remove(own), Some(Response::Bool(changed))) if *own == element => Some(changed),
            _ => None,
        }
    }

    /// Whether an element that `call` observed was rolled back later: no add of it was acknowledged, every
    /// remove of it failed, and later operations miss it.
    fn is_rolled_back(&self, call: &SetCall, element: u32) -> bool {
        let calls = calls(self, self.history, call);
        let settles = |it: &SetCall| {
            it.input == Op::Add(element) && it.is_required() || it.input == Op::Remove(element)
        };
        !calls.iter().any(settles)
            && rollback::is_rolled_back(self.history, &calls, |it| self.saw(it, element))
    }

    /// Whether an element is present after a call; `None` if the call does not say.
    fn leaves(&self, call: &SetCall, element: u32) -> Option<bool> {
        match &call.input {
            Op::Add(own) if *own == element && call.output.is_some() => Some(true),
            Op::Remove(own) if *own == element && call.output.is_some() => Some(false),
            _ => self.saw(call, element),
        }
    }

    fn returned_set(&self, call: &SetCall) -> Option<&ReadSet> {
        set_of(call).map(|number| self.read_set(number))
    }

    fn show_value(&self, element: u32) -> String {
        sentence::value(&self.elements.show(element))
    }
}

/// The element that a call adds.
fn added(call: &SetCall) -> Option<u32> {
    element(call).filter(|element| call.input == Op::Add(*element))
}

//! Explanations of violations of a set: the kind, its sentence, and the reasons for an order.

use super::context::element;
use super::definition::kinds;
use super::{Function, Op, ReadSet, Response, Set, SetCall};
use crate::objects::object::Object;
use crate::objects::recorded::{on_same_object, operation, wait};
use crate::objects::rollback;
use crate::proof::parts::letter;
use crate::verdict::sentence;
use crate::{Explanation, Kind};
use history::{Operation, Outcome};
use rustc_hash::FxHashSet;

/// The code of a violation and its sentence.
type Problem = (Kind, String);

impl Set<'_> {
    /// Classifies a core: returns the kind of violation, its sentence and the violated rule.
    pub(super) fn classify(&self, name: &str, core: &[&SetCall<'_>]) -> Explanation {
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
    fn explain_call(&self, name: &str, call: &SetCall<'_>) -> Option<Problem> {
        let read_set = self.returned_set(call);
        if let Some(duplicate) = read_set.and_then(|read_set| read_set.duplicate) {
            let shown = self.show_value(duplicate);
            return Some((
                kinds::DUPLICATED,
                format!("A read of {name} returned {shown} twice."),
            ));
        }
        let read = read_set.map_or(&[] as &[u32], |read_set| &read_set.elements[..]);
        let mut elements = read.iter().copied().chain(element(call));
        let impossible = elements
            .find(|element| self.saw(call, *element) == Some(true) && !self.may_be_present(call, *element))?;
        let shown = self.show_value(impossible);
        let key = operation(self.history, call).key;
        Some(match self.failed.contains(&(key, impossible)) {
            true if self.is_rolled_back(call, impossible) => (
                kinds::DIRTY_READ,
                format!("{shown} was in {name} for a while although its add failed."),
            ),
            true => (
                kinds::ABORTED,
                format!("{shown} was in {name} although its add failed."),
            ),
            false => (
                kinds::UNEXPECTED,
                format!("{shown} was in {name} but had not been added."),
            ),
        })
    }

    /// Two reads that contradict each other.
    fn explain_reads(&self, name: &str, first: &SetCall<'_>, second: &SetCall<'_>) -> Option<Problem> {
        let (one, other) = (self.returned_set(first)?, self.returned_set(second)?);
        // Prefer an acknowledged element over an element that may never have been committed.
        let acknowledged = self.acknowledged(first);
        let only_in = |set: &ReadSet, other: &ReadSet| {
            let elements = || {
                set.elements
                    .iter()
                    .copied()
                    .filter(|element| !other.has(*element))
            };
            let mut certain = elements().filter(|element| acknowledged.contains(element));
            certain.next().or_else(|| elements().next())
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
    fn explain_loss(&self, name: &str, first: &SetCall<'_>, second: &SetCall<'_>, lost: u32) -> Problem {
        let (shown, wait) = (self.show_value(lost), wait(self.history, first, second));
        match self.is_rolled_back(first, lost) {
            true => (
                kinds::DIRTY_READ,
                format!("{shown} was in {name}, but it was never committed:{wait} later it was gone."),
            ),
            false => (
                kinds::GOING_BACK,
                format!("{shown} was in {name}, but{wait} later it was not."),
            ),
        }
    }

    /// Two calls on one element, where the second did not observe the state that the first left.
    fn explain_change(&self, name: &str, first: &SetCall<'_>, second: &SetCall<'_>) -> Option<Problem> {
        let changed = element(first).or(element(second))?;
        let (left, found) = (self.leaves(first, changed)?, self.saw(second, changed)?);
        if left == found || !first.precedes(second) {
            return None;
        }
        let (shown, wait) = (self.show_value(changed), wait(self.history, first, second));
        let is_update = first.output != Some(Response::Bool(false));
        let is_seen = self.seen.contains(&(operation(self.history, first).key, changed));
        Some(match (&first.input, left) {
            (Op::Add(_), true) if is_update && is_seen => (
                kinds::STALE_READ,
                format!("{shown} was added to {name}, but{wait} later it was missing."),
            ),
            (Op::Add(_), true) if is_update => (
                kinds::LOST,
                format!("The add of {shown} to {name} was acknowledged, but no client ever saw it."),
            ),
            (Op::Remove(_), false) if is_update => (
                kinds::STALE_READ,
                format!("{shown} was removed from {name}, but{wait} later it was still there."),
            ),
            (_, true) => self.explain_loss(name, first, second, changed),
            (_, false) => (
                kinds::GOING_BACK,
                format!("{shown} was not in {name}, but{wait} later it was."),
            ),
        })
    }

    /// Explains why one call of a core must come before another, as the end of a sentence.
    pub(super) fn explain_order(&self, core: &[&SetCall<'_>], first: usize, second: usize) -> Option<String> {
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
            match is_present {
                true => format!("{call} found {shown}."),
                false => format!("{call} did not find {shown}."),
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

    /// Whether an element was present when a call took effect; `None` if the response does not say.
    fn saw(&self, call: &SetCall<'_>, element: u32) -> Option<bool> {
        self.shows(&call.input, call.output, element)
    }

    fn shows(&self, input: &Op, output: Option<Response>, element: u32) -> Option<bool> {
        match (input, output) {
            (Op::Read, Some(Response::Set(number))) => Some(self.read_set(number).has(element)),
            (Op::Contains(own), Some(Response::Bool(is_present))) if *own == element => Some(is_present),
            (Op::Add(own), Some(Response::Bool(changed))) if *own == element => Some(!changed),
            (Op::Remove(own), Some(Response::Bool(changed))) if *own == element => Some(changed),
            _ => None,
        }
    }

    /// The elements with an acknowledged add, in the set of `call`.
    fn acknowledged(&self, call: &SetCall<'_>) -> FxHashSet<u32> {
        let adds = on_same_object(self.history, call).filter(|operation| {
            operation.outcome == Outcome::Ok && self.functions[operation.f as usize] == Function::Add
        });
        adds.map(|add| self.arguments[&add.input]).collect()
    }

    /// Whether an element that `call` observed was rolled back later: no add of it was acknowledged, every
    /// remove of it failed, and later operations miss it.
    fn is_rolled_back(&self, call: &SetCall<'_>, element: u32) -> bool {
        let operations: Vec<&Operation> = on_same_object(self.history, call).collect();
        let settles = |operation: &&&Operation| match self.functions[operation.f as usize] {
            Function::Add => operation.outcome == Outcome::Ok,
            Function::Remove => operation.outcome != Outcome::Fail,
            Function::Contains | Function::Read => false,
        };
        let mut settling = operations.iter().filter(settles);
        !settling.any(|operation| self.arguments[&operation.input] == element)
            && rollback::is_rolled_back(&operations, |operation| {
                let (input, output) = self.parse(operation).ok()??;
                self.shows(&input, output, element)
            })
    }

    /// Whether an element is present after a call; `None` if the call does not say.
    fn leaves(&self, call: &SetCall<'_>, element: u32) -> Option<bool> {
        match &call.input {
            Op::Add(own) if *own == element && call.output.is_some() => Some(true),
            Op::Remove(own) if *own == element && call.output.is_some() => Some(false),
            _ => self.saw(call, element),
        }
    }

    /// Whether another add of the element, which did not fail, was invoked before `call` completed.
    fn may_be_present(&self, call: &SetCall<'_>, element: u32) -> bool {
        let at = operation(self.history, call);
        let operations = on_same_object(self.history, call);
        let mut begun = operations.take_while(|operation| operation.invoke < at.complete);
        begun.any(|operation| {
            operation.outcome != Outcome::Fail
                && !std::ptr::eq(operation, at)
                && self.functions[operation.f as usize] == Function::Add
                && self.arguments[&operation.input] == element
        })
    }

    fn returned_set(&self, call: &SetCall<'_>) -> Option<&ReadSet> {
        match call.output {
            Some(Response::Set(number)) => Some(self.read_set(number)),
            _ => None,
        }
    }

    fn show_value(&self, element: u32) -> String {
        sentence::value(&self.elements.show(element))
    }
}

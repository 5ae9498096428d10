//! Explanations of violations of an append list, and the reasons for an order.

use super::definition::kinds;
use super::{Append, AppendCall, element_of, list_of};
use crate::objects::recorded::{acknowledged, on_same_object, operation, wait};
use crate::objects::rollback;
use crate::proof::parts::letter;
use crate::verdict::sentence;
use crate::{Explanation, Kind};
use history::Outcome;
use rustc_hash::FxHashMap;

/// The code of a violation and its sentence.
type Problem = (Kind, String);

const RULE: &str = "Appends go to the end of a list, and a read returns the whole list.";

impl Append<'_> {
    /// Classifies a core: returns the kind of violation, its sentence and the violated rule.
    pub(super) fn classify(&self, name: &str, core: &[&AppendCall<'_>]) -> Explanation {
        let kind = match core {
            [read] => self.explain_read(name, read),
            [first, second] => self.explain_pair(name, first, second),
            [_, _, _] => self.explain_wrong_order(name, core),
            _ => None,
        };
        match kind {
            Some((kind, sentence)) => kind.explanation(sentence, RULE),
            None => Explanation::general(name, core.len()),
        }
    }

    /// Explains a read that returned an element more often than it had been appended.
    fn explain_read(&self, name: &str, read: &AppendCall<'_>) -> Option<Problem> {
        let elements = self.lists.elements(list_of(read)?);
        let mut returned: FxHashMap<u32, u32> = FxHashMap::default();
        for element in &elements {
            *returned.entry(*element).or_default() += 1;
        }
        let key = operation(self.history, read).key;
        let mut appended: FxHashMap<u32, u32> = FxHashMap::default();
        let operations = on_same_object(self.history, read);
        for operation in operations.take_while(|operation| operation.invoke < read.complete) {
            if operation.f == self.append && operation.outcome != Outcome::Fail {
                *appended.entry(self.appended[&operation.input]).or_default() += 1;
            }
        }
        let appends = |element: &u32| appended.get(element).copied().unwrap_or(0);
        let element = elements
            .iter()
            .find(|element| returned[*element] > appends(element))?;
        let shown = self.show_value(*element);
        Some(match appends(element) {
            0 if self.failed.contains(&(key, *element)) && self.is_rolled_back(read, &[*element]) => (
                kinds::DIRTY_READ,
                format!("A read of {name} returned {shown}, whose append failed; later it was gone."),
            ),
            0 if self.failed.contains(&(key, *element)) => (
                kinds::ABORTED,
                format!("A read of {name} returned {shown}, whose append failed."),
            ),
            0 => (
                kinds::UNEXPECTED,
                format!("A read of {name} returned {shown}, which had not been appended."),
            ),
            appends => (
                kinds::DUPLICATED,
                format!(
                    "A read of {name} returned {shown} {}, but it was appended {}.",
                    times(returned[element]),
                    times(appends)
                ),
            ),
        })
    }

    /// Two reads that contradict each other, or a read that misses an append.
    fn explain_pair(&self, name: &str, first: &AppendCall<'_>, second: &AppendCall<'_>) -> Option<Problem> {
        if let Some(gone) = self.rolled_back(first, second) {
            return Some((
                kinds::DIRTY_READ,
                format!(
                    "A read of {name} returned {}, which was never committed:{} later it was gone.",
                    self.show_value(gone),
                    wait(self.history, first, second)
                ),
            ));
        }
        match (list_of(first), list_of(second), element_of(first)) {
            (Some(before), Some(after), _) if self.lists.is_prefix(after, before) => {
                let length = self.lists.length(before);
                let plural = if length == 1 { "" } else { "s" };
                Some((
                    kinds::GOING_BACK,
                    format!(
                        "A read of {name} returned {length} element{plural}; another,{} later, only {}.",
                        wait(self.history, first, second),
                        self.lists.length(after)
                    ),
                ))
            }
            (Some(one), Some(other), _) => {
                let (one, other) = (self.lists.elements(one), self.lists.elements(other));
                let shared = one.iter().zip(&other).take_while(|(a, b)| a == b).count();
                Some((
                    kinds::DIVERGING,
                    format!(
                        "Two reads of {name} disagree on element {}: one returned {}, the other {}.",
                        shared + 1,
                        self.show_value(*one.get(shared)?),
                        self.show_value(*other.get(shared)?)
                    ),
                ))
            }
            (None, Some(list), Some(element)) if !self.has(list, element) => {
                let shown = self.show_value(element);
                let key = operation(self.history, first).key;
                Some(match self.seen_elements.contains(&(key, element)) {
                    true => (
                        kinds::STALE_READ,
                        format!(
                            "A read of {name} missed {shown}, whose append had completed{} earlier.",
                            wait(self.history, first, second)
                        ),
                    ),
                    false => (
                        kinds::LOST,
                        format!("The append of {shown} to {name} was acknowledged, but no read returned it."),
                    ),
                })
            }
            _ => None,
        }
    }

    /// The first element that the read `first` returned and the later read `second` did not, if it was rolled
    /// back.
    fn rolled_back(&self, first: &AppendCall<'_>, second: &AppendCall<'_>) -> Option<u32> {
        let (before, after) = (list_of(first)?, list_of(second)?);
        let (before, after) = (self.lists.elements(before), self.lists.elements(after));
        let shared = before.iter().zip(&after).take_while(|(a, b)| a == b).count();
        let gone = &before[shared..];
        let is_gone = first.precedes(second) && self.is_rolled_back(first, gone);
        is_gone.then(|| gone[0])
    }

    /// Whether `elements`, which `read` returned, were rolled back later: none of their appends was
    /// acknowledged, and the other reads miss the first element.
    fn is_rolled_back(&self, read: &AppendCall<'_>, elements: &[u32]) -> bool {
        let Some(first) = elements.first() else {
            return false;
        };
        let operations = acknowledged(self.history, read);
        let mut appends = operations.iter().filter(|operation| operation.f == self.append);
        let containing = self.lists.containing(*first);
        !appends.any(|append| elements.contains(&self.appended[&append.input]))
            && rollback::is_rolled_back(&operations, |operation| {
                let is_read = operation.f != self.append;
                is_read.then(|| containing[self.shown[&operation.output] as usize])
            })
    }

    /// Two sequential appends that a read returned in the wrong order.
    fn explain_wrong_order(&self, name: &str, core: &[&AppendCall<'_>]) -> Option<Problem> {
        let list = core.iter().find_map(|call| list_of(call))?;
        let mut appends = core.iter().filter(|call| element_of(call).is_some());
        let (first, second) = (appends.next()?, appends.next()?);
        let (earlier, later) = (element_of(first)?, element_of(second)?);
        if !first.precedes(second) || !self.is_before(list, later, earlier) {
            return None;
        }
        let (earlier_shown, later_shown) = (self.show_value(earlier), self.show_value(later));
        let sentence = if self.has(list, earlier) {
            format!(
                "In {name}, {later_shown} comes before {earlier_shown}, which was appended{} earlier.",
                wait(self.history, first, second)
            )
        } else {
            format!(
                "A read of {name} returned {later_shown} but not {earlier_shown}, which was appended earlier."
            )
        };
        Some((kinds::ORDER, sentence))
    }

    /// Explains why one call of a core must come before another, as the end of a sentence.
    pub(super) fn explain_order(
        &self,
        core: &[&AppendCall<'_>],
        first: usize,
        second: usize,
    ) -> Option<String> {
        let (a, b) = (core[first], core[second]);
        let (first, second) = (letter(first), letter(second));
        match (list_of(a), list_of(b), element_of(a), element_of(b)) {
            (Some(short), Some(long), ..) if self.lists.is_prefix(short, long) => {
                Some(format!("{first}'s list is a prefix of {second}'s."))
            }
            (Some(list), _, _, Some(element)) if !self.has(list, element) => {
                Some(format!("{first} did not return {}.", self.show_value(element)))
            }
            (_, Some(list), Some(element), _) if self.has(list, element) => {
                Some(format!("{second} returned {}.", self.show_value(element)))
            }
            (_, _, Some(a), Some(b)) => {
                let shows_order =
                    |call: &&AppendCall<'_>| list_of(call).is_some_and(|list| self.is_before(list, a, b));
                let read = core.iter().position(shows_order)?;
                let relation = match self.has(list_of(core[read])?, b) {
                    true => "before",
                    false => "but not",
                };
                let (a, b) = (self.show_value(a), self.show_value(b));
                Some(format!("{} returned {a} {relation} {b}.", letter(read)))
            }
            _ => None,
        }
    }

    fn show_value(&self, element: u32) -> String {
        sentence::value(&self.elements.show(element))
    }

    fn has(&self, list: u32, element: u32) -> bool {
        self.position(list, element).is_some()
    }

    /// Whether `list` contains `first`, and contains `second` either later or not at all.
    fn is_before(&self, list: u32, first: u32, second: u32) -> bool {
        match (self.position(list, first), self.position(list, second)) {
            (Some(first), Some(second)) => first < second,
            (Some(_), None) => true,
            (None, _) => false,
        }
    }

    /// The 1-based position of the first occurrence of an element.
    fn position(&self, list: u32, element: u32) -> Option<u32> {
        let ends_with_element = |prefix: &u32| {
            self.lists
                .split_last(*prefix)
                .is_some_and(|(last, _)| last == element)
        };
        let shortest = self.lists.prefixes(list).filter(ends_with_element).last()?;
        Some(self.lists.length(shortest))
    }
}

/// How often: "once", "twice", "3 times".
fn times(count: u32) -> String {
    match count {
        1 => "once".to_owned(),
        2 => "twice".to_owned(),
        more => format!("{more} times"),
    }
}

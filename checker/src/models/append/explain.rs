//! Explanations of violations of an append list, and the reasons for an order.

use super::definition::kinds;
use super::{Append, AppendCall, element_of, list_of};
use crate::objects::indices::counts;
use crate::objects::recorded::{calls, on_same_object, wait};
use crate::objects::rollback;
use crate::proof::parts::letter;
use crate::verdict::sentence;
use crate::{Explanation, Kind};
use history::Outcome;

/// The code of a violation and its sentence.
type Problem = (Kind, String);

const RULE: &str = "Appends go to the end of a list, and a read returns the whole list.";

impl Append<'_> {
    /// Classifies a core: returns the kind of violation, its sentence and the violated rule.
    pub(super) fn classify(&self, name: &str, core: &[&AppendCall]) -> Explanation {
        let kind = match core {
            [read] => self.explain_read(name, read),
            [first, second] if list_of(first).is_some() => self.explain_reads(name, first, second),
            [append, read] => self.explain_missed(name, append, read),
            [_, _, _] => self.explain_wrong_order(name, core),
            _ => None,
        };
        // The core of a repeated element may also have the appends before it.
        match kind.or_else(|| core.iter().find_map(|call| self.explain_read(name, call))) {
            Some((kind, sentence)) => kind.explanation(sentence, RULE),
            None => Explanation::general(name, core.len()),
        }
    }

    /// Explains a read that returned an element more often than it had been appended.
    fn explain_read(&self, name: &str, read: &AppendCall) -> Option<Problem> {
        let (elements, calls) = (
            self.lists.elements(list_of(read)?),
            calls(self, self.history, read),
        );
        let begun = calls.iter().take_while(|call| call.invoke < read.complete);
        let (returned, appended) = (
            counts(elements.iter().copied()),
            counts(begun.filter_map(element_of)),
        );
        let appends = |element: u32| appended.get(&element).copied().unwrap_or(0);
        let element = elements.into_iter().find(|it| returned[it] > appends(*it))?;
        let failures = on_same_object(self.history, read).filter(|it| {
            it.outcome == Outcome::Fail && it.f == self.append && self.appended[&it.input] == element
        });
        let failures = failures.filter(|it| it.invoke < read.complete).count();
        let start = format!("A read of {name} returned {}", self.show_value(element));
        Some(match appends(element) {
            0 if failures == 0 => (
                kinds::UNEXPECTED,
                format!("{start}, which had not been appended."),
            ),
            0 if self.is_rolled_back(&calls, &[element]) => (
                kinds::DIRTY_READ,
                format!("{start}, whose append failed; later it was gone."),
            ),
            0 => (kinds::ABORTED, format!("{start}, whose append failed.")),
            appends if appends + failures >= returned[&element] => (
                kinds::ABORTED,
                format!(
                    "{start} {}, which needs an append that failed.",
                    times(returned[&element])
                ),
            ),
            appends => {
                let [returned, appended] = [returned[&element], appends].map(times);
                (
                    kinds::DUPLICATED,
                    format!("{start} {returned}, but it was appended {appended}."),
                )
            }
        })
    }

    /// A read that misses an append.
    fn explain_missed(&self, name: &str, append: &AppendCall, read: &AppendCall) -> Option<Problem> {
        let (element, list) = (element_of(append)?, list_of(read)?);
        if self.lists.contains(list, element) {
            return None;
        }
        let (calls, wait) = (calls(self, self.history, read), wait(self.history, append, read));
        let (shown, mut lists) = (self.show_value(element), calls.iter().filter_map(list_of));
        let sentence = if lists.any(|list| self.lists.contains(list, element)) {
            format!("A read of {name} missed {shown}, whose append had completed{wait} earlier.")
        } else {
            format!("The append of {shown} to {name} was acknowledged, but no read returned it.")
        };
        Some((kinds::MISSED_UPDATE, sentence))
    }

    /// Two reads that contradict each other.
    fn explain_reads(&self, name: &str, first: &AppendCall, second: &AppendCall) -> Option<Problem> {
        let [one, other] = [list_of(first)?, list_of(second)?].map(|list| self.lists.elements(list));
        let shared = one.iter().zip(&other).take_while(|(a, b)| a == b).count();
        let (gone, wait) = (&one[shared..], wait(self.history, first, second));
        let start = format!("A read of {name} returned");
        Some(
            if first.precedes(second) && self.is_rolled_back(&calls(self, self.history, first), gone) {
                let gone = self.show_value(gone[0]);
                let sentence = format!("{start} {gone}, which did not last:{wait} later it was gone.");
                (kinds::DIRTY_READ, sentence)
            } else if shared == other.len() {
                let (length, plural) = (one.len(), if one.len() == 1 { "" } else { "s" });
                let sentence =
                    format!("{start} {length} element{plural}; another,{wait} later, only {shared}.");
                (kinds::GOING_BACK, sentence)
            } else {
                let [a, b] = [*gone.first()?, other[shared]].map(|element| self.show_value(element));
                let disagree = format!("Two reads of {name} disagree on element {}", shared + 1);
                (
                    kinds::DIVERGING,
                    format!("{disagree}: one returned {a}, the other {b}."),
                )
            },
        )
    }

    /// Whether `elements`, which a read returned, were rolled back later: none of their appends was
    /// acknowledged, and the other reads miss the first element.
    fn is_rolled_back(&self, calls: &[AppendCall], elements: &[u32]) -> bool {
        let Some(&first) = elements.first() else {
            return false;
        };
        let mut acknowledged = calls
            .iter()
            .filter(|call| call.is_required())
            .filter_map(element_of);
        !acknowledged.any(|element| elements.contains(&element))
            && rollback::is_rolled_back(self.history, calls, |call| {
                Some(self.lists.contains(list_of(call)?, first))
            })
    }

    /// Two sequential appends that a read returned in the wrong order.
    fn explain_wrong_order(&self, name: &str, core: &[&AppendCall]) -> Option<Problem> {
        let list = core.iter().find_map(|call| list_of(call))?;
        let mut appends = core.iter().filter(|call| element_of(call).is_some());
        let (first, second) = (appends.next()?, appends.next()?);
        let (earlier, later) = (element_of(first)?, element_of(second)?);
        if !first.precedes(second) || !self.is_before(list, later, earlier) {
            return None;
        }
        let [a, b] = [earlier, later].map(|element| self.show_value(element));
        let wait = wait(self.history, first, second);
        Some(if self.lists.contains(list, earlier) {
            (
                kinds::ORDER,
                format!("In {name}, {b} comes before {a}, which was appended{wait} earlier."),
            )
        } else {
            (
                kinds::MISSED_UPDATE,
                format!("A read of {name} returned {b} but not {a}, which was appended earlier."),
            )
        })
    }

    /// Explains why one call of a core must come before another, as the end of a sentence.
    pub(super) fn explain_order(&self, core: &[&AppendCall], first: usize, second: usize) -> Option<String> {
        let (a, b) = (core[first], core[second]);
        let (first, second) = (letter(first), letter(second));
        match (list_of(a), list_of(b), element_of(a), element_of(b)) {
            (Some(short), Some(long), ..) if self.lists.is_prefix(short, long) => {
                Some(format!("{first}'s list is a prefix of {second}'s."))
            }
            (Some(list), _, _, Some(element)) if !self.lists.contains(list, element) => {
                Some(format!("{first} did not return {}.", self.show_value(element)))
            }
            (_, Some(list), Some(element), _) if self.lists.contains(list, element) => {
                Some(format!("{second} returned {}.", self.show_value(element)))
            }
            (_, _, Some(a), Some(b)) => {
                let shows_order =
                    |call: &&AppendCall| list_of(call).is_some_and(|list| self.is_before(list, a, b));
                let read = core.iter().position(shows_order)?;
                let relation = if self.lists.contains(list_of(core[read])?, b) {
                    "before"
                } else {
                    "but not"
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

    /// Whether `list` contains `first`, and contains `second` either later or not at all.
    fn is_before(&self, list: u32, first: u32, second: u32) -> bool {
        let mut elements = self.lists.elements(list).into_iter();
        first != second && elements.find(|element| [first, second].contains(element)) == Some(first)
    }
}

/// How often: "once", "twice", "3 times".
fn times(count: usize) -> String {
    match count {
        1 => "once".to_owned(),
        2 => "twice".to_owned(),
        more => format!("{more} times"),
    }
}

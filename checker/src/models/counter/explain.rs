//! Explanations of violations of a counter: the kind, its sentence, and the reasons for an order.

use super::definition::kinds;
use super::{Counter, CounterCall, Op, Response, amount, returned};
use crate::objects::names::upper_first;
use crate::objects::object::Object;
use crate::objects::recorded::{acknowledged, on_same_object, operation, wait};
use crate::objects::rollback;
use crate::proof::parts::letter;
use crate::verdict::sentence;
use crate::{Explanation, Kind};
use history::{Operation, Outcome};

/// The code of a violation and its sentence.
type Problem = (Kind, String);

fn show(value: i128) -> String {
    sentence::value(&value.to_string())
}

/// Explains why one call of a core must come before another, as the end of a sentence.
pub(super) fn explain_order(core: &[&CounterCall<'_>], first: usize, second: usize) -> Option<String> {
    let (a, b) = (letter(first), letter(second));
    match (returned(core[first]).map(show), returned(core[second]).map(show)) {
        (Some(before), Some(after)) if before != after => {
            Some(format!("{a} returned {before}, and {b} returned {after}."))
        }
        (Some(before), None) => Some(format!("{a} returned only {before}.")),
        (None, Some(after)) => Some(format!("{b} returned {after}.")),
        _ => None,
    }
}

impl Counter<'_> {
    /// Classifies a core: returns the kind of violation, its sentence and the violated rule.
    pub(super) fn classify(&self, name: &str, core: &[&CounterCall<'_>]) -> Explanation {
        let kind = match core {
            [call] => self.explain_call(name, call),
            [others @ .., last] => self.explain_several(name, others, last),
            [] => None,
        };
        match kind {
            Some((kind, sentence)) => {
                kind.explanation(sentence, "A counter is the sum of all additions to it.")
            }
            None => Explanation::general(name, core.len()),
        }
    }

    /// Explains a value that no subset of the additions sums to.
    fn explain_call(&self, name: &str, call: &CounterCall<'_>) -> Option<Problem> {
        let value = returned(call)?;
        let returned = match call.input {
            Op::Read => format!("A read of {name} returned {}", show(value)),
            Op::Add(_) => format!("An addition to {name} returned {}", show(value)),
        };
        let complete = operation(self.history, call).complete;
        let (mut up, mut down) = (0, 0);
        let operations = on_same_object(self.history, call);
        for operation in operations.take_while(|operation| operation.invoke < complete) {
            if operation.outcome != Outcome::Fail
                && let Ok(Some((Op::Add(amount), _))) = Object::parse(self, operation)
            {
                up += amount.max(0);
                down += amount.min(0);
            }
        }
        Some(if value > up {
            (
                kinds::TOO_MUCH,
                format!("{returned}, but at most {up} can have been added by then."),
            )
        } else if value < down {
            (
                kinds::TOO_LITTLE,
                format!(
                    "{returned}, but at most {} can have been subtracted by then.",
                    -down
                ),
            )
        } else {
            (
                kinds::IMPOSSIBLE,
                format!("{returned}, which no choice of the additions adds up to."),
            )
        })
    }

    /// A value that contradicts the calls before it, on a counter that only grows or only shrinks.
    fn explain_several(
        &self,
        name: &str,
        others: &[&CounterCall<'_>],
        last: &CounterCall<'_>,
    ) -> Option<Problem> {
        if !self.is_monotone(last) {
            return None;
        }
        let value = returned(last)?;
        let (subject, shown) = (upper_first(name), show(value));
        if let [first] = others
            && let Some(before) = returned(first)
        {
            if before == value && first.input != Op::Read && last.input != Op::Read {
                return Some((
                    kinds::DUPLICATE,
                    format!("Two additions to {name} both returned {shown}."),
                ));
            }
            if !first.precedes(last) {
                return None;
            }
            let (before, wait) = (show(before), wait(self.history, first, last));
            return Some(match self.is_rolled_back(first, last) {
                true => (
                    kinds::DIRTY_READ,
                    format!(
                        "{subject} returned {before}, but a part was never committed:{wait} later it returned {shown}."
                    ),
                ),
                false => (
                    kinds::GOING_BACK,
                    format!("{subject} returned {before} and,{wait} later, {shown}."),
                ),
            });
        }
        if !others.iter().all(|call| call.precedes(last)) {
            return None;
        }
        let read_before = others.iter().find_map(|call| match call.input {
            Op::Read => returned(call),
            Op::Add(_) => None,
        });
        let added: i128 = others.iter().filter_map(|call| amount(call)).sum();
        let sum = read_before.unwrap_or(0) + added + amount(last).unwrap_or(0);
        // All amounts have the same sign, so an update was lost only if the sum exceeds the value.
        if sum.abs() <= value.abs() {
            return Some((
                kinds::IMPOSSIBLE,
                format!(
                    "{subject} returned {} after {added} had been added, and no other additions make up the difference.",
                    show(value)
                ),
            ));
        }
        let sentence = match read_before.map(show) {
            Some(before) => {
                format!("{subject} was {before} and {added} was added, but then it returned {shown}.")
            }
            None => format!("At least {added} had been added to {name} when it returned {shown}."),
        };
        Some((kinds::LOST_UPDATE, sentence))
    }

    /// Whether the read `first` counted additions that were rolled back later: the acknowledged additions do
    /// not reach its value, the read `second` includes all completed additions, and no later read exceeds
    /// them. All updates must have the same sign.
    fn is_rolled_back(&self, first: &CounterCall<'_>, second: &CounterCall<'_>) -> bool {
        let operations = acknowledged(self.history, first);
        let parsed = |operation: &Operation| Object::parse(self, operation).ok()?;
        let (mut sums, mut sum) = (Vec::new(), 0i128);
        let mut completed = 0i128;
        for operation in &operations {
            if let Some((Op::Add(amount), _)) = parsed(operation) {
                sum += amount;
                sums.push((operation.invoke, sum));
                if operation.complete < second.invoke {
                    completed += amount;
                }
            }
        }
        // The sum of the acknowledged additions that began before an event.
        let begun = |event: u32| match sums.partition_point(|(invoke, _)| *invoke < event) {
            0 => 0,
            count => sums[count - 1].1,
        };
        let needs_more = |operation: &Operation| match parsed(operation)? {
            (Op::Read, Some(Response::Value(value))) => Some(value.abs() > begun(operation.complete).abs()),
            _ => None,
        };
        needs_more(operation(self.history, first)) == Some(true)
            && returned(second).is_some_and(|value| value.abs() >= completed.abs())
            && rollback::is_rolled_back(&operations, needs_more)
    }

    /// Whether all updates of the call's counter have the same sign.
    fn is_monotone(&self, call: &CounterCall<'_>) -> bool {
        let mut signs = on_same_object(self.history, call).filter_map(|operation| {
            let (input, _) = Object::parse(self, operation).ok()??;
            match input {
                Op::Add(amount) if amount != 0 => Some(amount > 0),
                _ => None,
            }
        });
        let first = signs.next();
        signs.all(|sign| Some(sign) == first)
    }
}

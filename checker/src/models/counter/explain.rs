//! Explanations of violations of a counter: the kind, its sentence, and the reasons for an order.

use super::definition::kinds;
use super::{Counter, CounterCall, Op, amount, returned};
use crate::objects::names::upper_first;
use crate::verdict::kind::kinds::GENERAL;
use history::text::listed;

use crate::objects::recorded::{calls, operation, wait};
use crate::objects::rollback;
use crate::proof::parts::letter;
use crate::verdict::sentence;
use crate::{Explanation, Kind};

/// The code of a violation and its sentence.
type Problem = (Kind, String);

fn show(value: i128) -> String {
    sentence::value(&value.to_string())
}

/// Explains why one call of a core must come before another, as the end of a sentence.
pub(super) fn explain_order(core: &[&CounterCall], first: usize, second: usize) -> Option<String> {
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

/// Explains why the last call of a core cannot follow the others: an optional read, and then additions.
pub(super) fn explain_shortfall(core: &[&CounterCall], first: usize) -> Option<String> {
    let (last, others) = core
        .split_last()
        .filter(|(_, others)| first == others.len() && first > 1)?;
    let (value, anchor) = (
        returned(last).filter(|_| last.input == Op::Read)?,
        returned(others[0]),
    );
    let additions = usize::from(anchor.is_some())..first;
    let counted = |call: &&CounterCall| {
        amount(call).filter(|_| call.precedes(last) && (anchor.is_none() || others[0].precedes(call)))
    };
    let added: i128 = core[additions.clone()].iter().map(counted).sum::<Option<_>>()?;
    let start = anchor.map_or_default(|it| format!("{} returned {}, and then ", letter(0), show(it)));
    let adders = listed(&Vec::from_iter(additions.map(letter)), "and");
    Some(format!(
        "{} returned {}, but {start}{adders} added {added}.",
        letter(first),
        show(value)
    ))
}

/// A response outside its bounds, on a counter that grows and shrinks.
fn explain_bounds(name: &str, calls: &[CounterCall], call: &CounterCall) -> Option<Problem> {
    let (value, mut least, mut most) = (returned(call)?, 0, 0);
    for other in calls.iter().take_while(|it| it.invoke < call.complete) {
        let amount = amount(other).unwrap_or(0);
        let is_certain = other.precedes(call) || other.number == call.number;
        least += if is_certain { amount } else { amount.min(0) };
        most += if is_certain { amount } else { amount.max(0) };
    }
    let bound = if value < least {
        format!("at least {least}")
    } else {
        format!("at most {most}")
    };
    let sentence = format!(
        "{} returned {} when its updates added up to {bound}.",
        upper_first(name),
        show(value)
    );
    (value < least || value > most).then_some((GENERAL, sentence))
}

impl Counter<'_> {
    /// Classifies a core: returns the kind of violation, its sentence and the violated rule.
    pub(super) fn classify(&self, name: &str, core: &[&CounterCall]) -> Explanation {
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
    fn explain_call(&self, name: &str, call: &CounterCall) -> Option<Problem> {
        let value = returned(call)?;
        let by = if call.input == Op::Read {
            "A read of"
        } else {
            "An addition to"
        };
        let (complete, calls) = (
            operation(self.history, call).complete,
            calls(self, self.history, call),
        );
        let begun = calls.iter().take_while(|other| other.invoke < complete);
        let amounts = begun.filter_map(amount);
        let (up, down) = amounts.fold((0i128, 0i128), |(up, down), it| {
            (up + it.max(0), down - it.min(0))
        });
        let (kind, problem) = if value > up {
            (
                kinds::TOO_MUCH,
                format!("but at most {up} can have been added by then"),
            )
        } else if value < -down {
            (
                kinds::TOO_LITTLE,
                format!("but at most {down} can have been subtracted by then"),
            )
        } else {
            (
                kinds::IMPOSSIBLE,
                "which no choice of the additions adds up to".to_owned(),
            )
        };
        Some((kind, format!("{by} {name} returned {}, {problem}.", show(value))))
    }

    /// A value that contradicts the calls before it.
    fn explain_several(&self, name: &str, others: &[&CounterCall], last: &CounterCall) -> Option<Problem> {
        let calls = calls(self, self.history, last);
        let has_sign = |sign: i128| calls.iter().filter_map(amount).any(|it| it.signum() == sign);
        if has_sign(1) && has_sign(-1) {
            return explain_bounds(name, &calls, last);
        }
        let value = returned(last)?;
        let (subject, shown) = (upper_first(name), show(value));
        if let [first] = others
            && let Some(before) = returned(first)
        {
            if before == value && first.input != Op::Read && last.input != Op::Read {
                let sentence = format!("Two additions to {name} both returned {shown}.");
                return Some((kinds::DUPLICATE, sentence));
            }
            if !first.precedes(last) {
                return None;
            }
            let (start, wait) = (
                format!("{subject} returned {}", show(before)),
                wait(self.history, first, last),
            );
            return Some(if self.is_rolled_back(&calls, first, last) {
                let end = format!("a part did not last:{wait} later it returned {shown}");
                (kinds::DIRTY_READ, format!("{start}, but {end}."))
            } else {
                (kinds::GOING_BACK, format!("{start} and,{wait} later, {shown}."))
            });
        }
        if !others.iter().all(|call| call.precedes(last)) {
            return None;
        }
        let mut reads = others.iter().filter(|call| call.input == Op::Read);
        let read_before = reads.find_map(|call| returned(call));
        let added: i128 = others.iter().filter_map(|call| amount(call)).sum();
        let sum = read_before.unwrap_or(0) + added + amount(last).unwrap_or(0);
        // All amounts have the same sign, so an update is missing only if the sum exceeds the value.
        if sum.abs() <= value.abs() {
            let sentence = format!(
                "{subject} returned {shown} after {added} had been added, and no other additions make up the difference."
            );
            return Some((kinds::IMPOSSIBLE, sentence));
        }
        let sentence = match read_before.map(show) {
            Some(before) => {
                format!("{subject} was {before} and {added} was added, but then it returned {shown}.")
            }
            None => format!("At least {added} had been added to {name} when it returned {shown}."),
        };
        Some((kinds::MISSED_UPDATE, sentence))
    }

    /// Whether the read `first` counted additions that were rolled back later: the acknowledged additions do
    /// not reach its value, the read `second` includes all completed additions, and no later read exceeds
    /// them. All updates must have the same sign.
    fn is_rolled_back(&self, calls: &[CounterCall], first: &CounterCall, second: &CounterCall) -> bool {
        let completed = calls.iter().filter(|call| call.precedes(second));
        let completed: i128 = completed.filter_map(amount).sum();
        // The sum of the acknowledged additions that began before each call, and the sum of all.
        let mut sums = vec![0i128];
        for call in calls {
            sums.push(sums[sums.len() - 1] + amount(call).filter(|_| call.is_required()).unwrap_or(0));
        }
        let needs_more = |call: &CounterCall| {
            let value = returned(call).filter(|_| call.input == Op::Read)?;
            Some(value.abs() > sums[calls.partition_point(|other| other.invoke < call.complete)].abs())
        };
        needs_more(first) == Some(true)
            && returned(second).is_some_and(|value| value.abs() >= completed.abs())
            && rollback::is_rolled_back(self.history, calls, needs_more)
    }
}

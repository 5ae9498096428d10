//! The parts of a violation, made from marked sentences (see [`crate::verdict::sentence`]).

use super::format::Subject;
use crate::verdict::sentence::{self, split, unmarked};
use crate::{BrokenOrder, CoreOperation, Label, Reason, ReasonKind, Relaxation, Shrink, Violation};

/// The marked letter of a core operation.
pub fn letter(index: usize) -> String {
    sentence::operation(Label::new(index))
}

/// A violation with only a sentence and a core. All responses of the core matter. `from` is the number of
/// operations before shrinking.
pub fn violation(key: u32, code: &'static str, sentence: &str, core: &[u32], from: usize) -> Violation {
    let member = |(index, operation): (usize, &u32)| CoreOperation {
        label: Label::new(index),
        operation: *operation,
        answer_counts: true,
    };
    let (sentence, spans) = split(sentence);
    Violation {
        key,
        code,
        sentence,
        spans,
        detail: Vec::new(),
        rule: None,
        reasons: Vec::new(),
        orders: Vec::new(),
        frontier: None,
        weakened: Relaxation::default(),
        shrink: Shrink {
            from,
            to: core.len(),
            steps: vec![from, core.len()],
            minimal: true,
            ..Shrink::default()
        },
        still: Default::default(),
        possible: None,
        stream: None,
        core: core.iter().enumerate().map(member).collect(),
    }
}

/// A reason, with its full sentence and the short text for drawings.
pub fn reason(from: usize, to: usize, kind: ReasonKind, sentence: &str, short: &str) -> Reason {
    let (sentence, spans) = split(sentence);
    Reason {
        from,
        to,
        kind,
        sentence,
        spans,
        short: unmarked(short),
    }
}

/// The reason that `from` completed before `to` was invoked. Each argument pairs a core index with an
/// operation number.
pub fn by_real_time(subject: &Subject, (from, first): (usize, u32), (to, second): (usize, u32)) -> Reason {
    let (a, b) = (letter(from), letter(to));
    let fact = format!("{a} completed{} before {b} began", subject.delay(first, second));
    let sentence = format!("{a} comes before {b}: {fact}.");
    reason(from, to, subject.real_time(first, second), &sentence, &fact)
}

/// The reason that the responses force `from` before `to`. `why` is the end of its sentence.
pub fn by_value(from: usize, to: usize, why: &str) -> Reason {
    let sentence = format!("{} must come before {}: {why}", letter(from), letter(to));
    reason(from, to, ReasonKind::Value, &sentence, why.trim_end_matches('.'))
}

/// An order that breaks at a member that returned `was` instead of `must`. Either may be unknown.
pub fn broken_order(
    order: &[usize],
    fails_at: usize,
    must: Option<&str>,
    was: Option<&str>,
    sentence: &str,
) -> BrokenOrder {
    let (sentence, spans) = split(sentence);
    BrokenOrder {
        order: order.to_vec(),
        fails_at,
        must: must.map(unmarked),
        was: was.map(unmarked),
        sentence,
        spans,
    }
}

/// Like `broken_order`, with the standard sentence.
pub fn wrong_response(
    order: &[usize],
    fails_at: usize,
    must: Option<&str>,
    was: Option<&str>,
) -> BrokenOrder {
    let label = letter(fails_at);
    let sentence = match (must, was) {
        (Some(must), Some(was)) => format!("{label} must return {must} here, but returned {was}."),
        (None, Some(was)) => format!("{label} cannot return {was} here."),
        (_, None) => format!("{label} cannot take effect here."),
    };
    broken_order(order, fails_at, must, was, &sentence)
}

/// An order that breaks at `early`, because `late` had completed before `early` began.
pub fn too_early(order: &[usize], late: usize, early: usize) -> BrokenOrder {
    let sentence = format!("{} completed before {} began.", letter(late), letter(early));
    broken_order(order, early, None, None, &sentence)
}

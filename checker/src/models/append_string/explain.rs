//! Explanations of violations of an append string.

use super::definition::kinds;
use super::{AppendString, Op, Response, text_got};
use crate::objects::object::Object;
use crate::objects::recorded::{self, on_same_object, operation};
use crate::objects::rollback;
use crate::proof::format::{plain, plain_beside};
use crate::verdict::sentence;
use crate::{CallOf, Explanation, Kind};
use history::Operation;

type StringCall<'h> = CallOf<AppendString<'h>>;

/// Explains a core: returns the kind of violation, its sentence and the violated rule.
pub(super) fn explain(string: &AppendString<'_>, name: &str, core: &[&StringCall<'_>]) -> Explanation {
    let client = |call: &StringCall<'_>| recorded::client(string.history, call);
    let gets: Vec<(&StringCall<'_>, &str)> = core
        .iter()
        .filter_map(|call| Some((*call, text_got(call)?)))
        .collect();
    let (kind, sentence, rule) = match *gets.as_slice() {
        [(get, text)] if core.len() == 1 => (
            kinds::FROM_NOWHERE,
            format!(
                "Client {} got {} from {name}, which no puts and appends produce.",
                client(get),
                quote(text)
            ),
            "A get returns what was put last, followed by what was appended since.",
        ),
        [(get, text)] if let Some((more, done)) = missed_update(core, get, text) => (
            kinds::LOST_UPDATE,
            format!(
                "Client {} got a text from {name} that lacks {}, which was {done} earlier.",
                client(get),
                quote(more)
            ),
            "A get returns everything that was put or appended before it began.",
        ),
        [first, second] if let Some(kind) = explain_gone(string, name, first, second) => kind,
        [(_, one), (_, other)] if core.len() == 2 && !one.starts_with(other) && !other.starts_with(one) => (
            kinds::TWO_ORDERS,
            format!(
                "Two gets of {name} returned {} and {}; neither is a prefix of the other.",
                quote_beside(one, other),
                quote_beside(other, one)
            ),
            "Appends go to the end of the string.",
        ),
        _ => return Explanation::general(name, core.len()),
    };
    kind.explanation(sentence, rule)
}

/// A string that was put or appended before `get` was invoked but is missing from its text, and the verb for
/// the sentence.
fn missed_update<'a>(
    core: &[&'a StringCall<'_>],
    get: &StringCall<'_>,
    text: &str,
) -> Option<(&'a str, &'static str)> {
    core.iter().find_map(|call| {
        let (update, done) = match &call.input {
            Op::Append(more) => (&**more, "appended"),
            Op::Put(more) => (&**more, "put"),
            Op::Get => return None,
        };
        let is_missed = call.precedes(get) && !update.is_empty() && !text.contains(update);
        is_missed.then_some((update, done))
    })
}

/// Explains a suffix that one get returned and a later get did not. `None` if the later text continues
/// differently and the suffix may have been committed.
fn explain_gone(
    string: &AppendString<'_>,
    name: &str,
    (first, longer): (&StringCall<'_>, &str),
    (second, text): (&StringCall<'_>, &str),
) -> Option<(Kind, String, &'static str)> {
    let gone = &longer[shared_bytes(longer, text)..];
    if gone.is_empty() || !first.precedes(second) {
        return None;
    }
    let history = string.history;
    let [first_get, second_get] = [first, second].map(|call| operation(history, call));
    // A put may have restored the later text.
    let may_restore = |operation: &Operation| {
        let is_between = operation.invoke < second_get.complete && !operation.precedes(first_get);
        let put = match string.parse(operation) {
            Ok(Some((Op::Put(put), _))) => Some(put),
            _ => None,
        };
        is_between && put.is_some_and(|put| text.starts_with(&*put))
    };
    if on_same_object(history, first).any(may_restore) {
        return None;
    }
    let wait = recorded::wait(history, first, second);
    if is_rolled_back(string, first, longer, gone) {
        let sentence = format!(
            "Client {} got {} from {name}, which was never committed:{wait} later it was gone.",
            history.client(first_get),
            quote(gone)
        );
        return Some((kinds::DIRTY_READ, sentence, "Only committed texts are returned."));
    }
    let sentence = format!(
        "Client {} got a text from {name} that lacks {}, which a get had returned{wait} earlier.",
        history.client(second_get),
        quote(gone)
    );
    let rule = "A get returns everything that was put or appended before it began.";
    (longer.starts_with(text)).then_some((kinds::GOING_BACK, sentence, rule))
}

/// The length in bytes of the longest common prefix.
fn shared_bytes(one: &str, other: &str) -> usize {
    let mut letters = one.char_indices().zip(other.chars());
    let differs = letters.find(|((_, a), b)| a != b);
    differs.map_or(one.len().min(other.len()), |((index, _), _)| index)
}

/// Whether the suffix `end` was rolled back after a get had returned it: no update that wrote part of it was
/// acknowledged, and the other gets lack it.
fn is_rolled_back(string: &AppendString<'_>, get: &StringCall<'_>, text: &str, end: &str) -> bool {
    let operations = recorded::acknowledged(string.history, get);
    let parsed = |operation: &Operation| string.parse(operation).ok()?;
    let is_part = |operation: &&Operation| match parsed(operation) {
        Some((Op::Put(part) | Op::Append(part), _)) => !part.is_empty() && end.contains(&*part),
        _ => false,
    };
    let before = &text[..text.len() - end.len()];
    !operations.iter().any(is_part)
        && rollback::is_rolled_back(&operations, |operation| match parsed(operation)? {
            (Op::Get, Some(Response::Text(got))) if got.starts_with(text) => Some(true),
            (Op::Get, Some(Response::Text(got))) if got.starts_with(before) => Some(false),
            _ => None,
        })
}

/// Quotes a text, shortened to the place where it differs from `other`.
fn quote_beside(text: &str, other: &str) -> String {
    sentence::value(&format!("\"{}\"", plain_beside(text, [other])))
}

fn quote(text: &str) -> String {
    sentence::value(&format!("\"{}\"", plain(text)))
}

//! Sentences with marked values and operations, which a report can colour.
//!
//! Explanations are plain strings while they are assembled with `format!`. Control characters mark values
//! ([`value`]) and operation letters ([`operation`]). No text from the system under test contains these
//! characters, because [`crate::proof::format::plain`] escapes them. [`split`] removes the marks before a
//! sentence leaves the crate.

use crate::Label;
use serde::{Deserialize, Serialize};

/// A part of a sentence. The joined texts of all parts are the sentence.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Span {
    /// Text of the part.
    pub text: String,
    /// Kind of the part.
    pub kind: SpanKind,
}

/// Kind of a part of a sentence.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum SpanKind {
    /// Ordinary text.
    #[default]
    Text,
    /// A value that a client wrote or read.
    Value,
    /// The letter of an operation in the counterexample.
    Operation,
}

/// Formats a [`Violation::rule`](crate::Violation::rule) as an expectation: `Expected: all nodes return the latest value.`
/// Without the prefix, a rule printed below its violation would read like a statement of fact.
pub fn expectation(rule: &str) -> String {
    format!("Expected: {rule}")
}

/// Turns a sentence into a [`Violation::rule`](crate::Violation::rule).
pub(crate) fn rule(sentence: &str) -> String {
    unmarked(&lower_first(sentence))
}

/// A clause or name for the middle of a sentence: "the lock" for "The lock".
pub(crate) fn lower_first(text: &str) -> String {
    let mut letters = text.chars();
    let first = letters.next().map(|first| first.to_ascii_lowercase());
    first.into_iter().chain(letters).collect()
}

const VALUE: char = '\u{2}';
const OPERATION: char = '\u{5}';
const END: char = '\u{3}';

/// Marks a value that is already printable.
pub(crate) fn value(shown: &str) -> String {
    format!("{VALUE}{shown}{END}")
}

pub(crate) fn operation(label: Label) -> String {
    format!("{OPERATION}{label}{END}")
}

/// Marks a response as a value, unless it has marks already, or consists of words such as `ok`.
pub(crate) fn response(shown: &str) -> String {
    let is_marked = shown.contains([VALUE, OPERATION, END]);
    let is_literal = matches!(shown, "null" | "true" | "false");
    let is_words = shown.chars().all(|c| c.is_ascii_lowercase() || c == ' ');
    if is_marked || is_words && !is_literal {
        shown.to_owned()
    } else {
        value(shown)
    }
}

pub(crate) fn unmarked(marked: &str) -> String {
    marked.replace([VALUE, OPERATION, END], "")
}

/// Splits a marked sentence into the plain sentence and its parts.
pub(crate) fn split(marked: &str) -> (String, Vec<Span>) {
    let mut spans: Vec<Span> = Vec::new();
    let mut kind = SpanKind::Text;
    for part in marked.split_inclusive([VALUE, OPERATION, END]) {
        let text = unmarked(part);
        if !text.is_empty() {
            spans.push(Span { text, kind });
        }
        kind = match part.chars().next_back() {
            Some(VALUE) => SpanKind::Value,
            Some(OPERATION) => SpanKind::Operation,
            _ => SpanKind::Text,
        };
    }
    (unmarked(marked), spans)
}

#[cfg(test)]
mod tests;

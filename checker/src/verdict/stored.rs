//! Reads codes and sentences in their stored form. No other code looks inside either.
//!
//! `results.json` has no field for a rule or the name of a kind, and a stored code may come from another version.

use crate::EXPECTED;

/// The broken rule in a sentence of [`Violation::detail`](crate::Violation::detail), without [`EXPECTED`].
/// `None` for the other sentences.
pub fn expected_rule(sentence: &str) -> Option<&str> {
    sentence.strip_prefix(EXPECTED)
}

/// Names a kind for a sentence: `stale read` for `register.stale-read`.
pub fn kind_name(code: &str) -> String {
    code.rsplit('.').next().unwrap_or(code).replace('-', " ")
}

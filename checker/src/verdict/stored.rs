//! Reads codes in their stored form. No other code looks inside them.
//!
//! `results.json` has no field for the name of a kind, and a stored code may come from another version.

/// Names a kind for a sentence: `stale read` for `register.stale-read`.
pub fn kind_name(code: &str) -> String {
    code.rsplit('.').next().unwrap_or(code).replace('-', " ")
}

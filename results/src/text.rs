//! Text formatting helpers, and the terms that a model uses for its objects.

pub(crate) mod operation;
mod transaction;
mod wrap;

pub use history::text::*;
pub use transaction::transaction;
pub use wrap::{columns, wrap, wrap_command};

use checker::{Capability, Model};
use history::History;

/// Model of a history, from its header. `None` if it has no header, or an unknown model.
pub fn model(history: &History) -> Option<Model> {
    Model::from_name(&history.header.as_ref()?.model)
}

/// `12 of 120 runs (10 %)`
pub fn rate(found: usize, runs: usize) -> String {
    let percent = found as f64 / runs.max(1) as f64 * 100.0;
    format!("{} of {} ({percent:.0} %)", count(found), counted(runs, "run"))
}

/// Noun for an object of the history: `decree`, `register`.
pub fn noun(history: &History) -> &'static str {
    model(history).map_or("object", Model::noun)
}

/// Whether the history has a single object, the whole database. Its key means nothing to the system.
pub fn is_whole_database(history: &History) -> bool {
    model(history).is_some_and(|model| model.has(Capability::WholeDatabase))
}

/// Meaning of a null result in the history: `undecided`, `empty`.
pub fn nothing(history: &History) -> &'static str {
    model(history).map_or("null", Model::null_meaning)
}

/// Percent-encodes text for a URL.
pub fn encoded(text: &str) -> String {
    let mut encoded = String::new();
    for byte in text.bytes() {
        match byte {
            b'a'..=b'z' | b'A'..=b'Z' | b'0'..=b'9' | b'-' | b'_' | b'.' | b'~' => {
                encoded.push(char::from(byte))
            }
            _ => encoded += &format!("%{byte:02X}"),
        }
    }
    encoded
}

/// The subject of a sentence: `The only event`, `Both events`, `All 1,200 events`.
pub fn all_of(number: usize, noun: &str) -> String {
    let all = counted(number, noun);
    match number {
        1 => format!("The only {noun}"),
        2 => all.replacen('2', "Both", 1),
        _ => format!("All {all}"),
    }
}

/// How a sentence refers to the file of a history.
pub fn file_name(history: &History) -> &'static str {
    if history.lines.are_recorded() {
        "the history file"
    } else {
        "history.jsonl"
    }
}

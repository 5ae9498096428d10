//! Text formatting helpers, and the terms that a model uses for its objects.

mod transaction;

pub use history::text::*;
pub use transaction::transaction;

use crate::document::Outcome;
use checker::Model;
use history::History;

/// Model of a history, from its header. `None` if it has no header, or an unknown model.
pub fn model(history: &History) -> Option<Model> {
    Model::from_name(&history.header.as_ref()?.model)
}

/// All verdicts, the worst first.
pub const WORST_FIRST: [Outcome; 4] = [Outcome::Invalid, Outcome::Error, Outcome::Unknown, Outcome::Valid];

/// Counts the verdicts of several runs, the worst first: `1 invalid, 2 valid`.
pub fn verdicts(runs: impl Iterator<Item = Outcome>) -> String {
    let runs: Vec<Outcome> = runs.collect();
    let counts = WORST_FIRST.map(|verdict| (runs.iter().filter(|run| **run == verdict).count(), verdict));
    let counts = counts.into_iter().filter(|(count, _)| *count > 0);
    let counts = counts.map(|(number, verdict)| format!("{} {}", count(number), verdict.name()));
    counts.collect::<Vec<String>>().join(", ")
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
    let model = model(history);
    matches!(model, Some(Model::ListAppend | Model::RwRegister | Model::Bank))
}

/// Meaning of a null result in the history: `undecided`, `empty`.
pub fn nothing(history: &History) -> &'static str {
    model(history).map_or("null", Model::null_meaning)
}

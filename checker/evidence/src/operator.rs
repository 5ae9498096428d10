//! What became of the requests of the operator. A request that never succeeds has tested nothing.

use history::History;
use history::text::visible;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The response to a request of `[operator]`, as the history records it.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct OperatorNote {
    /// The name of the request.
    pub request: String,
    /// The node that got the request.
    pub node: String,
    /// The node that the request is about.
    pub member: Option<String>,
    /// `None` after a success.
    pub error: Option<String>,
}

impl OperatorNote {
    /// The kind of the note.
    pub const NOTE: &str = "operator";
}

/// A clause for each request that was sent and never succeeded.
pub fn futile_operator_requests(history: &History) -> Vec<String> {
    let notes = history
        .extension_notes()
        .iter()
        .filter(|note| note.kind == OperatorNote::NOTE);
    let mut errors: BTreeMap<String, Option<String>> = BTreeMap::new();
    for note in notes.filter_map(|note| note.value::<OperatorNote>().ok()) {
        errors
            .entry(note.request)
            .or_insert(note.error.clone())
            .take_if(|_| note.error.is_none());
    }
    let clause = |(name, error): (String, Option<String>)| {
        Some(format!(
            "[operator.{}] never succeeded ({})",
            visible(&name, 40),
            visible(&error?, 80)
        ))
    };
    errors.into_iter().filter_map(clause).collect()
}

//! What became of the requests of the operator. A request that never succeeds has tested nothing.

use history::History;
use history::text::visible;
use std::collections::BTreeMap;

/// A clause for each request that was sent and never succeeded.
pub fn futile_operator_requests(history: &History) -> Vec<String> {
    let mut errors: BTreeMap<String, Option<String>> = BTreeMap::new();
    for note in history::notes!(history, Operator).cloned() {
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

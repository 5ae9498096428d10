//! The report section for a run that the checker could not decide: the search's progress, and the operations
//! that made it hard.

use crate::document::{Results, SuspectRow, UndecidedRow};
use crate::render::html::{operations, search_profile};
use crate::run::Run;
use crate::text::{moment, visible};
use history::History;

/// The checked model's noun for an object. A history need not name its model.
pub fn noun(data: &Run<'_>) -> &'static str {
    data.analysis.map_or("object", |analysis| analysis.model.noun())
}

/// A link to the object's operations in the interactive view.
pub fn link(history: &History, row: &UndecidedRow) -> Option<String> {
    let name = row.key.to_string();
    let key = (0..history.keys.len() as u32).find(|key| history.key_name(*key) == name)?;
    Some(operations::link(history, key, "")).filter(|link| !link.is_empty())
}

/// Plots of the search against time.
pub fn profile(results: &Results, row: &UndecidedRow) -> Vec<String> {
    search_profile::draw(
        row,
        results.checks.first().and_then(|check| check.limits.as_ref()),
    )
}

/// `write(7)`
pub fn call(row: &SuspectRow) -> String {
    let f = visible(&row.f, 20);
    if row.input.is_null() {
        f
    } else {
        format!("{f}({})", visible(&row.input.to_string(), 40))
    }
}

/// The time during which an operation was pending.
pub fn when(row: &SuspectRow) -> String {
    match row.end_ns {
        // The history has no times.
        None | Some(0) if row.start_ns == 0 => row.position.as_ref().map_or_default(ToString::to_string),
        Some(end) if row.kind != "info" => format!("{} – {}", moment(row.start_ns), moment(end)),
        _ => format!("from {}", moment(row.start_ns)),
    }
}

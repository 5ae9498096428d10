//! Exports a history for other tools: EDN for Jepsen, CSV for spreadsheets, a trace for Perfetto, and a bug
//! report for the system's issue tracker.
//!
//! Each module lists what its format cannot express. Values from the system under test are escaped, so that
//! no tool interprets them as formulas or markup, and no terminal as control sequences.
//!
//! Read next: [`edn`], [`csv`], [`perfetto`], and `events` for the order of events.

pub mod csv;
pub mod edn;
mod events;
pub mod issue;
pub mod perfetto;

pub use crate::run::Run;
pub use csv::write_csv;
pub use edn::write_edn;
pub use issue::{Repetition, issue};
pub use perfetto::write_perfetto;

/// Escapes invisible characters as JSON and EDN do: `\u202e`, or two escapes for a surrogate pair. In JSON they
/// occur only inside strings, so the value does not change.
fn escape_hidden(text: &str) -> String {
    let mut escaped = String::with_capacity(text.len());
    for c in text.chars() {
        if crate::text::is_hidden(c) {
            escaped.extend(
                c.encode_utf16(&mut [0; 2])
                    .iter()
                    .map(|unit| format!("\\u{unit:04x}")),
            );
        } else {
            escaped.push(c);
        }
    }
    escaped
}

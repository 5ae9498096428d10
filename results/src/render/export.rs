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

/// Escapes invisible characters in JSON. They occur only inside strings, so the JSON value does not change.
fn printable_json(json: &str) -> std::borrow::Cow<'_, str> {
    if !json.contains(crate::text::is_hidden) {
        return json.into();
    }
    let mut text = String::with_capacity(json.len() + 16);
    for c in json.chars() {
        match crate::text::is_hidden(c) {
            true => text.push_str(&utf16_escapes(c)),
            false => text.push(c),
        }
    }
    text.into()
}

/// Escapes a character as in JSON and EDN: `\u202e`, or two escapes for a surrogate pair.
fn utf16_escapes(c: char) -> String {
    let mut units = [0; 2];
    let units = c.encode_utf16(&mut units).iter();
    units.map(|unit| format!("\\u{unit:04x}")).collect()
}

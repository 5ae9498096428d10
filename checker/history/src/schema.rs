//! JSON Schema of one line of a history file.
//!
//! The lines that a run writes conform to the schema, and other recorders can validate their output against
//! it. The schema cannot express rules across lines (a completion needs an invocation); `read`
//! checks those rules.

#![expect(dead_code, reason = "of `Line` only the schema is used")]

use crate::write::{HeaderLine, Named, NoteLine, OperationLine};
use crate::{FaultNote, Note, WatchLine};
use schemars::{JsonSchema, Schema, SchemaGenerator};

// An array or a closure in an attribute would need a feature of `syn` that `schemars` does not enable.
const FAULT_SOURCES: &[&str] = &["nemesis"];
const NOTE_SOURCES: &[&str] = &["harness", "cluster"];

/// The JSON Schema of one line.
pub fn schema() -> serde_json::Value {
    SchemaGenerator::default()
        .into_root_schema_for::<Line<'_>>()
        .to_value()
}

/// One line of a history file (JSON Lines): the optional header on the first line, or an event.
#[derive(JsonSchema)]
#[serde(untagged)]
enum Line<'a> {
    /// The first line of a file that a run wrote.
    Header(HeaderLine<'a>),
    /// An event of an operation.
    Operation(OperationLine<'a>),
    /// An event of a subscription.
    Watch(WatchLine),
    /// A step of a fault. `f` is the kind of the fault.
    #[schemars(transform = sources(FAULT_SOURCES))]
    Fault(NoteLine<'a, Named<'a, FaultNote>>),
    /// Any other note.
    #[schemars(transform = sources(NOTE_SOURCES))]
    Note(NoteLine<'a, Note>),
    /// A note of an unknown kind, which readers ignore.
    #[schemars(transform = unknown_note)]
    Unknown(NoteLine<'a, Named<'a, serde_json::Value>>),
}

fn unknown_note(line: &mut Schema) {
    sources(&["harness"])(line);
    let known = Vec::from_iter(Note::KINDS.iter().map(|(_, name)| name));
    let properties = line.get_mut("properties").expect("a line is an object");
    properties["f"]["not"] = serde_json::json!({ "enum": known });
}

/// Restricts the process of a note.
fn sources(names: &'static [&'static str]) -> impl FnMut(&mut Schema) {
    move |line| {
        let properties = line.get_mut("properties").expect("a line is an object");
        properties["process"]["enum"] = names.into();
    }
}

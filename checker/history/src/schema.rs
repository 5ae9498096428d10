//! JSON Schema of one line of a history file.
//!
//! The lines that a run writes conform to the schema, and other recorders can validate their output against
//! it. The schema cannot express rules across lines (a completion needs an invocation); `read`
//! checks those rules.

#![expect(dead_code, reason = "of `Line` only the schema is used")]

use crate::note::values::{ClientEnd, Exit, ExtraAnswer, InvalidOutput, Primary, PrimaryLog};
use crate::write::{HeaderLine, NoteLine, OperationLine};
use crate::{FaultName, FaultNote, Phase, StopReason, WatchLine};
use schemars::{JsonSchema, Schema, SchemaGenerator};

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
    /// A phase of the run begins.
    #[schemars(transform = note("harness", "phase"))]
    Phase(NoteLine<'a, Phase>),
    /// The main phase ends early.
    #[schemars(transform = note("harness", "stop"))]
    Stop(NoteLine<'a, StopReason>),
    /// A step of a fault. `f` is the kind of the fault.
    #[schemars(transform = process("nemesis"))]
    Fault(NoteLine<'a, FaultNote>),
    /// The name of a fault that its steps cannot express.
    #[schemars(transform = note("harness", FaultName::NOTE))]
    FaultName(NoteLine<'a, FaultName>),
    /// What the search of stepped rounds recognised and reached. The value is `search` of `results.json`.
    #[schemars(transform = note("harness", "search"))]
    Search(NoteLine<'a, serde_json::Map<String, serde_json::Value>>),
    /// A node exited although no fault and no shutdown had stopped it.
    #[schemars(transform = note("cluster", "exit"))]
    Exit(NoteLine<'a, Exit>),
    /// A node wrote something to stdout that is not a message of Maelstrom's protocol.
    #[schemars(transform = note("cluster", "invalid-output"))]
    InvalidOutput(NoteLine<'a, InvalidOutput>),
    /// The set of nodes that claim to be the primary changed.
    #[schemars(transform = note("cluster", "primary"))]
    Primary(NoteLine<'a, Primary>),
    /// A node logged a change of the primary.
    #[schemars(transform = note("cluster", "primary-log"))]
    PrimaryLog(NoteLine<'a, PrimaryLog>),
    /// A client ended while it may have held a lock. The client counts as holding no lock after its last
    /// response.
    #[schemars(transform = note("harness", "client-end"))]
    ClientEnd(NoteLine<'a, ClientEnd>),
    /// A client received, or may have received, one more response than it had sent requests. Its operations
    /// that completed between `since` and this line have unknown outcomes.
    #[schemars(transform = note("harness", "extra-answer"))]
    ExtraAnswer(NoteLine<'a, ExtraAnswer>),
    /// Any other note of the harness, such as `exit-record`. Readers may ignore the kinds that they do not know.
    #[schemars(transform = other_note)]
    Other(NoteLine<'a, serde_json::Value>),
}

/// Requires the fields that identify a kind of note.
fn note(process: &'static str, f: &'static str) -> impl FnMut(&mut Schema) {
    move |line| {
        require(line, "process", process);
        require(line, "f", f);
    }
}

/// Excludes the kinds that have their own variant.
fn other_note(line: &mut Schema) {
    require(line, "process", "harness");
    let known = [
        "phase",
        "stop",
        FaultName::NOTE,
        "search",
        "client-end",
        "extra-answer",
    ];
    let properties = line.get_mut("properties").expect("a line is an object");
    properties["f"]["not"] = serde_json::json!({ "enum": known });
}

/// Requires the process of a note. A closure in the attribute would need a feature of `syn` that `schemars` does not
/// enable.
fn process(name: &'static str) -> impl FnMut(&mut Schema) {
    move |line| require(line, "process", name)
}

/// Requires a field to have this text.
fn require(line: &mut Schema, field: &str, text: &str) {
    let properties = line.get_mut("properties").expect("a line is an object");
    properties[field]["const"] = text.into();
}

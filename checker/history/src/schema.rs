//! JSON Schema of one line of a history file.
//!
//! The lines that a run writes conform to the schema, and other recorders can validate their output against
//! it. The schema cannot express rules across lines (a completion needs an invocation); [`crate::read`]
//! checks those rules.

#![expect(dead_code, reason = "of these types only the schema is used")]

use crate::note::values::{ClientEnd, Exit, ExtraAnswer, InvalidOutput, Primary, PrimaryLog};
use crate::{Event, FaultNote, Header, Phase, Promises, StopReason, WatchLine};
use schemars::{JsonSchema, Schema, SchemaGenerator};

/// The JSON Schema of one line.
pub fn schema() -> serde_json::Value {
    SchemaGenerator::default()
        .into_root_schema_for::<Line>()
        .to_value()
}

/// One line of a history file (JSON Lines): the optional header on the first line, or an event.
#[derive(JsonSchema)]
#[serde(untagged)]
enum Line {
    /// The first line of a file that a run wrote.
    Header(HeaderLine),
    /// An event of an operation.
    Operation(OperationLine),
    /// An event of a subscription.
    Watch(WatchLine),
    /// A phase of the run begins.
    Phase(PhaseLine),
    /// The main phase ends early.
    Stop(StopLine),
    /// A step of a fault.
    Fault(FaultLine),
    /// A node exited although no fault and no shutdown had stopped it.
    Exit(ExitLine),
    /// A node wrote something to stdout that is not a message of Maelstrom's protocol.
    InvalidOutput(InvalidOutputLine),
    /// The set of nodes that claim to be the primary changed.
    Primary(PrimaryLine),
    /// A node logged a change of the primary.
    PrimaryLog(PrimaryLogLine),
    /// A client ended while it may have held a lock.
    ClientEnd(ClientEndLine),
    /// A client received, or may have received, one more response than it had sent requests.
    ExtraAnswer(ExtraAnswerLine),
}

/// The first line of a file that a run wrote.
#[derive(JsonSchema)]
struct HeaderLine {
    #[serde(flatten)]
    header: Header,
    /// The system's guarantees where they differ from the model's; absent if none differ.
    #[serde(default)]
    promises: Promises,
    /// The roles and rounds of the run; absent if the run has neither.
    #[serde(default)]
    setup: crate::Setup,
}

/// An event of an operation.
#[derive(JsonSchema)]
struct OperationLine {
    #[serde(flatten)]
    event: Event,
    /// Whether the broker marked the message of this `dequeue` as redelivered.
    #[serde(default)]
    redelivered: bool,
    /// The revision that an `ok` operation created or saw.
    #[serde(default)]
    revision: Option<u64>,
}

// The fields of all notes. Each kind below adds its description and its constants.
#[derive(JsonSchema)]
#[schemars(inline)]
struct NoteLine<V> {
    /// Number of the line among all events of the file, from 0.
    index: u64,
    /// Nanoseconds since the run's clock started.
    time: u64,
    process: String,
    #[serde(rename = "type")]
    #[schemars(extend("const" = "info"))]
    kind: String,
    f: String,
    value: V,
}

/// Adds a keyword to the schema of one field.
fn keyword(field: &'static str, name: &'static str, text: &'static str) -> impl FnMut(&mut Schema) {
    move |line| {
        let properties = line.get_mut("properties").expect("a line is an object");
        properties[field][name] = text.into();
    }
}

/// Requires a field to have this text.
fn fixed(field: &'static str, text: &'static str) -> impl FnMut(&mut Schema) {
    keyword(field, "const", text)
}

/// A phase of the run begins.
#[derive(JsonSchema)]
#[schemars(transform = fixed("process", "harness"), transform = fixed("f", "phase"))]
struct PhaseLine(NoteLine<Phase>);

/// The main phase ends early.
#[derive(JsonSchema)]
#[schemars(transform = fixed("process", "harness"), transform = fixed("f", "stop"))]
struct StopLine(NoteLine<StopReason>);

/// A step of a fault.
#[derive(JsonSchema)]
#[schemars(transform = fixed("process", "nemesis"))]
#[schemars(transform = keyword("f", "description", "Kind of the fault."))]
struct FaultLine(NoteLine<FaultNote>);

/// A node exited although no fault and no shutdown had stopped it.
#[derive(JsonSchema)]
#[schemars(transform = fixed("process", "cluster"), transform = fixed("f", "exit"))]
struct ExitLine(NoteLine<Exit>);

/// A node wrote something to stdout that is not a message of Maelstrom's protocol.
#[derive(JsonSchema)]
#[schemars(transform = fixed("process", "cluster"), transform = fixed("f", "invalid-output"))]
struct InvalidOutputLine(NoteLine<InvalidOutput>);

/// The set of nodes that claim to be the primary changed.
#[derive(JsonSchema)]
#[schemars(transform = fixed("process", "cluster"), transform = fixed("f", "primary"))]
struct PrimaryLine(NoteLine<Primary>);

/// A node logged a change of the primary.
#[derive(JsonSchema)]
#[schemars(transform = fixed("process", "cluster"), transform = fixed("f", "primary-log"))]
struct PrimaryLogLine(NoteLine<PrimaryLog>);

/// A client ended while it may have held a lock. The client counts as holding no lock after its last
/// response.
#[derive(JsonSchema)]
#[schemars(transform = fixed("process", "harness"), transform = fixed("f", "client-end"))]
struct ClientEndLine(NoteLine<ClientEnd>);

/// A client received, or may have received, one more response than it had sent requests. Its operations that
/// completed between `since` and this line have unknown outcomes.
#[derive(JsonSchema)]
#[schemars(transform = fixed("process", "harness"), transform = fixed("f", "extra-answer"))]
struct ExtraAnswerLine(NoteLine<ExtraAnswer>);

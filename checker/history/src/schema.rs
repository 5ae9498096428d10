//! JSON Schema of one line of a history file.
//!
//! Lines that a run writes conform to it, and other recorders can validate theirs against it. It
//! cannot express rules across lines (a completion needs an invocation); [`crate::read`] checks
//! those.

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
    /// A node wrote something to stdout that is no message of Maelstrom's protocol.
    InvalidOutput(InvalidOutputLine),
    /// Other nodes than before claim to be the primary.
    Primary(PrimaryLine),
    /// A node printed a line about a change of the primary.
    PrimaryLog(PrimaryLogLine),
    /// A client ended while it may have held a lock.
    ClientEnd(ClientEndLine),
    /// A client had one answer more than it had sent requests, or may have had one.
    ExtraAnswer(ExtraAnswerLine),
}

/// The first line of a file that a run wrote.
#[derive(JsonSchema)]
struct HeaderLine {
    #[serde(flatten)]
    header: Header,
    /// Promises of the system where they differ from those of the model; absent if none do.
    #[serde(default)]
    promises: Promises,
    /// The roles and rounds of the run; absent without any.
    #[serde(default)]
    setup: crate::Setup,
}

/// An event of an operation.
#[derive(JsonSchema)]
struct OperationLine {
    #[serde(flatten)]
    event: Event,
    /// Whether a broker announced that it had delivered the message of this `dequeue` before.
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

/// A node wrote something to stdout that is no message of Maelstrom's protocol.
#[derive(JsonSchema)]
#[schemars(transform = fixed("process", "cluster"), transform = fixed("f", "invalid-output"))]
struct InvalidOutputLine(NoteLine<InvalidOutput>);

/// Other nodes than before claim to be the primary.
#[derive(JsonSchema)]
#[schemars(transform = fixed("process", "cluster"), transform = fixed("f", "primary"))]
struct PrimaryLine(NoteLine<Primary>);

/// A node printed a line about a change of the primary.
#[derive(JsonSchema)]
#[schemars(transform = fixed("process", "cluster"), transform = fixed("f", "primary-log"))]
struct PrimaryLogLine(NoteLine<PrimaryLog>);

/// A client ended while it may have held a lock. It held none from its last answer on.
#[derive(JsonSchema)]
#[schemars(transform = fixed("process", "harness"), transform = fixed("f", "client-end"))]
struct ClientEndLine(NoteLine<ClientEnd>);

/// A client had one answer more than it had sent requests, or may have had one. So the outcomes of its
/// operations that completed since a time, until this line, are unknown.
#[derive(JsonSchema)]
#[schemars(transform = fixed("process", "harness"), transform = fixed("f", "extra-answer"))]
struct ExtraAnswerLine(NoteLine<ExtraAnswer>);

//! The operations of a counterexample.

use crate::document::build::bounded;
use crate::document::origin::{self, PositionRow};
use crate::text;
use checker::Violation;
use history::{History, Operation};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

const ERROR_CHARS_MAX: usize = 300;

/// An operation of a counterexample.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct CoreRow {
    /// Letter of the operation: A, B, and so on.
    pub label: String,
    /// Event number of its invocation in the history.
    pub index: u32,
    /// Number of the client.
    pub client: u64,
    /// Name of the client in the history file. Absent if the client has a number.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub client_name: Option<String>,
    /// Where the operation is in the history file. Absent for a stored run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub position: Option<PositionRow>,
    /// Number of the logical process. A client continues as a new process after an unknown outcome.
    pub process: u32,
    /// Node that handled the operation; null if it is not known.
    pub node: Option<String>,
    /// Key of the object. Only present if the operations of the counterexample are on several objects.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key: Option<serde_json::Value>,
    /// Name of the function.
    pub f: String,
    /// Argument. A value over 4,096 bytes is replaced by a string with its prefix and size.
    pub input: serde_json::Value,
    /// Result, abbreviated like the argument.
    pub output: serde_json::Value,
    /// Outcome: `ok`, `fail` or `info` (unknown).
    #[serde(rename = "type")]
    pub kind: String,
    /// Error text of an operation that failed or has an unknown outcome.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub error: Option<String>,
    /// Whether the contradiction depends on the result. If not, only the start of the operation
    /// matters.
    pub answer_counts: bool,
    /// Start of the operation.
    pub start_ns: u64,
    /// End of the operation; null if it never completed.
    pub end_ns: Option<u64>,
}

impl CoreRow {
    /// The name or number of the client, to follow the word "client".
    pub fn client_text(&self) -> String {
        origin::client_text(self.client, self.client_name.as_deref())
    }

    /// The value that the operation is about: its output if it succeeded, otherwise its input.
    pub(crate) fn value(&self) -> &serde_json::Value {
        match self.kind.as_str() {
            "ok" => &self.output,
            _ => &self.input,
        }
    }
}

/// The operations of a counterexample, in the order of their letters.
pub(crate) fn core_operations<'a>(
    history: &'a History,
    violation: &'a Violation,
) -> impl Iterator<Item = &'a Operation> {
    let core = violation.core.iter();
    core.map(|member| &history.operations[member.operation as usize])
}

pub(super) fn core_row(history: &History, member: &checker::CoreOperation) -> CoreRow {
    CoreRow {
        label: member.label.to_string(),
        answer_counts: member.answer_counts,
        ..operation_row(history, member.operation)
    }
}

/// The row of an operation, without a letter.
pub(super) fn operation_row(history: &History, number: u32) -> CoreRow {
    let operation: &Operation = &history.operations[number as usize];
    let error = history.errors.get(&number);
    let (client, client_name) = origin::client(history, operation);
    CoreRow {
        label: String::new(),
        error: error.map(|error| text::visible(error, ERROR_CHARS_MAX)),
        index: operation.invoke,
        client,
        client_name,
        position: PositionRow::new(history, operation),
        process: operation.process,
        node: history.node_name(operation).map(str::to_owned),
        key: None,
        f: history.function_name(operation).to_owned(),
        input: bounded(history, operation.input),
        output: bounded(history, operation.output),
        kind: operation.outcome.name().to_owned(),
        answer_counts: true,
        start_ns: operation.start_ns,
        end_ns: (operation.end_ns != u64::MAX).then_some(operation.end_ns),
    }
}

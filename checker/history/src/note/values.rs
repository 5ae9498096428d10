//! The field `value` in the lines of notes, for the writer, the reader and the schema.
//!
//! Phases, stop reasons and fault steps are serialised directly; see [`super`].

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

#[derive(Serialize, Deserialize, JsonSchema)]
pub struct Exit {
    /// Name of the node.
    pub node: String,
    /// Exit status in words.
    pub status: String,
}

#[derive(Serialize, Deserialize, JsonSchema)]
pub struct InvalidOutput {
    /// Name of the node.
    pub node: String,
    /// A description of the first problem, quoting the output.
    pub problem: String,
}

#[derive(Serialize, Deserialize, JsonSchema)]
pub struct Primary {
    /// Names of the nodes that claim the role now; none during an election.
    pub nodes: Vec<String>,
    /// Name of the node that most recently became primary.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub primary: Option<String>,
}

#[derive(Serialize, Deserialize, JsonSchema)]
pub struct PrimaryLog {
    /// Name of the node.
    pub node: String,
    /// The log line.
    pub line: String,
}

#[derive(Serialize, Deserialize, JsonSchema)]
pub struct ClientEnd {
    /// Logical process of the client.
    pub process: u64,
}

#[derive(Serialize, Deserialize, JsonSchema)]
pub struct ExtraAnswer {
    /// Number of the client.
    pub client: u64,
    /// Start of the unreliable responses, in nanoseconds since the run's clock started.
    #[serde(rename = "since")]
    pub since_ns: u64,
}

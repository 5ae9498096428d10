//! The contents of the notes about the clients, the nodes and the machine of a run.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The response to a request of `[operator]`, as the history records it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct OperatorNote {
    /// The name of the request.
    pub request: String,
    /// The node that got the request.
    pub node: String,
    /// The node that the request is about.
    pub member: Option<String>,
    /// `None` after a success.
    pub error: Option<String>,
}

/// A request on the stdin of a node that has kept further requests from being sent, or the late response to that request.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ConsoleNote {
    /// The name of the node.
    pub node: String,
    /// The node's last line since the request. No rule matches it.
    pub line: Option<String>,
    /// Whether the note is about the response.
    pub is_answered: bool,
}

/// What a run has done without, after an attempt had failed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Fallback {
    /// Completes "the run had", such as `no stepped rounds`.
    pub lacks: String,
    /// The first error, unless the run's coverage names it.
    pub cause: Option<String>,
}

/// A program has called another node at a loopback address, and the descriptor lacks `localhost = true`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct LoopbackCall {
    /// The caller and the port, as a sentence without a full stop.
    pub finding: String,
    /// The change of the descriptor.
    pub remedy: String,
}

impl std::fmt::Display for LoopbackCall {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}; {}", self.finding, self.remedy)
    }
}

/// The stack traces of one node that have the same class and the same place in the code.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Exception {
    /// The class and the place.
    pub signature: String,
    /// The same with the message of the first trace.
    pub text: String,
    /// The name of the node. A stepped round counts the traces of all nodes for the first one.
    pub node: String,
    /// The number of traces.
    pub count: usize,
    /// The time of the first trace, in microseconds on the run's clock.
    pub first_us: u64,
    /// The time of the last trace.
    pub last_us: u64,
    /// `None` outside stepped rounds.
    pub step: Option<ExceptionStep>,
}

/// The step in which an exception was first printed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ExceptionStep {
    /// The round of the search, from 1. `None` in a replay.
    pub round: Option<u64>,
    /// From 1, or 0 for the start of the nodes.
    pub number: usize,
    /// The step file in the run's directory that ends with this step.
    pub file: Option<String>,
}

//! The specification of a custom model that may be another process. Values are JSON texts, so that no number is
//! rounded, and a machine may leave a request without a response.

use std::time::Instant;

/// Like [`StateMachine`](crate::StateMachine). Equal states must have equal texts.
pub trait TextMachine: Send + Sync + 'static {
    /// The initial state; `None` if the deadline has passed.
    fn start(&self, deadline: Option<Instant>) -> Result<Option<Start>, String>;

    /// Whether a function never changes the state. Called only after [`TextMachine::start`].
    fn is_read_only(&self, function: &str) -> bool;

    /// The response; `None` if the deadline has passed, or the request is optional.
    fn next(&self, request: &Request<'_>) -> Result<Option<Response>, String>;
}

/// The beginning of a check.
#[derive(Clone, Debug)]
pub struct Start {
    /// The state before the first operation.
    pub state: String,
    /// Whether requests have to name the client.
    pub uses_client: bool,
}

impl Start {
    /// Takes the fields in their order.
    pub fn new(state: String, uses_client: bool) -> Start {
        Start { state, uses_client }
    }
}

/// An operation in a state.
#[derive(Clone, Copy, Debug)]
pub struct Request<'a> {
    /// The state before the operation.
    pub state: &'a str,
    /// Name of the function, without quotes.
    pub function: &'a str,
    /// The argument.
    pub input: &'a str,
    /// The result; `None` if it is unknown.
    pub output: Option<&'a str>,
    /// The client, if the machine uses it.
    pub client: Option<&'a str>,
    /// Whether only an explanation needs the response.
    pub is_optional: bool,
    /// Whether the result is not from the history. Such a request is optional.
    pub is_guess: bool,
    /// The end of the check's time limit.
    pub deadline: Option<Instant>,
    /// The part of the check's memory limit in which the machine may remember requests and responses.
    pub memory_bytes: usize,
}

/// The effect of an operation.
#[derive(Clone, Debug)]
pub struct Response {
    /// The possible states after the operation; none if the machine refuses it.
    pub states: Vec<String>,
    /// In a refusal, a result that the machine allows.
    pub expected: Option<String>,
}

impl Response {
    /// Takes the fields in their order.
    pub fn new(states: Vec<String>, expected: Option<String>) -> Response {
        Response { states, expected }
    }
}

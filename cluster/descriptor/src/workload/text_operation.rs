//! A client operation without a built-in protocol: raw text over TCP or UDP, a command, a line on the
//! node's stdin, arguments of the node, or a look at its output.
//!
//! Variables expand to plain text, without quotes or encoding.

use crate::error::invalid;
use crate::port::Port;
use crate::workload::answer::{AnswerRules, Protocol, Response};
use crate::workload::http_operation::{KeyPlace, RequestTemplate, RequestVariable, RequestVariables};
use crate::{Invalid, MatchedRule};
use protocols::Completion;
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::Value;
use std::borrow::Cow;

/// The transport for a raw text request.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum Transport {
    /// Over a new TCP connection.
    #[default]
    Tcp,
    /// In one UDP datagram.
    Udp,
}

/// A request with variables.
#[derive(Debug, Clone)]
pub(crate) enum TextCall {
    Send(Transport, Option<Port>, RequestTemplate),
    Command(Vec<RequestTemplate>, Option<RequestTemplate>),
    NodeStdin(RequestTemplate),
    NodeArguments(Vec<RequestTemplate>),
    NodeOutput,
    Nothing,
}

/// The request of one text operation.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum TextRequest {
    /// Sends text to a port of the node, and reads the response from the same socket.
    Send(Transport, u16, String),
    /// Runs a program with these arguments and this input.
    Command(Vec<String>, String),
    /// Writes text to the node's stdin. The response is a line that the node prints.
    NodeStdin(String),
    /// Starts the node with these additional arguments.
    NodeArguments(Vec<String>),
    /// Sends nothing. The response is a line that the node has printed since its round began.
    NodeOutput,
    /// Sends nothing and gets no response, because the nodes propose by themselves.
    Nothing,
}

/// The response to a text operation.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct TextResponse {
    /// The response; for a command, its stdout.
    pub text: Vec<u8>,
    /// For a command, its exit status and its stderr.
    pub exit: Option<(i32, String)>,
}

impl TextResponse {
    fn as_response(&self) -> Response<'_> {
        match &self.exit {
            Some((status, stderr)) => Response::of_command(*status, &self.text, stderr),
            None => Response::of_text(&self.text),
        }
    }
}

/// Executes a function of a workload with raw text or a command.
#[derive(Debug, Clone)]
pub struct TextOperation {
    pub(crate) call: TextCall,
    pub(super) answers: AnswerRules,
    /// Whether the client closes its half of a TCP connection after the request.
    pub half_close: bool,
    /// Whether all response rules contain `{request}`, so that no response to another request matches.
    pub identifies_response: bool,
}

impl TextOperation {
    pub(crate) fn new(call: TextCall, answers: AnswerRules) -> Result<TextOperation, Invalid> {
        let protocol = match &call {
            TextCall::Command(words, _) if words.is_empty() => {
                return Err(invalid!("command is empty; list the program, then its arguments"));
            }
            TextCall::Command(..) => Protocol::Command,
            TextCall::NodeArguments(words) if words.is_empty() || !answers.is_empty() => {
                return Err(invalid!(
                    "`args` needs a list such as [\"{{value}}\"], and no `answers`; describe the printed decision with \
                     `log` in the function `read`"
                ));
            }
            _ => Protocol::Text,
        };
        answers.check(protocol)?;
        let operation = TextOperation {
            call,
            identifies_response: answers.name_request(),
            answers,
            half_close: false,
        };
        if operation.uses(RequestVariable::Steps) {
            Err(invalid!("{{steps}} is only for HTTP"))
        } else {
            Ok(operation)
        }
    }

    /// The request for these variables.
    pub fn request(&self, variables: &RequestVariables<'_>) -> TextRequest {
        let variables = &RequestVariables {
            has_bare_strings: true,
            ..*variables
        };
        let fill = |template: &RequestTemplate| template.word(variables);
        match &self.call {
            TextCall::Send(transport, port, text) => TextRequest::Send(
                *transport,
                variables.node.port_or_first(port.as_ref()),
                fill(text),
            ),
            TextCall::Command(words, input) => TextRequest::Command(
                words.iter().flat_map(|word| word.words(variables)).collect(),
                input.as_ref().map(fill).unwrap_or_default(),
            ),
            TextCall::NodeStdin(text) => TextRequest::NodeStdin(fill(text)),
            TextCall::NodeArguments(words) => TextRequest::NodeArguments(words.iter().map(fill).collect()),
            TextCall::NodeOutput => TextRequest::NodeOutput,
            TextCall::Nothing => TextRequest::Nothing,
        }
    }

    /// Interprets the response to an operation with this argument.
    pub fn judge(&self, response: &TextResponse, argument: &Value) -> Completion {
        self.answers.judge(response.as_response(), argument)
    }

    /// Describes the rule in `answers` that matches a response, if any.
    pub fn matching_rule(&self, response: &TextResponse) -> Option<MatchedRule> {
        self.answers.matching_rule(response.as_response())
    }

    /// The operation with the placeholders of its response rules replaced, for the response to one request.
    pub fn for_request(&self, variables: &RequestVariables<'_>) -> Cow<'_, TextOperation> {
        match self.answers.for_request(variables) {
            Some(answers) => Cow::Owned(TextOperation {
                answers,
                ..self.clone()
            }),
            None => Cow::Borrowed(self),
        }
    }

    /// Whether every successful call returns a value.
    pub fn returns_value(&self) -> bool {
        self.answers.return_value()
    }

    /// Whether each call starts a program.
    pub fn is_command(&self) -> bool {
        matches!(self.call, TextCall::Command(..))
    }

    /// Whether the request is a datagram.
    pub fn uses_udp(&self) -> bool {
        matches!(self.call, TextCall::Send(Transport::Udp, ..))
    }

    /// Whether the operation writes to the node's stdin.
    pub fn uses_node_stdin(&self) -> bool {
        matches!(self.call, TextCall::NodeStdin(_))
    }

    /// Whether the operation starts the node with additional arguments.
    pub fn starts_node(&self) -> bool {
        matches!(self.call, TextCall::NodeArguments(_))
    }

    /// Whether the result is a line that the node has printed earlier.
    pub fn reads_node_output(&self) -> bool {
        matches!(self.call, TextCall::NodeOutput)
    }

    /// Whether the operation involves no request, so that it goes with every protocol.
    pub(crate) fn sends_nothing(&self) -> bool {
        matches!(self.call, TextCall::NodeOutput | TextCall::Nothing)
    }

    /// Whether the request gets a response.
    pub fn has_response(&self) -> bool {
        !self.answers.is_empty()
    }

    /// Whether each rule with a result applies only to a response that names the key.
    pub fn results_name_key(&self) -> bool {
        self.answers.name_key()
    }

    pub(crate) fn can_fail(&self) -> bool {
        self.answers.can_fail()
    }

    pub(crate) fn names_key(&self, place: KeyPlace) -> bool {
        self.templates().iter().any(|template| template.names_key(place))
    }

    /// The TCP port of the request, if the operation names one.
    pub(crate) fn tcp_port(&self, node: &crate::NodeInfo) -> Option<u16> {
        match &self.call {
            TextCall::Send(Transport::Tcp, Some(port), _) => port.of(node),
            _ => None,
        }
    }

    pub(crate) fn needs_port(&self) -> bool {
        matches!(self.call, TextCall::Send(_, None, _)) || self.uses(RequestVariable::Port)
    }

    pub(crate) fn uses(&self, variable: RequestVariable) -> bool {
        self.templates().iter().any(|template| template.uses(variable))
    }

    pub(crate) fn templates(&self) -> Vec<&RequestTemplate> {
        match &self.call {
            TextCall::Send(_, _, text) | TextCall::NodeStdin(text) => vec![text],
            TextCall::Command(words, input) => words.iter().chain(input).collect(),
            TextCall::NodeArguments(words) => words.iter().collect(),
            TextCall::NodeOutput | TextCall::Nothing => Vec::new(),
        }
    }
}

//! A client operation over RESP, the Redis protocol: a command, and the rules for its replies.

use crate::error::invalid;
use crate::port::Port;
use crate::workload::answer::AnswerRules;
use crate::workload::http_operation::{KeyPlace, RequestTemplate, RequestVariable, RequestVariables};
use crate::{Invalid, MatchedRule, NodeInfo};
use protocols::Completion;
use protocols::resp::{self, Reply};
use serde_json::Value;
use std::borrow::Cow;

/// Executes a function of a workload with a RESP command.
#[derive(Debug, Clone)]
pub struct RespOperation {
    port: Port,
    command: Vec<RequestTemplate>,
    pub(super) answers: AnswerRules,
}

impl RespOperation {
    pub(crate) fn new(
        port: Port,
        command: Vec<RequestTemplate>,
        answers: AnswerRules,
    ) -> Result<RespOperation, Invalid> {
        if command.is_empty() {
            return Err(invalid!(
                "command is empty; list its words, such as [\"GET\", \"{{key}}\"]"
            ));
        }
        if command.iter().any(|word| word.uses(RequestVariable::Steps)) {
            return Err(invalid!("{{steps}} is only for HTTP"));
        }
        Ok(RespOperation {
            port,
            command,
            answers,
        })
    }

    /// The node's TCP port for commands.
    pub fn port(&self, node: &NodeInfo) -> u16 {
        node.port_or_first(Some(&self.port))
    }

    /// The encoded command for these variables. Values need no escaping, because RESP sends the
    /// length of each word.
    pub fn command(&self, variables: &RequestVariables<'_>) -> Vec<u8> {
        let words = self.words(variables);
        resp::command(words.iter().map(String::as_str))
    }

    /// The words of the command for these variables.
    pub fn words(&self, variables: &RequestVariables<'_>) -> Vec<String> {
        let templates = self.command.iter();
        templates.map(|template| template.word(variables)).collect()
    }

    /// Interprets the reply to an operation with this argument.
    pub fn judge(&self, reply: &Reply, argument: &Value) -> Completion {
        self.answers.judge_reply(reply, argument)
    }

    /// Describes the rule in `answers` that matches a reply, if any.
    pub fn matching_rule(&self, reply: &Reply) -> Option<MatchedRule> {
        self.answers.matching_reply_rule(reply)
    }

    /// The reply's values that violate the `where` of an ok rule, by JSON pointer. `None` if no ok rule for
    /// this reply has an unmet condition.
    pub fn unmet_conditions(&self, reply: &Reply) -> Option<Vec<(String, Value)>> {
        self.answers.unmet_by_reply(reply)
    }

    pub(crate) fn uses(&self, variable: RequestVariable) -> bool {
        self.command.iter().any(|word| word.uses(variable))
    }

    pub(crate) fn names_key(&self, place: KeyPlace) -> bool {
        self.command.iter().any(|word| word.names_key(place))
    }

    /// The operation with the placeholders of its response rules replaced, for the response to one request.
    pub fn for_request(&self, variables: &RequestVariables<'_>) -> Cow<'_, RespOperation> {
        match self.answers.for_request(variables) {
            Some(answers) => Cow::Owned(RespOperation {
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
}

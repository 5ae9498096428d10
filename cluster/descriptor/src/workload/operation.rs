//! The table of one function, whose keys select the protocol.

use crate::Invalid;
use crate::error::invalid;
use crate::placeholders::ProposalVariable;
use crate::port::Port;
use crate::template::Template;
use crate::validated::validated;
use crate::workload::answer::{AnswerRules, Protocol};
use crate::workload::http_operation::{
    HeaderName, HeaderTemplate, HttpCall, HttpOperation, Method, RequestTemplate, UrlTemplate,
};
use crate::workload::isolation::Isolation;
use crate::workload::preliminary::PreliminaryRequest;
use crate::workload::resp_operation::RespOperation;
use crate::workload::sql_operation::{SqlOperation, SqlText};
use crate::workload::steps::StepTemplates;
use crate::workload::text_operation::{TextCall, TextOperation, Transport};
use schemars::JsonSchema;
use std::collections::BTreeMap;

/// How to execute one function.
#[derive(Debug, Clone)]
pub enum Operation {
    /// With an HTTP or gRPC request.
    Http(HttpOperation),
    /// With a RESP command.
    Resp(RespOperation),
    /// With SQL statements.
    Sql(SqlOperation),
    /// With a raw text request or a command.
    Text(TextOperation),
}

/// How to execute a function: with an HTTP request (method, url, headers, body), a gRPC request (grpc, port,
/// headers, body), a RESP command (port,
/// command), SQL statements (sql), a raw text request (send, port, transport), a program (command, stdin),
/// a line on the node's stdin (stdin), arguments of the node (args) or a line of its output (log).
#[derive(serde::Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, expecting = "a table")]
#[schemars(rename = "Operation")]
#[schemars(transform = crate::grpc::add_keys)]
struct RawOperation {
    /// HTTP: GET, POST, PUT, PATCH, DELETE or HEAD.
    method: Option<Method>,
    /// HTTP: the URL. Variables: {node} {index} {index0} {ip} {port} {key} {value} {old} {new}. The last four
    /// also exist in base64: {key_base64} and so on. Transfers have {from} {to} {amount}. {client} and
    /// {request} are numeric IDs, for servers that deduplicate requests.
    url: Option<UrlTemplate>,
    /// HTTP: names and values of headers.
    #[serde(default)]
    headers: BTreeMap<HeaderName, HeaderTemplate>,
    /// HTTP: the body of the request. Here {key} and {value} are JSON.
    body: Option<RequestTemplate>,
    /// HTTP: requests that precede this request, and capture values for it.
    #[serde(default)]
    before: Vec<PreliminaryRequest>,
    /// HTTP and SQL: the templates for {steps}, for transactions.
    steps: Option<StepTemplates>,
    /// RESP, gRPC and raw text: the port to send the request to. Except for RESP, the default is the first of `ports`.
    port: Option<Port>,
    /// RESP: the words of the command, such as ["SET", "{key}", "{value}"]. Without `port`: a program and its
    /// arguments, which runs in the directory of the descriptor.
    command: Option<Vec<RequestTemplate>>,
    /// Raw text to send unchanged, such as "PROPOSE {value}\n".
    send: Option<RequestTemplate>,
    /// How `send` reaches the node. Default: tcp.
    transport: Option<Transport>,
    /// With `send` over TCP: close the client's half of the connection after the request, for a node that reads
    /// to the end of the stream.
    #[serde(default)]
    half_close: bool,
    /// The standard input of `command`. Without a command: text to write to the node's stdin.
    stdin: Option<RequestTemplate>,
    /// For `propose`: arguments that the node starts with, such as ["--propose", "{value}"].
    args: Option<Vec<Template<ProposalVariable>>>,
    /// For the `read` of a decree: a regular expression for the line in which a node prints the decision. Its
    /// first group is the value.
    log: Option<String>,
    /// SQL: a statement, or a list of statements that form a transaction. {key} and {value} become
    /// quoted literals.
    sql: Option<SqlText>,
    /// SQL: the isolation level of the transaction. Default: the server's default level.
    isolation: Option<Isolation>,
    /// Rules that map a response to an outcome. The first matching rule applies. Optional for SQL statements
    /// that only need to succeed, and for a proposal with `send` or `stdin` that gets no response.
    answers: Option<AnswerRules>,
}

validated!(Operation from RawOperation, "a table");

impl RawOperation {
    fn has_http(&self) -> bool {
        self.method.is_some() || self.url.is_some() || !self.headers.is_empty() || self.body.is_some()
    }

    /// Takes the request if it is raw text or a program.
    fn take_text_call(&mut self) -> Result<Option<TextCall>, Invalid> {
        let has_others =
            self.has_http() || self.sql.is_some() || self.isolation.is_some() || self.steps.is_some();
        let is_resp = self.port.is_some()
            || self
                .answers
                .as_ref()
                .is_some_and(|it| it.check(Protocol::Resp).is_ok());
        let is_program = self.command.is_some() && !is_resp && !has_others;
        let has_text = self.send.is_some() || self.stdin.is_some() || self.transport.is_some();
        let is_alone = !(has_others || has_text || self.command.is_some() || self.port.is_some());
        match (&self.args, &self.log) {
            (None, None) => {}
            (Some(words), None) if is_alone => {
                return Ok(Some(TextCall::NodeArguments(
                    words.iter().map(Template::widened).collect(),
                )));
            }
            (None, Some(pattern)) if is_alone && self.answers.is_none() => {
                self.answers = Some(AnswerRules::capturing(pattern)?);
                return Ok(Some(TextCall::NodeOutput));
            }
            _ => return Err(invalid!("`args` and `log` exclude all other keys of a function")),
        }
        if !has_text && !is_program {
            return Ok(None);
        }
        let has_address = self.port.is_some() || self.transport.is_some();
        match (self.send.take(), self.command.take(), self.stdin.take()) {
            (Some(text), None, None) if !has_others => Ok(Some(TextCall::Send(
                self.transport.unwrap_or_default(),
                self.port.take(),
                text,
            ))),
            (None, Some(words), input) if !has_others && !has_address => {
                Ok(Some(TextCall::Command(words, input)))
            }
            (None, None, Some(text)) if !has_others && !has_address => Ok(Some(TextCall::NodeStdin(text))),
            _ => Err(invalid!(
                "expected `send` with an optional `port` and `transport`, or `command` with an optional `stdin`, or only \
                 `stdin`"
            )),
        }
    }
}

impl TryFrom<RawOperation> for Operation {
    type Error = Invalid;

    fn try_from(mut raw: RawOperation) -> Result<Self, Invalid> {
        let has_http = raw.has_http();
        if !has_http && !raw.before.is_empty() {
            return Err(invalid!(
                "`before` is for HTTP, and needs a function with `method` and `url`"
            ));
        }
        if raw.half_close && (raw.send.is_none() || raw.transport == Some(Transport::Udp)) {
            return Err(invalid!("`half_close` is for `send` over TCP"));
        }
        if let Some(call) = raw.take_text_call()? {
            let answers = match (raw.answers, &call) {
                (None, TextCall::Command(..)) => return Err(invalid!("missing field `answers`")),
                (answers, _) => answers.unwrap_or_else(AnswerRules::none),
            };
            let mut operation = TextOperation::new(call, answers)?;
            operation.half_close = raw.half_close;
            return Ok(Operation::Text(operation));
        }
        if let Some(sql) = raw.sql {
            if has_http || raw.port.is_some() || raw.command.is_some() {
                return Err(invalid!(
                    "`sql` excludes `method`, `url`, `headers` and `body` (HTTP), and `port` and `command` (RESP)"
                ));
            }
            let answers = raw.answers.unwrap_or_else(AnswerRules::any_rows);
            answers.check(Protocol::Sql)?;
            let operation = SqlOperation::new(sql, raw.isolation, raw.steps, answers)?;
            return Ok(Operation::Sql(operation));
        }
        if raw.isolation.is_some() {
            return Err(invalid!("`isolation` is for SQL and needs `sql`"));
        }
        let answers = raw.answers.ok_or_else(|| invalid!("missing field `answers`"))?;
        if let Some(command) = raw.command {
            if has_http || raw.steps.is_some() {
                return Err(invalid!(
                    "`command` (RESP) excludes `method`, `url`, `headers`, `body` and `steps` (HTTP)"
                ));
            }
            let missing = "missing field `port`, to which the command is sent";
            let port = raw.port.ok_or_else(|| invalid!("{missing}"))?;
            answers.check(Protocol::Resp)?;
            return RespOperation::new(port, command, answers).map(Operation::Resp);
        }
        if raw.port.is_some() {
            return Err(invalid!(
                "`port` is for RESP and needs `command`; for HTTP, put it into `url`"
            ));
        }
        let missing =
            "missing field `method` (HTTP), `command` (RESP, or a program), `sql`, `send` (text) or `stdin`";
        let call = HttpCall {
            method: raw.method.ok_or_else(|| invalid!("{missing}"))?,
            url: raw.url.ok_or_else(|| invalid!("missing field `url`"))?,
            headers: raw.headers,
            body: raw.body,
            steps: raw.steps,
        };
        answers.check(Protocol::Http)?;
        Ok(Operation::Http(
            HttpOperation::new(call, answers)?.after(raw.before),
        ))
    }
}

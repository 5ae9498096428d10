//! Clients without a built-in protocol: a text over TCP or UDP, a command, or the terminal or the arguments
//! of the node.
//!
//! Every operation uses a new socket or process, so a late response cannot be mistaken for the response to
//! the next operation. The stdin of a node is the exception.
//!
//! Read next: `socket` for TCP and UDP, `terminal` for the stdin, `printed` for decisions in the output of a
//! node; `framing` and `udp_ports` for responses that are cut short or late.

mod framing;
mod printed;
mod shell;
mod socket;
mod terminal;
mod udp_ports;

pub use framing::Framing;
pub use printed::PrintedDecisions;
pub use shell::shell_command;
pub use terminal::Terminals;

use super::deadline::{connected_by, deadlines, response_by};
use super::uptime::Uptime;
use super::{Call, Protocol, Sending};
use crate::client::exchange::Tap;
use crate::client::{ClientSpec, Failure, Outcome};
use cluster::process::{ClientCall, ProgramSpec, describe_status};
use cluster::{Access, Cluster, StartError};
use descriptor::{RequestVariables, TextOperation, TextRequest, TextResponse, Transport};
use framing::Ending;
use protocols::{Completion, CompletionKind};
use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;

pub struct Text {
    pub operations: BTreeMap<String, TextOperation>,
}

impl Protocol for Text {
    fn send<'a>(&'a mut self, call: &'a Call<'a>, tap: &'a mut Tap) -> Sending<'a> {
        Box::pin(async move {
            let operation = self.operations[call.f].for_request(&call.variables);
            let call = TextCall {
                f: call.f,
                operation: &operation,
                variables: &call.variables,
                spec: call.spec,
                client: call.client,
                uptime: call.begin_uptime(),
            };
            call.perform(tap).await
        })
    }
}

/// One operation of a client.
struct TextCall<'a> {
    f: &'static str,
    operation: &'a TextOperation,
    variables: &'a RequestVariables<'a>,
    spec: &'a ClientSpec,
    /// The number of the client.
    client: u64,
    uptime: Uptime<'a>,
}

impl TextCall<'_> {
    async fn perform(&self, tap: &mut Tap) -> Result<Outcome, Outcome> {
        let (connect_deadline, deadline) = deadlines(self.spec.timeout);
        let mut response = TextResponse::default();
        let received = match self.operation.request(self.variables) {
            TextRequest::Send(transport, port, text) => {
                let address = format!("{}:{port}", self.variables.ip);
                tap.record(|it| (it.address, it.sent) = (Some(address.clone()), text.clone().into()));
                match transport {
                    Transport::Tcp => {
                        let connecting = self.access().connector.connect(self.variables.ip, port);
                        let stream = connected_by(connect_deadline, connecting).await?;
                        self.over_tcp(stream, &text, &mut response, deadline).await
                    }
                    Transport::Udp => {
                        let exchange = self.over_udp(&address, &text, &mut response, connect_deadline);
                        response_by(deadline, exchange).await.and_then(|result| result)
                    }
                }
            }
            TextRequest::Command(argv, input) => {
                let sent = || format!("{}\n{input}", results::text::command(&argv));
                tap.record(|it| it.sent = sent().into());
                response_by(deadline, self.run(argv, &input, &mut response))
                    .await
                    .and_then(|result| result)
            }
            TextRequest::NodeStdin(text) => {
                tap.record(|it| it.sent = text.clone().into());
                self.through_stdin(&text, &mut response, deadline).await
            }
            TextRequest::NodeArguments(arguments) => self.start_node(arguments).await,
            TextRequest::NodeOutput => self.read_output(&mut response),
            TextRequest::Nothing => Ok(()),
        };
        tap.record(|it| it.received.clone_from(&response.text));
        match received {
            // An unmatched response is more informative than the timeout.
            Err(outcome)
                if outcome.failure == Failure::TimedOut
                    && !response.text.is_empty()
                    && self.kind_of(&response).is_none() => {}
            received => received?,
        }
        if !self.operation.has_response() {
            return Ok(Outcome::done(None));
        }
        tap.record(|it| it.rule = self.operation.matching_rule(&response));
        Ok(self.judge(&response).into())
    }

    fn access(&self) -> &Access {
        &self.spec.access[&self.variables.node.name]
    }

    fn judge(&self, response: &TextResponse) -> Completion {
        self.operation.judge(response, self.variables.value)
    }

    /// Names the function and the rule that matches a response. `None` if no rule does, or nothing has arrived.
    fn kind_of(&self, response: &TextResponse) -> Option<String> {
        let rule = self.operation.matching_rule(response);
        let rule = rule.filter(|_| !response.text.is_empty())?;
        Some(format!("{} {}", self.f, rule.description))
    }

    /// Whether the rule for a response reads a list. The end of a line is then not the end of the response.
    fn is_list(&self, response: &TextResponse) -> bool {
        self.operation
            .matching_rule(response)
            .is_some_and(|rule| rule.is_list)
    }

    /// Runs a command to completion. Dropping the future kills the command and its descendants.
    async fn run(&self, argv: Vec<String>, input: &str, response: &mut TextResponse) -> Result<(), Outcome> {
        let name = argv[0].clone();
        let call = ClientCall::start(
            &self.access().environment(),
            &ProgramSpec {
                argv,
                dir: Path::new(&self.spec.descriptor_dir),
                log: &self.spec.dir.join(format!("{}.log", self.client)),
                epoch: self.spec.recorder.epoch(),
                name: &format!("client {}", self.client),
                tracing: self.access().tracing(),
            },
        );
        let cannot_start = |error: std::io::Error| {
            Outcome::failed(format!("cannot run {name}: {error}"))
                .caused_by(Failure::ProgramNotFound.unless_local(&error))
        };
        let output = call
            .map_err(cannot_start)?
            .communicate(input)
            .await
            .map_err(Outcome::unknown)?;
        let killed = || {
            Outcome::unknown(format!(
                "the command ended with {}",
                describe_status(output.status)
            ))
        };
        let status = output.status.code().ok_or_else(killed)?;
        *response = TextResponse {
            text: output.stdout,
            exit: Some((status, String::from_utf8_lossy(&output.stderr).into_owned())),
        };
        self.check_output(response)
    }

    /// A command such as `nc` prints whatever has arrived, and succeeds, so its result may be cut short.
    fn check_output(&self, response: &TextResponse) -> Result<(), Outcome> {
        if self.is_list(response) {
            self.uptime.check()?;
        }
        let is_ok = self.judge(response).kind == CompletionKind::Ok;
        let Some(kind) = self.kind_of(response).filter(|_| is_ok) else {
            return Ok(());
        };
        if response.text.ends_with(b"\n") {
            return self.check_ending(response, Ending::Newline);
        }
        if self.spec.framing.usual(&kind) == Some(Ending::Newline) {
            return Err(socket::incomplete(response));
        }
        self.uptime.check()
    }

    /// Starts the node with the arguments of a proposal.
    async fn start_node(&self, arguments: Vec<String>) -> Result<(), Outcome> {
        match self
            .cluster()?
            .start_proposer(&self.variables.node.name, arguments)
            .await
        {
            // The node may have finished its proposal already.
            Ok(_) | Err(StartError::Exited { .. }) => Ok(()),
            Err(error) => Err(Outcome::unknown(error)),
        }
    }

    /// Takes a decision that the node has printed.
    fn read_output(&self, response: &mut TextResponse) -> Result<(), Outcome> {
        let (node, decrees) = (&self.variables.node.name, self.spec.decrees.as_ref());
        let cluster = self.cluster()?;
        let printed = decrees.and_then(|decrees| decrees.printed(&cluster, node, self.operation));
        *response = printed.ok_or_else(terminal::not_learned)?;
        terminal::check_length(response)
    }

    fn cluster(&self) -> Result<Arc<Cluster>, Outcome> {
        let cluster = self.spec.cluster.upgrade();
        cluster.ok_or_else(|| Outcome::failed("the run is over"))
    }
}

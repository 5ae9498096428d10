//! Clients without a built-in protocol: a text over TCP or UDP, a command, or a line on the node's stdin.
//!
//! Every operation uses a new socket or process, so a late response cannot be mistaken for the response to
//! the next operation.

use super::deadline::{connected_by, deadlines, response_by};
use super::exchange::Tap;
use super::{ClientSpec, Failure, Outcome};
use cluster::process::{Program, ProgramSpec, describe_status};
use cluster::{Access, LinePattern};
use descriptor::{RequestVariables, TextOperation, TextRequest, TextResponse, Transport};
use protocols::connector::Stream;
use std::io;
use std::path::Path;
use std::time::Duration;
use tokio::io::AsyncReadExt;
use tokio::net::UdpSocket;
use tokio::time::timeout;

/// Maximum length of a response over TCP. A longer response leaves the outcome unknown.
const RESPONSE_BYTES_MAX: usize = 1 << 20;

const DATAGRAM_BYTES_MAX: usize = 65_536;

/// A response without a final newline is complete after this much silence.
const SILENCE: Duration = Duration::from_millis(50);

/// One operation of a client.
pub(super) struct TextCall<'a> {
    pub operation: &'a TextOperation,
    pub variables: &'a RequestVariables<'a>,
    pub spec: &'a ClientSpec,
    /// The number of the client.
    pub client: u64,
}

impl TextCall<'_> {
    pub async fn perform(&self, tap: &mut Tap) -> Result<Outcome, Outcome> {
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
                        response_by(deadline, self.over_tcp(stream, &text, &mut response)).await
                    }
                    Transport::Udp => {
                        response_by(deadline, self.over_udp(&address, &text, &mut response)).await
                    }
                }
            }
            TextRequest::Command(argv, input) => {
                let sent = || format!("{}\n{input}", results::text::command(&argv));
                tap.record(|it| it.sent = sent().into());
                response_by(deadline, self.run(argv, &input, &mut response)).await
            }
            TextRequest::NodeStdin(text) => {
                tap.record(|it| it.sent = text.clone().into());
                response_by(deadline, self.through_stdin(&text, &mut response)).await
            }
        };
        tap.record(|it| it.received.clone_from(&response.text));
        match received {
            // An unmatched response is more informative than the timeout.
            Err(_) if !response.text.is_empty() && !self.is_understood(&response) => {}
            received => received??,
        }
        tap.record(|it| it.rule = self.operation.matching_rule(&response));
        Ok(self.operation.judge(&response, self.variables.value).into())
    }

    fn access(&self) -> &Access {
        &self.spec.access[&self.variables.node.name]
    }

    fn is_understood(&self, response: &TextResponse) -> bool {
        self.operation.matching_rule(response).is_some()
    }

    /// Reads until a rule matches a complete response, or the node closes the connection.
    async fn over_tcp(
        &self,
        mut stream: Stream,
        text: &str,
        response: &mut TextResponse,
    ) -> Result<(), Outcome> {
        stream.send(text.as_bytes()).await.map_err(unknown)?;
        loop {
            let is_understood = !response.text.is_empty() && self.is_understood(response);
            if is_understood && response.text.ends_with(b"\n") {
                return Ok(());
            }
            let wait = if is_understood { SILENCE } else { Duration::MAX };
            match timeout(wait, stream.read_buf(&mut response.text)).await {
                Ok(Ok(0)) if response.text.is_empty() => {
                    return Err(Outcome::unknown("the connection was closed without a response"));
                }
                Err(_) | Ok(Ok(0)) => return Ok(()),
                Ok(Ok(_)) if response.text.len() > RESPONSE_BYTES_MAX => {
                    return Err(Outcome::unknown(format!(
                        "the response is longer than {RESPONSE_BYTES_MAX} bytes"
                    )));
                }
                Ok(Ok(_)) => {}
                Ok(Err(error)) => return Err(unknown(error)),
            }
        }
    }

    /// Sends one datagram, and waits for a datagram that a rule matches. "Port unreachable" would prove
    /// nothing, because the network may have duplicated the request.
    async fn over_udp(&self, address: &str, text: &str, response: &mut TextResponse) -> Result<(), Outcome> {
        // The socket is not connected, because some servers respond from another port.
        let socket = UdpSocket::bind("0.0.0.0:0").await.map_err(Outcome::failed)?;
        socket
            .send_to(text.as_bytes(), address)
            .await
            .map_err(Outcome::failed)?;
        let mut datagram = vec![0; DATAGRAM_BYTES_MAX];
        while response.text.is_empty() || !self.is_understood(response) {
            let bytes = socket.recv(&mut datagram).await.map_err(unknown)?;
            response.text = datagram[..bytes].to_vec();
        }
        Ok(())
    }

    /// Runs a command to completion. Dropping the future kills the command.
    async fn run(&self, argv: Vec<String>, input: &str, response: &mut TextResponse) -> Result<(), Outcome> {
        let name = argv[0].clone();
        let program = Program::start_with(
            &self.access().environment,
            &ProgramSpec {
                argv,
                dir: Path::new(&self.spec.descriptor_dir),
                log: &self.spec.dir.join(format!("{}.log", self.client)),
                epoch: self.spec.recorder.epoch(),
                name: &format!("client {}", self.client),
            },
        );
        let cannot_start = |error| {
            Outcome::failed(format!("cannot run {name}: {error}")).caused_by(Failure::ProgramNotFound)
        };
        let (text, exit) = program
            .map_err(cannot_start)?
            .communicate(input)
            .await
            .map_err(Outcome::unknown)?;
        let killed = || Outcome::unknown(format!("the command ended with {}", describe_status(exit.status)));
        let status = exit.status.code().ok_or_else(killed)?;
        *response = TextResponse {
            text,
            exit: Some((status, exit.stderr.join("\n"))),
        };
        Ok(())
    }

    /// Writes to the node's stdin, and waits until the node prints a line that a rule matches.
    async fn through_stdin(&self, text: &str, response: &mut TextResponse) -> Result<(), Outcome> {
        let cluster = self
            .spec
            .cluster
            .upgrade()
            .ok_or_else(|| Outcome::failed("the run is over"))?;
        let node = &self.variables.node.name;
        let mut lines = cluster.follow_log(node, LinePattern::new("").expect("it matches every line"));
        cluster.write_stdin(node, text).map_err(Outcome::failed)?;
        while response.text.is_empty() || !self.is_understood(response) {
            let printed = lines
                .recv()
                .await
                .ok_or_else(|| Outcome::unknown("the run is over"))?;
            response.text = printed.line.into();
        }
        Ok(())
    }
}

fn unknown(error: io::Error) -> Outcome {
    Outcome::unknown(&error).caused_by(Failure::of_connection(&error))
}

//! Client connection through a user's program, with JSON lines on its stdin and stdout.
//!
//! `docs/how-to/client-programs.md` describes the protocol, and the crate `harness-client` implements the
//! other side. The program is not trusted: after anything but a timely, valid response (malformed JSON, a
//! wrong ID, an overlong line, an exit) the outcome is unknown. The program is then killed, and restarted
//! before the next operation.

mod subscription;

pub use subscription::{ProgramStream, start_subscriber};

use super::{Call, Protocol, Sending};
use crate::client::exchange::Tap;
use crate::client::failure::ProgramError;
use crate::client::faults::FaultControl;
use crate::client::{ClientSpec, Failure, Outcome};
use anyhow::{Context, Result, bail};
use cluster::process::{LineError, OutputState, Program, ProgramSpec, describe_status};
use descriptor::ClientCommand;
use futures_util::future::BoxFuture;
use history::Phase;
use protocols::{Completion, CompletionKind, json};
use results::text::visible;
use serde::{Deserialize, Deserializer, Serialize};
use serde_json::value::RawValue;
use serde_json::{Value, json};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

const PROTOCOL: u32 = 1;
/// Time limit from the start of a program to its first line. Interpreters are slow on a busy
/// machine.
const READY_TIMEOUT: Duration = Duration::from_secs(20);
/// Time to wait for a response beyond the deadline, for programs that enforce the deadline themselves.
const GRACE: Duration = Duration::from_millis(250);
/// An error after this share of the timeout counts as a timeout.
const DEADLINE_SHARE: f64 = 0.9;
/// Operations have random IDs, so that a response cannot match another operation by accident. All languages
/// represent integers up to this limit exactly.
const ID_MAX: u64 = 1 << 53;
/// Length limit of a program's output in messages, in characters.
const EXCERPT_CHARS_MAX: usize = 200;

/// A client program, ready to be started by any client of a run.
#[derive(Clone)]
pub struct ClientProgram {
    pub command: ClientCommand,
    spec: ClientSpec,
}

impl ClientProgram {
    pub fn new(command: &ClientCommand, spec: &ClientSpec) -> ClientProgram {
        ClientProgram {
            command: command.clone(),
            spec: spec.clone(),
        }
    }

    /// The command for a client of one node.
    fn argv(&self, node: &str, ip: &str) -> Result<Vec<String>> {
        let ClientProgram { command, spec } = self;
        let mut argv = command.argv(&spec.descriptor_dir, spec.info(node), ip, &spec.addresses);
        let program = argv
            .first_mut()
            .ok_or_else(|| anyhow::anyhow!("the command is empty"))?;
        // The program runs in another directory, so a relative path has to become absolute.
        if program.contains('/') {
            *program = std::path::absolute(&*program)?.display().to_string();
        }
        Ok(argv)
    }

    /// Creates a client's connection to a node. The program is not started yet.
    pub(super) fn connection(
        self,
        node: &str,
        ip: &str,
        fault_control: Arc<FaultControl>,
    ) -> ProgramConnection {
        ProgramConnection {
            program: self,
            node: node.to_owned(),
            ip: ip.to_owned(),
            running: None,
            fault_control,
        }
    }
}

pub struct ProgramConnection {
    program: ClientProgram,
    node: String,
    ip: String,
    running: Option<Program>,
    /// Delivers client faults to the program. Time limits measured with it exclude pauses.
    fault_control: Arc<FaultControl>,
}

/// A program during an operation. If the operation is abandoned, as at the end of a round, the program is
/// killed, so that it neither retries the request nor responds during the next operation.
struct BusyProgram<'a> {
    program: Option<Program>,
    fault_control: &'a FaultControl,
}

impl Drop for BusyProgram<'_> {
    fn drop(&mut self) {
        if self.program.is_some() {
            self.fault_control.program_ended();
        }
    }
}

/// The first line to the program.
#[derive(Serialize)]
struct Greeting<'a> {
    protocol: u32,
    node: &'a str,
    ip: &'a str,
    client: u64,
    workload: &'a str,
    deadline_ms: u64,
}

/// The first line from the program.
#[derive(Deserialize)]
struct Ready {
    ready: bool,
}

/// The response to an operation.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Answer {
    id: u64,
    r#type: CompletionKind,
    /// JSON null if the response has a null value; `None` if it has no value.
    #[serde(default, deserialize_with = "present")]
    value: Option<Box<RawValue>>,
    error: Option<String>,
    /// Whether the broker marked this message as redelivered.
    #[serde(default)]
    redelivered: bool,
    /// The revision that the operation created or saw.
    revision: Option<u64>,
}

fn present<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<Box<RawValue>>, D::Error> {
    Box::deserialize(deserializer).map(Some)
}

impl Protocol for ProgramConnection {
    fn open(&mut self) -> BoxFuture<'_, Result<()>> {
        Box::pin(async move {
            let started = self.ensure_running().await;
            let (number, node) = (self.fault_control.number, &self.node);
            started.with_context(|| format!("cannot start the client program of client {number} for {node}"))
        })
    }

    fn send<'a>(&'a mut self, call: &'a Call<'a>, tap: &'a mut Tap) -> Sending<'a> {
        Box::pin(async move {
            let (phase, request) = (
                call.spec.recorder.phase(),
                (call.f, call.key, call.variables.value),
            );
            Ok(self.perform(phase, request, tap).await)
        })
    }

    /// A client program stays at its node, because moving would require a restart.
    fn can_move(&self) -> bool {
        false
    }
}

impl ProgramConnection {
    /// Starts the program unless it is running and ready for an operation.
    async fn ensure_running(&mut self) -> Result<()> {
        if let Some(program) = &mut self.running
            && program.output_state().await == OutputState::Quiet
        {
            return Ok(());
        }
        // A program that has exited, or has written something unexpected, is replaced.
        if self.running.is_some() {
            self.fault_control.program_ended();
        }
        self.stop().await;
        let (argv, spec) = (self.program.argv(&self.node, &self.ip)?, &self.program.spec);
        let mut program = Program::start_with(
            &spec.access[&self.node].environment(),
            &ProgramSpec {
                argv: argv.clone(),
                dir: &spec.dir,
                log: &self.log(),
                epoch: spec.recorder.epoch(),
                name: &format!("client-{}", self.fault_control.number),
                tracing: spec.access[&self.node].tracing(),
            },
        )
        .map_err(|error| {
            let is_missing = error.kind() == std::io::ErrorKind::NotFound;
            let failure = if is_missing {
                Failure::ProgramNotFound
            } else {
                Failure::Other.unless_local(&error)
            };
            failure.with_message(format!("{}: {error}", argv[0]))
        })?;
        self.fault_control.attach(&program);
        if let Err(reason) = self.handshake(&mut program).await {
            let exit = program.end().await;
            if self.fault_control.is_stopped() {
                bail!("a fault stopped it before it was ready");
            }
            let mut message = format!("{reason} ({})", describe_status(exit.status));
            for line in &exit.stderr {
                message.push_str(&format!("\n  | {line}"));
            }
            // An interpreter reports a missing script on stderr.
            let is_missing = exit.stderr.iter().any(|line| line.contains("No such file"));
            let failure = if is_missing {
                Failure::ProgramNotFound
            } else {
                reason.failure
            };
            bail!(failure.with_message(format!("{message}\n  its stderr is in {}", self.log().display())));
        }
        self.running = Some(program);
        Ok(())
    }

    async fn handshake(&self, program: &mut Program) -> Result<(), ProgramError> {
        let greeting = Greeting {
            protocol: PROTOCOL,
            node: &self.node,
            ip: &self.ip,
            client: self.fault_control.number,
            workload: &self.program.spec.workload,
            deadline_ms: u64::try_from(self.program.spec.timeout.as_millis()).unwrap_or(u64::MAX),
        };
        let line = serde_json::to_string(&greeting).expect("a greeting is plain JSON");
        let exchange = async {
            // If the program has exited, reading its line fails too.
            let _ = program.write_line(&line).await;
            program.read_line().await
        };
        let answer = tokio::select! {
            answer = exchange => Some(answer),
            () = self.fault_control.sleep(READY_TIMEOUT) => None,
        };
        let line = match answer {
            Some(Ok(line)) => line,
            Some(Err(LineError::End)) => {
                return Err(Failure::Other.with_message("it exited before it wrote {\"ready\": true}"));
            }
            Some(Err(error)) => return Err(Failure::Other.with_message(error.to_string())),
            None => {
                return Err(Failure::Other.with_message(format!(
                    "it did not write {{\"ready\": true}} within {READY_TIMEOUT:?}; does it flush its output?"
                )));
            }
        };
        match serde_json::from_slice(&line) {
            Ok(Ready { ready: true }) => Ok(()),
            _ => Err(Failure::InvalidGreeting.with_message(format!(
                "its first line is not {{\"ready\": true}}: {}",
                excerpt(&line)
            ))),
        }
    }

    async fn stop(&mut self) {
        if let Some(program) = self.running.take() {
            program.end().await;
        }
    }

    fn log(&self) -> PathBuf {
        self.program
            .spec
            .dir
            .join(format!("{}.log", self.fault_control.number))
    }

    /// Sends an operation to the running program, once.
    async fn perform(
        &mut self,
        phase: Phase,
        (f, key, argument): (&str, u64, &Value),
        tap: &mut Tap,
    ) -> Outcome {
        let Some(program) = self.running.take() else {
            return Outcome::failed("the client program is not running");
        };
        let mut busy = BusyProgram {
            program: Some(program),
            fault_control: &self.fault_control,
        };
        let program = busy.program.as_mut().expect("it was just set");
        let id = rand::random_range(1..=ID_MAX);
        let line = json!({"id": id, "f": f, "key": key, "value": argument, "phase": phase}).to_string();
        tap.record(|it| it.sent = line.clone().into_bytes());
        let start = std::time::Instant::now();
        let exchange = async {
            program.write_line(&line).await.map_err(LineError::Io)?;
            let line = program.read_line().await?;
            tap.record(|it| it.received.extend(&line));
            Ok::<_, LineError>(line)
        };
        let answer = tokio::select! {
            answer = exchange => Some(answer),
            () = self.fault_control.sleep(self.program.spec.timeout + GRACE) => None,
        };
        let result = match answer {
            Some(Ok(line)) => parse_response(&line, id, argument),
            Some(Err(LineError::End)) => {
                Err(Failure::ProgramExited.with_message("the client program ended during the operation"))
            }
            Some(Err(error)) => Err(Failure::Other.with_message(format!("client program: {error}"))),
            None => Err(Failure::TimedOut.with_message("the client program did not answer in time")),
        };
        self.running = busy.program.take();
        drop(busy);
        // A program that gives up at its deadline reports that like any other error.
        let is_late = start.elapsed() >= self.program.spec.timeout.mul_f64(DEADLINE_SHARE);
        match result {
            Ok(outcome) if outcome.failure == Failure::Reported && is_late => {
                outcome.caused_by(Failure::TimedOut)
            }
            Ok(outcome) => outcome,
            Err(reason) => {
                self.fault_control.detach();
                self.stop().await;
                Outcome::unknown(&reason).caused_by(reason.failure)
            }
        }
    }
}

/// Parses the response to the operation with this ID.
///
/// # Errors
/// If the line is not a valid response to this operation.
fn parse_response(line: &[u8], id: u64, argument: &Value) -> Result<Outcome, ProgramError> {
    let invalid = |error: &dyn std::error::Error| {
        let (error, line) = (visible(&error.to_string(), EXCERPT_CHARS_MAX), excerpt(line));
        Failure::InvalidResponse
            .with_message(format!("invalid answer of the client program ({error}): {line}"))
    };
    let answer: Answer = serde_json::from_slice(line).map_err(|error| invalid(&error))?;
    let value = answer.value.map(|value| json::parse(value.get())).transpose();
    let value = value.map_err(|error| invalid(&error))?;
    if answer.id != id {
        let other = answer.id;
        return Err(Failure::Other.with_message(format!(
            "the client program answered operation {other} instead of {id}"
        )));
    }
    if answer.r#type == CompletionKind::Ok && value.is_none() && argument.is_null() {
        return Err(Failure::Other
            .with_message("the client program answered ok without a value, which this operation needs"));
    }
    let default =
        (answer.r#type == CompletionKind::Info).then(|| "the client program gave no reason".to_owned());
    let completion = Completion {
        kind: answer.r#type,
        value: value.filter(|_| answer.r#type == CompletionKind::Ok),
        captured: None,
        error: answer
            .error
            .map(|error| visible(&error, EXCERPT_CHARS_MAX))
            .or(default),
        cause: history::Cause::Reported,
        redelivered: answer.redelivered,
        revision: answer.revision,
    };
    Ok(completion.into())
}

/// The start of a line, in printable form.
fn excerpt(line: &[u8]) -> String {
    // A character has at most 4 bytes.
    let start = &line[..line.len().min(4 * EXCERPT_CHARS_MAX)];
    visible(&String::from_utf8_lossy(start), EXCERPT_CHARS_MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(line: &str, argument: Value) -> String {
        match parse_response(line.as_bytes(), 7, &argument) {
            Ok(outcome) => format!("{:?} {:?} {:?}", outcome.kind, outcome.value, outcome.error),
            Err(reason) => reason.to_string(),
        }
    }

    #[test]
    fn a_valid_response_determines_the_outcome() {
        assert_eq!(
            parse(r#"{"id": 7, "type": "ok", "value": null}"#, Value::Null),
            "Ok Some(Null) None"
        );
        assert_eq!(parse(r#"{"id": 7, "type": "ok"}"#, json!(3)), "Ok None None");
        assert_eq!(
            parse(r#"{"id": 7, "type": "fail", "error": "read only"}"#, json!(3)),
            r#"Fail None Some("read only")"#
        );
        assert_eq!(
            parse(r#"{"id": 7, "type": "info"}"#, json!(3)),
            "Info None Some(\"the client program gave no reason\")"
        );
        assert_eq!(
            parse(r#"{"id": 7, "type": "expired", "error": "too late"}"#, json!("a")),
            r#"Fail None Some("expired: too late")"#
        );
        let mismatch = parse_response(br#"{"id": 7, "type": "mismatch"}"#, 7, &json!([1, 2]));
        assert!(mismatch.is_ok_and(|outcome| outcome.failure == Failure::Mismatch));
        let again = br#"{"id": 7, "type": "ok", "value": 5, "redelivered": true}"#;
        assert!(parse_response(again, 7, &Value::Null).is_ok_and(|outcome| outcome.is_redelivery));
    }

    #[test]
    fn an_invalid_response_is_an_error() {
        for (line, message) in [
            ("", "invalid answer"),
            ("Traceback (most recent call last):", "invalid answer"),
            ("[]", "invalid answer"),
            (r#"{"id": 7}"#, "missing field `type`"),
            (r#"{"id": "7", "type": "ok", "value": 1}"#, "invalid answer"),
            (
                r#"{"id": 6, "type": "ok", "value": 1}"#,
                "answered operation 6 instead of 7",
            ),
            (r#"{"id": 7, "type": "OK", "value": 1}"#, "unknown variant `OK`"),
            (r#"{"id": 7, "type": "ok"}"#, "without a value"),
            (r#"{"id": 7, "type": "ok", "value": 1} {"#, "invalid answer"),
            (r#"{"id": 7, "type": "ok", "vlaue": 1}"#, "unknown field `vlaue`"),
            (
                r#"{"id": 7, "type": "ok", "value": {"a": 1, "a": 2}}"#,
                "the key \"a\" occurs twice",
            ),
        ] {
            let error = parse(line, Value::Null);
            assert!(error.contains(message), "{line}: {error}");
        }
        let escapes = parse("\u{1b}[2J", Value::Null);
        assert!(!escapes.contains('\u{1b}'), "{escapes}");
        let deep = format!(r#"{{"id": 7, "type": "ok", "value": {}"#, "[".repeat(100_000));
        assert!(parse(&deep, Value::Null).contains("invalid answer"));
    }
}

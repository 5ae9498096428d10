//! The protocol of model programs, and the memory of their responses.
//!
//! Every request is sent twice: a program with hidden state or randomness could otherwise accuse a correct
//! system. The repetitions come in reverse order, in batches, and at the latest before a verdict.

use super::process::Process;
use crate::process::mutex::lock;
use checker::{StateMachine, Step};
use results::text::visible;
use serde::Deserialize;
use serde_json::{Value, json};
use std::collections::HashMap;
use std::io::{self, BufRead, Write};
use std::sync::{Arc, Mutex};

const INIT: &str = r#"{"type":"init"}"#;
/// Number of requests after which they are repeated.
const BATCH: usize = 1_000;
/// Further responses are not remembered, except by the check that needs them.
const MEMORY_BYTES_MAX: usize = 256 << 20;
const QUOTE_CHARS_MAX: usize = 300;

/// The state after a request without a recorded response, for [`Gaps::Allow`].
const ANY_STATE: &str = "(not recorded)";

/// What a record responds to a request that it lacks. A check with other limits, or by another version of the
/// harness, can send other requests than the run did.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Gaps {
    /// The operation is illegal, so only a legal order is a proof.
    Forbid,
    /// The operation and all later ones are legal, so only a violation is a proof.
    Allow,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Initial {
    state: Value,
    #[serde(default)]
    read_only: Vec<String>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Next {
    states: Vec<Value>,
}

/// A handle of a model program, or of its recorded responses.
#[derive(Clone)]
pub struct Machine {
    /// Empty for recorded responses.
    command: Arc<[String]>,
    session: Arc<Mutex<Session>>,
}

#[derive(Default)]
struct Session {
    process: Option<Process>,
    /// Normalised responses by request.
    responses: HashMap<Arc<str>, Arc<str>>,
    bytes: usize,
    /// Requests that were sent only once, with their responses.
    unconfirmed: Vec<(Arc<str>, Arc<str>)>,
    failure: Option<String>,
    /// `None` for a program.
    gaps: Option<Gaps>,
    has_met_gap: bool,
}

impl Machine {
    pub fn of_program(command: Vec<String>) -> Machine {
        Machine {
            command: command.into(),
            session: Arc::default(),
        }
    }

    /// Reads the output of [`Machine::write_record`].
    pub fn of_record(record: impl BufRead, gaps: Gaps) -> io::Result<Machine> {
        let mut session = Session {
            gaps: Some(gaps),
            ..Session::default()
        };
        let mut lines = record.lines();
        while let (Some(request), Some(response)) = (lines.next(), lines.next()) {
            session.responses.insert(request?.into(), response?.into());
        }
        Ok(Machine {
            command: Vec::new().into(),
            session: Arc::new(Mutex::new(session)),
        })
    }

    /// Writes each request on a line, and its response on the next line.
    pub fn write_record(&self, mut out: impl Write) -> io::Result<()> {
        let session = lock(&self.session);
        let mut pairs: Vec<_> = session.responses.iter().collect();
        pairs.sort_unstable();
        for (request, response) in pairs {
            writeln!(out, "{request}\n{response}")?;
        }
        out.flush()
    }

    pub fn has_program(&self) -> bool {
        !self.command.is_empty()
    }

    pub fn has_program_of(&self, other: &Machine) -> bool {
        self.has_program() && self.command == other.command
    }

    pub fn has_met_gap(&self) -> bool {
        lock(&self.session).has_met_gap
    }

    pub fn confirm(&self) -> Result<(), String> {
        self.init()?;
        self.with_session(Session::confirm)
    }

    pub fn stop(&self) {
        // If a thread still waits for the program, the program ends with this process instead.
        if let Ok(mut session) = self.session.try_lock() {
            session.failure = Some("the program was stopped".to_owned());
            session.process = None;
        }
    }

    /// After the first error, the program is ended and every call returns that error.
    fn with_session<T>(&self, work: impl FnOnce(&mut Session) -> Result<T, String>) -> Result<T, String> {
        let mut session = lock(&self.session);
        if let Some(failure) = &session.failure {
            return Err(failure.clone());
        }
        work(&mut session).map_err(|problem| {
            let stderr = session.process.take().map(Process::into_stderr);
            let failure = problem + &stderr.unwrap_or_default();
            session.failure = Some(failure.clone());
            failure
        })
    }

    fn init(&self) -> Result<Initial, String> {
        let response = self.with_session(|session| session.response(&self.command, INIT))?;
        serde_json::from_str(&response).map_err(|error| error.to_string())
    }
}

impl StateMachine for Machine {
    fn initial(&self) -> Result<Value, String> {
        Ok(self.init()?.state)
    }

    fn next(&self, state: &Value, step: &Step<'_>) -> Result<Vec<Value>, String> {
        let mut request = json!({"type": "step", "state": state, "f": step.function, "input": step.input});
        if let Some(output) = &step.output {
            request["output"] = output.clone();
        }
        request.sort_all_objects();
        let request = request.to_string();
        let gap = lock(&self.session).gap(&request);
        match gap {
            Some(Gaps::Forbid) => return Ok(Vec::new()),
            Some(Gaps::Allow) if self.is_pure(step.function) => return Ok(vec![state.clone()]),
            Some(Gaps::Allow) => return Ok(vec![json!(ANY_STATE)]),
            None => {}
        }
        let response = self.with_session(|session| session.response(&self.command, &request))?;
        let next: Next = serde_json::from_str(&response).map_err(|error| error.to_string())?;
        Ok(next.states)
    }

    fn is_pure(&self, function: &str) -> bool {
        self.init()
            .is_ok_and(|initial| initial.read_only.iter().any(|f| f == function))
    }
}

impl Session {
    /// What to assume, if this is a record that lacks the request.
    fn gap(&mut self, request: &str) -> Option<Gaps> {
        let gaps = self.gaps.filter(|_| !self.responses.contains_key(request));
        self.has_met_gap |= gaps.is_some();
        gaps
    }

    fn response(&mut self, command: &[String], request: &str) -> Result<Arc<str>, String> {
        if let Some(response) = self.responses.get(request) {
            return Ok(Arc::clone(response));
        }
        if self.process.is_none() && !command.is_empty() {
            self.process = Some(Process::start(command)?);
        }
        let response: Arc<str> = self.ask(request)?.into();
        let request: Arc<str> = request.into();
        if self.bytes < MEMORY_BYTES_MAX {
            self.bytes += request.len() + response.len();
            self.responses.insert(Arc::clone(&request), Arc::clone(&response));
        }
        self.unconfirmed.push((request, Arc::clone(&response)));
        if self.unconfirmed.len() >= BATCH {
            self.confirm()?;
        }
        Ok(response)
    }

    fn confirm(&mut self) -> Result<(), String> {
        if self.unconfirmed.is_empty() {
            return Ok(());
        }
        while let Some((request, first)) = self.unconfirmed.pop() {
            let second = self.ask(&request)?;
            if *first != *second {
                return Err(format!(
                    "it answered the same request differently; a response may depend only on its request\n  \
                     request: {}\n  first:   {}\n  second:  {}",
                    quote(&request),
                    quote(&first),
                    quote(&second)
                ));
            }
        }
        // After a surplus line, every response belongs to an earlier request. This one has another form.
        self.ask(INIT).map(drop)
    }

    fn ask(&mut self, request: &str) -> Result<String, String> {
        let Some(process) = &mut self.process else {
            return Err(super::missing_response());
        };
        let with_request = |problem: String| format!("{problem}\n  request: {}", quote(request));
        let line = process.exchange(request).map_err(with_request)?;
        normalised(&line, request == INIT).map_err(with_request)
    }
}

/// Validates a response, and sorts its states and their keys.
fn normalised(line: &str, is_init: bool) -> Result<String, String> {
    let invalid = |error: serde_json::Error| {
        let form = if is_init {
            r#"{"state": STATE}"#
        } else {
            r#"{"states": [STATE, ...]}"#
        };
        format!(
            "it printed `{}` instead of {form} ({}); print one line for each request, and anything else on stderr",
            quote(line),
            quote(&error.to_string())
        )
    };
    let mut response = Value::Object(serde_json::from_str(line).map_err(invalid)?);
    if let Some(error) = response.get("error") {
        return Err(format!("it reported the error {}", quote(&error.to_string())));
    }
    response.sort_all_objects();
    if is_init {
        let mut initial = Initial::deserialize(&response).map_err(invalid)?;
        initial.read_only.sort_unstable();
        return Ok(json!({"state": initial.state, "read_only": initial.read_only}).to_string());
    }
    let mut states = Next::deserialize(&response).map_err(invalid)?.states;
    states.sort_by_cached_key(Value::to_string);
    states.dedup();
    Ok(json!({ "states": states }).to_string())
}

fn quote(text: &str) -> String {
    visible(text, QUOTE_CHARS_MAX)
}

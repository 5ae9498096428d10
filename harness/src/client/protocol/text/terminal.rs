//! Operations on the terminal of a node: a line on its stdin, and a line of its output as the response.
//!
//! A decision is true for every request, so the requests of a decree may overlap. For all other objects, the
//! order alone tells which request a line belongs to. Such a terminal therefore gets one request at a time, and
//! no further request until the response has arrived, however late. The history notes a request that holds up others,
//! because their failures prove no stall.

use super::TextCall;
use crate::client::protocol::deadline::response_by;
use crate::client::{Failure, Outcome};
use crate::process::mutex::lock;
use crate::recorder::Recorder;
use cluster::{Cluster, LinePattern, LogLines, LogMatch, NodeState};
use descriptor::{Operations, TextOperation, TextResponse};
use history::Note;
use history::note::ConsoleNote;
use nemesis::Journal;
use serde_json::Value;
use std::collections::HashMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;
use tokio::time::{Instant, timeout, timeout_at};

/// How often a client that waits for a line checks whether the node has stopped.
const UPTIME_INTERVAL: Duration = Duration::from_millis(100);

/// A line that stays the latest for so long is probably meant as a response.
const LAST_LINE_AGE: Duration = Duration::from_secs(1);

const EXTRA_LINE: &str = "a node printed a line that matches a rule while no request was open, so any line may \
                          belong to another request; make each `match` stricter";

/// The terminals that take one request at a time, by node.
#[derive(Default)]
pub struct Terminals(Mutex<HashMap<String, Arc<Slot>>>);

#[derive(Default)]
struct Slot {
    terminal: tokio::sync::Mutex<Option<Terminal>>,
    /// The requests that wait for the terminal can see this.
    open: Mutex<Option<OpenRequest>>,
}

/// A request that was sent, and has no response yet.
struct OpenRequest {
    sent: Instant,
    /// The latest line since then, with the time at which it was read.
    line: Option<(String, Instant)>,
    is_noted: bool,
}

/// A request that waits for its turn. If it gives up behind one and the same open request, the history gets a note.
struct Waiting<'a> {
    slot: &'a Slot,
    node: &'a str,
    recorder: &'a Recorder,
    start: Instant,
    deadline: Instant,
}

impl Drop for Waiting<'_> {
    fn drop(&mut self) {
        let mut open = lock(&self.slot.open);
        let Some(open) = open.as_mut().filter(|it| it.sent < self.start && !it.is_noted) else {
            return;
        };
        // The end of a stepped round cancels requests long before their deadline.
        let has_last_line = open
            .line
            .as_ref()
            .is_some_and(|(_, read)| read.elapsed() >= LAST_LINE_AGE);
        if has_last_line || Instant::now() >= self.deadline {
            open.is_noted = true;
            note(
                self.recorder,
                self.node,
                open.line.clone().map(|(line, _)| line),
                false,
            );
        }
    }
}

fn note(recorder: &Recorder, node: &str, line: Option<String>, is_answered: bool) {
    let note = ConsoleNote {
        node: node.to_owned(),
        line: line.map(|line| protocols::secret::mask(&line).into_owned()),
        is_answered,
    };
    recorder.note(Note::Console(note));
}

/// The terminal of one process of a node.
struct Terminal {
    life: Option<u64>,
    lines: LogLines,
    /// The last request, with the placeholders of its rules replaced.
    last: Option<TextOperation>,
    is_answered: bool,
}

/// Reports each further line of a node's output.
pub(super) fn follow(cluster: &Cluster, node: &str) -> LogLines {
    cluster.follow_log(node, LinePattern::new("").expect("it matches every line"))
}

fn response_of(printed: LogMatch) -> TextResponse {
    TextResponse {
        text: printed.line.into(),
        exit: None,
    }
}

fn is_response(operation: &TextOperation, line: &TextResponse) -> bool {
    !line.text.is_empty() && operation.matching_rule(line).is_some()
}

/// Rejects a line that the log has cut short, because its end may be part of the result.
pub(super) fn check_length(response: &TextResponse) -> Result<(), Outcome> {
    if response.text.ends_with("…".as_bytes()) {
        Err(Outcome::unknown("the line is too long for a response"))
    } else {
        Ok(())
    }
}

impl TextCall<'_> {
    /// Writes to the node's stdin, and waits until the node prints a line that a rule matches.
    pub(super) async fn through_stdin(
        &self,
        text: &str,
        response: &mut TextResponse,
        deadline: Instant,
    ) -> Result<(), Outcome> {
        let (cluster, node) = (self.cluster()?, &self.variables.node.name);
        if self.spec.decrees.is_none() {
            return self.in_turn(&cluster, text, response, deadline).await;
        }
        let mut lines = follow(&cluster, node);
        cluster.write_stdin(node, text).map_err(Outcome::failed)?;
        if !self.operation.has_response() {
            return Ok(());
        }
        let printed = async {
            while !is_response(self.operation, response) {
                *response = response_of(lines.recv().await?);
            }
            Some(())
        };
        let printed = response_by(deadline, printed).await?;
        printed.ok_or_else(|| Outcome::unknown("the run is over"))?;
        // The last line of a node may lack its end.
        self.uptime.check()?;
        check_length(response)?;
        // A decision is true for every request, but "undecided" may be the late response to an earlier one.
        let completion = self.judge(response);
        if self.variables.value.is_null()
            && completion.value == Some(Value::Null)
            && completion.captured.is_none()
        {
            return Err(not_learned());
        }
        Ok(())
    }

    /// Waits until all earlier requests to the node have their responses, and then sends this request.
    async fn in_turn(
        &self,
        cluster: &Cluster,
        text: &str,
        response: &mut TextResponse,
        deadline: Instant,
    ) -> Result<(), Outcome> {
        let (node, recorder, start) = (&self.variables.node.name, &self.spec.recorder, Instant::now());
        let not_sent =
            || Outcome::failed("not sent, because no line has matched the rules of an earlier request");
        let slot = Arc::clone(lock(&self.spec.terminals.0).entry(node.clone()).or_default());
        let waiting = Waiting {
            slot: &slot,
            node,
            recorder,
            start,
            deadline,
        };
        let mut terminal = timeout_at(deadline, slot.terminal.lock())
            .await
            .map_err(|_| not_sent())?;
        let life = cluster.life(node);
        if !matches!(cluster.state(node), NodeState::Up | NodeState::Paused) || self.uptime.check().is_err() {
            return Err(Outcome::failed("the node is down"));
        }
        if terminal.take_if(|terminal| terminal.life != life).is_some() {
            *lock(&slot.open) = None;
        }
        let terminal = terminal.get_or_insert_with(|| Terminal {
            life,
            lines: follow(cluster, node),
            last: None,
            is_answered: true,
        });
        let mut late = TextResponse::default();
        let earlier = timeout_at(deadline, self.receive(&slot, terminal, &mut late)).await;
        earlier.ok().and_then(Result::ok).ok_or_else(not_sent)?;
        drop(waiting);
        if self.has_extra_line(terminal) && !recorder.has_extra_responses() {
            recorder.note_extra_response(self.client, start.into_std());
        }
        if recorder.has_extra_responses() {
            return Err(Outcome::failed(EXTRA_LINE));
        }
        cluster.write_stdin(node, text).map_err(Outcome::failed)?;
        (terminal.last, terminal.is_answered) = (Some(self.operation.clone()), false);
        *lock(&slot.open) = Some(OpenRequest {
            sent: Instant::now(),
            line: None,
            is_noted: false,
        });
        response_by(deadline, self.receive(&slot, terminal, response)).await??;
        // The last line of a node may lack its end.
        self.uptime.check()?;
        if recorder.has_extra_responses() {
            return Err(Outcome::unknown(EXTRA_LINE));
        }
        recorder.mark_responses_unreliable(self.client, start.into_std());
        check_length(response)
    }

    /// Reads lines until the last request has its response. `line` is the latest line.
    async fn receive(
        &self,
        slot: &Slot,
        terminal: &mut Terminal,
        line: &mut TextResponse,
    ) -> Result<(), Outcome> {
        while let Some(request) = terminal.last.as_ref().filter(|_| !terminal.is_answered) {
            match timeout(UPTIME_INTERVAL, terminal.lines.recv()).await {
                Ok(Some(printed)) => {
                    *line = response_of(printed);
                    terminal.is_answered = is_response(request, line);
                    let mut open = lock(&slot.open);
                    if open
                        .take_if(|_| terminal.is_answered)
                        .is_some_and(|it| it.is_noted)
                    {
                        note(&self.spec.recorder, &self.variables.node.name, None, true);
                    }
                    if let Some(open) = open.as_mut().filter(|_| !line.text.is_empty()) {
                        open.line = Some((String::from_utf8_lossy(&line.text).into_owned(), Instant::now()));
                    }
                }
                Ok(None) => return Err(Outcome::unknown("the run is over")),
                Err(_) => self.uptime.check()?,
            }
        }
        Ok(())
    }

    /// Discards the lines since the last response. Returns whether one of them looks like a response.
    fn has_extra_line(&self, terminal: &mut Terminal) -> bool {
        let Operations::Text(operations) = &*self.spec.operations else {
            return false;
        };
        let operations = operations
            .values()
            .filter(|operation| operation.uses_node_stdin());
        let operations: Vec<_> = operations.chain(&terminal.last).collect();
        let (lines, dropped) = terminal.lines.take();
        dropped > 0
            || lines
                .into_iter()
                .map(response_of)
                .any(|line| operations.iter().any(|operation| is_response(operation, &line)))
    }
}

pub(super) fn not_learned() -> Outcome {
    Outcome::failed("the node printed no value yet").caused_by(Failure::NotLearned)
}

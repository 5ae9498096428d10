//! The lines of a history on their way to the file. A stepped round holds its lines until it is known to count.

use super::{Recorder, State};
use crate::process::mutex::lock;
use history::{Cause, Event, EventType, Note};
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// A note has its time in nanoseconds.
#[derive(Debug, Serialize, Deserialize)]
pub enum Line {
    Invocation(Event),
    Completion {
        event: Event,
        latency_ns: u64,
        revision: Option<u64>,
        cause: Option<Cause>,
        is_redelivery: bool,
    },
    Note(u64, Note),
}

impl Line {
    pub fn time_ns(&self) -> u64 {
        match self {
            Line::Invocation(event) | Line::Completion { event, .. } => event.time,
            Line::Note(time_ns, _) => *time_ns,
        }
    }

    /// The process of an invocation.
    pub fn process(&self) -> Option<u64> {
        match self {
            Line::Invocation(event) => Some(event.process),
            _ => None,
        }
    }
}

impl Recorder {
    /// Returns the lines of `work`, instead of writing them. No operation may be open when `work` begins or ends.
    pub fn hold_during<T>(&self, work: impl FnOnce() -> T) -> (T, Vec<Line>) {
        lock(&self.state).held_lines = Some(Vec::new());
        (work(), lock(&self.state).held_lines.take().unwrap_or_default())
    }

    /// Writes lines that this recorder, or the recorder of another cluster, has held.
    pub fn append(&self, lines: impl IntoIterator<Item = Line>) {
        let mut state = lock(&self.state);
        lines.into_iter().for_each(|line| self.add(&mut state, line));
    }

    pub(super) fn add(&self, state: &mut State, line: Line) {
        // The user's stop belongs to the run, even if its round does not count.
        if let (Some(held), false) = (
            &mut state.held_lines,
            matches!(line, Line::Note(_, Note::Stop(_))),
        ) {
            return held.push(line);
        }
        // Only that stop can overtake held lines.
        let time_ns = if line.time_ns() < state.last_line_ns {
            state.last_line_ns + 1
        } else {
            line.time_ns()
        };
        state.last_line_ns = time_ns;
        match line {
            Line::Invocation(event) => {
                state.tally.operations.invoked += 1;
                self.write(state, |writer| {
                    writer.event(&mut Event {
                        time: time_ns,
                        ..event
                    })
                });
            }
            Line::Completion {
                mut event,
                latency_ns,
                revision,
                cause,
                is_redelivery,
            } => {
                event.time = time_ns;
                if let Some(progress) = &mut state.progress {
                    progress.add_completion(&event, time_ns.saturating_sub(latency_ns), cause);
                }
                match event.kind {
                    EventType::Ok => {
                        state.tally.operations.ok += 1;
                        state.tally.latencies.push(Duration::from_nanos(latency_ns));
                        state.revisions.completed(&event, revision);
                    }
                    EventType::Fail => state.tally.operations.fail += 1,
                    EventType::Info | EventType::Invoke => state.tally.operations.info += 1,
                }
                self.write(state, |writer| {
                    match (event.kind == EventType::Ok, revision, cause) {
                        (true, Some(revision), _) => writer.event_at(&mut event, revision),
                        (true, None, _) if is_redelivery => writer.redelivery(&mut event),
                        (false, _, Some(cause)) => writer.event_with_cause(&mut event, cause),
                        _ => writer.event(&mut event),
                    }
                });
            }
            Line::Note(_, note) => {
                if let Some(progress) = &mut state.progress {
                    progress.add_note(time_ns, &note);
                }
                self.write(state, |writer| writer.note(time_ns, &note));
            }
        }
    }
}

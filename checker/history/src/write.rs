//! Appends to a history file, one event per line.
//!
//! Each line is passed to the operating system as soon as it is recorded. A killed run therefore leaves every
//! recorded event and at most one truncated line, which [`crate::read`] accepts.

use crate::{Cause, Event, Header, Note, Promises, Setup, WatchLine};
use schemars::JsonSchema;
use serde::Serialize;
use std::io::{self, Write};

/// Writes a history. Every call is one `write` of one whole line, so no event is lost in a buffer
/// when the process dies.
#[derive(Debug)]
pub struct Writer<W> {
    out: W,
    line: Vec<u8>,
    next_index: u64,
}

/// The first line of a file that a run wrote.
#[derive(Serialize, JsonSchema)]
pub(crate) struct HeaderLine<'a> {
    #[serde(flatten)]
    header: &'a Header,
    /// The system's guarantees where they differ from the model's; absent if none differ.
    #[serde(default, skip_serializing_if = "Promises::is_default")]
    promises: Promises,
    /// The roles and rounds of the run; absent if the run has neither.
    #[serde(default, skip_serializing_if = "Setup::is_default")]
    setup: Setup,
}

/// An event of an operation.
#[derive(Serialize, JsonSchema)]
pub(crate) struct OperationLine<'a> {
    #[serde(flatten)]
    event: &'a Event,
    /// Whether the broker marked the message of this `dequeue` as redelivered.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    redelivered: bool,
    /// The revision that an `ok` operation created or saw.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    revision: Option<u64>,
    /// Why the operation did not succeed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    error_cause: Option<Cause>,
}

/// A line that is not an operation's event. `process` is a name in place of a number.
#[derive(Serialize, JsonSchema)]
#[schemars(inline)]
pub(crate) struct NoteLine<'a, N> {
    /// Number of the line among all events of the file, from 0.
    index: u64,
    /// Nanoseconds since the run's clock started.
    time: u64,
    process: &'a str,
    #[serde(rename = "type")]
    #[schemars(extend("const" = "info"))]
    kind: &'a str,
    #[serde(flatten)]
    note: N,
}

/// A note whose `f` is no fixed name.
#[derive(Serialize, JsonSchema)]
pub(crate) struct Named<'a, V> {
    f: &'a str,
    value: V,
}

impl<W: Write> Writer<W> {
    /// Starts a history with its header line.
    ///
    /// # Errors
    /// When the line cannot be written.
    pub fn new(out: W, header: &Header) -> io::Result<Self> {
        Self::with_setup(out, header, Promises::default(), Setup::default())
    }

    /// Starts a history of a run with roles or rounds.
    ///
    /// # Errors
    /// When the line cannot be written.
    pub fn with_setup(out: W, header: &Header, promises: Promises, setup: Setup) -> io::Result<Self> {
        let mut writer = Self {
            out,
            line: Vec::with_capacity(256),
            next_index: 0,
        };
        writer.write_line(&HeaderLine {
            header,
            promises,
            setup,
        })?;
        Ok(writer)
    }

    /// Appends an operation's event, and sets its `index` to the next number.
    ///
    /// # Errors
    /// When the line cannot be written.
    pub fn event(&mut self, event: &mut Event) -> io::Result<()> {
        event.index = self.next_index;
        self.write_event(event)
    }

    /// Appends the event of a `dequeue` that the broker marked as a redelivery.
    ///
    /// # Errors
    /// When the line cannot be written.
    pub fn redelivery(&mut self, event: &mut Event) -> io::Result<()> {
        event.index = self.next_index;
        self.write_event(&OperationLine {
            event,
            redelivered: true,
            revision: None,
            error_cause: None,
        })
    }

    /// Appends the completion of an operation that created or saw this revision.
    ///
    /// # Errors
    /// When the line cannot be written.
    pub fn event_at(&mut self, event: &mut Event, revision: u64) -> io::Result<()> {
        event.index = self.next_index;
        self.write_event(&OperationLine {
            event,
            redelivered: false,
            revision: Some(revision),
            error_cause: None,
        })
    }

    /// Appends the completion of an operation that did not succeed.
    ///
    /// # Errors
    /// When the line cannot be written.
    pub fn event_with_cause(&mut self, event: &mut Event, cause: Cause) -> io::Result<()> {
        event.index = self.next_index;
        self.write_event(&OperationLine {
            event,
            redelivered: false,
            revision: None,
            error_cause: Some(cause),
        })
    }

    /// Appends an event of a subscription, and sets its `index` to the next number. The subscription
    /// itself is an [`Event`] with the function `watch`.
    ///
    /// # Errors
    /// When the line cannot be written.
    pub fn watch_event(&mut self, event: &mut WatchLine) -> io::Result<()> {
        event.index = self.next_index;
        self.write_event(event)
    }

    /// Appends a line that is not an operation's event. `time` is in nanoseconds on the run's
    /// clock.
    ///
    /// # Errors
    /// When the line cannot be written.
    pub fn note(&mut self, time: u64, note: &Note) -> io::Result<()> {
        match note {
            Note::Fault(value) => self.write_note(
                time,
                note.source(),
                Named {
                    f: value.fault.kind(),
                    value,
                },
            ),
            _ => self.write_note(time, note.source(), note),
        }
    }

    /// The underlying writer.
    pub fn get_ref(&self) -> &W {
        &self.out
    }

    fn write_note(&mut self, time: u64, process: &str, note: impl Serialize) -> io::Result<()> {
        self.write_event(&NoteLine {
            index: self.next_index,
            time,
            process,
            kind: "info",
            note,
        })
    }

    /// Writes a line and advances the index.
    fn write_event(&mut self, line: &impl Serialize) -> io::Result<()> {
        self.write_line(line)?;
        self.next_index += 1;
        Ok(())
    }

    fn write_line(&mut self, line: &impl Serialize) -> io::Result<()> {
        self.line.clear();
        serde_json::to_writer(&mut self.line, line)?;
        self.line.push(b'\n');
        self.out.write_all(&self.line)
    }
}

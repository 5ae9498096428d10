//! The messages around a violation, if the run has a packet capture: a space-time diagram with one lane per
//! endpoint and one arrow per message, and the same data as a table.
//!
//! The system's protocol is not decoded: a message is a TCP segment or UDP datagram with a payload. The
//! report shows the messages that mention the object and their responses on the same connection or, if there
//! are none, the messages nearest to the violation. Payloads are untrusted text.
//!
//! `capture.json` has the start of the run's clock as wall-clock time. The two clocks are compared only once,
//! when the capture starts, so setting the wall clock during the run shifts the arrows.
//!
//! Read next: `read` for the file, `select` for the choice of messages, `draw` for the diagram.

mod axis;
mod draw;
mod packet_note;
mod read;
mod select;

use super::Run;
use super::mentions::ObjectName;
use crate::document::{CoreRow, ViolationRow};
use crate::text::{count, counted, moment, visible};
use checker::Violation;
use read::{Capture, Message, Query};
use serde::Deserialize;
use std::fs::File;
use std::io::Read;

/// The time included before and after the counterexample's operations, in nanoseconds.
const MARGIN_NS: u64 = 20_000_000;
/// Maximum length of a shown payload.
const EXCERPT_CHARS: usize = 160;

/// The messages section of the page.
pub struct MessagesView {
    /// The time range, and how many of its messages are shown.
    pub note: String,
    pub diagram: String,
    /// The same messages as table rows, in arrival order.
    pub rows: Vec<MessageRow>,
}

pub struct MessageRow {
    pub at: String,
    pub route: String,
    pub bytes: String,
    /// How faults affected the message. Empty if they did not.
    pub faults: String,
    pub excerpt: String,
}

/// The part of `capture.json` that is needed here.
#[derive(Deserialize)]
struct CaptureInfo {
    /// The start of the run's clock, in nanoseconds since 1970.
    zero_unix_ns: u64,
}

/// Renders the messages around a violation. `None` if the run has no readable capture.
pub fn messages(run: &Run<'_>, violation: &Violation, row: &ViolationRow) -> Option<MessagesView> {
    let (history, directory) = (run.history, run.directory?);
    let mut text = String::new();
    let info = File::open(directory.join("capture.json")).ok()?;
    info.take(4096).read_to_string(&mut text).ok()?;
    let info: CaptureInfo = serde_json::from_str(&text).ok()?;
    let file = File::open(directory.join("capture.pcapng")).ok()?;
    // Payloads may contain the key without the quotes that it has in JSON.
    let key = match crate::text::is_whole_database(history) {
        true => String::new(),
        false => history.key_name(violation.key).trim_matches('"').to_owned(),
    };
    let query = Query {
        zero_unix_ns: info.zero_unix_ns,
        window: window(row),
        object: ObjectName {
            key: &key,
            noun: crate::text::noun(history),
        },
    };
    let mut capture = read::read(file, &query)?;
    for message in &mut capture.messages {
        message.excerpt = run.redaction.apply(&message.excerpt).into_owned();
    }
    let selected = select::select(&capture, row);
    if selected.is_empty() {
        return None;
    }
    Some(MessagesView {
        note: note(&capture, &selected, &query),
        diagram: draw::draw(&capture, &selected, row, query.window),
        rows: selected
            .iter()
            .map(|message| message_row(&capture, message))
            .collect(),
    })
}

/// The time range of the counterexample's operations plus a margin, in nanoseconds.
fn window(row: &ViolationRow) -> (u64, u64) {
    let (starts, ends): (Vec<u64>, Vec<u64>) = row.core.iter().map(CoreRow::span_ns).unzip();
    let from = starts.into_iter().min().unwrap_or(0);
    let to = ends.into_iter().max().unwrap_or(0);
    (from.saturating_sub(MARGIN_NS), to.saturating_add(MARGIN_NS))
}

fn note(capture: &Capture, selected: &[&Message], query: &Query<'_>) -> String {
    let key = visible(query.object.key, 40);
    let selection = match selected.iter().any(|message| message.mentions_object) {
        true => format!("those that mention {key}, and the responses to them"),
        false if key.is_empty() => "those nearest to the violation".to_owned(),
        false => format!("none mentions {key}; these are nearest to the violation"),
    };
    let mut note = format!(
        "{} – {}: {} of {} ({selection}); all are in capture.pcapng.",
        moment(query.window.0),
        moment(query.window.1),
        count(selected.len()),
        counted(capture.total, "message"),
    );
    if capture.is_truncated {
        note += " The capture was too large to be read completely.";
    }
    note
}

fn message_row(capture: &Capture, message: &Message) -> MessageRow {
    MessageRow {
        at: moment(message.at_ns),
        route: capture.route(message),
        bytes: format!("{} B", count(message.bytes)),
        faults: visible(&message.faults, 120),
        excerpt: visible(&message.excerpt, EXCERPT_CHARS),
    }
}

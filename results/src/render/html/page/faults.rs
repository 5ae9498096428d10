//! The faults panel: the faults that were active during a violation, interleaved with its operations.

use super::tables::swatch;
use crate::render::counterexample::{Counterexample, Event, OperationLine, Timing, chronology};
use crate::text::listed;

/// Maximum number of operations in the panel. If there are more, it has only the first and the last.
const OPERATIONS_MAX: usize = 6;

/// The start or end of a fault, or of an operation of the counterexample.
pub struct EventRow {
    /// Time since the counterexample's first operation started.
    pub at: String,
    /// The fault's CSS class. Empty for operations and uninterpreted actions.
    pub swatch: &'static str,
    /// The operation's letter. Empty for faults.
    pub label: String,
    pub text: String,
}

pub fn title(layout: &Counterexample<'_>) -> String {
    match layout.violation.shown() {
        [first, .., last] if first.end_ns.is_some_and(|end_ns| end_ns <= last.start_ns) => {
            format!("Faults from {} to {}", first.label, last.label)
        }
        members => format!(
            "Faults during {}",
            listed(&Vec::from_iter(members.iter().map(|it| &it.label)), "and")
        ),
    }
}

pub fn rows(layout: &Counterexample<'_>) -> Vec<EventRow> {
    let mut members = Vec::from_iter(layout.members().cloned());
    if members.len() > OPERATIONS_MAX {
        members.drain(1..members.len() - 1);
    }
    let of_operation = |at: f64, line: &OperationLine<'_>, verb: &str| EventRow {
        at: layout.offset(at),
        swatch: "",
        label: line.label.clone(),
        text: verb.to_owned(),
    };
    let events = chronology(&members, &layout.faults).into_iter();
    let rows = events.filter_map(|(at, event)| match event {
        Event::Started(line) => Some(of_operation(at, line, "started")),
        Event::Completed(line) => Some(of_operation(at, line, "completed")),
        Event::Action(action) => Some(EventRow {
            at: layout.offset(at),
            swatch: "",
            label: String::new(),
            text: action.summary(),
        }),
        Event::Fault(event) => Some(EventRow {
            at: match event.timing {
                Timing::Earlier => return None,
                Timing::Throughout => "throughout".to_owned(),
                Timing::Active | Timing::During => layout.offset(at),
            },
            swatch: swatch(&event.fault.kind),
            label: String::new(),
            text: event.text(),
        }),
    });
    rows.collect()
}

//! The faults panel: the faults that were active during a violation, interleaved with its operations.

use super::tables::swatch;
use super::violation::time_range;
use crate::document::{ChangeRow, Results, ViolationRow, shown_changes};
use crate::highlight::palette::Palette;
use crate::highlight::span::StyledSpan;
use crate::run::Run;
use crate::text::{count, listed, stretch};
use checker::Violation;
use evidence::coverage::FaultNames;
use history::timeline::FaultSpan;

/// Maximum number of counterexample operations listed. If there are more, only the first and the last are
/// listed.
const OPERATIONS_MAX: usize = 6;

pub struct FaultsPanel {
    pub title: String,
    /// Events in time order.
    pub rows: Vec<EventRow>,
    /// A caveat on what the rows prove.
    pub note: String,
}

/// The start or end of a fault, or of an operation of the counterexample.
pub struct EventRow {
    /// Time since the counterexample's first operation started.
    pub at: String,
    /// The fault's CSS class. Empty for operations.
    pub swatch: &'static str,
    pub event: Vec<StyledSpan>,
}

/// An event and its time in nanoseconds.
struct Event {
    at_ns: u64,
    swatch: &'static str,
    text: Vec<StyledSpan>,
}

/// Lists the faults that were active during a violation, the same ones as in the terminal summary.
pub fn faults_panel(
    data: &Run<'_>,
    results: &Results,
    violation: &Violation,
    row: &ViolationRow,
) -> FaultsPanel {
    let (from, until) = time_range(data.history, violation);
    let (changes, others) = shown_changes(results, row);
    let has_faults = !changes.is_empty();
    let names = &data.coverage.names;
    let mut rows = Vec::new();
    let mut events = operation_events(row);
    for change in &changes {
        let mut spans = data.coverage.faults.iter();
        let Some(span) = spans.find(|span| span.id == change.fault) else {
            continue;
        };
        let swatch = swatch(span.fault.kind());
        if change.is_earlier() {
            let active = span.active_ns(u64::MAX);
            rows.push(EventRow {
                at: match active.is_some_and(|(_, end_ns)| end_ns >= until) {
                    true => "throughout".to_owned(),
                    false => change.after(),
                },
                swatch,
                event: vec![StyledSpan::plain(names.describe(span, crate::text::fault))],
            });
        } else {
            events.extend(event(span, names, change, swatch));
        }
    }
    events.sort_by_key(|event| event.at_ns);
    rows.extend(events.into_iter().map(|event| EventRow {
        at: since(event.at_ns.saturating_sub(from)),
        swatch: event.swatch,
        event: event.text,
    }));
    if others > 0 {
        let text = format!("{} more changes are shown in the overview", count(others));
        rows.push(EventRow {
            at: String::new(),
            swatch: "",
            event: vec![StyledSpan::plain(text)],
        });
    }
    let note = match has_faults {
        true => "An active fault is not necessarily the cause.",
        false if results.is_only_stepped() => {
            "The round was stepped. The steps show its lost messages and crashes."
        }
        false => "No fault was active during these operations.",
    };
    FaultsPanel {
        title: title(row),
        rows,
        note: match results.earlier_faults(row.window_s) {
            Some(earlier) => format!("{note} {earlier}"),
            None => note.to_owned(),
        },
    }
}

fn title(row: &ViolationRow) -> String {
    match row.core.as_slice() {
        [first, .., last] if first.end_ns.unwrap_or(u64::MAX) <= last.start_ns => {
            format!("Faults from {} to {}", first.label, last.label)
        }
        _ => format!("Faults during {}", listed(&row.labels(), "and")),
    }
}

/// The start or end of a fault, as seen by its nodes.
fn event(span: &FaultSpan, names: &FaultNames, change: &ChangeRow, swatch: &'static str) -> Option<Event> {
    let (start_ns, end_ns) = span.active_ns(u64::MAX)?;
    let (start, end) = names
        .turns(span)
        .unwrap_or_else(|| crate::text::fault::turns(&span.fault));
    let (at_ns, text) = match change.event.as_str() {
        "begin" => (start_ns, start),
        _ => (end_ns, end),
    };
    Some(Event {
        at_ns,
        swatch,
        text: vec![StyledSpan::plain(text)],
    })
}

/// The starts and ends of the counterexample's operations.
fn operation_events(row: &ViolationRow) -> Vec<Event> {
    let palette = Palette::new(row);
    let last = row.core.len() - 1;
    let mut events = Vec::new();
    for (index, member) in row.core.iter().enumerate() {
        if last >= OPERATIONS_MAX && index != 0 && index != last {
            continue;
        }
        let mut add = |at_ns: u64, verb: &str| {
            let chip = StyledSpan::operation(&member.label, &palette);
            events.push(Event {
                at_ns,
                swatch: "",
                text: vec![chip, StyledSpan::plain(verb)],
            });
        };
        add(member.start_ns, " started");
        if let Some(end_ns) = member.end_ns {
            add(end_ns, " completed");
        }
    }
    events
}

/// The time since the first operation started: `0 ms`, `+0.21 ms`, `+386 ms`.
fn since(after_ns: u64) -> String {
    match after_ns {
        0 => "0 ms".to_owned(),
        1..1_000_000 => format!("+{}", stretch(after_ns)),
        _ => format!("+{} ms", count(after_ns.saturating_add(500_000) / 1_000_000)),
    }
}

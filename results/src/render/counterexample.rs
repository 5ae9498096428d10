//! The layout of a counterexample: which operations, reasons and faults a reader sees, in which order, and what
//! is omitted.
//!
//! The terminal, Markdown, the bug report and the HTML report all render this layout, and select nothing
//! themselves. All its text is printable, but not escaped for any markup.
//!
//! Read next: `operation` and `faults` for the parts, `blocks` for the layout as text.

mod blocks;
mod clock;
mod faults;
mod operation;

pub use faults::{FaultEvent, Faults, Timing};
pub use operation::{OperationLine, Role};

use crate::document::{EdgeRow, NemesisRow, Results, Subject, ViolationRow};
use crate::text::{count, counted, line, listed, stretch};
use clock::Clock;

/// Maximum number of listed reasons.
const REASONS_MAX: usize = 40;

/// A violation as every output shows it.
pub struct Counterexample<'a> {
    pub violation: &'a ViolationRow,
    /// The problem in one sentence. `None` if that is the headline.
    pub sentence: Option<&'a str>,
    /// The operations, ordered by invocation.
    pub operations: Vec<OperationLine<'a>>,
    /// Number of operations of a large counterexample that began before the listed operations.
    pub omitted_operations: usize,
    pub reasons: Vec<Reason<'a>>,
    /// Counts the omitted reasons, states what the counterexample proves, and warns if it may not be the
    /// smallest.
    pub conclusion: Vec<String>,
    /// The diagnosed cause, with its evidence.
    pub cause: Option<String>,
    /// The violated rule: `Expected: a decree is decided once.`
    pub rule: Option<String>,
    pub faults: Faults<'a>,
    json: &'static str,
}

/// A reason why one operation must come before another.
pub struct Reason<'a> {
    /// The number in a circle, by which drawings refer to the reason.
    pub mark: char,
    pub edge: &'a EdgeRow,
    /// The earlier and the later operation, as indices of [`Counterexample::operations`]. `None` if an operation
    /// contradicts itself, or is omitted.
    pub ends: Option<[usize; 2]>,
}

impl Reason<'_> {
    /// Whether the order follows from times, and not from values.
    pub fn is_real_time(&self) -> bool {
        self.edge.kind == "real-time"
    }
}

/// An entry of a [`chronology`].
pub enum Event<'l> {
    Fault(&'l FaultEvent<'l>),
    Action(&'l NemesisRow),
    Started(&'l OperationLine<'l>),
    Completed(&'l OperationLine<'l>),
}

/// The starts and ends of operations and faults, ordered by their time on the [`Faults::clock`].
pub fn chronology<'l>(operations: &'l [OperationLine<'l>], faults: &'l Faults<'l>) -> Vec<(f64, Event<'l>)> {
    let changes = faults.earlier.iter().chain(&faults.during);
    let mut events = Vec::from_iter(changes.map(|event| (event.at, Event::Fault(event))));
    events.extend(
        faults
            .actions
            .iter()
            .map(|(at, action)| (*at, Event::Action(action))),
    );
    for operation in operations {
        let (start, end) = faults.clock.operation(operation.row);
        events.push((start, Event::Started(operation)));
        events.extend(end.map(|end| (end, Event::Completed(operation))));
    }
    events.sort_by(|a, b| a.0.total_cmp(&b.0));
    events
}

impl<'a> Counterexample<'a> {
    /// The first violation of a run, which summaries explain.
    pub fn first(results: &'a Results) -> Option<Counterexample<'a>> {
        Some(Counterexample::new(results, results.first_violation()?))
    }

    pub fn new(results: &'a Results, violation: &'a ViolationRow) -> Counterexample<'a> {
        let rows = violation.shown_with_sources().into_iter();
        let operations = Vec::from_iter(rows.map(|row| OperationLine::new(row, violation)));
        let position = |label: &str| operations.iter().position(|it| it.row.label == label);
        let reason = |(mark, edge): (char, &'a EdgeRow)| {
            let ends = position(&edge.from).zip(position(&edge.to));
            let ends = ends.filter(|(from, to)| from != to).map(<[usize; 2]>::from);
            Reason { mark, edge, ends }
        };
        let reasons = Vec::from_iter(('①'..).zip(&violation.edges).take(REASONS_MAX).map(reason));
        let json = json_name(results);
        let omitted_reasons = omitted(violation.edges.len() - reasons.len(), "more reason", "", json);
        let conclusion = [
            omitted_reasons,
            Some(claim(results, violation)),
            violation
                .is_explained_by_failures()
                .then(|| "That assumes that failed updates have no effect.".to_owned()),
            violation.caveat(),
        ];
        let is_first = results
            .first_violation()
            .is_some_and(|first| std::ptr::eq(first, violation));
        let is_headline = is_first && results.reason.subject == Some(Subject::Violation);
        Counterexample {
            violation,
            sentence: (!is_headline).then_some(violation.sentence.as_str()),
            operations,
            omitted_operations: violation.core.len() - violation.shown().len(),
            reasons,
            conclusion: conclusion.into_iter().flatten().collect(),
            cause: violation.cause().as_deref().map(line),
            rule: violation.expectation().map(|rule| line(&rule)),
            faults: Faults::new(results, Some(violation), Faults::SUMMARY_EVENTS_MAX),
            json,
        }
    }

    /// The listed operations that contradict each other.
    pub fn members(&self) -> impl Iterator<Item = &OperationLine<'a>> {
        self.operations.iter().filter(|it| it.role == Role::Member)
    }

    /// Sentences about the operations that a table omits, or has without a letter.
    pub fn operation_notes(&self) -> Vec<String> {
        let earlier = omitted(
            self.omitted_operations,
            "operation",
            " that began earlier",
            self.json,
        );
        let has_sources = self.operations.iter().any(|it| it.role == Role::Source);
        let is_evidence = |it| self.violation.is_evidence(it) || it.kind == "fail";
        let purpose = if self.violation.sources.iter().any(is_evidence) {
            "the cause, or "
        } else {
            ""
        };
        let sources = has_sources
            .then(|| format!("An operation without a letter shows {purpose}where a value came from."));
        earlier.into_iter().chain(sources).collect()
    }

    /// The time since the first operation started: `−694 ms`, `0 ms`, `+0.21 ms`, `+386 ms`. Without times: `line 7`.
    pub fn offset(&self, at: f64) -> String {
        if self.faults.clock != Clock::Seconds {
            return self.faults.clock.text(at);
        }
        let offset_s = at - self.violation.window_s[0];
        let sign = if offset_s < 0.0 { '−' } else { '+' };
        match (offset_s.abs() * 1e9).round() as u64 {
            0 => "0 ms".to_owned(),
            short_ns @ 1..1_000_000 => format!("{sign}{}", stretch(short_ns)),
            _ => format!("{sign}{} ms", count((offset_s.abs() * 1e3).round() as u64)),
        }
    }

    /// The checker's violation with only the listed operations, around which logs and messages are selected.
    pub fn listed_part(&self, violation: &checker::Violation) -> checker::Violation {
        let mut part = violation.clone();
        part.core.drain(..self.omitted_operations);
        part
    }
}

/// Where a reader finds the omitted parts.
fn json_name(results: &Results) -> &'static str {
    if results.files.is_empty() {
        "the output of `harness check --format json`"
    } else {
        "results.json"
    }
}

/// `3 more reasons are in results.json.` `None` if nothing is omitted.
fn omitted(number: usize, noun: &str, clause: &str, json: &str) -> Option<String> {
    let verb = if number == 1 { "is" } else { "are" };
    (number > 0).then(|| format!("{}{clause} {verb} in {json}.", counted(number, noun)))
}

fn claim(results: &Results, violation: &ViolationRow) -> String {
    if let Some(possible) = &violation.possible_states {
        return line(&possible.sentence);
    }
    match violation.labels().as_slice() {
        _ if violation.is_about_events() => {
            "The revisions order all changes, so nothing else can explain it.".to_owned()
        }
        _ if violation.is_about_lasting_state() => {
            "All updates had ended before the last reads, so no order of the operations explains them."
                .to_owned()
        }
        [label] => format!("No other operation can explain {label}."),
        labels if violation.is_about_isolation() => format!(
            "No order of {} satisfies {}, whatever the others did.",
            listed(labels, "and"),
            results.isolation_level()
        ),
        labels if labels.len() > violation.shown().len() => format!(
            "No order of these {} operations is legal, whatever the others did.",
            count(labels.len())
        ),
        labels => format!(
            "No order of {} is legal, whatever the other operations did.",
            listed(labels, "and")
        ),
    }
}

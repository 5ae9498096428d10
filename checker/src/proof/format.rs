//! Formats operations and values for sentences. Formatting that needs no history is in [`history::text`].

use crate::verdict::sentence::{self, response, unmarked};
use crate::{CallOf, Label, ReasonKind, SequentialSpec};
use history::{History, Operation, Value, Values, text};
use std::borrow::Cow;

pub use text::{moment as timestamp, stretch as duration};

/// Longer values are truncated, and end with an ellipsis.
pub const VALUE_CHARS_MAX: usize = 40;

/// Formats a value: short, on one line, without invisible characters.
pub fn value(values: &Values, value: Value) -> String {
    plain(&values.json(value))
}

/// Formats a value like [`value`], but shortens it around the first difference from `others`.
pub fn value_beside(values: &Values, value: Value, others: impl IntoIterator<Item = Value>) -> String {
    let json = values.json(value);
    if json.len() <= VALUE_CHARS_MAX {
        return plain(&json);
    }
    let others = others.into_iter().map(|other| values.json(other));
    let others: Vec<Cow<'_, str>> = others.collect();
    plain_beside(&json, others.iter().map(|other| &**other))
}

/// Formats a string like [`plain`], but shortens it around the first difference from `others`.
pub fn plain_beside<'a>(text: &str, others: impl IntoIterator<Item = &'a str>) -> String {
    text::beside(text, others, VALUE_CHARS_MAX)
}

/// Makes a string from the system under test printable, and truncates it.
pub fn plain(text: &str) -> String {
    text::visible(text, VALUE_CHARS_MAX)
}

/// Names the client of an operation and, if known, its node: `client 3 through n4`.
pub fn client(history: &History, operation: &Operation) -> String {
    format!(
        "client {}{}",
        history.client_name(operation),
        through(history, operation)
    )
}

/// Names the node of an operation: ` through n4`; empty if it is unknown.
pub fn through(history: &History, operation: &Operation) -> String {
    let node = history.node_name(operation);
    node.map_or_else(String::new, |node| format!(" through {}", plain(node)))
}

/// The time from the completion of one operation to the invocation of another, with a leading space: ` 386
/// ms`. Empty if the gap is zero, as in a history without timestamps.
pub fn gap(first: &Operation, second: &Operation) -> String {
    match second.start_ns.saturating_sub(first.end_ns) {
        0 => String::new(),
        gap_ns => format!(" {}", duration(gap_ns)),
    }
}

/// A [`gap`] that follows a key or a value, which may be a number too: `key 18, 82 ms`.
pub(crate) fn after_comma(gap: String) -> String {
    if gap.is_empty() { gap } else { format!(",{gap}") }
}

/// Joins words to a list: "read, write and cas".
pub fn list(words: &[&str]) -> String {
    match words {
        [] => "none".to_owned(),
        words => text::listed(words, "and"),
    }
}

/// The object that an explanation describes.
pub struct Subject<'a> {
    /// The history, if the calls come from one. It provides clients, nodes and times.
    pub history: Option<&'a History>,
    /// Index of the object in `History::keys`.
    pub key: u32,
    /// Name of the object, at the beginning of a sentence or after "on".
    pub name: String,
    /// Whether the explanation ends with the broken rule of the object. Weaker consistency models have their own.
    pub states_rule: bool,
}

impl Subject<'_> {
    fn operation(&self, number: u32) -> Option<&Operation> {
        self.history.map(|history| &history.operations[number as usize])
    }

    /// Start and end of an operation in nanoseconds; `None` if the history has no times.
    pub fn times_ns(&self, number: u32) -> Option<(u64, u64)> {
        let operation = self.operation(number)?;
        let has_times = self.history.is_some_and(History::has_times);
        has_times.then_some((operation.start_ns, operation.end_ns))
    }

    /// Name of the client of an operation, if the calls come from a history.
    pub fn client(&self, number: u32) -> Option<String> {
        Some(self.history?.client_name(self.operation(number)?))
    }

    pub fn describe(&self, label: Label, number: u32, input: &str, output: Option<&str>) -> String {
        let label = sentence::operation(label);
        let (Some(history), Some(operation)) = (self.history, self.operation(number)) else {
            return match output {
                Some(output) => format!("{label}: {input} returned {output}."),
                None => format!("{label}: {input} has an unknown outcome."),
            };
        };
        let client = client(history, operation);
        let at = |time_ns| {
            if history.has_times() {
                format!(" at {}", timestamp(time_ns))
            } else {
                String::new()
            }
        };
        let start = at(operation.start_ns);
        match output {
            Some(output) => {
                let end = at(operation.end_ns);
                format!("{label}: {client} called {input}{start}; it returned {output}{end}.")
            }
            None => format!("{label}: {client} called {input}{start}; its outcome is unknown."),
        }
    }

    /// Describes a call of a core, given its index there.
    pub fn describe_call<S: SequentialSpec + ?Sized>(
        &self,
        spec: &S,
        index: usize,
        call: &CallOf<S>,
    ) -> String {
        let input = spec.show_input(&call.input);
        let output = call.output.as_ref();
        let output = output.map(|output| response(&spec.show_output(output)));
        unmarked(&self.describe(Label::new(index), call.number, &input, output.as_deref()))
    }

    /// The reason that the first operation completed before the second was invoked.
    pub fn real_time(&self, first: u32, second: u32) -> ReasonKind {
        let gap_ns = match (self.operation(first), self.operation(second)) {
            (Some(first), Some(second)) => second.start_ns.saturating_sub(first.end_ns),
            _ => 0,
        };
        ReasonKind::RealTime { gap_ns }
    }

    /// The [`gap`] between the two operations.
    pub fn delay(&self, first: u32, second: u32) -> String {
        match (self.operation(first), self.operation(second)) {
            (Some(first), Some(second)) => gap(first, second),
            _ => String::new(),
        }
    }
}

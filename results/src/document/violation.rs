//! Violations in the document: an object's counterexample, its proof, and how it was found.
//!
//! Read next: `context` for the faults and results around a violation, `weaker`
//! for the consistency models that still hold.

use super::build::bounded;
use super::context::answers_by_node;
use super::sources::{failed_source_reason, sources};
use super::spans::{SpanRow, spans};
use super::stream::{StreamRow, stream_row};
use super::weaker::still;
use super::{AnswerRow, ChangeRow, FaultRow, changes};
use crate::text;
use checker::{Capability, Kind, ReasonKind, Scope, Violation};
use history::{History, Operation};
use schemars::JsonSchema;
use serde::{Deserialize, Deserializer, Serialize};
use std::collections::BTreeMap;

/// A violation on one object, with a counterexample.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ViolationRow {
    /// Meaning of a null result for this object, such as `undecided` or `empty`.
    #[serde(default)]
    pub nothing: String,
    /// Sentences on the weaker consistency models that the object satisfies or violates. Undecided models are
    /// omitted. If data was lost, there is a sentence only if no weaker model holds.
    #[serde(default)]
    pub still: Vec<String>,
    /// Key of the object; of the last operation if the counterexample is on several objects.
    pub key: serde_json::Value,
    /// Stable code of the kind of violation, such as `register.stale-read`.
    pub code: String,
    /// The problem in one sentence.
    pub sentence: String,
    /// Parts of `sentence`, with values and operations marked. Absent if they are not known.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub spans: Vec<SpanRow>,
    /// Sentences that name clients, nodes and times. The sentence that begins with `Expected:` states the
    /// violated rule.
    pub detail: Vec<String>,
    /// Start of the counterexample's first operation, and end of its last operation.
    pub window_s: [f64; 2],
    /// Operations of the counterexample, ordered by start time.
    pub core: Vec<CoreRow>,
    /// Updates outside the counterexample that wrote the values it returned. They have no letter. Absent if there
    /// are none, or too many.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub sources: Vec<CoreRow>,

    /// Reasons why one operation must come before another. Together they form a cycle.
    pub edges: Vec<EdgeRow>,
    /// Every order of the operations, and where it becomes illegal; empty if there are too many orders.
    pub orders: Vec<OrderRow>,
    /// Longest legal prefix of an order, if there are too many orders to list; else null.
    #[serde(default)]
    pub frontier: Option<FrontierRow>,
    /// The states that the object can be in, given the operations before the counterexample. None of them
    /// allows the counterexample's results. Absent if the counterexample is impossible in every state.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub possible_states: Option<PossibleStatesRow>,
    /// For violations of subscription guarantees: the events that the subscription received.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stream: Option<StreamRow>,
    /// How the proof treats all other operations on the object.
    pub weakened: WeakenedRow,
    /// How the counterexample was found.
    pub shrink: ShrinkRow,
    /// Starts and ends of the faults that were active during `window_s`, in order.
    #[serde(default)]
    pub between: Vec<ChangeRow>,
    /// Results that each node returned for the object, most frequent first; at most 24 per node.
    #[serde(default)]
    pub answers_by_node: BTreeMap<String, Vec<AnswerRow>>,
    /// Excerpts of the node logs around the counterexample, which the report shows. Only present
    /// for the first five violations of a run.
    #[serde(default)]
    pub logs: Vec<LogRow>,
}

/// Maximum number of operations listed in reports. A larger counterexample shows its last operations, because
/// the search failed there.
const SHOWN_MAX: usize = 26;
const ERROR_CHARS_MAX: usize = 300;

impl ViolationRow {
    /// The operations of [`ViolationRow::shown`] and the updates that wrote their values, ordered by invocation.
    pub fn shown_with_sources(&self) -> Vec<&CoreRow> {
        let mut rows: Vec<&CoreRow> = self.shown().iter().chain(&self.sources).collect();
        rows.sort_by_key(|row| row.index);
        rows
    }

    /// The operations to list in reports: all of them, or the last ones of a large counterexample.
    pub fn shown(&self) -> &[CoreRow] {
        &self.core[self.core.len().saturating_sub(SHOWN_MAX)..]
    }

    /// Letters of all operations.
    pub(crate) fn labels(&self) -> Vec<&str> {
        self.core.iter().map(|member| member.label.as_str()).collect()
    }

    /// Whether transactions contradict an isolation level.
    pub fn is_about_isolation(&self) -> bool {
        self.has_scope(Scope::Transactions)
    }

    /// Whether a subscription violated one of its guarantees.
    pub fn is_about_events(&self) -> bool {
        self.has_scope(Scope::Subscription)
    }

    /// Whether data was lost, or nodes diverged permanently, in an object that is otherwise allowed to return
    /// stale state.
    pub fn is_about_lasting_state(&self) -> bool {
        self.has_scope(Scope::FinalState)
    }

    fn has_scope(&self, scope: Scope) -> bool {
        Kind::of(&self.code).is_some_and(|kind| kind.scope == scope)
    }

    /// Whether the operations have times. Some histories from other tools record only the order.
    pub fn has_times(&self) -> bool {
        let mut core = self.core.iter();
        core.any(|member| member.start_ns > 0 || member.end_ns.is_some_and(|end_ns| end_ns > 0))
    }

    /// The violated rule: `a decree is decided once.` `None` if no single rule is violated.
    pub fn rule(&self) -> Option<&str> {
        self.detail.iter().find_map(|it| checker::expected_rule(it))
    }

    /// The violated rule as a sentence: `Expected: a decree is decided once.`
    pub fn expectation(&self) -> Option<String> {
        self.rule().map(|rule| format!("{}{rule}", checker::EXPECTED))
    }

    /// Warns that a smaller counterexample may exist, and says why. Returns `None` if the counterexample is
    /// minimal or starts from a set of possible states.
    pub fn caveat(&self) -> Option<String> {
        if self.shrink.minimal || self.possible_states.is_some() {
            return None;
        }
        let reason = match self.shrink.ended_early.as_deref() {
            Some("not-wanted") => " Shrinking was disabled (--no-shrink).",
            Some("time") => " Shrinking ran out of time (--shrink-budget).",
            Some("memory") => " Shrinking needed more memory (--checker-memory).",
            Some("steps") => " Shrinking took too many steps.",
            _ => "",
        };
        Some(format!("It may not be the smallest counterexample.{reason}"))
    }

    /// Formats a period in a unit that shows the operations' times: `31.362 – 31.406 s`, `100 – 130 ns`. Empty if
    /// the history has no times.
    pub fn interval(&self, start_ns: u64, end_ns: Option<u64>) -> String {
        if !self.has_times() {
            return String::new();
        }
        let times_ns = self.shown().iter().map(|it| it.end_ns.unwrap_or(it.start_ns));
        let (digits, last_ns) = (self.digits(), times_ns.max().unwrap_or(0));
        let (unit, exponent) = match last_ns {
            0..1_000 => ("ns", 9),
            1_000..1_000_000 => ("µs", 6),
            1_000_000..1_000_000_000 if digits > 3 => ("ms", 3),
            _ => ("s", 0),
        };
        let digits = digits.saturating_sub(exponent);
        let format = |time_ns: u64| format!("{:.digits$}", time_ns as f64 / 10f64.powi(9 - exponent as i32));
        format!(
            "{} – {} {unit}",
            format(start_ns),
            end_ns.map_or("…".to_owned(), format)
        )
    }

    /// The number of decimals that times in seconds need to show which operation completed before another
    /// began, so that a reader can verify the proof.
    pub fn digits(&self) -> usize {
        let format = |time_ns: u64, digits: usize| format!("{:.digits$}", time_ns as f64 / 1e9);
        let shows_order = |digits: &usize| {
            let is_distinct = |end_ns: u64, start_ns: u64| {
                end_ns >= start_ns || format(end_ns, *digits) != format(start_ns, *digits)
            };
            let starts_ns = || self.shown().iter().map(|member| member.start_ns);
            let mut ends_ns = self.shown().iter().filter_map(|member| member.end_ns);
            ends_ns.all(|end_ns| starts_ns().all(|start_ns| is_distinct(end_ns, start_ns)))
        };
        (3..9).find(shows_order).unwrap_or(9)
    }
}

/// The states that an object may have had at one moment.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct PossibleStatesRow {
    /// Event number of the moment. The states apply immediately before this event.
    pub index: u32,
    /// Time of the event; null if the history has no times.
    pub at_s: Option<f64>,
    /// The states as text, at most 16. Empty if they cannot be described.
    pub states: Vec<String>,
    /// Number of possible states.
    pub count: usize,
    /// Event numbers of the other updates that may have taken effect since then.
    pub updates: Vec<u32>,
    /// Event number from which the operations determine the states regardless of earlier events; 0 if all
    /// operations are needed.
    pub since: u32,
    /// Justification as a sentence.
    pub sentence: String,
}

/// An operation of a counterexample.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct CoreRow {
    /// Letter of the operation: A, B, and so on.
    pub label: String,
    /// Event number of its invocation in the history.
    pub index: u32,
    /// Number of the client.
    pub client: u64,
    /// Number of the logical process. A client continues as a new process after an unknown outcome.
    pub process: u32,
    /// Node that handled the operation; null if it is not known.
    pub node: Option<String>,
    /// Key of the object. Only present if the operations of the counterexample are on several objects.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key: Option<serde_json::Value>,
    /// Name of the function.
    pub f: String,
    /// Argument. A value over 4,096 bytes is replaced by a string with its prefix and size.
    pub input: serde_json::Value,
    /// Result, abbreviated like the argument.
    pub output: serde_json::Value,
    /// Outcome: `ok`, `fail` or `info` (unknown).
    #[serde(rename = "type")]
    pub kind: String,
    /// Error text of an operation that failed or has an unknown outcome.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub error: Option<String>,
    /// Whether the contradiction depends on the result. If not, only the start of the operation
    /// matters.
    pub answer_counts: bool,
    /// Start of the operation.
    pub start_ns: u64,
    /// End of the operation; null if it never completed.
    pub end_ns: Option<u64>,
}

impl CoreRow {
    /// The value that the operation is about: its output if it succeeded, otherwise its input.
    pub(crate) fn value(&self) -> &serde_json::Value {
        match self.kind.as_str() {
            "ok" => &self.output,
            _ => &self.input,
        }
    }
}

/// A reason why one operation must come before another.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct EdgeRow {
    /// Letter of the operation that must come first.
    pub from: String,
    /// Letter of the operation that must come later.
    pub to: String,
    /// `real-time` if the first operation completed before the second began, or `value` if the returned
    /// values require the order.
    pub kind: String,
    /// Time between the two operations; null unless the kind is `real-time` and the history has times.
    pub gap_ms: Option<f64>,
    /// The reason as a sentence.
    pub sentence: String,
    /// Parts of `sentence`, with values and operations marked. Absent if they are not known.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub spans: Vec<SpanRow>,
}

/// An order of the operations, and where it becomes illegal.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct OrderRow {
    /// Letters of the operations, first to last.
    pub order: Vec<String>,
    /// Letter of the first operation that makes the order illegal.
    pub fails_at: String,
    /// Result that the operation would have had to return there, or a description if that is not a single
    /// value. Absent if several results are possible, or if the order does not fail because of a result.
    #[serde(
        default,
        deserialize_with = "present",
        skip_serializing_if = "Option::is_none"
    )]
    pub must: Option<serde_json::Value>,
    /// Result that the operation actually returned. Absent if the order does not fail because of a result.
    #[serde(
        default,
        deserialize_with = "present",
        skip_serializing_if = "Option::is_none"
    )]
    pub was: Option<serde_json::Value>,
    /// Explanation as a sentence.
    pub sentence: String,
    /// Parts of `sentence`, with values and operations marked. Absent if they are not known.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub spans: Vec<SpanRow>,
}

/// The longest legal prefix of any order of the operations.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct FrontierRow {
    /// Letters of the operations in the prefix, first to last.
    pub order: Vec<String>,
    /// State of the object after each operation, such as `1`, or `1 or 2` if other updates may have taken
    /// effect in between; null if it cannot be described.
    #[serde(default)]
    pub states: Vec<Option<String>>,
    /// For each remaining operation, the prefix extended by that operation, and why that order is illegal.
    pub next: Vec<OrderRow>,
}

/// Deserializes a field that is present, even if it is null.
fn present<'de, D: Deserializer<'de>>(field: D) -> Result<Option<serde_json::Value>, D::Error> {
    serde_json::Value::deserialize(field).map(Some)
}

/// How the proof treats the operations outside the counterexample. This weakening can only make a history
/// more legal.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct WeakenedRow {
    /// Reads that were ignored.
    pub dropped_reads: usize,
    /// Updates that may take effect at any time or never.
    pub optional_updates: usize,
}

/// How a counterexample was found.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ShrinkRow {
    /// Number of operations on the object.
    pub from: usize,
    /// Number of operations in the counterexample.
    pub to: usize,
    /// Number of operations left after each shrinking pass.
    #[serde(default)]
    pub steps: Vec<usize>,
    /// Number of candidates that were checked.
    pub checks: usize,
    /// Duration of shrinking, including verification.
    #[serde(default)]
    pub took_s: f64,
    /// Whether every operation of the counterexample is needed.
    pub minimal: bool,
    /// Reason why shrinking stopped before minimality was established: `not-wanted` (`--no-shrink`), `time`
    /// (`--shrink-budget` or the time limit of the check), `memory` or `steps`. Absent if shrinking finished.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ended_early: Option<String>,
    /// Whether a second checker confirmed the counterexample.
    pub verified: bool,
}

/// An excerpt of a node log.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct LogRow {
    /// Name of the node.
    pub node: String,
    /// Path of the log, relative to the run's directory.
    pub file: String,
    /// First line that the report shows, counted from 1.
    pub from_line: usize,
    /// Last line that the report shows. The report may omit lines in between.
    pub to_line: usize,
}

/// Builds the row of a violation. Its `logs` are added by [`super::Results::add_log_excerpts`].
pub(super) fn violation_row(
    history: &History,
    model: checker::AnyModel,
    violation: &Violation,
    faults: &[FaultRow],
) -> ViolationRow {
    let mut core: Vec<CoreRow> = violation
        .core
        .iter()
        .map(|member| core_row(history, member))
        .collect();
    let operations = || core_operations(history, violation);
    if !model.has(Capability::Anomalies) && operations().any(|operation| operation.key != violation.key) {
        for (row, operation) in core.iter_mut().zip(operations()) {
            row.key = Some(bounded(history, history.keys[operation.key as usize]));
        }
    }
    let label = |index: usize| core[index].label.clone();
    let labels = |order: &[usize]| -> Vec<String> { order.iter().map(|index| label(*index)).collect() };
    let edge = |reason: &checker::Reason| {
        let (kind, gap_ms) = match reason.kind {
            ReasonKind::RealTime { gap_ns } => {
                ("real-time", history.has_times().then_some(gap_ns as f64 / 1e6))
            }
            ReasonKind::Value => ("value", None),
        };
        EdgeRow {
            from: label(reason.from),
            to: label(reason.to),
            kind: kind.to_owned(),
            gap_ms,
            sentence: reason.sentence.clone(),
            spans: spans(&reason.spans, &reason.sentence),
        }
    };
    let order = |broken: &checker::BrokenOrder| OrderRow {
        order: labels(&broken.order),
        fails_at: label(broken.fails_at),
        must: broken.must.as_deref().map(value_or_text),
        was: broken.was.as_deref().map(value_or_text),
        sentence: broken.sentence.clone(),
        spans: spans(&broken.spans, &broken.sentence),
    };
    let start_ns = core.iter().map(|member| member.start_ns).min();
    let end_ns = core.iter().filter_map(|member| member.end_ns).max();
    let window_s = [start_ns, end_ns].map(|time_ns| text::seconds(time_ns.unwrap_or(0)));
    let sentence = text::line(&violation.sentence);
    let key = history.keys[violation.key as usize];
    let sources = sources(history, violation);
    let mut edges: Vec<EdgeRow> = violation.reasons.iter().map(edge).collect();
    if let ([edge], Some(reason)) = (edges.as_mut_slice(), failed_source_reason(&core, &sources)) {
        edge.sentence = reason;
        edge.spans.clear();
    }
    ViolationRow {
        sources,
        nothing: model.null_meaning().to_owned(),
        still: still(history, violation),
        key: bounded(history, key),
        code: violation.code.to_owned(),
        spans: spans(&violation.spans, &sentence),
        sentence,
        detail: violation.detail.clone(),
        window_s,
        edges,
        orders: violation.orders.iter().map(order).collect(),
        frontier: violation.frontier.as_ref().map(|frontier| FrontierRow {
            order: labels(&frontier.order),
            states: frontier.states.clone(),
            next: frontier.next.iter().map(order).collect(),
        }),
        possible_states: violation.possible.as_ref().map(|possible| PossibleStatesRow {
            index: possible.event,
            at_s: possible.at_ns.map(text::seconds),
            states: possible.states.clone(),
            count: possible.count,
            updates: possible
                .updates
                .iter()
                .map(|number| history.operations[*number as usize].invoke)
                .collect(),
            since: possible.since,
            sentence: possible.sentence.clone(),
        }),
        stream: violation
            .stream
            .as_ref()
            .map(|stream| stream_row(history, stream)),
        weakened: WeakenedRow {
            dropped_reads: violation.weakened.dropped_reads,
            optional_updates: violation.weakened.optional_updates,
        },
        shrink: shrink_row(&violation.shrink),
        between: changes(faults, window_s),
        answers_by_node: answers_by_node(history, violation.key),
        logs: Vec::new(),
        core,
    }
}

/// The operations of a counterexample, in the order of their letters.
pub(crate) fn core_operations<'a>(
    history: &'a History,
    violation: &'a Violation,
) -> impl Iterator<Item = &'a Operation> {
    let core = violation.core.iter();
    core.map(|member| &history.operations[member.operation as usize])
}

fn core_row(history: &History, member: &checker::CoreOperation) -> CoreRow {
    CoreRow {
        label: member.label.to_string(),
        answer_counts: member.answer_counts,
        ..operation_row(history, member.operation)
    }
}

/// The row of an operation, without a letter.
pub(super) fn operation_row(history: &History, number: u32) -> CoreRow {
    let operation: &Operation = &history.operations[number as usize];
    let error = history.errors.get(&number);
    CoreRow {
        label: String::new(),
        error: error.map(|error| text::visible(error, ERROR_CHARS_MAX)),
        index: operation.invoke,
        client: history.client(operation),
        process: operation.process,
        node: history.node_name(operation).map(str::to_owned),
        key: None,
        f: history.function_name(operation).to_owned(),
        input: bounded(history, operation.input),
        output: bounded(history, operation.output),
        kind: operation.outcome.name().to_owned(),
        answer_counts: true,
        start_ns: operation.start_ns,
        end_ns: (operation.end_ns != u64::MAX).then_some(operation.end_ns),
    }
}

fn shrink_row(shrink: &checker::Shrink) -> ShrinkRow {
    let ended_early = shrink.ended_early.map(|end| match end {
        checker::ShrinkEnd::NotWanted => "not-wanted",
        checker::ShrinkEnd::Time => "time",
        checker::ShrinkEnd::Memory => "memory",
        checker::ShrinkEnd::Steps => "steps",
    });
    ShrinkRow {
        from: shrink.from,
        to: shrink.to,
        steps: shrink.steps.clone(),
        checks: shrink.checks,
        took_s: shrink.took.as_secs_f64(),
        minimal: shrink.minimal,
        ended_early: ended_early.map(str::to_owned),
        verified: shrink.verified,
    }
}

/// Parses a result from an explanation. Text that is not valid JSON becomes a string.
fn value_or_text(result: &str) -> serde_json::Value {
    match serde_json::from_str::<serde::de::IgnoredAny>(result) {
        Ok(_) => history::value::exact_json(result),
        Err(_) => result.into(),
    }
}

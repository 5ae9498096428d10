//! The proof of a violation: why its operations have no legal order, and how the counterexample was found.

use super::operation::CoreRow;
use crate::document::spans::{SpanRow, spans};
use checker::{BrokenOrder, Reason, ReasonKind};
use history::History;
use schemars::JsonSchema;
use serde::{Deserialize, Deserializer, Serialize};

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

/// The letters of the operations at these positions in the counterexample.
pub(super) fn labels(core: &[CoreRow], order: &[usize]) -> Vec<String> {
    order.iter().map(|index| core[*index].label.clone()).collect()
}

pub(super) fn edge_row(history: &History, core: &[CoreRow], reason: &Reason) -> EdgeRow {
    let (kind, gap_ms) = match reason.kind {
        ReasonKind::RealTime { gap_ns } => ("real-time", history.has_times().then_some(gap_ns as f64 / 1e6)),
        ReasonKind::Value => ("value", None),
    };
    EdgeRow {
        from: core[reason.from].label.clone(),
        to: core[reason.to].label.clone(),
        kind: kind.to_owned(),
        gap_ms,
        sentence: reason.sentence.clone(),
        spans: spans(&reason.spans, &reason.sentence),
    }
}

pub(super) fn order_rows(core: &[CoreRow], orders: &[BrokenOrder]) -> Vec<OrderRow> {
    let row = |broken: &BrokenOrder| OrderRow {
        order: labels(core, &broken.order),
        fails_at: core[broken.fails_at].label.clone(),
        must: broken.must.as_deref().map(value_or_text),
        was: broken.was.as_deref().map(value_or_text),
        sentence: broken.sentence.clone(),
        spans: spans(&broken.spans, &broken.sentence),
    };
    orders.iter().map(row).collect()
}

pub(super) fn shrink_row(shrink: &checker::Shrink) -> ShrinkRow {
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

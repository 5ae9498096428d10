//! Violations in the document: an object's counterexample, its proof, and how it was found.
//!
//! Read next: `operation` and `proof` for the parts of a violation, `weaker` for the consistency models that still
//! hold, `display` for what reports show.

pub mod diagnosis;
mod display;
pub mod operation;
pub mod proof;
pub mod sources;
mod state;
pub mod stream;
pub mod weaker;

use super::build::bounded;
use super::context::answers_by_node;
use super::spans::{SpanRow, spans};
use super::{AnswerRow, ChangeRow, FaultRow, changes};
use crate::text;
use checker::{Capability, Diagnoses, Violation};
use diagnosis::DiagnosisRow;
use history::History;
use operation::{CoreRow, core_operations, core_row};
use proof::{EdgeRow, FrontierRow, OrderRow, PossibleStatesRow, ShrinkRow, WeakenedRow};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use sources::{failed_source_reason, sources};
use std::collections::BTreeMap;
use stream::{StreamRow, stream_row};
use weaker::still;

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
    /// The cause, with its evidence. Absent in the results of earlier versions.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub diagnosis: Option<DiagnosisRow>,
    /// The problem in one sentence.
    pub sentence: String,
    /// Parts of `sentence`, with values and operations marked. Absent if they are not known.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub spans: Vec<SpanRow>,
    /// Sentences that name clients, nodes and times. One of them repeats `expected`.
    pub detail: Vec<String>,
    /// The violated rule, such as `a decree is decided once.` Absent if no single rule is violated.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub expected: Option<String>,
    /// Start of the counterexample's first operation, and end of its last operation.
    pub window_s: [f64; 2],
    /// In a run with timed rounds, the start of the last operation of the previous round. The nodes were reset
    /// after it. Absent in other runs, and for the first round.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub previous_round_s: Option<f64>,
    /// Operations of the counterexample, ordered by start time.
    pub core: Vec<CoreRow>,
    /// Operations outside the counterexample that wrote the values it returned, that set the state which it
    /// contradicts, or that the diagnosis names. They have no letter. Absent if there are none, or too many.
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
    model: checker::Model,
    violation: &Violation,
    diagnoses: &Diagnoses,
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
    let edge = |reason| proof::edge_row(history, &core, reason);
    let start_ns = core.iter().map(|member| member.start_ns).min();
    let end_ns = core.iter().filter_map(|member| member.end_ns).max();
    let window_s = [start_ns, end_ns].map(|time_ns| text::seconds(time_ns.unwrap_or(0)));
    let sentence = text::line(&violation.sentence);
    let key = history.keys[violation.key as usize];
    let sources = sources(history, model, violation, diagnoses);
    let mut edges: Vec<EdgeRow> = violation.reasons.iter().map(edge).collect();
    if let ([edge], Some(reason)) = (
        edges.as_mut_slice(),
        failed_source_reason(history, violation, &core),
    ) {
        edge.sentence = reason;
        edge.spans.clear();
    }
    ViolationRow {
        sources,
        nothing: model.null_meaning().to_owned(),
        still: still(history, violation, diagnoses),
        diagnosis: Some(DiagnosisRow::new(history, violation, diagnoses)),
        key: bounded(history, key),
        code: violation.code.to_owned(),
        spans: spans(&violation.spans, &sentence),
        sentence,
        detail: violation.sentences(),
        expected: violation.rule.clone(),
        window_s,
        previous_round_s: previous_round_ns(history, violation.key).map(text::seconds),
        edges,
        orders: proof::order_rows(&core, &violation.orders),
        frontier: violation.frontier.as_ref().map(|frontier| FrontierRow {
            order: proof::labels(&core, &frontier.order),
            states: frontier.states.clone(),
            next: proof::order_rows(&core, &frontier.next),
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
        shrink: proof::shrink_row(&violation.shrink),
        between: changes(faults, window_s),
        answers_by_node: answers_by_node(history, violation.key),
        logs: Vec::new(),
        core,
    }
}

fn previous_round_ns(history: &History, key: u32) -> Option<u64> {
    if !history.setup.rounds {
        return None;
    }
    let earlier = history.operations.iter().take_while(|it| it.key != key);
    earlier.last().map(|it| it.start_ns)
}

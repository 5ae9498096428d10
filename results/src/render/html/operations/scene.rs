//! The JSON header of the embedded block: names, strings, faults and violations. `templates/run/decode.js`
//! reads it.

use super::columns::{Columns, microseconds};
use super::lines::Lines;
use super::selection::Selection;
use super::strings::StringTable;
use super::{EmbeddedViolation, ViewContext};
use crate::text::visible;
use history::History;
use history::timeline::phases;
use serde_json::{Value, json};

/// Maximum length of a list, so that every history results in a page that browsers can open.
const LIST_MAX: usize = 20_000;
/// Minimum time shown before and after a violation when the page opens.
const MARGIN_MIN_US: u64 = 20_000;

/// All data except the operations. Strings are printable, and the script inserts them only as text.
pub fn scene(
    history: &History,
    selection: &Selection,
    lines: &Lines,
    view_context: &ViewContext<'_>,
    mut strings: StringTable,
    columns: &Columns,
) -> Value {
    let header = history.header.as_ref();
    let spans = |spans: &[(u64, u64)]| -> Vec<[u64; 2]> {
        let first = spans.iter().take(LIST_MAX);
        first
            .map(|(start, end)| [microseconds(*start), microseconds(*end)])
            .collect()
    };
    let lanes = view_context.lanes.iter().zip(0..).flat_map(|(lane, node)| {
        let span = move |span: &super::LaneSpan| {
            json!([
                node,
                span.class,
                microseconds(span.start_ns),
                microseconds(span.end_ns),
                span.title,
                u8::from(span.flaps)
            ])
        };
        lane.iter().map(span)
    });
    let violation = |violation: &EmbeddedViolation| {
        let core = violation.core.iter();
        let core: Vec<Value> = core
            .map(|(letter, number)| json!([letter, history.operations[*number as usize].invoke]))
            .collect();
        let [from, to] = [violation.span.0, violation.span.1].map(microseconds);
        json!([from, to, super::search_for_key(history, violation.key), core])
    };
    let keys: Vec<u64> = columns
        .keys
        .iter()
        .map(|key| strings.code(&history.values, history.keys[*key as usize]))
        .collect();
    let name = |name: &String| visible(name, 40);
    json!({
        "operations": selection.numbers.len(),
        "clients": header.map_or(0, |header| header.clients),
        "timeout": header.map_or(0, |header| microseconds(header.client_timeout_ns)),
        "nothing": crate::text::nothing(history),
        "span": time_range(history),
        "window": window(history, view_context),
        "nodes": history.nodes.iter().map(name).collect::<Vec<_>>(),
        "functions": history.functions.iter().map(name).collect::<Vec<_>>(),
        "lines": lines.names.iter().map(|(name, node)| json!([name, node])).collect::<Vec<_>>(),
        "phases": phases(history).iter().take(LIST_MAX).map(|(phase, start, end)| json!([phase.name(), microseconds(*start), microseconds(*end)])).collect::<Vec<_>>(),
        "lanes": lanes.take(LIST_MAX).collect::<Vec<_>>(),
        "noQuorum": spans(view_context.no_quorum),
        "onAndOff": spans(view_context.on_and_off),
        "violations": view_context.violations.iter().map(violation).collect::<Vec<_>>(),
        "keys": keys,
        "texts": strings.into_list(),
        "columns": columns.columns.iter().map(|column| json!([column.name, column.bytes.len()])).collect::<Vec<_>>(),
    })
}

fn time_range(history: &History) -> [u64; 2] {
    let (start, end) = crate::render::html::overview::time_range(history);
    [
        microseconds(start),
        microseconds(end).max(microseconds(start) + 1),
    ]
}

/// The time range in view when the page opens: the first violation with a margin, or the whole run.
fn window(history: &History, view_context: &ViewContext<'_>) -> [u64; 2] {
    let core = view_context
        .violations
        .first()
        .map_or(&[][..], |violation| &violation.core);
    let operations = core
        .iter()
        .map(|(_, number)| &history.operations[*number as usize]);
    let start = operations
        .clone()
        .map(|operation| microseconds(operation.start_ns))
        .min();
    let end = operations
        .map(|operation| microseconds(operation.known_end_ns()))
        .max();
    let (Some(start), Some(end)) = (start, end) else {
        return time_range(history);
    };
    let margin = ((end.saturating_sub(start)) / 2).max(MARGIN_MIN_US);
    [start.saturating_sub(margin), end.saturating_add(margin)]
}

//! The JSON header of the embedded block: names, strings, faults and violations. `templates/run/decode.js`
//! reads it.

use super::columns::{Columns, microseconds};
use super::lines::Lines;
use super::selection::Selection;
use super::strings::StringTable;
use super::{EmbeddedViolation, ViewContext};
use crate::render::html::untimed;
use crate::text::visible;
use history::History;
use history::timeline::phases;
use rustc_hash::FxHashSet;
use serde_json::{Value, json};

/// Maximum length of a list, so that every history results in a page that browsers can open.
const LIST_MAX: usize = 20_000;
/// Minimum time shown before and after a violation when the page opens.
const MARGIN_MIN_US: u64 = 20_000;

/// The same for a history without times: 60 positions.
const UNTIMED_MARGIN_US: u64 = 60_000_000;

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
    let periods = |periods: &[(u64, u64)]| Vec::from_iter(periods.iter().take(LIST_MAX).copied().map(in_us));
    let lanes = view_context.faults.iter().map(|span| {
        let [start, end] = in_us(span.period);
        json!([
            span.node,
            span.class,
            start,
            end,
            span.title,
            u8::from(span.flaps)
        ])
    });
    let violation = |violation: &EmbeddedViolation<'_>| {
        let members = Vec::from_iter(violation.members.iter().map(|it| json!([it.label, it.index])));
        let [from, to] = in_us(violation.span);
        json!([from, to, super::search_for_key(history, violation.key), members])
    };
    let [start, end] = in_us(view_context.window.range);
    let whole = [start, end.max(start + 1)];
    // The page opens with the first violation and a margin in view.
    let window = view_context.violations.first().map_or(whole, |violation| {
        let [start, end] = in_us(violation.span);
        let margin = (end.saturating_sub(start) / 2).max(if view_context.axis_unit.is_none() {
            MARGIN_MIN_US
        } else {
            UNTIMED_MARGIN_US
        });
        [start.saturating_sub(margin), end + margin]
    });
    let keys: Vec<u64> = columns
        .keys
        .iter()
        .map(|key| strings.code(&history.values, history.keys[*key as usize]))
        .collect();
    let name = |name: &String| visible(name, 40);
    let mut scene = json!({
        "operations": selection.numbers.len(),
        "clients": header.map_or(0, |header| header.clients),
        "timeout": header.map_or(0, |header| microseconds(header.client_timeout_ns)),
        "nothing": crate::text::nothing(history),
        "span": whole,
        "window": window,
        "nodes": history.nodes.iter().map(name).collect::<Vec<_>>(),
        "functions": history.functions.iter().map(name).collect::<Vec<_>>(),
        "lines": lines.names.iter().map(|(name, node)| json!([name, node])).collect::<Vec<_>>(),
        "phases": phases(history).iter().take(LIST_MAX).map(|(phase, start, end)| json!([phase.name(), microseconds(*start), microseconds(*end)])).collect::<Vec<_>>(),
        "lanes": lanes.take(LIST_MAX).collect::<Vec<_>>(),
        "noQuorum": periods(&view_context.coverage.no_quorum),
        "onAndOff": periods(&view_context.coverage.quorum_on_and_off),
        "violations": view_context.violations.iter().map(violation).collect::<Vec<_>>(),
        "keys": keys,
        "shortKeys": view_context.short_keys,
        "texts": strings.into_list(),
        "columns": columns.columns.iter().map(|column| json!([column.name, column.bytes.len()])).collect::<Vec<_>>(),
    });
    if let Some(unit) = view_context.axis_unit {
        scene["untimed"] = unit.into();
    }
    if view_context.window.has_steps {
        scene["stepped"] = true.into();
    }
    if history.lines.are_recorded() {
        scene["unit"] = untimed::unit(history).into();
        scene["clientNames"] = client_names(history, &selection.numbers);
    }
    scene
}

/// The names of the clients by process, where they differ from the numbers of the processes.
fn client_names(history: &History, numbers: &[u32]) -> Value {
    let mut seen = FxHashSet::default();
    let operations = numbers.iter().map(|number| &history.operations[*number as usize]);
    let names = operations
        .filter(|it| seen.insert(it.process))
        .map(|it| (it.process.to_string(), history.client_name(it)));
    names.filter(|(process, name)| process != name).collect()
}

fn in_us((start_ns, end_ns): (u64, u64)) -> [u64; 2] {
    [start_ns, end_ns].map(microseconds)
}

//! The section "What happened" of a bug report: faults and operations in one table, ordered by time.

use super::Repetition;
use crate::document::{FaultRow, Results, ViolationRow};
use crate::render::counterexample::Counterexample;
use crate::render::layout::OperationLine;
use crate::render::markdown::{cell, prose, prose_cell, table};
use crate::text::{capitalized, counted, listed, seconds, visible};

/// Maximum number of listed faults.
const FAULTS_MAX: usize = 12;

/// The time at which the first violation is complete. Later faults cannot have caused it.
fn end_s(results: &Results) -> f64 {
    let violation = results.violations.first();
    violation.map_or(f64::INFINITY, |violation| violation.window_s[1])
}

/// The last faults that began before the first violation was complete, and the number of earlier faults.
pub(super) fn shown_faults(results: &Results) -> (Vec<&FaultRow>, usize) {
    // A stepped round has no faults, and those of earlier rounds do not affect it.
    if results.stepped_violation().is_some() {
        return (Vec::new(), 0);
    }
    let started_s = |fault: &FaultRow| fault.started_s.unwrap_or(f64::INFINITY);
    let faults = results.faults.iter();
    let mut faults: Vec<&FaultRow> = faults.filter(|fault| started_s(fault) < end_s(results)).collect();
    faults.sort_by(|a, b| started_s(a).total_cmp(&started_s(b)));
    let omitted = faults.len().saturating_sub(FAULTS_MAX);
    (faults.split_off(omitted), omitted)
}

pub(super) fn sections(results: &Results, repetition: &Repetition) -> Vec<String> {
    let (faults, omitted) = shown_faults(results);
    let mut rows: Vec<(f64, String)> = Vec::new();
    for fault in faults {
        let (start, end) = describe(fault);
        let (start, end) = match repetition.fault_purposes.get(&fault.id) {
            Some(purpose) => {
                let purpose = visible(purpose, 300);
                // The generic end of a packet fault only repeats its filter.
                let end = if fault.kind == "packet" {
                    format!("End of: {purpose}")
                } else {
                    end
                };
                (
                    format!("{} ({})", prose_cell(&capitalized(&purpose)), prose_cell(&start)),
                    end,
                )
            }
            None => (prose_cell(&start), end),
        };
        for (at_s, text) in [(fault.started_s, start), (fault.ended_s, prose_cell(&end))] {
            let at_s = at_s.filter(|at_s| *at_s <= end_s(results));
            rows.extend(at_s.map(|at_s| (at_s, format!("| {at_s:.3} s | | {text} |"))));
        }
    }
    let violation = results.violations.first();
    let has_program = !repetition.client_program.is_empty();
    if let Some(violation) = violation {
        for member in violation.shown_with_sources() {
            rows.push((
                seconds(member.start_ns),
                operation(
                    Counterexample { results, violation }.operation(member),
                    has_program,
                ),
            ));
        }
    }
    if rows.is_empty() {
        return Vec::new();
    }
    rows.sort_by(|a, b| a.0.total_cmp(&b.0));
    let table = table("| time | | event |", rows.into_iter().map(|(_, row)| row));
    let mut sections = vec!["## What happened".to_owned(), table];
    if omitted > 0 {
        let faults = capitalized(&counted(omitted, "more fault"));
        sections.push(format!("{faults} came before."));
    }
    sections.extend(violation.and_then(ViolationRow::hidden));
    let has_one_key = |violation: &&ViolationRow| violation.core.iter().all(|member| member.key.is_none());
    if let Some(violation) = violation.filter(|violation| !violation.key.is_null() && has_one_key(violation))
    {
        let key = prose(&visible(&violation.key.to_string(), 80));
        sections.push(format!("The violation is on key {key}."));
    }
    sections
}

/// The row of an operation: `| 1.304 – 1.310 s | A | client 3 at n2: write(7) → 7 |`
///
/// A client program is assigned a node, but may send its requests to any node.
fn operation(line: OperationLine, has_program: bool) -> String {
    let node = match (line.node.as_deref().map(prose_cell), has_program) {
        (Some(node), true) => format!(" (assigned to {node})"),
        (Some(node), false) => format!(" at {node}"),
        (None, _) => String::new(),
    };
    let (when, label, client) = (line.when, line.label, line.client);
    format!(
        "| {when} | {label} | client {client}{node}: {} |",
        cell(&line.call)
    )
}

/// Describes the start and the end of a fault for a reader who does not know the harness.
fn describe(fault: &FaultRow) -> (String, String) {
    let name = |nodes: &[String]| {
        let nodes: Vec<String> = nodes.iter().map(|node| visible(node, 40)).collect();
        listed(&nodes, "and")
    };
    let names = name(&fault.nodes);
    let (is, has) = match fault.nodes.len() {
        1 => ("is", "has"),
        _ => ("are", "have"),
    };
    let sides = fault.sides.as_deref().unwrap_or_default();
    match (fault.kind.as_str(), sides) {
        ("kill", _) if fault.power => (
            format!("{names} {has} a power failure, which discards unsynced writes"),
            format!("{names} {is} restarted"),
        ),
        ("kill", _) => (
            format!("{names} {is} killed (kill -9)"),
            format!("{names} {is} restarted"),
        ),
        ("pause", _) => (
            format!("{names} {is} paused (SIGSTOP)"),
            format!("{names} {is} resumed (SIGCONT)"),
        ),
        ("partition", [one, other]) if !one.is_empty() && !other.is_empty() => {
            let verb = if one.len() == 1 { "is" } else { "are" };
            let subject = format!("{} {verb}", name(one));
            (
                format!("{subject} cut off from {}", name(other)),
                format!("{subject} connected to {} again", name(other)),
            )
        }
        _ => (
            capitalized(&visible(&fault.beginning, 200)),
            capitalized(&visible(&fault.ending, 200)),
        ),
    }
}

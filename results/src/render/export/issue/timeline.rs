//! The section "What happened" of a bug report: faults and operations in one table, ordered by time.

use super::{Repetition, headed};
use crate::document::FaultRow;
use crate::render::counterexample::{Counterexample, Event, FaultEvent, Faults, OperationLine, chronology};
use crate::render::markdown::{cell, prose, prose_cell, table};
use crate::text::{capitalized, counted, listed, visible};

pub(super) fn sections(
    counterexample: Option<&Counterexample<'_>>,
    faults: &Faults<'_>,
    repetition: &Repetition,
) -> Vec<String> {
    let operations = counterexample.map_or(&[][..], |it| &it.operations[..]);
    let mut rows = Vec::new();
    for (at, event) in chronology(operations, faults) {
        let at = faults.clock.text(at);
        match event {
            Event::Fault(event) => rows.push(format!("| {at} | | {} |", fault(event, repetition))),
            Event::Action(action) => rows.push(format!("| {at} | | nemesis: {} |", cell(&action.summary()))),
            Event::Started(line) => rows.push(operation(line, !repetition.client_program.is_empty())),
            Event::Completed(_) => {}
        }
    }
    let mut sections = Vec::from_iter((!rows.is_empty()).then(|| table("| time | | event |", rows)));
    if faults.omitted_earlier > 0 {
        sections.push(format!(
            "{} came before.",
            counted(faults.omitted_earlier, "more fault")
        ));
    }
    sections.extend(faults.omitted_note());
    if let Some(counterexample) = counterexample {
        sections.extend(counterexample.operation_notes());
        let key = &counterexample.violation.key;
        if !key.is_null() && operations.iter().all(|it| it.row.key.is_none()) {
            sections.push(format!(
                "The violation is on key {}.",
                prose(&visible(&key.to_string(), 80))
            ));
        }
    }
    headed("What happened", sections)
}

/// The cell for the start or end of a fault, with the purpose that the schedule gives for the fault.
fn fault(event: &FaultEvent<'_>, repetition: &Repetition) -> String {
    let (start, end) = describe(event.fault);
    let purpose = repetition.fault_purposes.get(&event.fault.id);
    match (purpose.map(|purpose| visible(purpose, 300)), event.is_start) {
        (Some(purpose), true) => format!("{} ({})", prose_cell(&capitalized(&purpose)), prose_cell(&start)),
        // The generic end of a packet fault only repeats its filter.
        (Some(purpose), false) if event.fault.kind == "packet" => prose_cell(&format!("End of: {purpose}")),
        (_, true) => prose_cell(&start),
        (_, false) => prose_cell(&end),
    }
}

/// The row of an operation: `| 1.304 – 1.310 s | A | client 3 at n2: write(7) → 7 |`
///
/// A client program is assigned a node, but may send its requests to any node.
fn operation(line: &OperationLine<'_>, has_program: bool) -> String {
    let node = match (line.node.as_deref().map(prose_cell), has_program) {
        (Some(node), true) => format!(" (assigned to {node})"),
        (Some(node), false) => format!(" at {node}"),
        (None, _) => String::new(),
    };
    let (when, label, client) = (
        line.when_and_where(),
        &line.label,
        prose_cell(&line.row.client_text()),
    );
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

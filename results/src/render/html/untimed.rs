//! The axis for a history without usable times: the positions of its events, one per second.

use crate::document::CoreRow;
use history::{FaultStep, History, NEVER, Note, Operation};

const POSITION_NS: u64 = 1_000_000_000;

/// `line`, `index`, or `event` if the positions in the file are unknown.
pub fn unit(history: &History) -> &'static str {
    let lines = &history.lines;
    if lines.are_recorded() {
        lines.unit()
    } else {
        "event"
    }
}

pub fn position(history: &History, event: u32) -> u64 {
    history.lines.position(event).unwrap_or(event as usize) as u64
}

/// The unit of the axis of [`with_positions_as_times`]. In a file with times, the lines may have any order.
pub fn axis_unit(history: &History) -> &'static str {
    if history.has_times() {
        "event"
    } else {
        unit(history)
    }
}

/// Whether the interactive view, which counts microseconds, can show the order of the operations. It cannot without
/// times, or with the ticks of a logical clock.
pub fn has_usable_times(history: &History) -> bool {
    const DURATION_MIN_NS: u64 = 5_000;
    let is_short = |it: &&Operation| it.end_ns.saturating_sub(it.start_ns) < DURATION_MIN_NS;
    let are_short = || 2 * history.operations.iter().filter(is_short).count() > history.operations.len();
    let is_bare = history.header.is_none()
        && history
            .notes
            .iter()
            .all(|(_, note)| matches!(note, Note::Phase(_)));
    history.operations.is_empty() || history.has_times() && !(is_bare && are_short())
}

pub fn with_positions_as_times(history: &History) -> History {
    let (mut timed, has_times) = (history.clone(), history.has_times());
    let time_ns = |event: u32| match event {
        NEVER => u64::MAX,
        _ if has_times => u64::from(event) * POSITION_NS,
        _ => position(history, event) * POSITION_NS,
    };
    for operation in &mut timed.operations {
        [operation.start_ns, operation.end_ns] = [operation.invoke, operation.complete].map(time_ns);
    }
    let fault_ns = |note: &Note| {
        let Note::Fault(note) = note else { return None };
        let mut actions = history
            .nemesis_actions
            .iter()
            .filter(|it| it.faults.contains(&note.id));
        // A fault lasts from the request of its first action to the completion of its second.
        let side = usize::from(matches!(note.step, FaultStep::Healing | FaultStep::Healed));
        Some(actions.nth(side)?.positions?[side] as u64 * POSITION_NS)
    };
    let notes = timed.notes.into_iter();
    timed.notes = notes
        .filter_map(|(_, note)| Some((fault_ns(&note)?, note)))
        .collect();
    timed
}

/// The operations of a counterexample with the times that they have in `history`.
pub fn with_times_of(history: &History, members: &[CoreRow]) -> Vec<CoreRow> {
    let timed = |member: &CoreRow| {
        let operation =
            &history.operations[history.operations.partition_point(|it| it.invoke < member.index)];
        CoreRow {
            start_ns: operation.start_ns,
            end_ns: (operation.end_ns != u64::MAX).then_some(operation.end_ns),
            ..member.clone()
        }
    };
    members.iter().map(timed).collect()
}

/// `line 2603`; `None` between two positions.
pub fn label(unit: &str, time_ns: u64) -> Option<String> {
    time_ns
        .is_multiple_of(POSITION_NS)
        .then(|| format!("{unit} {}", time_ns / POSITION_NS))
}

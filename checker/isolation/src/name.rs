//! Names of cycles, as in Elle.

use crate::level::Order;
use crate::link::Link;
use crate::record::Record;
use crate::transactions::NONE;
use crate::{DataType, EdgeKind, Level};
use history::{Operation, Outcome};

/// Names a cycle by its kinds of edges and by the steps of its transactions, the `records`.
pub(crate) fn name(data: DataType, level: Level, records: &[Record<'_>], cycle: &[Link<'_>]) -> &'static str {
    if level.is_about_visibility() {
        return visibility_name(level, cycle);
    }
    if data == DataType::Registers && cyclic_versions(level, records, cycle).is_some() {
        return "cyclic-versions";
    }
    if has(cycle, EdgeKind::RW) && cycle.iter().any(|link| lost_update(records, link).is_some()) {
        return "lost-update";
    }
    let all: Vec<&Link<'_>> = cycle.iter().flat_map(Link::all).collect();
    let has_kind = |kind: EdgeKind| all.iter().any(|link| link.kind == kind);
    let suffix = match (has_kind(EdgeKind::RealTime), has_kind(EdgeKind::Process)) {
        (true, _) => 2,
        (false, true) => 1,
        (false, false) => 0,
    };
    names(cycle)[suffix]
}

/// Names a violation of read atomic or causal consistency by the reason why the missed write was visible.
fn visibility_name(level: Level, cycle: &[Link<'_>]) -> &'static str {
    let is_missed_in_session = has(cycle, EdgeKind::RW) && has(cycle, EdgeKind::Process)
        || cycle.iter().any(|link| has(&link.because, EdgeKind::Process));
    match level {
        Level::Causal => "causality-violation",
        _ if is_missed_in_session => "missed-session-write",
        _ => "fractured-read",
    }
}

/// The transactions of some links and of all their supporting links, in invocation order.
pub(crate) fn members(links: &[Link<'_>]) -> Vec<u32> {
    let links = links.iter().flat_map(Link::all);
    let mut members: Vec<u32> = links
        .flat_map(|link| [link.from, link.to, link.witness])
        .collect();
    members.sort_unstable();
    members.dedup();
    members.retain(|member| *member != NONE);
    members
}

fn has(cycle: &[Link<'_>], kind: EdgeKind) -> bool {
    cycle.iter().any(|link| link.kind == kind)
}

/// The three names of a cycle: with data dependencies alone, with process order, and with real time.
fn names(cycle: &[Link<'_>]) -> [&'static str; 3] {
    // An order of writes that was derived from a potentially missed read counts as an rw edge if the cycle
    // has no other.
    let has_rw_edges = has(cycle, EdgeKind::RW);
    let is_overwritten = |link: &Link<'_>| link.kind == EdgeKind::RW || !has_rw_edges && link.is_missed_read;
    let next = cycle.iter().cycle().skip(1);
    let are_adjacent = cycle
        .iter()
        .zip(next)
        .any(|(link, next)| is_overwritten(link) && is_overwritten(next));
    match cycle.iter().filter(|link| is_overwritten(link)).count() {
        0 if has(cycle, EdgeKind::Read) => ["G1c", "G1c-process", "G1c-realtime"],
        0 => ["G0", "G0-process", "G0-realtime"],
        1 => ["G-single", "G-single-process", "G-single-realtime"],
        _ if are_adjacent => ["G2-item", "G2-item-process", "G2-item-realtime"],
        _ => ["G-nonadjacent", "G-nonadjacent-process", "G-nonadjacent-realtime"],
    }
}

/// The key that both transactions of a link changed after they had read the same state of it.
pub(crate) fn lost_update<'h>(records: &[Record<'h>], link: &Link<'_>) -> Option<&'h str> {
    let record = |number: u32| records.iter().find(|record| record.number == number);
    let (one, other) = (record(link.from)?, record(link.to)?);
    let has_written =
        |record: &Record<'h>, key: &str| record.steps.iter().any(|step| step.is_write && step.key == key);
    let mut reads = one.reads();
    let read = reads.find(|read| {
        let mut others = other.reads();
        let is_same = others
            .find(|other| other.key == read.key)
            .is_some_and(|other| other.values == read.values);
        is_same && has_written(one, read.key) && has_written(other, read.key)
    });
    read.map(|read| read.key)
}

/// A register in the cycle whose old value reappeared after a different value was read. Reads are ordered
/// only by the orders that the level respects (process or real time).
pub(crate) fn cyclic_versions<'h>(
    level: Level,
    members: &[Record<'h>],
    cycle: &[Link<'_>],
) -> Option<&'h str> {
    let is_before = |first: &Operation, second: &Operation| {
        let is_respected = level.order() == Order::RealTime
            || level.order() != Order::Any && first.process == second.process;
        is_respected && first.precedes(second)
    };
    let links: Vec<&Link<'_>> = cycle.iter().flat_map(Link::all).collect();
    let mut reads = Vec::new();
    for member in members
        .iter()
        .filter(|member| member.operation.outcome == Outcome::Ok)
    {
        for read in member.reads().filter(|read| !read.values.is_empty()) {
            reads.push((member.operation, read));
        }
    }
    reads.retain(|(_, read)| links.iter().any(|link| link.key == read.key));
    let came_back = reads.iter().find(|(first, old)| {
        let later = reads.iter().filter(|(second, _)| is_before(first, second));
        let mut changed = later.filter(|(_, new)| new.key == old.key && new.values != old.values);
        changed.any(|(second, _)| {
            let mut last = reads.iter().filter(|(third, _)| is_before(second, third));
            last.any(|(_, again)| again.key == old.key && again.values == old.values)
        })
    });
    came_back.map(|(_, read)| read.key)
}

//! The operations that did not succeed, and whether the faults or the load explain them.

use crate::coverage::{Coverage, merged};
use history::{Cause, History, Operation, Outcome};
use std::cmp::Reverse;
use std::collections::BTreeMap;

/// After a fault, operations count as disturbed for this long, or for the failover time.
const AFTERMATH_NS: u64 = 1_000_000_000;
/// Fewer undisturbed operations say nothing about the system without faults.
const UNDISTURBED_MIN: usize = 10;
/// A cause that hits this share of the undisturbed operations does not come from the faults.
pub const CHRONIC_SHARE: f64 = 0.25;
/// Latencies should stay below the timeout divided by this.
pub const TIMEOUT_MARGIN: f64 = 4.0;

/// Why the operation with this number did not succeed.
pub fn cause(history: &History, number: u32) -> Cause {
    match history.cause(number) {
        // Only the checker distinguishes a mismatch from other refusals.
        Some(Cause::Mismatch) => Cause::Reported,
        Some(cause) => cause,
        None if history.operations[number as usize].outcome == Outcome::Info => Cause::TimedOut,
        None => Cause::Reported,
    }
}

pub(crate) fn all(history: &History) -> impl Iterator<Item = (&Operation, Cause)> {
    let misses = (0..).zip(&history.operations);
    let misses = misses.filter(|(_, operation)| operation.outcome != Outcome::Ok);
    misses.map(|(number, operation)| (operation, cause(history, number)))
}

/// The smallest of the most frequent items.
pub fn most_frequent<T: Ord>(items: impl Iterator<Item = T>) -> Option<T> {
    let mut counts: BTreeMap<T, usize> = BTreeMap::new();
    items.for_each(|item| *counts.entry(item).or_default() += 1);
    let most = counts.into_iter().min_by_key(|(_, count)| Reverse(*count));
    most.map(|(item, _)| item)
}

/// Selects the operations of the main phase that neither a fault nor the first election has disturbed.
pub(crate) fn undisturbed(history: &History, coverage: &Coverage) -> impl Fn(&Operation) -> bool + use<> {
    let failover = coverage.progress.failover.as_ref();
    let aftermath_ns = failover.map_or(0, |it| it.may_take_ns).max(AFTERMATH_NS);
    let active = coverage.faults.iter().filter_map(|span| span.active_ns(u64::MAX));
    let disturbed =
        merged(Vec::from_iter(active.map(|(from_ns, to_ns)| {
            (from_ns, to_ns.saturating_add(aftermath_ns))
        })));
    let first = history.operations.iter().find(|it| it.outcome == Outcome::Ok);
    let period = first.map_or(u64::MAX, |it| it.start_ns).max(coverage.main_ns.0)..=coverage.main_ns.1;
    move |operation| {
        let begun = disturbed.partition_point(|(from_ns, _)| *from_ns <= operation.known_end_ns());
        let latest = disturbed[..begun].last();
        period.contains(&operation.start_ns) && latest.is_none_or(|(_, to_ns)| *to_ns < operation.start_ns)
    }
}

/// Whether the run had faults, and the cause is rare among the operations that no fault disturbed.
pub fn is_due_to_faults(history: &History, coverage: &Coverage, cause: Cause) -> bool {
    if coverage.operations.ok == 0 || coverage.faults.iter().all(|span| span.installed_ns.is_none()) {
        return false;
    }
    let is_undisturbed = undisturbed(history, coverage);
    let total = history.operations.iter().filter(|it| is_undisturbed(it)).count();
    let hit = all(history).filter(|(it, own)| *own == cause && is_undisturbed(it));
    total < UNDISTURBED_MIN || (hit.count() as f64) < CHRONIC_SHARE * total as f64
}

/// Whether timeouts come from the load or from a slow system, and not from faults or a standstill.
pub fn is_overloaded(history: &History, coverage: &Coverage) -> bool {
    let timeout_ns = history
        .header
        .as_ref()
        .map_or(u64::MAX, |it| it.client_timeout_ns);
    let main = coverage.main_ns.0..=coverage.main_ns.1;
    let successes = history.operations.iter();
    let successes = successes.filter(|it| it.outcome == Outcome::Ok && main.contains(&it.start_ns));
    let is_slow =
        |it: &&Operation| it.end_ns.saturating_sub(it.start_ns) as f64 > timeout_ns as f64 / TIMEOUT_MARGIN;
    // Under faults, some operations wait for the end of a fault.
    2 * successes.clone().filter(is_slow).count() >= successes.count()
        || coverage.progress.stalls.is_empty() && !is_due_to_faults(history, coverage, Cause::TimedOut)
}

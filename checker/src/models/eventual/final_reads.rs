//! Finds the final reads of a history without phases, such as one from another tool.
//!
//! Final reads are invoked after every update has completed. A test that gives the system time to
//! converge pauses before its last reads; then only the reads after the pause count. Without a
//! pause, the last read of each process counts, since a process may poll while the system still
//! converges.

use super::{SumBounds, amount, is_read};
use crate::models::counter;
use crate::objects::elements::{array_elements, array_text};
use crate::search::groups::Groups;
use history::replicas::{Disturbance, Outages, Replica};
use history::timeline::{CATCH_UP_NS, settled_ns};
use history::{History, NEVER, Operation, Outcome};
use rustc_hash::{FxHashMap, FxHashSet};
use std::cell::LazyCell;

pub(super) fn without_phases(history: &History, mut reads: Vec<(u32, &Operation)>) -> Vec<u32> {
    let has_times = history.end_ns() > 0;
    // The last event of any update. If the history has timestamps, a client's timeout counts as an event.
    let (mut last, mut last_ns) = (None, 0);
    for update in history.operations.iter().filter(|it| !is_read(history, it)) {
        let is_unknown = update.complete == NEVER;
        last = last.max(Some(if is_unknown {
            update.invoke
        } else {
            update.complete
        }));
        if is_unknown && update.end_ns != u64::MAX {
            last_ns = last_ns.max(update.end_ns);
        }
    }
    reads.retain(|(_, read)| Some(read.invoke) > last && read.start_ns >= last_ns);
    if let Some(from_ns) = has_times.then(|| end_of_pause(history, &reads)).flatten() {
        reads.retain(|(_, read)| read.start_ns >= from_ns);
        return reads.into_iter().map(|(number, _)| number).collect();
    }
    let last: FxHashMap<u32, u32> = reads.iter().map(|(number, it)| (it.process, *number)).collect();
    let mut finals: Vec<u32> = last.into_values().collect();
    finals.sort_unstable();
    finals
}

/// Drops the reads that only miss updates which a fault may delay. A fault explains neither a result that the replica had
/// returned undisturbed, nor that the replica has forgotten an update.
pub(super) fn without_delayed(history: &History, mut reads: Vec<u32>) -> Vec<u32> {
    let outages = Outages::new(history);
    let by_key = LazyCell::new(|| Groups::by_key(history));
    let operation = |number: &u32| &history.operations[*number as usize];
    let result = |read: &Operation| (Replica::of(history, read), read.key, read.output);
    let undisturbed = LazyCell::new(|| {
        let (reads, updates): (Vec<_>, Vec<_>) =
            history.operations.iter().partition(|it| is_read(history, it));
        let from_ns = settled_ns(history, updates.into_iter(), CATCH_UP_NS).unwrap_or(u64::MAX);
        let is_settled = |read: &&Operation| {
            read.outcome == Outcome::Ok && read.start_ns >= from_ns && !outages.may_delay(read, CATCH_UP_NS)
        };
        FxHashSet::from_iter(reads.into_iter().filter(is_settled).map(result))
    });
    reads.retain(|number| {
        let read = operation(number);
        if !outages.may_delay(read, CATCH_UP_NS) || undisturbed.contains(&result(read)) {
            return true;
        }
        let suspect = Suspect {
            history,
            read,
            numbers: by_key.get(read.key),
            outages: &outages,
            disturbance: outages.around(read, CATCH_UP_NS),
        };
        match elements(history, read) {
            Some(elements) => !suspect.awaits_elements(&elements),
            None => !suspect.awaits_additions(*number),
        }
    });
    reads
}

fn elements<'h>(history: &'h History, read: &Operation) -> Option<FxHashSet<&'h str>> {
    let set = array_text(&history.values, read.output)?;
    Some(array_elements(set, 1).map(|(json, _)| json).collect())
}

/// A read during a fault.
struct Suspect<'a> {
    history: &'a History,
    read: &'a Operation,
    /// The operations on its object.
    numbers: &'a [u32],
    outages: &'a Outages,
    disturbance: Disturbance,
}

impl Suspect<'_> {
    fn operations(&self) -> impl Iterator<Item = &Operation> {
        self.numbers
            .iter()
            .map(|it| &self.history.operations[*it as usize])
    }

    fn updates(&self) -> impl Iterator<Item = &Operation> {
        self.operations()
            .filter(|it| it.outcome != Outcome::Fail && !is_read(self.history, it))
    }

    /// The reads whose results the node cannot have forgotten.
    fn remembered(&self) -> impl Iterator<Item = &Operation> {
        let reads = self
            .operations()
            .filter(|it| it.outcome == Outcome::Ok && is_read(self.history, it));
        reads.filter(|it| self.outages.must_remember(it, self.read))
    }

    /// Whether the set lacks elements, and the faults explain all that is wrong with it.
    fn awaits_elements(&self, found: &FxHashSet<&str>) -> bool {
        let element = |update: &Operation| self.history.values.json(update.input);
        let added = FxHashSet::from_iter(self.updates().map(element));
        let missing = self
            .updates()
            .filter(|it| it.outcome == Outcome::Ok && !found.contains(&*element(it)));
        let missing = Vec::from_iter(missing);
        let was_returned =
            |earlier: FxHashSet<&str>| missing.iter().any(|it| earlier.contains(&*element(it)));
        !missing.is_empty()
            && missing.iter().all(|it| self.disturbance.may_withhold(it))
            && found.iter().all(|it| added.contains(*it))
            && !self
                .remembered()
                .filter_map(|it| elements(self.history, it))
                .any(was_returned)
    }

    /// Whether the sum of the read `number` is wrong, and the faults explain that.
    fn awaits_additions(&self, number: u32) -> bool {
        let history = self.history;
        let complete = SumBounds::new(history, self.numbers);
        let delayed = SumBounds::with_optional(history, self.numbers, |it| self.disturbance.may_withhold(it));
        let only_grows = self.updates().all(|it| amount(history, it) >= 0);
        let is_newer = |earlier: &Operation| {
            let (earlier_sum, sum) = (
                counter::result(history, earlier),
                counter::result(history, self.read),
            );
            let is_complete = complete.least == complete.most
                && earlier_sum == Some(complete.least)
                && self.updates().all(|it| it.precedes(earlier));
            is_complete || only_grows && earlier_sum > sum
        };
        !complete.allow(history, number) && delayed.allow(history, number) && !self.remembered().any(is_newer)
    }
}

/// Returns the start of the read that ended the longest pause, if there was one.
fn end_of_pause(history: &History, reads: &[(u32, &Operation)]) -> Option<u64> {
    let events = history
        .operations
        .iter()
        .flat_map(|operation| [operation.start_ns, operation.end_ns]);
    let mut events: Vec<u64> = events.collect();
    events.sort_unstable();
    let pause_before = |(_, read): &(u32, &Operation)| {
        let before = events
            .partition_point(|event| *event < read.start_ns)
            .checked_sub(1)?;
        Some((read.start_ns - events[before], read.start_ns))
    };
    let longest = reads.iter().filter_map(pause_before).max();
    longest.and_then(|(pause, end)| (pause >= CATCH_UP_NS).then_some(end))
}

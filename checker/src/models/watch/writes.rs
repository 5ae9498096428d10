//! The operations that change keys. Each value is written to a key only once, so an event identifies its
//! write.

use super::changes::{Change, Changes};
use super::definition::kinds;
use super::{Found, Promised, about_change, described, receiver, steps};
use history::{History, Operation, Outcome, Value};
use rustc_hash::FxHashMap;

const RULE: &str = "Every event is about a change that a client made before.";
const ONE_REVISION: &str = "A write has one revision, the same in its response and in all events.";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Writer {
    Only(u32),
    /// Several operations wrote this value to this key, so the value does not identify the write.
    Several,
}

#[derive(Default)]
pub struct Writes {
    by_value: FxHashMap<(Value, Value), Writer>,
    /// Deletions of a key that may have taken effect, in the order of their invocations.
    deletions: FxHashMap<Value, Vec<u32>>,
}

impl Writes {
    pub fn new(history: &History) -> Writes {
        let mut writes = Writes::default();
        for (number, operation) in (0u32..).zip(&history.operations) {
            for (key, value) in changed(history, operation) {
                if value.is_null() {
                    if operation.outcome != Outcome::Fail {
                        writes.deletions.entry(key).or_default().push(number);
                    }
                    continue;
                }
                let writer = writes.by_value.entry((key, value));
                // An operation changes each key only once.
                writer
                    .and_modify(|it| *it = Writer::Several)
                    .or_insert(Writer::Only(number));
            }
        }
        writes
    }

    /// The operation that wrote a value, if any did.
    pub fn of(&self, key: Value, value: Value) -> Option<Writer> {
        self.by_value.get(&(key, value)).copied()
    }

    /// All deletions with their keys. The deletions of each key are in invocation order.
    pub fn all_deletions(&self) -> impl Iterator<Item = (Value, u32)> {
        let by_key = self.deletions.iter();
        by_key.flat_map(|(key, numbers)| numbers.iter().map(|number| (*key, *number)))
    }

    pub fn deletions(&self, key: Value) -> &[u32] {
        self.deletions.get(&key).map_or(&[], Vec::as_slice)
    }
}

/// The keys that an operation changes, with their new values; null for a deletion.
pub fn changed(history: &History, operation: &Operation) -> Vec<(Value, Value)> {
    let key = history.keys[operation.key as usize];
    match history.function_name(operation) {
        "write" => vec![(key, operation.input)],
        "delete" => vec![(key, Value::NULL)],
        "txn" => steps::written(history, operation.input),
        _ => Vec::new(),
    }
}

/// Finds events for changes that no client made, that were made only later, or that have a different
/// revision.
pub fn check(history: &History, writes: &Writes, changes: &Changes, promised: &Promised, found: &mut Found) {
    let mut unplaced = unplaced(history, promised);
    // The first change that is known only from events, by key and value.
    let mut received: FxHashMap<(Value, Value), &Change> = FxHashMap::default();
    for change in &changes.by_number {
        let Some(index) = change.first_event else { continue };
        let event = &history.watch_events[index as usize];
        let anomaly = |kind, problem: &str| {
            let (client, described) = (receiver(history, index), described(history, change));
            let sentence = format!("Client {client} received {described}, but {problem}.");
            about_change(history, kind, change, (event.subscription, event.event), sentence)
        };
        if let Some(problem) = problem(history, writes, change, event.event) {
            found.add(kinds::UNWRITTEN, || anomaly((kinds::UNWRITTEN, RULE), problem));
            continue;
        }
        if change.is_acknowledged || !promised.applies_writes_once() {
            continue;
        }
        // Each change that appears in no response must be matched with a write of unknown revision.
        let written = (change.key, change.value);
        let first = *received.entry(written).or_insert(change);
        match unplaced.get_mut(&written) {
            Some(left @ 1..) => *left -= 1,
            _ => found.add(kinds::DIFFERENT_EVENTS, || {
                anomaly(
                    (kinds::DIFFERENT_EVENTS, ONE_REVISION),
                    &other_revision(history, change, first),
                )
            }),
        }
    }
}

/// Counts the writes and deletions that may have taken effect in an unknown revision, by key and value.
fn unplaced(history: &History, promised: &Promised) -> FxHashMap<(Value, Value), usize> {
    let mut unplaced = FxHashMap::default();
    for (number, operation) in (0u32..).zip(&history.operations) {
        let is_placed = match operation.outcome {
            Outcome::Fail => continue,
            Outcome::Info => false,
            // If each key has a separate revision counter, one revision cannot describe a transaction.
            Outcome::Ok if promised.counts_by_key() && history.function_name(operation) == "txn" => false,
            Outcome::Ok => history.revisions.contains_key(&number),
        };
        if !is_placed {
            for written in changed(history, operation) {
                *unplaced.entry(written).or_default() += 1;
            }
        }
    }
    unplaced
}

/// Describes the conflicting revision of the write that made `change`. `first` is the first change with the
/// same key and value that is known only from events.
fn other_revision(history: &History, change: &Change, first: &Change) -> String {
    let acknowledged = change.writer.and_then(|writer| history.revisions.get(&writer));
    match (acknowledged, first.first_event) {
        (Some(revision), _) if first.revision == change.revision => {
            format!("that write was acknowledged as revision {revision}")
        }
        (_, Some(event)) if change.writer.is_some() => format!(
            "client {} received that write in revision {}",
            receiver(history, event),
            first.revision
        ),
        _ if change.value.is_null() => "every deletion of that key has another revision".to_owned(),
        _ => "every write of that value has another revision".to_owned(),
    }
}

/// Returns the reason if no client's write explains the change that was received at `event`.
fn problem(history: &History, writes: &Writes, change: &Change, event: u32) -> Option<&'static str> {
    if change.value.is_null() {
        let first = writes.deletions(change.key).first();
        let is_possible = first.is_some_and(|number| history.operations[*number as usize].invoke < event);
        return (!is_possible).then_some("no client had deleted it");
    }
    match writes.of(change.key, change.value) {
        None => Some("no client wrote that"),
        Some(Writer::Several) => None,
        Some(Writer::Only(number)) => {
            let operation = &history.operations[number as usize];
            match operation.outcome {
                _ if operation.invoke > event => Some("it was written only later"),
                Outcome::Fail => Some("that write had failed"),
                Outcome::Ok | Outcome::Info => None,
            }
        }
    }
}

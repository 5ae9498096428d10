//! Compares the order of revisions with real time and with the results of reads.
//!
//! Revisions define a total order of all changes, so no search is needed. One pass over the history tracks
//! the highest revision that any client has observed. An operation that is invoked afterwards must not be
//! ordered before that revision. Each [`Anomaly`] names the client that observed the revision.

use super::changes::Changes;
use super::definition::kinds;
use super::writes::{Writer, Writes};
use super::{Found, described_without_key, key_name, receiver, value};
use crate::Kind;
use crate::model::anomalies::Anomaly;
use crate::proof::format::client;
use history::text::capitalized;
use history::{EventPromise, History, NEVER, Outcome, Value};
use rustc_hash::FxHashMap;

/// The evidence that a revision existed.
#[derive(Clone, Copy)]
enum Witness {
    Nothing,
    /// The response to an operation.
    Operation(u32),
    /// An event, as an index in `History::watch_events`.
    Event(u32),
}

/// The highest revision that any client has observed.
#[derive(Clone, Copy)]
struct Known {
    revision: u64,
    witness: Witness,
}

impl Known {
    fn raise(&mut self, revision: u64, witness: Witness) {
        if revision > self.revision {
            *self = Known { revision, witness };
        }
    }
}

struct Order<'a> {
    history: &'a History,
    writes: &'a Writes,
    changes: &'a Changes,
    /// See [`Changes::created`].
    created: &'a [u64],
    /// For each change, the next deletion of its key, if any.
    next_deletion: Vec<Option<u32>>,
    /// The first invocation of a deletion with an unknown revision, by key.
    unplaced_deletions: FxHashMap<Value, u32>,
}

pub fn check(history: &History, writes: &Writes, changes: &Changes, found: &mut Found) {
    let order = Order::new(history, writes, changes);
    // The highest observed revision at the invocation of each operation.
    let nothing = Known {
        revision: 0,
        witness: Witness::Nothing,
    };
    let mut before = vec![nothing; history.operations.len()];
    let mut known = nothing;
    for moment in moments(history) {
        match moment {
            Moment::Invocation(number) => before[number as usize] = known,
            Moment::Event(index) => {
                let revision = history.watch_events[index as usize].revision;
                known.raise(revision, Witness::Event(index));
            }
            Moment::Completion(number) => {
                let operation = &history.operations[number as usize];
                if operation.outcome != Outcome::Ok {
                    continue;
                }
                let revision = match history.function_name(operation) {
                    "read" => order.read(number, before[number as usize], found),
                    _ => order.created[number as usize],
                };
                known.raise(revision, Witness::Operation(number));
            }
        }
    }
    for (number, (revision, before)) in (0u32..).zip(order.created.iter().zip(&before)) {
        if *revision > 0 && *revision <= before.revision {
            found.add(kinds::REVISION_ORDER, || {
                (order.too_early(number, *revision, *before), None)
            });
        }
    }
}

impl<'a> Order<'a> {
    fn new(history: &'a History, writes: &'a Writes, changes: &'a Changes) -> Order<'a> {
        let created = &changes.created;
        let mut next_deletion = vec![None; changes.by_number.len()];
        let mut following: FxHashMap<Value, u32> = FxHashMap::default();
        for number in (0..changes.by_number.len() as u32).rev() {
            let change = changes.get(number);
            next_deletion[number as usize] = following.get(&change.key).copied();
            if change.value.is_null() {
                following.insert(change.key, number);
            }
        }
        let mut unplaced_deletions: FxHashMap<Value, u32> = FxHashMap::default();
        for (key, number) in writes.all_deletions() {
            let operation = &history.operations[number as usize];
            if created[number as usize] == 0 {
                unplaced_deletions.entry(key).or_insert(operation.invoke);
            }
        }
        Order {
            history,
            writes,
            changes,
            created,
            next_deletion,
            unplaced_deletions,
        }
    }

    /// Checks a read. `before` is the highest revision observed at its invocation. Returns the revision of
    /// the value that it read.
    fn read(&self, number: u32, before: Known, found: &mut Found) -> u64 {
        let operation = &self.history.operations[number as usize];
        let key = self.history.keys[operation.key as usize];
        let of_key = self.changes.of(Some(key));
        // The changes of the key that were known before the read.
        let known = self.changes.since(of_key, before.revision.saturating_add(1));
        let latest = known.checked_sub(1).map(|index| of_key[index]);
        if operation.output.is_null() {
            if let Some(latest) = latest
                && !self.may_be_absent(key, latest, operation.complete)
            {
                found.add(kinds::STALE_READ, || (self.stale(number, latest, before), None));
            }
            return 0;
        }
        let may_have_written = |writer: u32| {
            let write = &self.history.operations[writer as usize];
            write.outcome != Outcome::Fail && write.invoke < operation.complete
        };
        let writer = match self.writes.of(key, operation.output) {
            Some(Writer::Several) => return 0,
            Some(Writer::Only(writer)) if may_have_written(writer) => writer,
            // The value can only be the initial value, which any change replaces.
            _ => {
                if let Some(latest) = latest {
                    found.add(kinds::STALE_READ, || (self.stale(number, latest, before), None));
                }
                return 0;
            }
        };
        let revision = self.created[writer as usize];
        if let Some(latest) = latest
            && revision > 0
            && revision < self.changes.get(latest).revision
        {
            found.add(kinds::STALE_READ, || (self.stale(number, latest, before), None));
        }
        revision
    }

    /// Whether the key may have been absent between its `latest` known change and the event `until`.
    fn may_be_absent(&self, key: Value, latest: u32, until: u32) -> bool {
        let has_begun = |number: u32| {
            let writer = self.changes.get(number).writer;
            writer.is_none_or(|writer| self.history.operations[writer as usize].invoke < until)
        };
        self.changes.get(latest).value.is_null()
            || self.next_deletion[latest as usize].is_some_and(has_begun)
            || self
                .unplaced_deletions
                .get(&key)
                .is_some_and(|invoke| *invoke < until)
    }

    fn stale(&self, number: u32, latest: u32, before: Known) -> Anomaly {
        let operation = &self.history.operations[number as usize];
        let key = self.history.keys[operation.key as usize];
        let latest = self.changes.get(latest);
        let (client, key) = (client(self.history, operation), key_name(self.history, key));
        let result = match operation.output.is_null() {
            true => format!("found no value at {key}"),
            false => format!("read {} from {key}", value(self.history, operation.output)),
        };
        let sentence = format!(
            "{} {result}, but began after {}, which follows {}.",
            capitalized(&client),
            self.knowledge(before),
            described_without_key(self.history, latest)
        );
        let writer = latest.writer.filter(|writer| *writer != number);
        self.anomaly(
            kinds::STALE_READ,
            sentence,
            [Some(number), writer, operation_of(before)],
        )
    }

    fn too_early(&self, number: u32, revision: u64, before: Known) -> Anomaly {
        let sentence = format!(
            "The change that {} made has revision {revision}, but it began after {}.",
            client(self.history, &self.history.operations[number as usize]),
            self.knowledge(before)
        );
        self.anomaly(
            kinds::REVISION_ORDER,
            sentence,
            [Some(number), operation_of(before), None],
        )
    }

    /// `client 3 had received revision 58`.
    fn knowledge(&self, known: Known) -> String {
        let revision = known.revision;
        match known.witness {
            Witness::Event(index) => {
                let client = receiver(self.history, index);
                format!("client {client} had received revision {revision}")
            }
            Witness::Operation(number) => {
                let client = client(self.history, &self.history.operations[number as usize]);
                format!("{client} had seen revision {revision}")
            }
            Witness::Nothing => format!("revision {revision}"),
        }
    }

    fn anomaly(&self, kind: Kind, sentence: String, operations: [Option<u32>; 3]) -> Anomaly {
        Anomaly {
            kind,
            sentence,
            rule: EventPromise::Linearizable.rule(),
            operations: operations.into_iter().flatten().collect(),
        }
    }
}

fn operation_of(known: Known) -> Option<u32> {
    match known.witness {
        Witness::Operation(number) => Some(number),
        Witness::Event(_) | Witness::Nothing => None,
    }
}

enum Moment {
    Invocation(u32),
    Completion(u32),
    /// An event of a subscription, as an index in `History::watch_events`.
    Event(u32),
}

/// All invocations, completions and subscription events, in file order.
fn moments(history: &History) -> impl Iterator<Item = Moment> + use<> {
    let mut slots: Vec<Option<Moment>> = Vec::new();
    let mut put = |event: u32, moment: Moment| {
        let index = event as usize;
        if index >= slots.len() {
            slots.resize_with(index + 1, || None);
        }
        slots[index] = Some(moment);
    };
    for (number, operation) in (0u32..).zip(&history.operations) {
        put(operation.invoke, Moment::Invocation(number));
        if operation.complete != NEVER {
            put(operation.complete, Moment::Completion(number));
        }
    }
    for (index, event) in (0u32..).zip(&history.watch_events) {
        put(event.event, Moment::Event(index));
    }
    slots.into_iter().flatten()
}

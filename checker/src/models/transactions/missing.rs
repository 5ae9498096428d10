//! Applies the [rule for a loss](crate::model::loss) to a write that the last reads of transactions miss.

use super::definition::kinds;
use crate::model::anomalies::{Anomaly, marked};
use crate::model::loss::{Absence, Ending, Replicas, is_read_only};
use crate::proof::format::{client, plain};
use history::replicas::Replica;
use history::text::array_elements;
use history::transaction::{self, Step};
use history::{History, Operation, Outcome};
use isolation::Loss;
use rustc_hash::{FxHashMap, FxHashSet};

const RULE: &str = "Eventually every node returns all acknowledged writes, at any isolation level.";

/// The anomaly to report in place of a loss that the history does not prove.
pub(super) fn unless_lost(history: &History, loss: &Loss) -> Option<Anomaly> {
    let numbers = <[u32; 2]>::try_from(loss.transactions.as_slice()).ok()?;
    let [writer, reader] = numbers.map(|it| &history.operations[it as usize]);
    let writes = Vec::from_iter(steps(history, writer).filter(|it| !it.is_read()));
    let is_missed = |write: &&Step<'_>| returns(history, reader, write.key, write.value) == Some(false);
    let missed = Vec::from_iter(writes.iter().filter(is_missed));
    // A register may also lack a value because a later write has replaced it.
    let is_named = |write: &&&Step<'_>| {
        loss.sentence
            .0
            .contains(&isolation::Part::Key(write.key.to_owned()))
    };
    let write = missed.iter().rfind(is_named)?;
    if is_lost(history, writer, write, reader) {
        return None;
    }
    let sentence = format!(
        "In the end, {} did not find the acknowledged {} in {}.",
        client(history, reader),
        marked(write.value),
        plain(write.key.trim_matches('"'))
    );
    Some(kinds::MISSING.anomaly(sentence, RULE, &numbers))
}

fn is_lost(history: &History, writer: &Operation, write: &Step<'_>, reader: &Operation) -> bool {
    let found = FxHashSet::from_iter(values_read(history, reader, write.key).into_iter().flatten());
    let mut absence = Absence {
        origins: Replicas::from_iter([Replica::of(history, writer)]),
        shown_by: Replicas::default(),
        missed_by: Replicas::default(),
        is_skipped: false,
    };
    let mut numbers = Vec::new();
    let mut last_reads = FxHashMap::default();
    for (number, operation) in (0u32..).zip(&history.operations) {
        let on_key = || steps(history, operation).filter(|it| it.key == write.key);
        if on_key().next().is_some() || !is_read_only(history, operation) {
            numbers.push(number);
        }
        absence.is_skipped |=
            writer.precedes(operation) && on_key().any(|it| !it.is_read() && found.contains(it.value));
        if let Some(is_shown) = returns(history, operation, write.key, write.value) {
            let replica = Replica::of(history, operation);
            absence.shown_by.extend(is_shown.then_some(replica));
            // `reader` is the first of the last reads.
            last_reads.insert(replica, !is_shown && operation.invoke >= reader.invoke);
        }
    }
    absence.missed_by.extend(
        last_reads
            .into_iter()
            .filter_map(|(replica, misses)| misses.then_some(replica)),
    );
    Ending::new(history, &numbers).proves_loss(&absence)
}

/// Whether a transaction read a value from a key. `None` if it did not read the key.
pub(super) fn returns(history: &History, operation: &Operation, key: &str, value: &str) -> Option<bool> {
    Some(values_read(history, operation, key)?.contains(&value))
}

/// The elements of a list, or the value of a register, in the last read of a key.
fn values_read<'h>(history: &'h History, operation: &Operation, key: &str) -> Option<Vec<&'h str>> {
    let reads = steps(history, operation).filter(|it| it.is_read() && it.key == key);
    match reads.last()?.value {
        _ if operation.outcome != Outcome::Ok => None,
        list if list.starts_with('[') => Some(array_elements(list, 1).map(|(json, _)| json).collect()),
        value => Some(vec![value]),
    }
}

fn steps<'h>(history: &'h History, operation: &Operation) -> impl Iterator<Item = Step<'h>> + use<'h> {
    let text = if operation.output.is_null() {
        operation.input
    } else {
        operation.output
    };
    transaction::steps(&history.values, text).map_while(Result::ok)
}

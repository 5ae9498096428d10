//! Lost writes: committed writes that are missing at the end of a run, on all nodes or on some.
//!
//! No isolation level requires data to survive a crash. A store that forgets everything may even be
//! serializable, because its last reads could be ordered first. So this module compares the last reads
//! directly with the writes.
//!
//! Read next: `last_reads` for the reads that count.

mod last_reads;

use crate::DataType;
use crate::anomaly::{Part, Sentence};
use crate::record::{Record, RecordStep};
use crate::transactions::{NONE, Seen, TransactionStep, Transactions, Write};
use history::replicas::{Disturbance, Outages};
use history::text::counted;
use history::timeline::{CATCH_UP_NS, phases};
use history::{Operation, Outcome, replicas};
use last_reads::{LastRead, is_older, last_reads, longest_lag_ns};
use rustc_hash::FxHashMap;

/// Committed writes that the last reads do not return.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Loss {
    /// Whether the nodes diverged: some still return the writes, or they disagree about concurrent writes.
    pub nodes_differ: bool,
    /// Number of affected keys.
    pub keys: usize,
    /// Numbers of the operations that show one example, in the order of their invocations.
    pub transactions: Vec<u32>,
    /// The loss in one sentence.
    pub sentence: Sentence,
}

/// A missing write of one key, and the reads that show the loss.
#[derive(Clone, Copy, Debug)]
struct Missing {
    write: u32,
    /// The read that does not return the write.
    reader: u32,
    shown_to: Option<u32>,
    count: usize,
}

/// Compares the last reads with the committed writes. Writes that are lost everywhere come first, then writes
/// on which nodes differ.
pub(crate) fn losses(transactions: &Transactions<'_>) -> Vec<Loss> {
    let outages = Outages::new(transactions.history);
    let losses = overdue(transactions, &outages, CATCH_UP_NS, Lag::Ended);
    if losses.is_empty() || !phases(transactions.history).is_empty() {
        return losses;
    }
    let catch_up_ns = replicas::catch_up_ns(longest_lag_ns(transactions, &outages));
    let losses = overdue(transactions, &outages, catch_up_ns, Lag::Ended);
    if !losses.is_empty() {
        return losses;
    }
    overdue(transactions, &outages, CATCH_UP_NS, Lag::Unbounded)
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Lag {
    /// Only a fault can still delay a write.
    Ended,
    /// Any write may be late, so a node misses only the writes that it had returned.
    Unbounded,
}

/// A last read, and the reasons for which it may miss a write.
struct Read {
    reader: u32,
    seen: Seen,
    remembered: Option<Seen>,
    disturbance: Disturbance,
    lag: Lag,
}

impl Read {
    /// Whether a write may not have reached this replica from the node of the transaction `source`.
    fn may_await(&self, transactions: &Transactions<'_>, source: u32) -> bool {
        self.lag == Lag::Unbounded || self.disturbance.may_withhold(transactions.operation(source))
    }

    /// Whether the replica has returned to an older state.
    fn has_forgotten(&self, transactions: &Transactions<'_>) -> bool {
        self.remembered
            .is_some_and(|newer| is_older(transactions, self.seen, newer))
    }
}

/// The losses, if replicas need `catch_up_ns` after a write or a fault.
fn overdue(transactions: &Transactions<'_>, outages: &Outages, catch_up_ns: u64, lag: Lag) -> Vec<Loss> {
    let (mut lost, mut differing) = (Vec::new(), Vec::new());
    let by_key = writes_by_key(transactions);
    let last_reads = last_reads(transactions, outages, catch_up_ns);
    let with_excuses = |&LastRead {
                            reader,
                            seen,
                            remembered,
                        }: &LastRead| Read {
        reader,
        seen,
        remembered,
        disturbance: outages.around(transactions.operation(reader), catch_up_ns),
        lag,
    };
    for (key, writes) in (0u32..).zip(&by_key) {
        let Some(reads) = last_reads.get(&key).filter(|_| !writes.is_empty()) else {
            continue;
        };
        let reads = &Vec::from_iter(reads.iter().map(with_excuses));
        let missing = match transactions.data {
            DataType::Lists => missing_elements(transactions, key, writes, reads),
            DataType::Registers => missing_value(transactions, writes, reads),
        };
        match missing {
            Some(missing) if missing.shown_to.is_some() => differing.push(missing),
            Some(missing) => lost.push(missing),
            None => {}
        }
    }
    let groups = [lost, differing].into_iter();
    groups
        .filter_map(|group| describe(transactions, &group))
        .collect()
}

/// For each key, the externally visible writes of transactions that did not fail.
fn writes_by_key(transactions: &Transactions<'_>) -> Vec<Vec<u32>> {
    let mut by_key = vec![Vec::new(); transactions.keys.len()];
    for (number, write) in (0u32..).zip(&transactions.writes) {
        let counts = write.is_last || transactions.data == DataType::Lists;
        if counts && writer(transactions, write).outcome != Outcome::Fail {
            by_key[write.key as usize].push(number);
        }
    }
    by_key
}

fn writer<'h>(transactions: &Transactions<'h>, write: &Write) -> &'h Operation {
    transactions.operation(write.transaction)
}

/// Checks that a register holds the last acknowledged write, or a write that overlapped it.
fn missing_value(transactions: &Transactions<'_>, writes: &[u32], reads: &[Read]) -> Option<Missing> {
    let operation = |write: u32| writer(transactions, &transactions.writes[write as usize]);
    let acknowledged = writes
        .iter()
        .filter(|write| operation(**write).outcome == Outcome::Ok);
    let last = acknowledged
        .max_by_key(|write| operation(**write).invoke)
        .copied();
    let is_outdated = |read: &&Read| match (read.seen, last) {
        (Seen::First(_), Some(_)) => true,
        (Seen::Written(seen), Some(last)) => operation(seen).precedes(operation(last)),
        // Values that no transaction wrote are reported as other anomalies.
        _ => false,
    };
    let is_excused = |read: &Read, write: u32| {
        read.may_await(transactions, transactions.writes[write as usize].transaction)
            && !read.has_forgotten(transactions)
    };
    if let Some(write) = last
        && let Some(outdated) = reads
            .iter()
            .filter(is_outdated)
            .find(|read| !is_excused(read, write))
    {
        let current = reads.iter().find(|read| !is_outdated(read));
        return Some(Missing {
            write,
            reader: outdated.reader,
            shown_to: current.map(|read| read.reader),
            count: 1,
        });
    }
    // Among overlapping writes, every node must choose the same winner.
    let pairs = reads
        .iter()
        .flat_map(|one| reads.iter().map(move |other| (one, other)));
    let mut differing = pairs.filter_map(|(one, other)| {
        let (Seen::Written(shown), Seen::Written(instead)) = (one.seen, other.seen) else {
            return None;
        };
        // A write with an unknown outcome may have taken effect between the two reads.
        let may_be_newer = operation(instead).outcome == Outcome::Info;
        let is_certain = must_be_visible(transactions, shown, one, other) && !may_be_newer;
        let are_connected =
            !other.may_await(transactions, one.reader) && !one.may_await(transactions, other.reader);
        (shown != instead && is_certain && are_connected && !is_excused(other, shown))
            .then_some((shown, one, other))
    });
    differing.next().map(|(write, one, other)| Missing {
        write,
        reader: other.reader,
        shown_to: Some(one.reader),
        count: 1,
    })
}

/// Whether `other` must return a write that `one` returned. A write with an unknown outcome may take effect
/// between two reads.
fn must_be_visible(transactions: &Transactions<'_>, write: u32, one: &Read, other: &Read) -> bool {
    let writer = writer(transactions, &transactions.writes[write as usize]);
    let [one, other] = [one, other].map(|read| transactions.operation(read.reader));
    writer.outcome == Outcome::Ok || one.precedes(other)
}

/// Checks that a list contains all acknowledged elements, and all elements that another node returned.
fn missing_elements(
    transactions: &Transactions<'_>,
    key: u32,
    writes: &[u32],
    reads: &[Read],
) -> Option<Missing> {
    // Few keys have contradictory lists, so only search `others` if this key does.
    let is_contradictory = reads.iter().any(|read| read.seen == Seen::Other);
    let others = transactions.others.iter();
    let others = others.filter(|list| is_contradictory && list.key == key);
    let others: FxHashMap<u32, &Vec<u32>> = others.map(|list| (list.reader, &list.elements)).collect();
    let has = |read: &Read, write: u32| match read.seen {
        Seen::First(length) => {
            let place = transactions.writes[write as usize].place;
            place != NONE && place < length
        }
        Seen::Other => others
            .get(&read.reader)
            .is_none_or(|elements| elements.contains(&write)),
        Seen::Written(_) | Seen::Unwritten => true,
    };
    let mut found: Option<Missing> = None;
    for write in writes {
        let is_acknowledged =
            writer(transactions, &transactions.writes[*write as usize]).outcome == Outcome::Ok;
        let shown_to = reads.iter().find(|read| has(read, *write));
        let misses = |read: &&Read| {
            let must_be_visible = |shown_to: &Read| {
                must_be_visible(transactions, *write, shown_to, read)
                    && !read.may_await(transactions, shown_to.reader)
            };
            let Write {
                place, transaction, ..
            } = transactions.writes[*write as usize];
            let was_returned =
                matches!(read.remembered, Some(Seen::First(length)) if place != NONE && place < length);
            !has(read, *write)
                && (is_acknowledged || shown_to.is_some_and(must_be_visible))
                && (was_returned || !read.may_await(transactions, transaction))
        };
        let Some(reader) = reads.iter().find(misses) else {
            continue;
        };
        let count = found.map_or(0, |found| found.count) + 1;
        let missing = Missing {
            write: *write,
            reader: reader.reader,
            shown_to: shown_to.map(|read| read.reader),
            count,
        };
        found = match found {
            // Prefer an example that is lost on all nodes to one that some nodes still have.
            Some(first) if first.shown_to.is_none() || missing.shown_to.is_some() => {
                Some(Missing { count, ..first })
            }
            _ => Some(missing),
        };
    }
    found
}

/// Describes a group of affected keys by their count and the first example.
fn describe(transactions: &Transactions<'_>, group: &[Missing]) -> Option<Loss> {
    let first = group.first()?;
    let write = &transactions.writes[first.write as usize];
    let record = Record::new(transactions, write.transaction)?;
    let index = transactions
        .steps(write.transaction)
        .iter()
        .position(|step| *step == TransactionStep::Write(first.write));
    let step = &record.steps[index?];
    let sentence = match first.shown_to {
        None => lost(transactions, group, step)?,
        Some(shown_to) => differing(transactions, group, shown_to, step),
    };
    let mut members: Vec<u32> = [write.transaction, first.reader]
        .into_iter()
        .chain(first.shown_to)
        .collect();
    members.sort_unstable();
    members.dedup();
    Some(Loss {
        nodes_differ: first.shown_to.is_some(),
        keys: group.len(),
        transactions: members,
        sentence,
    })
}

/// `10 lists lost 12 acknowledged appends: in the end, x no longer had 5, for example.`
fn lost(transactions: &Transactions<'_>, group: &[Missing], write: &RecordStep<'_>) -> Option<Sentence> {
    let (noun, write_noun) = nouns(transactions.data);
    let key = Part::Key(write.key.to_owned());
    let (keys, key) = match group.len() {
        1 => (key, Part::Text("it".to_owned())),
        keys => (Part::Text(counted(keys, noun)), key),
    };
    let writes: usize = group.iter().map(|missing| missing.count).sum();
    let mut parts = vec![
        ("keys", keys),
        ("writes", Part::Text(counted(writes, write_noun))),
        ("key", key),
        ("value", Part::Value(write.values[0].to_owned())),
    ];
    let text = match transactions.data {
        DataType::Lists => "{keys} lost {writes}: in the end, {key} did not have {value}",
        DataType::Registers => {
            let reader = Record::new(transactions, group[0].reader)?;
            let mut steps = reader.steps.iter().rev();
            let read = steps.find(|step| !step.is_write && step.key_number == write.key_number)?;
            let held = read.values.first().copied().unwrap_or("null");
            parts.push(("held", Part::Value(held.to_owned())));
            "{keys} lost {writes}: in the end, {key} held {held} and not {value}"
        }
    };
    Some(Sentence::new(text, &parts).text(if writes > 1 { ", for example." } else { "." }))
}

/// The nouns for a key and for a write.
fn nouns(data: DataType) -> (&'static str, &'static str) {
    match data {
        DataType::Lists => ("list", "acknowledged append"),
        DataType::Registers => ("register", "acknowledged write"),
    }
}

/// `Nodes diverged: in the end, n1 had 5 in x, and n2 did not.`
fn differing(
    transactions: &Transactions<'_>,
    group: &[Missing],
    shown_to: u32,
    write: &RecordStep<'_>,
) -> Sentence {
    let node = |reader: u32, unknown: &str| {
        let node = transactions.history.node_name(transactions.operation(reader));
        Part::Text(history::text::visible(node.unwrap_or(unknown), 40))
    };
    let (noun, _) = nouns(transactions.data);
    let parts = [
        ("keys", Part::Text(counted(group.len(), noun))),
        ("one", node(shown_to, "one read")),
        ("other", node(group[0].reader, "another")),
        ("key", Part::Key(write.key.to_owned())),
        ("value", Part::Value(write.values[0].to_owned())),
    ];
    let text = match group.len() {
        1 => "Nodes diverged: in the end, {one} had {value} in {key}, and {other} did not.",
        _ => {
            "Nodes diverged in {keys}: in the end, {one} had {value} in {key}, for example, and {other} did not."
        }
    };
    Sentence::new(text, &parts)
}

#[cfg(test)]
mod tests;

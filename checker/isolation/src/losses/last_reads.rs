//! Selects the reads that have to show the final state. A read counts only if it began a while after the last write, so that
//! every node had time to catch up. A fault may still explain some of the writes that such a read misses.
//!
//! A history without such a pause after its writes shows a loss only if the whole store is empty at the end, although
//! earlier reads returned data.

use super::writer;
use crate::transactions::{Seen, TransactionStep, Transactions};
use history::replicas::{Outages, Replica};
use history::timeline::{phases, settled_ns};
use history::{NEVER, Outcome};
use rustc_hash::{FxHashMap, FxHashSet};

/// The last read of a key on one replica.
#[derive(Clone, Copy, Debug)]
pub(super) struct LastRead {
    pub reader: u32,
    pub seen: Seen,
    /// The newest state that the replica had returned earlier, unless it may have restarted since.
    pub remembered: Option<Seen>,
}

/// The last reads by key, one for each replica.
pub(super) fn last_reads(
    transactions: &Transactions<'_>,
    outages: &Outages,
    catch_up_ns: u64,
) -> FxHashMap<u32, Vec<LastRead>> {
    let history = transactions.history;
    let updates = || {
        let writers = transactions
            .writes
            .iter()
            .map(|write| writer(transactions, write));
        writers.filter(|writer| writer.outcome != Outcome::Fail)
    };
    let last_event = updates().map(|update| match update.complete {
        NEVER => update.invoke,
        complete => complete,
    });
    let last_event = last_event.max();
    let is_isolated = |reader: u32| {
        outages
            .around(transactions.operation(reader), catch_up_ns)
            .is_isolated()
    };
    let reads_from = |from_ns: u64| {
        let mut last: FxHashMap<(u32, Replica), LastRead> = FxHashMap::default();
        let reads = (0u32..).zip(&history.operations).filter(|(_, read)| {
            read.outcome == Outcome::Ok && Some(read.invoke) > last_event && read.start_ns >= from_ns
        });
        for (reader, read) in reads {
            for step in transactions.steps(reader) {
                if let TransactionStep::Read { key, seen } = *step {
                    let this = LastRead {
                        reader,
                        seen,
                        remembered: None,
                    };
                    let known = last.entry((key, Replica::of(history, read))).or_insert(this);
                    // A fault does not excuse a result that the replica had returned before.
                    if known.seen != seen || !outages.may_delay(read, catch_up_ns) {
                        *known = this;
                    }
                }
            }
        }
        add_memories(transactions, outages, &mut last);
        let mut by_key: FxHashMap<u32, Vec<LastRead>> = FxHashMap::default();
        for ((key, ..), read) in last {
            by_key.entry(key).or_default().push(read);
        }
        by_key
            .values_mut()
            .for_each(|reads| reads.sort_unstable_by_key(|read| read.reader));
        by_key
    };
    let settled = settled_ns(history, updates(), catch_up_ns).map_or_default(reads_from);
    if settled.values().flatten().any(|read| !is_isolated(read.reader)) || !phases(history).is_empty() {
        return settled;
    }
    let mut latest = reads_from(0);
    for reads in latest.values_mut() {
        reads.sort_by_cached_key(|read| !is_isolated(read.reader));
        reads.drain(..reads.len() - 1);
    }
    if is_emptied(transactions, &latest) {
        latest
    } else {
        settled
    }
}

/// Sets [`LastRead::remembered`].
fn add_memories(
    transactions: &Transactions<'_>,
    outages: &Outages,
    last: &mut FxHashMap<(u32, Replica), LastRead>,
) {
    let history = transactions.history;
    // The final reads of a run need no further proof.
    if last.is_empty() || !phases(history).is_empty() {
        return;
    }
    for (reader, earlier) in (0u32..)
        .zip(&history.operations)
        .filter(|(_, it)| it.outcome == Outcome::Ok)
    {
        for step in transactions.steps(reader) {
            if let TransactionStep::Read {
                key,
                seen: seen @ (Seen::First(_) | Seen::Written(_)),
            } = *step
                && let Some(read) = last.get_mut(&(key, Replica::of(history, earlier)))
                && read
                    .remembered
                    .is_none_or(|known| is_older(transactions, known, seen))
                && outages.must_remember(earlier, transactions.operation(read.reader))
            {
                read.remembered = Some(seen);
            }
        }
    }
}

/// Whether one state of a key certainly came before another.
pub(super) fn is_older(transactions: &Transactions<'_>, old: Seen, new: Seen) -> bool {
    let writer_of = |write: u32| writer(transactions, &transactions.writes[write as usize]);
    match (old, new) {
        (Seen::First(old), Seen::First(new)) => old < new,
        (Seen::First(_), Seen::Written(_)) => true,
        (Seen::Written(old), Seen::Written(new)) => writer_of(old).precedes(writer_of(new)),
        _ => false,
    }
}

/// Whether several keys had been read with content, and the latest reads find all of them empty.
fn is_emptied(transactions: &Transactions<'_>, latest: &FxHashMap<u32, Vec<LastRead>>) -> bool {
    const KEYS_MIN: usize = 3;
    let mut had_content: FxHashSet<u32> = FxHashSet::default();
    for transaction in 0..transactions.count() as u32 {
        for step in transactions.steps(transaction) {
            if let TransactionStep::Read { key, seen } = step
                && *seen != Seen::First(0)
            {
                had_content.insert(*key);
            }
        }
    }
    let is_empty = |key: &u32| {
        let reads = latest.get(key);
        reads.is_some_and(|reads| reads.iter().all(|read| read.seen == Seen::First(0)))
    };
    had_content.len() >= KEYS_MIN && had_content.iter().all(is_empty)
}

/// The longest time for which a replica missed an acknowledged write before it returned that write. The lag of a
/// node that is cut off says nothing about the other nodes, and does not count.
pub(super) fn longest_lag_ns(transactions: &Transactions<'_>, outages: &Outages) -> u64 {
    let history = transactions.history;
    let mut previous = FxHashMap::default();
    let mut longest_ns = 0;
    for (reader, read) in (0u32..)
        .zip(&history.operations)
        .filter(|(_, it)| it.outcome == Outcome::Ok)
    {
        for step in transactions.steps(reader) {
            let TransactionStep::Read { key, seen } = *step else {
                continue;
            };
            let Some((before, miss)) = previous.insert((key, Replica::of(history, read)), (seen, read))
            else {
                continue;
            };
            let writer_of = |write: u32| Some(writer(transactions, transactions.writes.get(write as usize)?));
            let arrived = match (before, seen) {
                (Seen::First(old), Seen::First(new)) if old < new => {
                    writer_of(transactions.keys[key as usize].elements[old as usize])
                }
                (Seen::First(_), Seen::Written(new)) => writer_of(new),
                (Seen::Written(old), Seen::Written(new)) => {
                    writer_of(new).filter(|new| writer_of(old).is_some_and(|old| old.precedes(new)))
                }
                _ => None,
            };
            if let Some(write) = arrived.filter(|it| it.outcome == Outcome::Ok) {
                longest_ns = longest_ns.max(outages.unexplained_lag_ns(write, miss));
            }
        }
    }
    longest_ns
}

//! Proves that an order of the transactions explains a history, by replaying them in that order.
//!
//! The replay uses neither the graph nor the search that found the order. It compares each read with the
//! state that the preceding transactions have left.

use crate::accesses::{Accesses, Write};
use crate::graph::Graph;
use crate::level::{Base, Order};
use crate::transactions::{NONE, Transactions};
use crate::{DataType, Level};
use rustc_hash::FxHashMap;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Event {
    Start(u32),
    /// The writes of the transaction take effect.
    Commit(u32),
}

/// Converts an order of graph nodes to a run: a sequence of starts and commits.
pub(crate) fn events(graph: &Graph, nodes: &[u32]) -> Vec<Event> {
    let mut events = Vec::with_capacity(2 * graph.members.len());
    for node in nodes {
        let Some(transaction) = graph.transaction(*node) else {
            continue;
        };
        if (*node as usize) < graph.members.len() {
            events.push(Event::Start(transaction));
        }
        if *node >= graph.commits {
            events.push(Event::Commit(transaction));
        }
    }
    events
}

/// The transactions of a run in the order of their commits.
pub(crate) fn commits(events: &[Event]) -> Vec<u32> {
    let commits = events.iter().filter_map(|event| match event {
        Event::Start(_) => None,
        Event::Commit(transaction) => Some(*transaction),
    });
    commits.collect()
}

#[derive(Clone, Copy)]
struct State {
    length: u32,
    /// The transaction that wrote a register last, or [`NONE`].
    writer: u32,
    /// Number of transactions that have written the key.
    changes: u32,
}

/// Whether a run commits every transaction, respects the order that the level requires, and reproduces every
/// read.
pub(crate) fn is_explained(
    transactions: &Transactions<'_>,
    accesses: &Accesses<'_>,
    level: Level,
    events: &[Event],
) -> bool {
    let empty = State {
        length: 0,
        writer: NONE,
        changes: 0,
    };
    let mut run = Run {
        transactions,
        accesses,
        level,
        states: vec![empty; transactions.keys.len()],
        changes_at_start: FxHashMap::default(),
        has_committed: vec![false; transactions.count()],
    };
    let are_legal = events.iter().all(|event| match event {
        Event::Start(transaction) => run.start(*transaction),
        Event::Commit(transaction) => run.commit(*transaction),
    });
    let committed = accesses.committed(level);
    are_legal
        && committed
            .iter()
            .all(|transaction| run.has_committed[*transaction as usize])
        && keeps_order(accesses, level, events)
}

struct Run<'a, 'h> {
    transactions: &'a Transactions<'h>,
    accesses: &'a Accesses<'h>,
    level: Level,
    /// The state of each key.
    states: Vec<State>,
    /// For each open transaction, the change counts of its written keys when it started.
    changes_at_start: FxHashMap<u32, Vec<u32>>,
    has_committed: Vec<bool>,
}

impl Run<'_, '_> {
    /// Compares the reads of a transaction with the current state. Returns whether they are legal.
    fn start(&mut self, transaction: u32) -> bool {
        let writes = self.accesses.writes(transaction).iter();
        let changes = writes.map(|write| self.states[write.key as usize].changes);
        self.changes_at_start.insert(transaction, changes.collect());
        let mut reads = self.accesses.reads(transaction).iter();
        reads.all(|read| {
            let state = &self.states[read.key as usize];
            match (self.level.base(), self.transactions.data) {
                (Base::Writes, _) => true,
                (Base::Atomic | Base::Causal, _) => unreachable!("`visibility` replays these levels"),
                (Base::Reads, DataType::Lists) => read.length <= state.length,
                (Base::Reads, DataType::Registers) => {
                    read.writer == NONE || self.has_committed[read.writer as usize]
                }
                (Base::Snapshots | Base::Everything, DataType::Lists) => read.length == state.length,
                (Base::Snapshots | Base::Everything, DataType::Registers) => read.writer == state.writer,
            }
        })
    }

    /// Applies the writes of a transaction. Returns whether that is legal: no written key has changed since
    /// the transaction started, and the elements match the order that reads showed.
    fn commit(&mut self, transaction: u32) -> bool {
        let Some(changes) = self.changes_at_start.remove(&transaction) else {
            return false;
        };
        let writes = self.accesses.writes(transaction);
        let is_unchanged =
            |(write, changes): (&Write, &u32)| self.states[write.key as usize].changes == *changes;
        if !writes.iter().zip(&changes).all(is_unchanged) {
            return false;
        }
        let mut writes = writes.to_vec();
        writes.sort_unstable_by_key(|write| (write.key, write.place));
        for write in writes {
            let longest = self.transactions.keys[write.key as usize].elements.len() as u32;
            let state = &mut self.states[write.key as usize];
            // Elements that were never read come after all others.
            let place = match write.place {
                NONE => state.length.max(longest),
                place if place < state.length => return false,
                place => place,
            };
            (state.length, state.writer) = (place + 1, transaction);
            state.changes += 1;
        }
        let has_committed = &mut self.has_committed[transaction as usize];
        !std::mem::replace(has_committed, true)
    }
}

/// Whether the run respects the level's process or real-time order: each transaction starts after its
/// predecessors have committed.
fn keeps_order(accesses: &Accesses<'_>, level: Level, events: &[Event]) -> bool {
    // Scanning backwards: the earliest completion among the transactions that commit later, overall or per
    // process.
    let mut earliest: FxHashMap<u32, u32> = FxHashMap::default();
    events.iter().rev().all(|event| {
        let (Event::Start(transaction) | Event::Commit(transaction)) = event;
        let operation = accesses.operation(*transaction);
        let group = match level.order() {
            Order::Any => return true,
            Order::Process => operation.process,
            Order::RealTime => 0,
        };
        let earliest = earliest.entry(group).or_insert(history::NEVER);
        match event {
            Event::Start(_) => *earliest >= operation.invoke,
            Event::Commit(_) => {
                *earliest = (*earliest).min(operation.complete);
                true
            }
        }
    })
}

#[cfg(test)]
mod tests {
    use super::Event::{Commit, Start};
    use super::*;
    use crate::direct::Direct;

    /// Whether a run explains transactions that followed each other in real time.
    fn explains(transactions: &[&str], level: Level, run: &[Event]) -> bool {
        let mut lines = String::new();
        for (process, value) in transactions.iter().enumerate() {
            for kind in ["invoke", "ok"] {
                lines += &format!(r#"{{"process":{process},"type":"{kind}","f":"txn","value":{value}}}"#);
                lines.push('\n');
            }
        }
        let history = history::read_bytes(lines.as_bytes()).unwrap();
        let transactions = Transactions::new(&history, DataType::Lists).unwrap();
        let accesses = Accesses::new(&transactions, &Direct::new(&transactions));
        is_explained(&transactions, &accesses, level, run)
    }

    const ONE_AFTER_ANOTHER: [Event; 4] = [Start(0), Commit(0), Start(1), Commit(1)];
    const REVERSED: [Event; 4] = [Start(1), Commit(1), Start(0), Commit(0)];
    const CONCURRENT: [Event; 4] = [Start(0), Start(1), Commit(0), Commit(1)];

    #[test]
    fn a_read_returns_the_state_at_the_start_of_its_transaction() {
        let seen = [r#"[["append","x",1]]"#, r#"[["r","x",[1]]]"#];
        let missed = [r#"[["append","x",1]]"#, r#"[["r","x",[]]]"#];
        for level in [Level::Serializable, Level::SnapshotIsolation] {
            assert!(explains(&seen, level, &ONE_AFTER_ANOTHER));
            assert!(!explains(&seen, level, &REVERSED));
            assert!(!explains(&missed, level, &ONE_AFTER_ANOTHER));
            assert!(explains(&missed, level, &REVERSED));
        }
        assert!(
            explains(&missed, Level::ReadCommitted, &ONE_AFTER_ANOTHER),
            "which allows old reads"
        );
    }

    #[test]
    fn a_key_that_changed_since_the_start_cannot_be_written() {
        let writes = [r#"[["append","x",1]]"#, r#"[["append","x",2]]"#];
        assert!(explains(&writes, Level::SnapshotIsolation, &ONE_AFTER_ANOTHER));
        assert!(!explains(&writes, Level::SnapshotIsolation, &CONCURRENT));
    }

    #[test]
    fn the_order_of_real_time_counts_where_the_level_requires_it() {
        let missed = [r#"[["append","x",1]]"#, r#"[["r","x",[]]]"#];
        assert!(!explains(&missed, Level::StrictSerializable, &REVERSED));
        assert!(
            explains(&missed, Level::SessionSerializable, &REVERSED),
            "the processes differ"
        );
    }

    #[test]
    fn every_transaction_commits_once() {
        let writes = [r#"[["append","x",1]]"#, r#"[["append","y",2]]"#];
        assert!(!explains(&writes, Level::Serializable, &ONE_AFTER_ANOTHER[..2]));
        let twice = [&ONE_AFTER_ANOTHER[..], &ONE_AFTER_ANOTHER[..2]].concat();
        assert!(!explains(&writes, Level::Serializable, &twice));
    }
}

//! Proves that an order of the transactions satisfies read atomic or causal consistency.
//!
//! Each process gets a replica, which receives the transactions that become visible to the process. Of two
//! writes to a key, the replica keeps the one that is later in the order. Every read has to return that write.
//! The replay uses neither the clocks nor the graph that found the order.

use super::sources::Sources;
use crate::replay::{self, Event};
use crate::transactions::NONE;
use crate::{IsLate, Level};
use rustc_hash::FxHashMap;

/// For each key, the rank of its last writer in the order.
type Replica = FxHashMap<u32, u32>;

pub(super) fn is_explained(
    sources: &Sources<'_, '_>,
    level: Level,
    order: &[u32],
    is_late: IsLate<'_>,
) -> bool {
    let (transactions, accesses) = (sources.transactions, sources.accesses);
    let events = order
        .iter()
        .flat_map(|number| [Event::Start(*number), Event::Commit(*number)]);
    let events: Vec<Event> = events.collect();
    if !replay::is_explained(transactions, accesses, Level::SessionReadCommitted, &events) {
        return false;
    }
    let mut ranks = vec![NONE; transactions.count()];
    for (rank, number) in (0u32..).zip(order) {
        ranks[*number as usize] = rank;
    }
    let receive = |replica: &mut Replica, writer: u32| {
        for write in accesses.writes(writer) {
            let last = replica.entry(write.key).or_insert(0);
            *last = ranks[writer as usize].max(*last);
        }
    };
    let process = |number: &u32| accesses.operation(*number).process;
    // A transaction with an unknown outcome has no reads, and no successor in its process.
    let mut readers = sources.committed.clone();
    readers.retain(|number| accesses.operation(*number).complete != history::NEVER);
    readers.sort_by_key(process);
    // For each transaction, the last replica that received it.
    let mut received = vec![NONE; transactions.count()];
    let mut sessions = (0u32..).zip(readers.chunk_by(|one, other| process(one) == process(other)));
    sessions.all(|(session, readers)| {
        let mut replica = Replica::default();
        readers.iter().copied().all(|reader| {
            // At read atomic, only this transaction has to see the transactions that it reads from.
            let mut snapshot = Replica::default();
            let mut visible = sources.writers(reader);
            while let Some(writer) = visible.pop() {
                if level == Level::ReadAtomic {
                    receive(&mut snapshot, writer);
                } else if writer != NONE && received[writer as usize] != session {
                    received[writer as usize] = session;
                    receive(&mut replica, writer);
                    visible.push(sources.previous[writer as usize]);
                    visible.extend(sources.writers(writer));
                }
            }
            let are_reproduced = sources.reads(reader).iter().all(|read| {
                let last = replica.get(&read.key).max(snapshot.get(&read.key));
                last.map(|rank| order[*rank as usize]) == sources.writers_of(reader, read).next()
            });
            received[reader as usize] = session;
            receive(&mut replica, reader);
            are_reproduced && !is_late()
        })
    })
}

#[cfg(test)]
mod tests {
    use super::super::{LevelResult, Visibility};
    use crate::accesses::Accesses;
    use crate::direct::Direct;
    use crate::transactions::Transactions;
    use crate::{DataType, Level};

    /// Calls `test` for transactions on registers, each of a separate process.
    fn with_visibility(transactions: &[&str], test: impl Fn(&Visibility<'_, '_>)) {
        let mut lines = String::new();
        for (process, value) in transactions.iter().enumerate() {
            for kind in ["invoke", "ok"] {
                lines += &format!(r#"{{"process":{process},"type":"{kind}","f":"txn","value":{value}}}"#);
                lines.push('\n');
            }
        }
        let history = history::read_bytes(lines.as_bytes()).unwrap();
        let transactions = Transactions::new(&history, DataType::Registers).unwrap();
        let accesses = Accesses::new(&transactions, &Direct::new(&transactions));
        test(&Visibility::new(&transactions, &accesses, &|| false).unwrap());
    }

    #[test]
    fn a_read_returns_the_last_visible_write_in_the_order() {
        let transactions = [
            r#"[["w","x",1],["w","y",1]]"#,
            r#"[["w","x",2]]"#,
            r#"[["r","y",1],["r","x",2]]"#,
        ];
        with_visibility(&transactions, |visibility| {
            for level in [Level::ReadAtomic, Level::Causal] {
                assert!(visibility.is_explained(level, &[0, 1, 2]));
                assert!(!visibility.is_explained(level, &[1, 0, 2]));
                assert!(!visibility.is_explained(level, &[0, 2, 1]));
            }
        });
    }

    /// In unit tests, these transactions are too many to keep the clocks of all chains at once.
    #[test]
    fn only_causal_visibility_is_transitive() {
        let transactions = [
            r#"[["w","z",1]]"#,
            r#"[["r","z",1]]"#,
            r#"[["w","x",1]]"#,
            r#"[["r","x",1],["w","y",1]]"#,
            r#"[["r","y",1],["r","x",null]]"#,
        ];
        with_visibility(&transactions, |visibility| {
            assert!(visibility.is_explained(Level::ReadAtomic, &[0, 1, 2, 3, 4]));
            assert!(!visibility.is_explained(Level::Causal, &[0, 1, 2, 3, 4]));
            assert!(matches!(
                visibility.decide(Level::ReadAtomic),
                LevelResult::Holds(_)
            ));
            assert!(
                matches!(visibility.decide(Level::Causal), LevelResult::Broken(core) if core == [2, 3, 4])
            );
        });
    }
}

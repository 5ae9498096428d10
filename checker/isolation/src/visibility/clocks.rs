//! Transitive visibility, computed with vector clocks.
//!
//! A *chain* is a sequence of transactions of one process. If a transaction is visible, so are the earlier
//! ones of its chain, so a clock needs one entry per chain. Every unknown outcome starts a new process, and
//! there may be thousands of chains. The clocks are therefore computed for some chains at a time.

use super::sources::Sources;
use crate::accesses::Read;
use crate::transactions::NONE;
use std::ops::{ControlFlow, Range};

/// Maximum number of clock entries in memory, unless there are more transactions.
const ENTRIES_MAX: usize = if cfg!(test) { 8 } else { 16 << 20 };

pub(super) struct Chains {
    /// The chain of each transaction.
    of: Vec<u32>,
    count: usize,
    /// For each key, the chains and numbers of its writers, sorted.
    writers: Vec<Vec<(u32, u32)>>,
}

impl Chains {
    pub fn new(sources: &Sources<'_, '_>) -> Chains {
        let mut of = vec![NONE; sources.transactions.count()];
        let mut writers = vec![Vec::new(); sources.transactions.keys.len()];
        let mut tails: Vec<u32> = Vec::new();
        for number in sources.committed.iter().copied() {
            let previous = sources.previous[number as usize];
            let chain = of.get(previous as usize).copied();
            let chain = chain.filter(|chain| tails[*chain as usize] == previous);
            let chain = chain.unwrap_or_else(|| {
                tails.push(NONE);
                tails.len() as u32 - 1
            });
            (of[number as usize], tails[chain as usize]) = (chain, number);
            for write in sources.accesses.writes(number) {
                writers[write.key as usize].push((chain, number));
            }
        }
        writers.iter_mut().for_each(|writers| writers.sort_unstable());
        Chains {
            of,
            count: tails.len(),
            writers,
        }
    }

    pub fn count(&self) -> usize {
        self.count
    }

    /// Visits each read, as reader, read and writer, with the last visible writer of its key in each chain.
    /// Skips writers that are also visible to the writer of the returned value. `order` must contain direct
    /// visibility.
    pub fn each_visible_writer<B>(
        &self,
        sources: &Sources<'_, '_>,
        order: &[u32],
        check_limits: &dyn Fn() -> ControlFlow<B>,
        visit: &mut dyn FnMut(u32, &Read, u32) -> ControlFlow<B>,
    ) -> ControlFlow<B> {
        let width = (ENTRIES_MAX / self.of.len().max(1)).clamp(1, self.count.max(1));
        for first in (0..self.count).step_by(width) {
            let mut clocks = Clocks {
                chains: first as u32..(first + width) as u32,
                entries: vec![0; self.of.len() * width],
            };
            for reader in order.iter().copied() {
                check_limits()?;
                let reads = sources.reads(reader);
                let mut clock = self.join(sources, &clocks, reader, &reads);
                for read in &reads {
                    for (column, writer) in self.last_writers(read.key, &clocks.chains, &clock) {
                        if read.writer == NONE || clocks.get(read.writer)[column] <= writer {
                            visit(reader, read, writer)?;
                        }
                    }
                }
                if let Some(column) = clocks.column(self.of[reader as usize]) {
                    clock[column] = reader + 1;
                }
                clocks.entries[reader as usize * width..][..width].copy_from_slice(&clock);
            }
        }
        ControlFlow::Continue(())
    }

    /// The clock of the transactions that are visible to a reader.
    fn join(&self, sources: &Sources<'_, '_>, clocks: &Clocks, reader: u32, reads: &[Read]) -> Vec<u32> {
        let mut clock = match sources.previous[reader as usize] {
            NONE => vec![0; clocks.chains.len()],
            previous => clocks.get(previous).to_vec(),
        };
        for writer in reads.iter().flat_map(|read| sources.writers_of(reader, read)) {
            let column = clocks.column(self.of[writer as usize]);
            if column.is_none_or(|column| clock[column] <= writer) {
                for (entry, other) in clock.iter_mut().zip(clocks.get(writer)) {
                    *entry = (*entry).max(*other);
                }
            }
        }
        clock
    }

    /// The last writer of a key that a clock includes, for each of `chains`, with the column of its chain.
    fn last_writers(&self, key: u32, chains: &Range<u32>, clock: &[u32]) -> Vec<(usize, u32)> {
        let writers = &self.writers[key as usize];
        let mut rest = &writers[writers.partition_point(|(chain, _)| *chain < chains.start)..];
        let mut last = Vec::new();
        while let Some((chain, _)) = rest.first().filter(|(chain, _)| chains.contains(chain)) {
            let column = (chain - chains.start) as usize;
            let visible = &rest[..rest.partition_point(|writer| *writer < (*chain, clock[column]))];
            last.extend(visible.last().map(|(_, writer)| (column, *writer)));
            rest = &rest[rest.partition_point(|(other, _)| other == chain)..];
        }
        last
    }
}

/// The clocks of all transactions for some chains. An entry is one more than the number of the chain's last
/// visible transaction, or 0. A stored clock includes its own transaction.
struct Clocks {
    chains: Range<u32>,
    entries: Vec<u32>,
}

impl Clocks {
    fn get(&self, transaction: u32) -> &[u32] {
        &self.entries[transaction as usize * self.chains.len()..][..self.chains.len()]
    }

    fn column(&self, chain: u32) -> Option<usize> {
        let is_included = self.chains.contains(&chain);
        is_included.then(|| (chain - self.chains.start) as usize)
    }
}

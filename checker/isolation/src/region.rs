//! Infers the order of writes that no read reveals, among a few transactions at one level.
//!
//! Two rules are applied until they reach a fixed point:
//!
//! 1. A path leads from A to B, and both wrote a key. If B's write came first, that would close a forbidden
//!    cycle, so A's came first.
//! 2. R read A's write, B wrote the same key, and a path leads from B to R. If B's write came after A's, then
//!    R missed it, which would close a forbidden cycle. So B's came first.
//!
//! A cycle that follows from these rules is a violation regardless of all other transactions. Conclusions for
//! one level must not be used for a weaker level.
//!
//! Read next: `arrange` for how the remaining writes are ordered.

mod arrange;
mod sequence;

use crate::Level;
use crate::accesses::Accesses;
use crate::candidate::Candidate;
use crate::components::{Components, Edges};
use crate::graph::{Builder, Version, Writes};
use crate::level::{Base, Order};
use crate::matrix::Reachability;
use crate::transactions::NONE;

/// A few transactions with their dependencies at one level. Nodes are as in [`crate::graph`].
pub(crate) struct Region {
    /// The transactions, in the order of their invocations.
    members: Vec<u32>,
    /// The rank of each member in the candidate order.
    ranks: Vec<u32>,
    /// Index of the first commit node: the number of members, or 0 if each transaction is a single node.
    commits: u32,
    /// Whether the level has rw edges.
    has_rw_edges: bool,
    /// The keys with writes of unknown order.
    keys: Vec<UnorderedKey>,
    /// The edges as pairs; `edges` groups them by source node.
    pairs: Vec<(u32, u32)>,
    edges: Edges,
    paths: Reachability,
}

/// The writes of unknown order to one key.
struct UnorderedKey {
    name: u32,
    writers: Vec<u32>,
    /// For each writer, the members that read its write.
    readers: Vec<Vec<u32>>,
    /// For each pair of writers, whether the first is known to come first.
    is_before: Vec<bool>,
}

/// An order of two writes: the index of their key, and of both writers.
#[derive(Clone, Copy)]
struct Conclusion {
    key: usize,
    first: usize,
    second: usize,
}

impl Region {
    /// Builds a region with the dependencies that are known without inference.
    pub fn new(accesses: &Accesses<'_>, candidate: &Candidate, level: Level, members: &[u32]) -> Region {
        let mut members: Vec<u32> = members
            .iter()
            .copied()
            .filter(|member| accesses.is_committed(*member, level))
            .collect();
        members.sort_unstable();
        let (known, versions) = Builder::new(accesses, candidate, level, &members, Writes::Ordered);
        let mut region = Region {
            ranks: members.iter().map(|member| candidate.rank(*member)).collect(),
            commits: known.commits,
            pairs: known.edges,
            members,
            has_rw_edges: !matches!(level.base(), Base::Writes | Base::Reads),
            keys: Vec::new(),
            edges: Edges::new(0, &[]),
            paths: Reachability::default(),
        };
        region.add_unordered_writes(accesses, &versions);
        if level.base() != Base::Writes {
            region.add_unordered_reads(accesses, &versions);
        }
        if level.order() == Order::RealTime {
            region.add_real_time(accesses);
        }
        region
    }

    fn before(&mut self, first: u32, second: u32) {
        if first != second {
            self.pairs.push((first + self.commits, second));
        }
    }

    fn overwritten(&mut self, reader: u32, writer: u32) {
        if reader != writer && self.has_rw_edges {
            self.pairs.push((reader, writer + self.commits));
        }
    }

    /// Adds the writes of unknown order. They come after all other writes of their key.
    fn add_unordered_writes(&mut self, accesses: &Accesses<'_>, versions: &[Version]) {
        let mut unordered = Vec::new();
        for member in 0..self.members.len() as u32 {
            let writes = accesses.writes(self.members[member as usize]).iter();
            let writes = writes.filter(|write| write.place == NONE);
            unordered.extend(writes.map(|write| (write.key, member)));
        }
        unordered.sort_unstable();
        unordered.dedup();
        for (key, writer) in &unordered {
            if let Some(last) = last_version(versions, *key) {
                self.before(last.member, *writer);
            }
        }
        let keys = unordered.chunk_by(|one, other| one.0 == other.0);
        let keys = keys.map(|writes| {
            let writers = writes.iter().map(|(_, writer)| *writer);
            UnorderedKey::new(writes[0].0, writers.collect())
        });
        self.keys = keys.collect();
    }

    /// Adds the reads that returned a write of unknown order, and the reads that missed all such writes of
    /// their key.
    fn add_unordered_reads(&mut self, accesses: &Accesses<'_>, versions: &[Version]) {
        for member in 0..self.members.len() as u32 {
            for read in accesses.reads(self.members[member as usize]) {
                let Ok(key) = self.keys.binary_search_by_key(&read.key, |key| key.name) else {
                    continue;
                };
                if read.writer != NONE {
                    if let Ok(writer) = self.members.binary_search(&read.writer) {
                        self.keys[key].add_reader(writer as u32, member);
                    }
                } else if last_version(versions, read.key)
                    .is_none_or(|last| last.place < u64::from(read.length))
                {
                    for index in 0..self.keys[key].writers.len() {
                        self.overwritten(member, self.keys[key].writers[index]);
                    }
                }
            }
        }
    }

    /// Adds real-time edges. A transaction only needs edges to its immediate successors: the later
    /// transactions that began before any later transaction completed.
    fn add_real_time(&mut self, accesses: &Accesses<'_>) {
        let operations: Vec<_> = self
            .members
            .iter()
            .map(|member| accesses.operation(*member))
            .collect();
        // For each member, the earliest completion among this member and all members that began later.
        let mut earliest_end = vec![history::NEVER; operations.len() + 1];
        for index in (0..operations.len()).rev() {
            earliest_end[index] = earliest_end[index + 1].min(operations[index].complete);
        }
        for (member, operation) in (0u32..).zip(&operations) {
            if operation.complete == history::NEVER {
                continue;
            }
            let first = operations.partition_point(|other| other.invoke < operation.complete);
            let next = operations[first..]
                .iter()
                .take_while(|other| other.invoke < earliest_end[first]);
            for index in first..first + next.count() {
                self.before(member, index as u32);
            }
        }
    }

    /// Applies both rules until they reach a fixed point. Returns whether they lead to a contradiction.
    pub fn contradicts(&mut self) -> bool {
        loop {
            if !self.find_paths() {
                return true;
            }
            let mut is_new = false;
            for conclusion in self.conclusions() {
                is_new |= self.add(conclusion);
            }
            if !is_new {
                return false;
            }
        }
    }

    /// Finds all paths. Returns false if there is a cycle.
    fn find_paths(&mut self) -> bool {
        let nodes = self.members.len() + self.commits as usize;
        self.edges = Edges::new(nodes, &self.pairs);
        let Some(order) = Components::new(&self.edges).order() else {
            return false;
        };
        let edges = &self.edges;
        let backwards = order.into_iter().rev();
        self.paths = Reachability::new(backwards, |node| edges.targets(node), nodes);
        true
    }

    /// The orders of writes that follow from the paths.
    fn conclusions(&self) -> Vec<Conclusion> {
        let mut conclusions = Vec::new();
        for (key, unordered) in self.keys.iter().enumerate() {
            let writers = 0..unordered.writers.len();
            for first in writers.clone() {
                for second in writers.clone() {
                    if first != second
                        && !unordered.is_before(first, second)
                        && self.is_forced(unordered, first, second)
                    {
                        conclusions.push(Conclusion { key, first, second });
                    }
                }
            }
        }
        conclusions
    }

    /// Whether the other order of two writes would close a forbidden cycle.
    fn is_forced(&self, unordered: &UnorderedKey, first: usize, second: usize) -> bool {
        let (one, other) = (unordered.writers[first], unordered.writers[second]);
        let is_missed = |reader: &u32| *reader != one && self.paths.has_path(one + self.commits, *reader);
        self.paths.has_path(one, other + self.commits)
            || self.has_rw_edges && unordered.readers[second].iter().any(is_missed)
    }

    /// Adds the edges of a conclusion. Returns whether any edge was not already implied by a path.
    fn add(&mut self, Conclusion { key, first, second }: Conclusion) -> bool {
        let before = self.pairs.len();
        let unordered = &mut self.keys[key];
        unordered.set_before(first, second);
        let (one, other) = (unordered.writers[first], unordered.writers[second]);
        if !self.paths.has_path(one + self.commits, other) {
            self.before(one, other);
        }
        for index in 0..self.keys[key].readers[first].len() {
            let reader = self.keys[key].readers[first][index];
            if !self.paths.has_path(reader, other + self.commits) {
                self.overwritten(reader, other);
            }
        }
        self.pairs.len() > before
    }

    /// The index of a node's transaction in `members`.
    fn member(&self, node: u32) -> usize {
        node as usize % self.members.len()
    }

    fn is_commit(&self, node: u32) -> bool {
        node >= self.commits
    }
}

/// The last write of known order to a key.
fn last_version(versions: &[Version], key: u32) -> Option<&Version> {
    let next = versions.partition_point(|version| version.key <= key);
    versions[..next].last().filter(|last| last.key == key)
}

impl UnorderedKey {
    /// A key written by these members, which must be sorted.
    fn new(name: u32, writers: Vec<u32>) -> UnorderedKey {
        let count = writers.len();
        UnorderedKey {
            name,
            writers,
            readers: vec![Vec::new(); count],
            is_before: vec![false; count * count],
        }
    }

    fn add_reader(&mut self, writer: u32, reader: u32) {
        if let Ok(writer) = self.writers.binary_search(&writer) {
            self.readers[writer].push(reader);
        }
    }

    fn is_before(&self, first: usize, second: usize) -> bool {
        self.is_before[first * self.writers.len() + second]
    }

    fn set_before(&mut self, first: usize, second: usize) {
        self.is_before[first * self.writers.len() + second] = true;
    }
}

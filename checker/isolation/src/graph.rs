//! The dependency graph of the transactions at one level. The level forbids exactly the cycles of this graph.
//!
//! The size of the graph is linear in the number of accesses. A read has an edge from the last write that it
//! saw (wr) and an edge to the next write (rw), and consecutive writes of a key have an edge (ww). Real time
//! relates nearly all pairs of transactions, so it is encoded as a chain of time points: each transaction has
//! an edge to the point of its completion, and the chain leads to all transactions that begin later.
//!
//! At most levels a transaction is one node. Snapshot isolation forbids a cycle only if it has no two
//! consecutive rw edges. At that level, each transaction has a start node and a commit node: an rw edge leads
//! from a start to a commit, and every other edge from a commit to a start.
//!
//! Read next: [`crate::components`] for cycles.

use crate::Level;
use crate::accesses::Accesses;
use crate::candidate::Candidate;
use crate::components::Edges;
use crate::level::{Base, Order};
use crate::transactions::NONE;
use rustc_hash::FxHashMap;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Writes {
    /// All writes. Where reads do not reveal their order, the candidate order decides.
    All,
    /// Only the writes of known order. Every cycle among them is a real violation.
    Ordered,
}

pub(crate) struct Graph {
    /// The transactions, in the order of their invocations.
    pub members: Vec<u32>,
    /// Index of the first commit node: the number of members, or 0 if each transaction is a single node.
    pub commits: u32,
    pub edges: Edges,
}

/// A write and its position in the version order of its key. The fields are declared in sort order.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Version {
    pub key: u32,
    pub place: u64,
    pub member: u32,
}

/// The position of a write of unknown order: after all writes of known order.
fn unordered_place(rank: u32) -> u64 {
    (1u64 << 32) | u64::from(rank)
}

impl Graph {
    /// Builds the graph of some committed transactions, which are sorted by number.
    pub fn new(
        accesses: &Accesses<'_>,
        candidate: &Candidate,
        level: Level,
        members: Vec<u32>,
        writes: Writes,
    ) -> Graph {
        let (mut builder, _) = Builder::new(accesses, candidate, level, &members, writes);
        let mut nodes = members.len() as u32 + builder.commits;
        if level.order() == Order::RealTime {
            nodes += builder.real_time(nodes);
        }
        Graph {
            commits: builder.commits,
            edges: Edges::new(nodes as usize, &builder.edges),
            members,
        }
    }

    /// The transaction of a node; `None` for a point in time.
    pub fn transaction(&self, node: u32) -> Option<u32> {
        let count = self.members.len() as u32;
        let is_commit = node >= count && node < count + self.commits;
        let member = if is_commit { node - count } else { node };
        self.members.get(member as usize).copied()
    }
}

pub(crate) struct Builder<'a, 'h> {
    accesses: &'a Accesses<'h>,
    candidate: &'a Candidate,
    level: Level,
    members: &'a [u32],
    /// As in [`Graph`].
    pub commits: u32,
    pub edges: Vec<(u32, u32)>,
}

impl<'a, 'h> Builder<'a, 'h> {
    /// Adds all edges except the real-time edges. Also returns the writes, sorted by key and version order.
    pub fn new(
        accesses: &'a Accesses<'h>,
        candidate: &'a Candidate,
        level: Level,
        members: &'a [u32],
        writes: Writes,
    ) -> (Self, Vec<Version>) {
        let count = members.len() as u32;
        let commits = if level.base() == Base::Snapshots { count } else { 0 };
        let own = (0..commits).map(|member| (member, member + commits));
        let mut builder = Builder {
            accesses,
            candidate,
            level,
            members,
            commits,
            edges: own.collect(),
        };
        let versions = builder.versions(writes);
        builder.accesses(writes, &versions);
        if level.order() != Order::Any {
            builder.processes();
        }
        (builder, versions)
    }

    /// Adds an edge: the first transaction committed before the second started.
    fn before(&mut self, first: u32, second: u32) {
        if first != second {
            self.edges.push((first + self.commits, second));
        }
    }

    /// Adds an rw edge: the reader read a version that the writer replaced.
    fn anti_dependency(&mut self, reader: u32, writer: u32) {
        if reader != writer {
            self.edges.push((reader, writer + self.commits));
        }
    }

    /// Adds the edges of reads and writes.
    fn accesses(&mut self, writes: Writes, versions: &[Version]) {
        for pair in versions.windows(2) {
            if pair[0].key == pair[1].key {
                self.before(pair[0].member, pair[1].member);
            }
        }
        if self.level.base() == Base::Writes {
            return;
        }
        let has_rw_edges = self.level.base() != Base::Reads;
        for (member, transaction) in (0u32..).zip(self.members) {
            for read in self.accesses.reads(*transaction) {
                let place = match read.writer {
                    NONE => u64::from(read.length),
                    writer => {
                        if let Ok(writer) = self.members.binary_search(&writer) {
                            self.before(writer as u32, member);
                        }
                        if writes == Writes::Ordered {
                            continue;
                        }
                        unordered_place(self.candidate.rank(writer)) + 1
                    }
                };
                let next =
                    versions.partition_point(|version| (version.key, version.place) < (read.key, place));
                let of_key = |version: &&Version| version.key == read.key;
                if read.writer == NONE
                    && let Some(last) = next.checked_sub(1)
                    && let Some(last) = versions.get(last).filter(of_key)
                {
                    self.before(last.member, member);
                }
                if has_rw_edges && let Some(next) = versions.get(next).filter(of_key) {
                    self.anti_dependency(member, next.member);
                }
            }
        }
    }

    /// The writes of all members, sorted by key and version order.
    fn versions(&self, writes: Writes) -> Vec<Version> {
        let mut versions = Vec::new();
        for (member, transaction) in (0u32..).zip(self.members) {
            for write in self.accesses.writes(*transaction) {
                let place = match (write.place, writes) {
                    (NONE, Writes::Ordered) => continue,
                    (NONE, Writes::All) => unordered_place(self.candidate.rank(*transaction)),
                    (place, _) => u64::from(place),
                };
                let key = write.key;
                versions.push(Version { key, place, member });
            }
        }
        versions.sort_unstable();
        versions
    }

    /// Adds edges between consecutive transactions of a process. A transaction with an unknown outcome has no
    /// successor.
    fn processes(&mut self) {
        let mut last: FxHashMap<u32, u32> = FxHashMap::default();
        for (member, transaction) in (0u32..).zip(self.members) {
            let operation = self.accesses.operation(*transaction);
            if let Some(last) = last.get(&operation.process) {
                self.before(*last, member);
            }
            if operation.complete != history::NEVER {
                last.insert(operation.process, member);
            }
        }
    }

    /// Adds a chain of time points, one for each completion, numbered from `first`. Returns the number of
    /// points.
    fn real_time(&mut self, first: u32) -> u32 {
        let mut ends: Vec<(u32, u32)> = (0u32..)
            .zip(self.members)
            .map(|(member, transaction)| (self.accesses.operation(*transaction).complete, member))
            .filter(|(complete, _)| *complete != history::NEVER)
            .collect();
        ends.sort_unstable();
        for (point, (_, member)) in (first..).zip(&ends) {
            self.edges.push((member + self.commits, point));
            if point > first {
                self.edges.push((point - 1, point));
            }
        }
        // Members are in the order of their invocations.
        let mut ended = 0;
        for (member, transaction) in (0u32..).zip(self.members) {
            let invoke = self.accesses.operation(*transaction).invoke;
            while ends.get(ended).is_some_and(|(complete, _)| *complete < invoke) {
                ended += 1;
            }
            if let Some(last) = ended.checked_sub(1) {
                self.edges.push((first + last as u32, member));
            }
        }
        ends.len() as u32
    }
}

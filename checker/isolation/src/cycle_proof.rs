//! The proof of a violation: a cycle in which each transaction must come before the next.
//!
//! All dependencies are derived again from the texts of these transactions alone, by comparing all pairs. If
//! they form no cycle, no violation is reported.

mod visible_writes;

use crate::level::{Base, Order};
use crate::link::Link;
use crate::record::{Record, RecordStep};
use crate::transactions::{NONE, Transactions};
use crate::{DataType, EdgeKind, IsLate, Level};
use rustc_hash::FxHashMap;

/// A proof with at most this many transactions is cheap, so it is completed even after the time limit.
const QUICK_MAX: usize = 16;

/// Two writes of unknown order to one key, each as a member index and a value.
#[derive(Clone, Copy)]
struct UnorderedPair<'h> {
    key: &'h str,
    first: (usize, &'h str),
    second: (usize, &'h str),
}

/// A link between two nodes. As in [`crate::graph`], the start and the commit of a transaction can be one
/// node.
struct Edge<'h> {
    link: Link<'h>,
    tail: usize,
    head: usize,
    cost: u32,
}

#[derive(Clone, Copy)]
struct Reached {
    cost: u32,
    /// The previous node on the path; the node itself for the source.
    from: usize,
    /// The edge from the previous node. `None` from the start of a transaction to its commit.
    edge: Option<usize>,
}

/// The longest list that was read from a key, and the transaction that read it.
struct LongestList<'h> {
    reader: u32,
    elements: Vec<&'h str>,
}

/// The transactions of a proof, and the dependencies derived so far.
pub(crate) struct CycleProof<'t, 'h> {
    transactions: &'t Transactions<'h>,
    level: Level,
    members: Vec<Record<'h>>,
    /// The longest list of each key, by key number.
    lists: FxHashMap<u32, LongestList<'h>>,
    edges: Vec<Edge<'h>>,
    known: FxHashMap<(usize, usize, EdgeKind, &'h str), usize>,
    open: Vec<UnorderedPair<'h>>,
    is_late: IsLate<'t>,
}

impl<'t, 'h> CycleProof<'t, 'h> {
    pub fn new(
        transactions: &'t Transactions<'h>,
        level: Level,
        core: &[u32],
        is_late: IsLate<'t>,
    ) -> Option<CycleProof<'t, 'h>> {
        let members = core.iter().map(|number| Record::new(transactions, *number));
        let mut proof = CycleProof {
            transactions,
            level,
            members: members.collect::<Option<_>>()?,
            lists: FxHashMap::default(),
            edges: Vec::new(),
            known: FxHashMap::default(),
            open: Vec::new(),
            is_late,
        };
        proof.read_lists()?;
        for one in 0..core.len() {
            if proof.must_stop() {
                return None;
            }
            for other in (0..core.len()).filter(|other| *other != one) {
                proof.compare_times(one, other);
                proof.compare_reads(one, other);
                proof.compare_writes(one, other);
            }
        }
        Some(proof)
    }

    /// The links of the forbidden cycle that is easiest to follow. `None` if there is no cycle, or if the
    /// time limit was reached first.
    pub fn cycle(mut self) -> Option<Vec<Link<'h>>> {
        if self.level.is_about_visibility() {
            return self.cycle_of_visible_writes();
        }
        loop {
            if let Some(cycle) = self.cheapest_cycle() {
                return Some(cycle);
            }
            let conclusions = self.conclusions();
            if conclusions.is_empty() {
                return None;
            }
            for (pair, link) in conclusions {
                self.conclude(pair, link);
            }
        }
    }

    fn must_stop(&self) -> bool {
        self.members.len() > QUICK_MAX && (self.is_late)()
    }

    /// Finds the longest list of each key that the members appended to.
    fn read_lists(&mut self) -> Option<()> {
        if self.transactions.data == DataType::Registers {
            return Some(());
        }
        let steps = self.members.iter().flat_map(|member| &member.steps);
        for key in steps.filter(|step| step.is_write).map(|step| step.key_number) {
            let reader = self.transactions.keys[key as usize].reader;
            if reader == NONE || self.lists.contains_key(&key) {
                continue;
            }
            let record = Record::new(self.transactions, reader)?;
            let reads = record
                .steps
                .into_iter()
                .filter(|step| !step.is_write && step.key_number == key);
            let elements = reads.map(|step| step.values).max_by_key(Vec::len)?;
            self.lists.insert(key, LongestList { reader, elements });
        }
        Some(())
    }

    fn has_rw_edges(&self) -> bool {
        matches!(self.level.base(), Base::Snapshots | Base::Everything)
    }

    fn start(&self, member: usize) -> usize {
        member
    }

    fn commit(&self, member: usize) -> usize {
        match self.level.base() {
            Base::Snapshots => member + self.members.len(),
            _ => member,
        }
    }

    /// Whether the step's key has no reliable version order.
    fn is_contradictory(&self, step: &RecordStep<'_>) -> bool {
        self.transactions.keys[step.key_number as usize].is_contradictory
    }

    fn link(&self, from: usize, to: usize, kind: EdgeKind) -> Link<'h> {
        Link::new(self.members[from].number, self.members[to].number, kind)
    }

    /// Adds a link between two members, unless an equivalent link is at least as cheap.
    fn add(&mut self, from: usize, to: usize, link: Link<'h>) {
        let (tail, head) = match link.kind {
            EdgeKind::RW => (self.start(from), self.commit(to)),
            _ => (self.commit(from), self.start(to)),
        };
        let key = (from, to, link.kind, link.key);
        let edge = Edge {
            tail,
            head,
            cost: link.cost(),
            link,
        };
        match self.known.get(&key) {
            Some(known) if self.edges[*known].cost <= edge.cost => {}
            Some(known) => self.edges[*known] = edge,
            None => {
                self.known.insert(key, self.edges.len());
                self.edges.push(edge);
            }
        }
    }

    fn compare_times(&mut self, one: usize, other: usize) {
        let (first, second) = (self.members[one].operation, self.members[other].operation);
        if !first.precedes(second) {
            return;
        }
        if self.level.order() != Order::Any && first.process == second.process {
            self.add(one, other, self.link(one, other, EdgeKind::Process));
        }
        if self.level.order() == Order::RealTime {
            self.add(one, other, self.link(one, other, EdgeKind::RealTime));
        }
    }

    /// Adds the links from `one` to `other` that reads show: `other` read a write of `one` (wr), or `one`
    /// missed a write of `other` (rw).
    fn compare_reads(&mut self, one: usize, other: usize) {
        let data = self.transactions.data;
        let (writer, reader) = (&self.members[one], &self.members[other]);
        let mut links = Vec::new();
        let is_clear = |read: &&RecordStep<'h>| !self.is_contradictory(read);
        if self.level.base() != Base::Writes {
            for read in reader.reads().filter(is_clear) {
                let mut values = read.values.iter().rev();
                if let Some(value) = values.find(|value| writer.has_written(read.key, value)) {
                    let mut link = self.link(one, other, EdgeKind::Read);
                    (link.key, link.value) = (read.key, *value);
                    links.push(link);
                }
            }
        }
        if self.has_rw_edges() {
            let (reader, writer) = (writer, reader);
            // Only an empty register proves that the read missed the write; any other value may be newer.
            let can_show_missed_write =
                |read: &&RecordStep<'h>| data == DataType::Lists || read.values.is_empty();
            for read in reader.reads().filter(is_clear).filter(can_show_missed_write) {
                let is_missed = |write: &&RecordStep<'h>| {
                    write.key == read.key && !read.values.contains(&write.values[0])
                };
                if let Some(write) = writer.writes(data).find(is_missed) {
                    let mut link = self.link(one, other, EdgeKind::RW);
                    (link.key, link.value) = (read.key, write.values[0]);
                    links.push(link);
                }
            }
        }
        for link in links {
            self.add(one, other, link);
        }
    }

    /// Adds the ww links from `one` to `other` that a read shows, and records the pairs of writes of unknown
    /// order.
    fn compare_writes(&mut self, one: usize, other: usize) {
        let data = self.transactions.data;
        let (mut links, mut open) = (Vec::new(), Vec::new());
        for first in self.members[one]
            .writes(data)
            .filter(|write| !self.is_contradictory(write))
        {
            let others = self.members[other].writes(data);
            for second in others.filter(|write| write.key == first.key) {
                let (replaced, value) = (first.values[0], second.values[0]);
                let list = self.lists.get(&first.key_number);
                let index = |value: &str| list?.elements.iter().position(|element| *element == value);
                match (index(replaced), index(value)) {
                    (None, None) => open.push(UnorderedPair {
                        key: first.key,
                        first: (one, replaced),
                        second: (other, value),
                    }),
                    // An element that is not in the longest list was appended after all elements in that
                    // list.
                    (Some(before), after) if after.is_none_or(|after| before < after) => {
                        let mut link = self.link(one, other, EdgeKind::WW);
                        (link.key, link.value, link.replaced) = (first.key, value, replaced);
                        link.witness = list.map_or(NONE, |list| list.reader);
                        link.is_value_missing = after.is_none();
                        links.push(link);
                    }
                    _ => {}
                }
            }
        }
        self.open.extend(open);
        for link in links {
            self.add(one, other, link);
        }
    }

    /// The orders of writes that follow from the paths found so far.
    fn conclusions(&self) -> Vec<(UnorderedPair<'h>, Link<'h>)> {
        let is_known = |pair: &UnorderedPair<'h>| {
            let key = (pair.first.0, pair.second.0, EdgeKind::WW, pair.key);
            self.known.contains_key(&key)
        };
        let open = self.open.iter().filter(|pair| !is_known(pair));
        let open = open.take_while(|_| !self.must_stop());
        let conclusions = open.filter_map(|pair| Some((*pair, self.conclusion(pair)?)));
        conclusions.collect()
    }

    /// A link that proves that the first of two writes came first, if the opposite order would close a
    /// forbidden cycle.
    fn conclusion(&self, pair: &UnorderedPair<'h>) -> Option<Link<'h>> {
        let ((one, replaced), (other, value)) = (pair.first, pair.second);
        let mut link = self.link(one, other, EdgeKind::WW);
        (link.key, link.value, link.replaced) = (pair.key, value, replaced);
        let paths = self.paths(self.start(one));
        if let Some(path) = self.path(&paths, self.commit(other)) {
            link.because = path;
            return Some(link);
        }
        if !self.has_rw_edges() || self.transactions.data == DataType::Lists {
            return None;
        }
        let paths = self.paths(self.commit(one));
        let readers = self
            .readers(pair.key, value)
            .filter(|reader| ![one, other].contains(reader));
        let arguments = readers.filter_map(|reader| {
            let read = self.known.get(&(other, reader, EdgeKind::Read, pair.key))?;
            let mut path = self.path(&paths, self.start(reader))?;
            path.push(self.edges[*read].link.clone());
            Some(path)
        });
        let cost = |path: &Vec<Link<'h>>| -> u32 { path.iter().map(Link::cost).sum() };
        link.because = arguments.min_by_key(cost)?;
        link.is_missed_read = true;
        Some(link)
    }

    /// Adds a derived order of two writes. For a register, every reader of the first value then precedes the
    /// second writer.
    fn conclude(&mut self, pair: UnorderedPair<'h>, link: Link<'h>) {
        let ((one, replaced), (other, value)) = (pair.first, pair.second);
        if self.has_rw_edges() && self.transactions.data == DataType::Registers {
            let readers: Vec<usize> = self.readers(pair.key, replaced).collect();
            for reader in readers.into_iter().filter(|reader| *reader != other) {
                let mut missed = self.link(reader, other, EdgeKind::RW);
                (missed.key, missed.value, missed.replaced) = (pair.key, value, replaced);
                missed.because = vec![link.clone()];
                self.add(reader, other, missed);
            }
        }
        self.add(one, other, link);
    }

    fn readers<'a>(&'a self, key: &'a str, value: &'a str) -> impl Iterator<Item = usize> + 'a {
        let has_read = move |member: &Record<'h>| {
            let mut reads = member.reads();
            reads.any(|read| read.key == key && read.values == [value])
        };
        let members = self.members.iter().enumerate();
        members
            .filter(move |(_, member)| has_read(member))
            .map(|(index, _)| index)
    }

    /// The cheapest path from a node to every other node.
    fn paths(&self, source: usize) -> Vec<Option<Reached>> {
        let mut reached = vec![None; 2 * self.members.len()];
        reached[source] = Some(Reached {
            cost: 0,
            from: source,
            edge: None,
        });
        let mut is_shorter = true;
        while is_shorter {
            is_shorter = false;
            let edges = self.edges.iter().enumerate();
            let edges = edges.map(|(index, edge)| (edge.tail, edge.head, edge.cost, Some(index)));
            let own =
                (0..self.members.len()).map(|member| (self.start(member), self.commit(member), 0, None));
            for (from, to, cost, edge) in edges.chain(own) {
                let Some(Reached { cost: before, .. }) = reached[from] else {
                    continue;
                };
                let cost = before + cost;
                if to != source && reached[to].is_none_or(|known: Reached| cost < known.cost) {
                    reached[to] = Some(Reached { cost, from, edge });
                    is_shorter = true;
                }
            }
        }
        reached
    }

    /// The links on the path to a node; `None` if it was not reached.
    fn path(&self, paths: &[Option<Reached>], to: usize) -> Option<Vec<Link<'h>>> {
        let mut links = Vec::new();
        let mut node = to;
        loop {
            let reached = paths[node]?;
            links.extend(reached.edge.map(|edge| self.edges[edge].link.clone()));
            if reached.from == node {
                links.reverse();
                return Some(links);
            }
            node = reached.from;
        }
    }

    fn cheapest_cycle(&self) -> Option<Vec<Link<'h>>> {
        let mut best: Option<(u32, Vec<Link<'h>>)> = None;
        for source in (0..2 * self.members.len()).take_while(|_| !self.must_stop()) {
            let mut closing = self.edges.iter().filter(|edge| edge.head == source).peekable();
            if closing.peek().is_none() {
                continue;
            }
            let paths = self.paths(source);
            for edge in closing {
                let Some(reached) = paths[edge.tail] else {
                    continue;
                };
                let cost = reached.cost + edge.cost;
                if best.as_ref().is_none_or(|(known, _)| cost < *known) {
                    let mut cycle = self.path(&paths, edge.tail)?;
                    cycle.push(edge.link.clone());
                    best = Some((cost, cycle));
                }
            }
        }
        best.map(|(_, cycle)| cycle)
    }
}

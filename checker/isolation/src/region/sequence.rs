//! The most plausible execution order for the transactions of a [`Region`].

use super::Region;
use std::cmp::Reverse;
use std::collections::BinaryHeap;

pub(super) struct Sequence {
    /// For each node, the number of edges from nodes that are not in the order yet.
    missing: Vec<u32>,
    /// Nodes that may come next, prioritised by the candidate order.
    ready: BinaryHeap<Reverse<(u32, u32)>>,
    /// Commits that would replace a write too early.
    waiting: Vec<u32>,
    has_started: Vec<bool>,
    /// For each member, the keys that it wrote, and its index among their writers.
    written: Vec<Vec<(usize, usize)>>,
    /// For each key, the writer that committed most recently.
    latest: Vec<Option<usize>>,
}

impl Sequence {
    pub fn new(region: &Region) -> Sequence {
        let nodes = region.edges.nodes() as u32;
        let mut missing = vec![0; nodes as usize];
        for target in (0..nodes).flat_map(|node| region.edges.targets(node)) {
            missing[*target as usize] += 1;
        }
        let mut written = vec![Vec::new(); region.members.len()];
        for (key, unordered) in region.keys.iter().enumerate() {
            for (index, writer) in unordered.writers.iter().enumerate() {
                written[*writer as usize].push((key, index));
            }
        }
        let mut sequence = Sequence {
            missing,
            ready: BinaryHeap::new(),
            waiting: Vec::new(),
            has_started: vec![false; region.members.len()],
            written,
            latest: vec![None; region.keys.len()],
        };
        for node in 0..nodes {
            if sequence.missing[node as usize] == 0 {
                sequence.make_ready(region, node);
            }
        }
        sequence
    }

    fn make_ready(&mut self, region: &Region, node: u32) {
        let rank = region.ranks[region.member(node)];
        self.ready.push(Reverse((rank, node)));
    }

    /// All nodes in topological order. The graph must be acyclic.
    pub fn nodes(mut self, region: &Region) -> Vec<u32> {
        let mut order = Vec::with_capacity(self.missing.len());
        loop {
            let node = match self.ready.pop() {
                Some(Reverse((_, node))) if self.is_too_early(region, node) => {
                    self.waiting.push(node);
                    continue;
                }
                Some(Reverse((_, node))) => node,
                // Every remaining choice overwrites some write too early.
                None => match self.first_waiting(region) {
                    Some(index) => self.waiting.swap_remove(index),
                    None => return order,
                },
            };
            order.push(node);
            self.place(region, node);
        }
    }

    fn first_waiting(&self, region: &Region) -> Option<usize> {
        let rank = |index: &usize| region.ranks[region.member(self.waiting[*index])];
        (0..self.waiting.len()).min_by_key(rank)
    }

    /// Whether a commit would overwrite a write before all its readers have started.
    fn is_too_early(&self, region: &Region, node: u32) -> bool {
        let member = region.member(node);
        let is_awaited = |(key, _): &(usize, usize)| {
            self.latest[*key].is_some_and(|latest| {
                let mut readers = region.keys[*key].readers[latest].iter();
                readers.any(|reader| *reader as usize != member && !self.has_started[*reader as usize])
            })
        };
        region.has_rw_edges && region.is_commit(node) && self.written[member].iter().any(is_awaited)
    }

    fn place(&mut self, region: &Region, node: u32) {
        let member = region.member(node);
        if member == node as usize {
            self.has_started[member] = true;
            for waiting in std::mem::take(&mut self.waiting) {
                self.make_ready(region, waiting);
            }
        }
        if region.is_commit(node) {
            for (key, writer) in &self.written[member] {
                self.latest[*key] = Some(*writer);
            }
        }
        for target in region.edges.targets(node) {
            let missing = &mut self.missing[*target as usize];
            *missing -= 1;
            if *missing == 0 {
                self.make_ready(region, *target);
            }
        }
    }
}

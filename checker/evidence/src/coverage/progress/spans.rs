//! Finds the spans in which the same majority of nodes was up and fully connected while a fault was active.
//! Also finds the steady spans between two changes (starts or ends of faults), with or without an active
//! fault.
//!
//! The search finds the largest connected majorities between each two changes. A majority lasts as long as
//! all its nodes stay up and connected, across changes that do not affect it. If the system has a fixed
//! primary, only majorities that contain the primary count. If only the primary serves clients, a majority
//! may correctly refuse all operations while a node outside it leads another, overlapping majority.
//!
//! If the system declares a failover time, that time is excluded after every change: the leader may be gone,
//! and a returning node may call an election.

use super::super::intervals::{self, contains, flapping, fully_active_ns};
use crate::recorded;
use history::History;
use history::timeline::{FaultSpan, exits, explain_exit};

/// Largest number of nodes that fits into a [`NodeSet`]. Larger clusters have no spans.
const NODES_MAX: usize = 128;
/// Limits on the search for majorities. The search is exhaustive for up to nine nodes.
const SETS_MAX: usize = 128;
const STEPS_MAX: usize = 4096;

/// A set of nodes, with a bit for each index in `History::nodes`.
type NodeSet = u128;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Span {
    majority: NodeSet,
    /// If only the primary serves clients: the nodes that could reach a majority at some time during the
    /// span. Any of these nodes may be the primary, even a node outside `majority`.
    possible_primaries: NodeSet,
    pub start_ns: u64,
    pub end_ns: u64,
}

impl Span {
    fn new(majority: NodeSet, start_ns: u64, end_ns: u64) -> Span {
        Span {
            majority,
            possible_primaries: 0,
            start_ns,
            end_ns,
        }
    }

    pub fn lasted_ns(&self) -> u64 {
        self.end_ns - self.start_ns
    }

    /// Whether the majority contains a node, given by its index.
    pub fn contains_node(&self, node: u16) -> bool {
        usize::from(node) < NODES_MAX && self.majority & bit(node.into()) != 0
    }

    /// Whether a node may serve in place of the majority.
    pub fn may_be_primary(&self, node: u16) -> bool {
        usize::from(node) < NODES_MAX && self.possible_primaries & bit(node.into()) != 0
    }

    /// Whether a success through this node is progress of the majority.
    pub fn may_serve(&self, node: u16) -> bool {
        self.contains_node(node) || self.may_be_primary(node)
    }

    /// Whether the majority consists of the same nodes as another span's, or of fewer.
    pub fn is_part_of(&self, other: &Span) -> bool {
        is_subset(self.majority, other.majority)
    }

    /// Names of the nodes in the majority.
    pub fn names(&self, nodes: &[String]) -> Vec<String> {
        let members = nodes
            .iter()
            .zip(0u16..)
            .filter(|(_, node)| self.contains_node(*node));
        members.map(|(name, _)| name.clone()).collect()
    }
}

/// Decides which sets of nodes can serve.
struct Quorum {
    nodes: usize,
    /// The nodes of each role (or all nodes, without roles), with the number of them that a quorum needs.
    groups: Vec<(NodeSet, usize)>,
    /// Nodes that every quorum needs: the fixed primary, if there is one.
    needed: NodeSet,
}

impl Quorum {
    fn new(history: &History) -> Quorum {
        let set = |group: &[String]| {
            let members = history
                .nodes
                .iter()
                .take(NODES_MAX)
                .enumerate()
                .filter(|(_, node)| group.contains(node));
            members.fold(0, |set, (node, _)| set | bit(node))
        };
        let groups = history.setup.quorum(&history.nodes).into_iter();
        Quorum {
            nodes: history.nodes.len(),
            groups: groups.map(|(group, needed)| (set(group), needed)).collect(),
            needed: if history.promises.fixed_primary { bit(0) } else { 0 },
        }
    }

    /// Whether a set is a majority and contains all required nodes.
    fn has(&self, set: NodeSet) -> bool {
        let has_enough = |(group, needed): &(NodeSet, usize)| (set & group).count_ones() as usize >= *needed;
        self.groups.iter().all(has_enough) && is_subset(self.needed, set)
    }
}

/// Nodes and links that may not work during an interval.
struct Disruption {
    down: NodeSet,
    /// Cut links, as pairs of sets with one node each.
    cut: Vec<(NodeSet, NodeSet)>,
    interval: (u64, u64),
}

/// Finds all maximal spans within the main phase, without the first `failover_ns` after each
/// change.
pub fn spans(history: &History, faults: &[FaultSpan], main_ns: (u64, u64), failover_ns: u64) -> Vec<Span> {
    let quorum = &Quorum::new(history);
    if quorum.nodes > NODES_MAX {
        return Vec::new();
    }
    let disruptions = disruptions(history, faults);
    let of_system = faults.iter().filter(|span| !span.fault.is_of_clients());
    let active_intervals: Vec<(u64, u64)> = of_system.filter_map(fully_active_ns).collect();
    let changes = changes(&disruptions, &active_intervals, main_ns);
    // The majorities that are still up and connected.
    let mut open: Vec<Span> = Vec::new();
    let mut spans = Vec::new();
    for now_ns in changes.iter().copied() {
        let is_judged = now_ns < main_ns.1
            && active_intervals
                .iter()
                .any(|interval| contains(*interval, now_ns));
        let majorities = if is_judged {
            connected_majorities(quorum, &disruptions, now_ns)
        } else {
            Vec::new()
        };
        let has_ended = |span: &&Span| !majorities.iter().any(|set| is_subset(span.majority, *set));
        let until_now = |majority, start_ns| Span::new(majority, start_ns, now_ns);
        spans.extend(
            open.iter()
                .filter(has_ended)
                .map(|it| until_now(it.majority, it.start_ns)),
        );
        let mut next = Vec::new();
        for majority in majorities {
            next.push(until_now(majority, now_ns));
            // The intersection with an older majority may still be a majority.
            next.extend(
                open.iter()
                    .map(|it| until_now(it.majority & majority, it.start_ns)),
            );
        }
        open = largest(next, quorum);
    }
    if failover_ns > 0 {
        spans = after_failover(&spans, &changes, &flapping(faults), failover_ns, quorum);
    }
    if recorded::is_served_by_primary(history) {
        for pair in changes.windows(2) {
            let nodes = nodes_reaching_a_majority(quorum, &disruptions, pair[0]);
            let overlaps = |span: &&mut Span| span.start_ns < pair[1] && pair[0] < span.end_ns;
            for span in spans.iter_mut().filter(overlaps) {
                span.possible_primaries |= nodes;
            }
        }
    }
    spans
}

/// Finds the spans of `within_ns` in which a majority was up and connected, no fault began or ended, and no
/// client fault or flapping fault was active. If there are several majorities, the span contains their union.
/// Spans shorter than `shortest_ns` are omitted.
pub fn steady_spans(
    history: &History,
    faults: &[FaultSpan],
    within_ns: (u64, u64),
    shortest_ns: u64,
) -> Vec<Span> {
    let quorum = &Quorum::new(history);
    if quorum.nodes > NODES_MAX {
        return Vec::new();
    }
    let disruptions = disruptions(history, faults);
    let active_intervals: Vec<(u64, u64)> = faults.iter().filter_map(fully_active_ns).collect();
    let mut unsteady = flapping(faults);
    let of_clients = faults.iter().filter(|span| span.fault.is_of_clients());
    unsteady.extend(of_clients.filter_map(|span| span.active_ns(u64::MAX)));
    let changes = changes(&disruptions, &active_intervals, within_ns);
    let span = |pair: &[u64]| {
        let (start_ns, end_ns) = (pair[0], pair[1]);
        let majorities = connected_majorities(quorum, &disruptions, start_ns);
        let is_steady = !unsteady.iter().any(|interval| contains(*interval, start_ns));
        let nodes = majorities.into_iter().fold(0, |nodes, set| nodes | set);
        (is_steady && nodes != 0).then(|| Span::new(nodes, start_ns, end_ns))
    };
    let long_enough = changes.windows(2).filter(|pair| pair[1] - pair[0] >= shortest_ns);
    long_enough.filter_map(span).collect()
}

/// The times of all fault starts, fault ends and node exits, plus both ends of `within_ns`.
fn changes(disruptions: &[Disruption], active_intervals: &[(u64, u64)], within_ns: (u64, u64)) -> Vec<u64> {
    let disrupted = disruptions.iter().map(|disruption| disruption.interval);
    intervals::changes(disrupted.chain(active_intervals.iter().copied()), within_ns)
}

/// Removes the failover time after each change, and the intervals with flapping faults.
fn after_failover(
    spans: &[Span],
    changes: &[u64],
    flapping: &[(u64, u64)],
    failover_ns: u64,
    quorum: &Quorum,
) -> Vec<Span> {
    let mut remaining = Vec::new();
    for pair in changes.windows(2) {
        let (start_ns, end_ns) = (pair[0].saturating_add(failover_ns), pair[1]);
        let is_flapping = flapping.iter().any(|interval| contains(*interval, pair[0]));
        if is_flapping || start_ns >= end_ns {
            continue;
        }
        // Spans begin and end with a change, so each covers this interval wholly or not at all.
        let covering = spans
            .iter()
            .filter(|span| span.start_ns <= start_ns && end_ns <= span.end_ns);
        let covering = covering.map(|span| Span::new(span.majority, start_ns, end_ns));
        // All these spans now start at the same time, so a subset of another majority is redundant.
        remaining.extend(largest(covering.collect(), quorum));
    }
    remaining
}

/// Disruptions by faults, from the first attempt to install a fault until it is healed, and by nodes that
/// exited unexpectedly.
fn disruptions(history: &History, faults: &[FaultSpan]) -> Vec<Disruption> {
    let bit_of = |name: &str| {
        let index = history.nodes.iter().position(|node| node == name);
        index.map_or(0, bit)
    };
    let installed = faults.iter().filter(|span| span.installed_ns.is_some());
    let by_faults = installed.map(|span| {
        let fault = &span.fault;
        let down = fault.stopped().iter().chain(fault.degraded_nodes());
        let down = down.map(|node| bit_of(node));
        // A node that is cut off from the clients counts as down. The clients are not a node, so their bit is
        // 0.
        let ends = fault.cut().iter().map(|(a, b)| (bit_of(a), bit_of(b)));
        let without_clients = ends.filter(|(a, b)| *a == 0 || *b == 0).map(|(a, b)| a | b);
        let cut = fault.cut().iter().chain(fault.degraded_links());
        Disruption {
            down: down.chain(without_clients).fold(0, |set, node| set | node),
            cut: cut.map(|(a, b)| (bit_of(a), bit_of(b))).collect(),
            interval: (span.requested_ns, span.healed_ns.unwrap_or(u64::MAX)),
        }
    });
    let by_exits = exits(history).map(|(at_ns, node, _)| {
        // A node that exits during a disk fault is started again when the fault is healed. Any other node
        // stays down.
        let restarted_ns = explain_exit(faults, node, at_ns).and_then(|span| span.healed_ns);
        Disruption {
            down: bit_of(node),
            cut: Vec::new(),
            interval: (at_ns, restarted_ns.unwrap_or(u64::MAX)),
        }
    });
    by_faults.chain(by_exits).collect()
}

/// The nodes that are up, and for each node the nodes that it is cut off from.
fn connectivity(nodes: usize, disruptions: &[Disruption], now_ns: u64) -> (NodeSet, Vec<NodeSet>) {
    let mut up = (0..nodes).map(bit).fold(0, |set, node| set | node);
    let mut unreachable: Vec<NodeSet> = vec![0; nodes];
    for disruption in disruptions.iter().filter(|it| contains(it.interval, now_ns)) {
        up &= !disruption.down;
        for (a, b) in disruption.cut.iter().filter(|(a, b)| a != b) {
            // A link to the clients has an empty end.
            for (from, to) in [(a, b), (b, a)].into_iter().filter(|(from, _)| **from != 0) {
                unreachable[from.trailing_zeros() as usize] |= to;
            }
        }
    }
    (up, unreachable)
}

/// The running nodes that are connected to a majority. The members of that majority need not reach each
/// other.
fn nodes_reaching_a_majority(quorum: &Quorum, disruptions: &[Disruption], now_ns: u64) -> NodeSet {
    let (up, unreachable) = connectivity(quorum.nodes, disruptions, now_ns);
    let reaching = (0..quorum.nodes).filter(|node| quorum.has(up & !unreachable[*node]));
    reaching.fold(0, |set, node| set | bit(node)) & up
}

/// The largest fully connected majorities of running nodes.
fn connected_majorities(quorum: &Quorum, disruptions: &[Disruption], now_ns: u64) -> Vec<NodeSet> {
    let nodes = quorum.nodes;
    let (up, unreachable) = connectivity(nodes, disruptions, now_ns);
    // While a set contains a disconnected pair, branch: remove either one node of the pair, or all nodes that
    // this node cannot reach.
    let mut found: Vec<NodeSet> = Vec::new();
    let mut candidates = vec![up];
    for _ in 0..STEPS_MAX {
        let Some(set) = candidates.pop() else { break };
        if !quorum.has(set) || found.iter().any(|larger| is_subset(set, *larger)) {
            continue;
        }
        let is_disconnected = |node: &usize| set & bit(*node) != 0 && set & unreachable[*node] != 0;
        match (0..nodes).find(is_disconnected) {
            None => found.push(set),
            Some(node) => candidates.extend([set & !bit(node), set & !unreachable[node]]),
        }
    }
    found
}

/// Drops sets that are not a majority, and subsets of other sets that are at least as old.
fn largest(mut spans: Vec<Span>, quorum: &Quorum) -> Vec<Span> {
    spans.sort_by_key(|span| (span.start_ns, std::cmp::Reverse(span.majority.count_ones())));
    let mut kept: Vec<Span> = Vec::new();
    for span in spans {
        let is_redundant = kept.iter().any(|other| is_subset(span.majority, other.majority));
        if quorum.has(span.majority) && kept.len() < SETS_MAX && !is_redundant {
            kept.push(span);
        }
    }
    kept
}

fn is_subset(set: NodeSet, of: NodeSet) -> bool {
    set & of == set
}

fn bit(node: usize) -> NodeSet {
    1 << node
}

#[cfg(test)]
mod tests;

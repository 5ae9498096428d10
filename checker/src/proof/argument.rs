//! A graph of operations with "must come before" edges. A cycle in it proves a violation.
//!
//! If A must come before B, and B before A, no order is legal. The shortest cycle is shown.

use crate::ReasonKind;
use petgraph::algo::{dijkstra, toposort};
use petgraph::graph::{DiGraph, EdgeReference, NodeIndex};
use petgraph::visit::EdgeRef;

/// Operations, numbered as they are added, and the orders that are forced between them.
#[derive(Debug, Default)]
pub struct Argument {
    graph: DiGraph<u32, Edge>,
}

/// Reason why one operation must come before another.
#[derive(Clone, Debug)]
pub struct Edge {
    /// Kind of the reason.
    pub kind: ReasonKind,
    /// How hard the reason is to understand. Real time has the lowest weight.
    pub weight: u32,
}

impl Argument {
    /// Adds an operation with its number in the history.
    pub fn operation(&mut self, number: u32) -> NodeIndex {
        self.graph.add_node(number)
    }

    /// Adds an edge: `from` must come before `to`.
    pub fn before(&mut self, from: NodeIndex, to: NodeIndex, kind: ReasonKind, weight: u32) {
        self.graph.add_edge(from, to, Edge { kind, weight });
    }

    /// Returns the cycle with the fewest edges, breaking ties by the lowest weight; empty if there is no
    /// cycle. Each operation number is paired with the kind of its outgoing edge.
    pub fn shortest_cycle(&self) -> Vec<(u32, ReasonKind)> {
        let edges = || self.graph.edge_references();
        let entry = |edge: EdgeReference<'_, Edge>| (self.graph[edge.source()], edge.weight().kind);
        if let Some(edge) = edges().find(|edge| edge.source() == edge.target()) {
            return vec![entry(edge)];
        }
        if toposort(&self.graph, None).is_ok() {
            return Vec::new();
        }
        let first = self.first_step(edges().map(|edge| (edge, edge.source())));
        let (start, mut at) = (first.source(), first.target());
        let mut cycle = vec![entry(first)];
        while at != start {
            let step = self.first_step(self.graph.edges(at).map(|edge| (edge, start)));
            cycle.push(entry(step));
            at = step.target();
        }
        cycle
    }

    /// The edge that begins the shortest path to its goal node. At least one edge must lead to its goal.
    fn first_step<'a>(
        &self,
        edges: impl Iterator<Item = (EdgeReference<'a, Edge>, NodeIndex)>,
    ) -> EdgeReference<'a, Edge> {
        let cost = |edge: EdgeReference<'_, Edge>| 1_000_000 + edge.weight().weight;
        let paths = edges.filter_map(|(edge, goal)| {
            let distances = dijkstra(&self.graph, edge.target(), Some(goal), cost);
            Some((distances.get(&goal)? + cost(edge), edge))
        });
        let shortest = paths.min_by_key(|(distance, edge)| (*distance, edge.id()));
        shortest.expect("every node of a cycle has a path back").1
    }
}

/// Whether the reasons form a cycle: each begins where the previous reason ended.
#[cfg(test)]
pub fn is_cycle(reasons: &[crate::Reason]) -> bool {
    let ends = reasons.iter().map(|reason| reason.to);
    let starts = reasons.iter().cycle().skip(1).map(|reason| reason.from);
    !reasons.is_empty() && ends.zip(starts).all(|(end, start)| end == start)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Reason;
    use rand::{RngExt, SeedableRng};
    use rand_chacha::ChaCha8Rng;

    #[test]
    fn the_cycle_with_the_fewest_edges_is_found() {
        let mut argument = Argument::default();
        let nodes: Vec<NodeIndex> = (10..16).map(|number| argument.operation(number)).collect();
        let value = ReasonKind::Value;
        for (from, to, weight) in [
            (0, 1, 1),
            (1, 2, 1),
            (2, 0, 1),
            (3, 4, 9),
            (4, 3, 9),
            (4, 5, 1),
            (5, 4, 1),
        ] {
            argument.before(nodes[from], nodes[to], value, weight);
        }
        let mut cycle: Vec<u32> = argument
            .shortest_cycle()
            .into_iter()
            .map(|(number, _)| number)
            .collect();
        cycle.sort_unstable();
        assert_eq!(cycle, [14, 15]);
    }

    #[test]
    fn a_consistent_order_has_no_cycle() {
        let mut argument = Argument::default();
        let nodes: Vec<NodeIndex> = (0..3).map(|number| argument.operation(number)).collect();
        argument.before(nodes[0], nodes[1], ReasonKind::Value, 1);
        argument.before(nodes[1], nodes[2], ReasonKind::RealTime { gap_ns: 5 }, 1);
        assert_eq!(argument.shortest_cycle(), []);
    }

    /// Length and weight of the shortest cycle, by relaxing all edges repeatedly.
    fn cheapest(edges: &[(usize, usize, u32)]) -> Option<(usize, u32)> {
        let cycles = edges.iter().filter_map(|(from, to, weight)| {
            let mut distances: [Option<(usize, u32)>; 5] = [None; 5];
            distances[*to] = Some((1, *weight));
            for _ in 0..5 {
                for (a, b, weight) in edges {
                    let longer = distances[*a].map(|(length, all)| (length + 1, all + weight));
                    distances[*b] = distances[*b].into_iter().chain(longer).min();
                }
            }
            distances[*from]
        });
        cycles.min()
    }

    #[test]
    fn no_other_cycle_is_shorter_or_easier() {
        let mut rng = ChaCha8Rng::seed_from_u64(3);
        let mut cycles = 0;
        for _ in 0..2000 {
            let mut edges: Vec<(usize, usize, u32)> = Vec::new();
            for (from, to) in (0..5).flat_map(|from| (0..5).map(move |to| (from, to))) {
                if rng.random_bool(if from == to { 0.02 } else { 0.2 }) {
                    edges.push((from, to, rng.random_range(1..=20)));
                }
            }
            let mut argument = Argument::default();
            let nodes: Vec<NodeIndex> = (0..5).map(|number| argument.operation(number)).collect();
            for (from, to, weight) in &edges {
                // The kind identifies the edge.
                let kind = ReasonKind::RealTime {
                    gap_ns: u64::from(*weight),
                };
                argument.before(nodes[*from], nodes[*to], kind, *weight);
            }
            let cycle = argument.shortest_cycle();
            let found = cycle
                .iter()
                .zip(cycle.iter().cycle().skip(1))
                .map(|((from, kind), (to, _))| {
                    let edge = edges
                        .iter()
                        .find(|edge| (edge.0, edge.1) == (*from as usize, *to as usize));
                    let (_, _, weight) = edge.expect("an edge of the argument");
                    assert_eq!(
                        *kind,
                        ReasonKind::RealTime {
                            gap_ns: u64::from(*weight)
                        }
                    );
                    *weight
                });
            let found: Vec<u32> = found.collect();
            let has_self_edge = edges.iter().any(|(from, to, _)| from == to);
            match cheapest(&edges) {
                None => assert!(found.is_empty(), "{edges:?}"),
                // A single operation that contradicts itself is preferred.
                Some(_) if has_self_edge => assert_eq!(found.len(), 1, "{edges:?}"),
                Some(best) => assert_eq!((found.len(), found.iter().sum()), best, "{edges:?}"),
            }
            cycles += usize::from(!found.is_empty());
        }
        assert!((500..1900).contains(&cycles), "{cycles}");
    }

    #[test]
    fn reasons_with_a_gap_are_not_a_cycle() {
        let reasons = |edges: &[(usize, usize)]| -> Vec<Reason> {
            let reason = |(from, to): &(usize, usize)| Reason {
                from: *from,
                to: *to,
                kind: ReasonKind::Value,
                sentence: String::new(),
                spans: Vec::new(),
                short: String::new(),
            };
            edges.iter().map(reason).collect()
        };
        assert!(is_cycle(&reasons(&[(0, 1), (1, 2), (2, 0)])) && is_cycle(&reasons(&[(0, 0)])));
        for edges in [
            &[][..],
            &[(0, 1)],
            &[(0, 1), (1, 2)],
            &[(0, 1), (2, 0)],
            &[(0, 1), (1, 0), (1, 0)],
        ] {
            assert!(!is_cycle(&reasons(edges)), "{edges:?}");
        }
    }
}

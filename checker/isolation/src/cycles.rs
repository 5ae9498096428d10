//! Finds small sets of transactions that form a cycle, in a graph of any size.
//!
//! A breadth-first search finds the shortest cycle through a node. The search is repeated from a few nodes of
//! each component, and then transactions are removed as long as a cycle remains.

use crate::accesses::Accesses;
use crate::candidate::Candidate;
use crate::components::{Components, Edges};
use crate::graph::{Graph, Writes};
use crate::transactions::NONE;
use crate::{IsLate, Level, minimise};

/// Number of start nodes per component.
const STARTS: usize = 8;
/// Maximum number of cycles to minimise.
const CORES_MAX: usize = 10;

/// The transactions that are on cycles, sorted.
pub(crate) fn cyclic_transactions(graph: &Graph, components: &Components) -> Vec<u32> {
    transactions(graph, &groups(graph, components).concat())
}

/// The nodes of a short cycle, in the direction of the edges; `None` if there is no cycle. No node may have
/// an edge to itself.
pub fn find_cycle(nodes: usize, edges: &[(u32, u32)]) -> Option<Vec<u32>> {
    let edges = Edges::new(nodes, edges);
    let components = Components::new(&edges);
    let cyclic = components.cyclic().next()?;
    let members = (0..nodes as u32).filter(|node| components.of[*node as usize] == cyclic);
    let members: Vec<u32> = members.collect();
    let mut cycle = Search::new(&edges, &components).shortest(&members);
    cycle.reverse();
    Some(cycle)
}

#[derive(Debug, Default)]
pub(crate) struct Cycles {
    /// The minimised sets of transactions of some short cycles.
    pub cores: Vec<Vec<u32>>,
    /// Total number of strongly connected components that contain a cycle.
    pub count: usize,
    pub transactions: Vec<u32>,
}

impl Cycles {
    pub fn new(cores: Vec<Vec<u32>>) -> Cycles {
        Cycles {
            count: cores.len(),
            transactions: cores.concat(),
            cores,
        }
    }
}

/// Finds cycles that use only writes of known order. `members` must be sorted.
pub(crate) fn short_cycles(
    accesses: &Accesses<'_>,
    candidate: &Candidate,
    level: Level,
    members: &[u32],
    is_late: IsLate<'_>,
) -> Cycles {
    let graph = |members: &[u32]| Graph::new(accesses, candidate, level, members.to_vec(), Writes::Ordered);
    let whole = graph(members);
    let components = Components::new(&whole.edges);
    let groups = groups(&whole, &components);
    let is_cyclic = |members: &[u32]| {
        let components = Components::new(&graph(members).edges);
        components.cyclic().next().is_some()
    };
    let mut search = Search::new(&whole.edges, &components);
    let cores = groups.iter().take(CORES_MAX).map(|nodes| {
        let cycle = search.shortest(nodes);
        minimise::minimise(transactions(&whole, &cycle), &is_cyclic, is_late)
    });
    Cycles {
        cores: cores.collect(),
        count: groups.len(),
        transactions: transactions(&whole, &groups.concat()),
    }
}

fn groups(graph: &Graph, components: &Components) -> Vec<Vec<u32>> {
    let mut index = vec![NONE; components.sizes.len()];
    let mut groups: Vec<Vec<u32>> = Vec::new();
    for component in components.cyclic() {
        index[component as usize] = groups.len() as u32;
        groups.push(Vec::new());
    }
    for node in 0..graph.edges.nodes() as u32 {
        let component = components.of[node as usize];
        if let Some(group) = groups.get_mut(index[component as usize] as usize) {
            group.push(node);
        }
    }
    groups
}

/// The transactions of some nodes, sorted.
fn transactions(graph: &Graph, nodes: &[u32]) -> Vec<u32> {
    let transactions = nodes.iter().filter_map(|node| graph.transaction(*node));
    let mut transactions: Vec<u32> = transactions.collect();
    transactions.sort_unstable();
    transactions.dedup();
    transactions
}

struct Search<'a> {
    edges: &'a Edges,
    components: &'a Components,
    /// For each node that was reached, its predecessor.
    came_from: Vec<u32>,
}

impl<'a> Search<'a> {
    fn new(edges: &'a Edges, components: &'a Components) -> Search<'a> {
        Search {
            edges,
            components,
            came_from: vec![NONE; edges.nodes()],
        }
    }

    /// The shortest cycle through one of a few nodes of a component.
    fn shortest(&mut self, nodes: &[u32]) -> Vec<u32> {
        let step = nodes.len().div_ceil(STARTS);
        let cycles = nodes.iter().step_by(step).map(|start| self.through(*start));
        cycles.min_by_key(Vec::len).unwrap_or_default()
    }

    /// The shortest cycle through a node. Other components need not be searched.
    fn through(&mut self, start: u32) -> Vec<u32> {
        let component = self.components.of[start as usize];
        let mut reached = vec![start];
        let mut next = 0;
        let mut last = None;
        while let Some(node) = reached.get(next).copied() {
            next += 1;
            if self.edges.targets(node).contains(&start) {
                last = Some(node);
                break;
            }
            for target in self.edges.targets(node) {
                let is_new = self.came_from[*target as usize] == NONE;
                if is_new && self.components.of[*target as usize] == component {
                    self.came_from[*target as usize] = node;
                    reached.push(*target);
                }
            }
        }
        let mut cycle = Vec::new();
        while let Some(node) = last {
            cycle.push(node);
            last = (node != start).then(|| self.came_from[node as usize]);
        }
        for node in reached {
            self.came_from[node as usize] = NONE;
        }
        cycle
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_cycle_is_found_if_and_only_if_there_is_one() {
        assert_eq!(find_cycle(0, &[]), None);
        assert_eq!(find_cycle(3, &[(0, 1), (0, 2), (1, 2)]), None);
        // 0 leads to the cycle 1 -> 2 -> 3 -> 1, which has a shortcut from 2 to 1. 4 follows it.
        let edges = [(0, 1), (1, 2), (2, 3), (2, 1), (3, 1), (3, 4)];
        let cycle = find_cycle(5, &edges).unwrap();
        let next = cycle.iter().cycle().skip(1);
        assert!(
            cycle
                .iter()
                .zip(next)
                .all(|(from, to)| edges.contains(&(*from, *to))),
            "{cycle:?}"
        );
        assert_eq!(cycle.len(), 2);
    }
}

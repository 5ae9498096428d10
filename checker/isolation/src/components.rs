//! Strongly connected components of a graph.
//!
//! Tarjan's algorithm (1972) with an explicit stack, because a path may have millions of nodes.

use crate::transactions::NONE;
use std::ops::Range;

/// The edges of a graph, grouped by source node.
pub(crate) struct Edges {
    starts: Vec<u32>,
    targets: Vec<u32>,
}

impl Edges {
    pub fn new(nodes: usize, pairs: &[(u32, u32)]) -> Edges {
        let mut starts = vec![0u32; nodes + 1];
        for (from, _) in pairs {
            starts[*from as usize + 1] += 1;
        }
        for node in 0..nodes {
            starts[node + 1] += starts[node];
        }
        let mut next = starts.clone();
        let mut targets = vec![0; pairs.len()];
        for (from, to) in pairs {
            let index = &mut next[*from as usize];
            targets[*index as usize] = *to;
            *index += 1;
        }
        Edges { starts, targets }
    }

    pub fn nodes(&self) -> usize {
        self.starts.len() - 1
    }

    pub fn targets(&self, node: u32) -> &[u32] {
        let Range { start, end } = self.range(node);
        &self.targets[start as usize..end as usize]
    }

    fn range(&self, node: u32) -> Range<u32> {
        self.starts[node as usize]..self.starts[node as usize + 1]
    }
}

/// The components of a graph, numbered in reverse topological order: edges lead to components with smaller
/// numbers.
pub(crate) struct Components {
    pub of: Vec<u32>,
    pub sizes: Vec<u32>,
}

impl Components {
    pub fn new(edges: &Edges) -> Components {
        let nodes = edges.nodes();
        let mut search = Search {
            edges,
            found: vec![NONE; nodes],
            low: vec![0; nodes],
            open: Vec::new(),
            path: Vec::new(),
            count: 0,
            components: Components {
                of: vec![NONE; nodes],
                sizes: Vec::new(),
            },
        };
        for root in 0..nodes as u32 {
            if search.found[root as usize] == NONE {
                search.from(root);
            }
        }
        search.components
    }

    /// Numbers of the components that contain a cycle. No node may have an edge to itself.
    pub fn cyclic(&self) -> impl Iterator<Item = u32> {
        let numbered = (0u32..).zip(&self.sizes);
        numbered.filter(|(_, size)| **size > 1).map(|(number, _)| number)
    }

    /// All nodes in topological order. `None` if there is a cycle.
    pub fn order(&self) -> Option<Vec<u32>> {
        if self.sizes.len() < self.of.len() {
            return None;
        }
        let mut order = vec![0; self.of.len()];
        for (node, component) in (0u32..).zip(&self.of) {
            let index = self.of.len() - 1 - *component as usize;
            order[index] = node;
        }
        Some(order)
    }
}

struct Search<'a> {
    edges: &'a Edges,
    found: Vec<u32>,
    /// The low link of each node: the smallest discovery index that is known to be reachable.
    low: Vec<u32>,
    /// Nodes that were found but have no component yet.
    open: Vec<u32>,
    /// The path from the root, each node with the index of its next edge.
    path: Vec<(u32, u32)>,
    count: u32,
    components: Components,
}

impl Search<'_> {
    fn visit(&mut self, node: u32) {
        self.found[node as usize] = self.count;
        self.low[node as usize] = self.count;
        self.count += 1;
        self.open.push(node);
        self.path.push((node, self.edges.range(node).start));
    }

    fn from(&mut self, root: u32) {
        self.visit(root);
        while let Some((node, edge)) = self.path.last_mut() {
            let node = *node;
            if *edge == self.edges.range(node).end {
                self.path.pop();
                self.leave(node);
                continue;
            }
            let target = self.edges.targets[*edge as usize];
            *edge += 1;
            if self.found[target as usize] == NONE {
                self.visit(target);
            } else if self.components.of[target as usize] == NONE {
                let low = &mut self.low[node as usize];
                *low = (*low).min(self.found[target as usize]);
            }
        }
    }

    /// Finishes a node after all its edges were followed.
    fn leave(&mut self, node: u32) {
        let low = self.low[node as usize];
        if let Some((parent, _)) = self.path.last() {
            let parent = &mut self.low[*parent as usize];
            *parent = (*parent).min(low);
        }
        if low < self.found[node as usize] {
            return;
        }
        // No earlier node is reachable from this node, so the open nodes found since then form a component.
        let component = self.components.sizes.len() as u32;
        let mut size = 0;
        while let Some(member) = self.open.pop() {
            self.components.of[member as usize] = component;
            size += 1;
            if member == node {
                break;
            }
        }
        self.components.sizes.push(size);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nodes_on_a_cycle_are_one_component() {
        // 0 -> 1 -> 2 -> 3 -> 1, and 3 -> 4 <-> 5.
        let pairs = [(0, 1), (1, 2), (2, 3), (3, 1), (3, 4), (4, 5), (5, 4)];
        let components = Components::new(&Edges::new(6, &pairs));
        let of = &components.of;
        assert!(of[1] == of[2] && of[2] == of[3] && of[4] == of[5]);
        assert!(of[0] > of[1] && of[1] > of[4], "edges lead to smaller numbers");
        assert_eq!(components.cyclic().count(), 2);
        assert_eq!(components.order(), None);
    }

    #[test]
    fn a_long_path_without_cycles_is_put_in_order() {
        let nodes = 1_000_000;
        let pairs: Vec<(u32, u32)> = (1..nodes).map(|node| (node, node - 1)).collect();
        let components = Components::new(&Edges::new(nodes as usize, &pairs));
        assert_eq!(components.cyclic().count(), 0);
        assert!(components.order().unwrap().into_iter().eq((0..nodes).rev()));
    }
}

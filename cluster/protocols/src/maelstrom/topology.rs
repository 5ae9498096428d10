//! The neighbours of each node in the `broadcast` workload: `--topology`, with Maelstrom's names.

use serde_json::{Map, Value, json};

/// Arrangement of the nodes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Topology {
    /// A square grid, possibly incomplete: up to four neighbours.
    #[default]
    Grid,
    /// A line: up to two neighbours.
    Line,
    /// Every node is a neighbour of all others.
    Total,
    /// A tree with at most this many children per node.
    Tree(usize),
}

impl Topology {
    /// All topologies, by name.
    pub const ALL: [(&str, Topology); 7] = [
        ("grid", Topology::Grid),
        ("line", Topology::Line),
        ("total", Topology::Total),
        ("tree", Topology::Tree(2)),
        ("tree2", Topology::Tree(2)),
        ("tree3", Topology::Tree(3)),
        ("tree4", Topology::Tree(4)),
    ];

    /// The neighbours of every node, in the form of a `topology` message.
    pub fn neighbours(self, nodes: &[String]) -> Map<String, Value> {
        let mut result = Map::new();
        for (index, node) in nodes.iter().enumerate() {
            let neighbours: Vec<&String> = self
                .neighbour_indices(index, nodes.len())
                .into_iter()
                .filter_map(|neighbour| nodes.get(neighbour))
                .collect();
            result.insert(node.clone(), json!(neighbours));
        }
        result
    }

    /// The neighbours of one of `count` nodes. Some indices may be out of range.
    fn neighbour_indices(self, index: usize, count: usize) -> Vec<usize> {
        match self {
            Topology::Grid => {
                let width = (1..=count).find(|width| width * width >= count).unwrap_or(1);
                let above = index.checked_sub(width);
                let left = (!index.is_multiple_of(width)).then(|| index - 1);
                let right = (!(index + 1).is_multiple_of(width)).then_some(index + 1);
                let below = Some(index + width);
                [above, left, right, below].into_iter().flatten().collect()
            }
            Topology::Line => [index.checked_sub(1), Some(index + 1)]
                .into_iter()
                .flatten()
                .collect(),
            Topology::Total => (0..count).filter(|other| *other != index).collect(),
            Topology::Tree(children) => {
                let parent = index.checked_sub(1).map(|previous| previous / children);
                let first_child = index * children + 1;
                parent
                    .into_iter()
                    .chain(first_child..first_child + children)
                    .collect()
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn neighbours(name: &str, count: usize) -> Value {
        let nodes: Vec<String> = (0..count).map(|number| format!("n{number}")).collect();
        let (_, topology) = Topology::ALL.iter().find(|(known, _)| *known == name).unwrap();
        Value::Object(topology.neighbours(&nodes))
    }

    #[test]
    fn each_topology_has_its_neighbours() {
        assert_eq!(
            neighbours("grid", 5),
            json!({"n0": ["n1", "n3"], "n1": ["n0", "n2", "n4"], "n2": ["n1"], "n3": ["n0", "n4"], "n4": ["n1", "n3"]})
        );
        assert_eq!(
            neighbours("line", 3),
            json!({"n0": ["n1"], "n1": ["n0", "n2"], "n2": ["n1"]})
        );
        assert_eq!(neighbours("total", 3)["n1"], json!(["n0", "n2"]));
        assert_eq!(
            neighbours("tree3", 6),
            json!({"n0": ["n1", "n2", "n3"], "n1": ["n0", "n4", "n5"], "n2": ["n0"], "n3": ["n0"], "n4": ["n1"], "n5": ["n1"]})
        );
        assert_eq!(neighbours("grid", 1), json!({"n0": []}));
    }

    #[test]
    fn neighbours_are_mutual() {
        for (name, _) in Topology::ALL {
            for count in 1..30 {
                let all = neighbours(name, count);
                for (node, neighbours) in all.as_object().unwrap() {
                    for other in neighbours.as_array().unwrap() {
                        let back = all[other.as_str().unwrap()].as_array().unwrap();
                        assert!(
                            back.iter().any(|neighbour| neighbour == node),
                            "{name} {count}: {node} {other}"
                        );
                    }
                }
            }
        }
    }
}

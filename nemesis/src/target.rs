//! The nodes that a fault hits: how many, or which.

use crate::role::PRIMARY;
use rand::seq::SliceRandom;
use rand::{Rng, RngExt};

/// A family of node sets. Each fault draws one set.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Target {
    /// One node.
    One,
    /// More than one node, less than half; one node in clusters of up to four.
    Minority,
    /// More than half of the nodes, not all; all nodes in clusters of up to two.
    Majority,
    /// Every node.
    All,
    /// The node that is the primary when the fault begins; see `role`.
    Primary,
    /// The node with this name.
    Node(String),
}

impl Target {
    /// The default targets (`--nemesis kill`), in documentation order.
    pub const USUAL: [Target; 4] = [Target::One, Target::Minority, Target::Majority, Target::All];

    /// The name, as in `--nemesis kill:majority`.
    pub fn name(&self) -> &str {
        match self {
            Target::One => "one",
            Target::Minority => "minority",
            Target::Majority => "majority",
            Target::All => "all",
            Target::Primary => PRIMARY,
            Target::Node(name) => name,
        }
    }

    /// A one-line description.
    pub fn summary(&self) -> &'static str {
        match self {
            Target::One => "one node",
            Target::Minority => "more than one node, less than half",
            Target::Majority => "more than half of the nodes",
            Target::All => "every node",
            Target::Primary => "the node that is the primary when the fault begins; opt-in",
            Target::Node(_) => "the node with this name; works for every node",
        }
    }

    /// The relative frequency among other targets. Real systems mostly lose single nodes.
    pub(crate) fn weight(&self) -> u32 {
        match self {
            Target::One | Target::Primary | Target::Node(_) => 45,
            Target::Minority => 25,
            Target::Majority => 20,
            Target::All => 10,
        }
    }

    /// Whether a system is expected to lose its quorum when these nodes are down.
    pub(crate) fn breaks_quorum(&self) -> bool {
        matches!(self, Target::Majority | Target::All)
    }

    /// Draws less than half of the nodes, mostly a single one.
    pub fn draw_few(nodes: &[String], rng: &mut impl Rng) -> Vec<String> {
        let target = if rng.random_bool(0.6) {
            Target::One
        } else {
            Target::Minority
        };
        target.draw(nodes, rng)
    }

    /// Draws a subset of `nodes`, preserving their order. A named node and the role `primary` are returned
    /// unchanged.
    pub fn draw(&self, nodes: &[String], rng: &mut impl Rng) -> Vec<String> {
        let count = nodes.len();
        let minority = (count.saturating_sub(1)) / 2;
        let size = match self {
            Target::One => 1,
            Target::Minority => rng.random_range(minority.min(2)..=minority.max(1)).max(1),
            Target::Majority => rng.random_range(count / 2 + 1..=(count - 1).max(count / 2 + 1)),
            Target::All => count,
            Target::Primary => return vec![PRIMARY.to_owned()],
            Target::Node(name) => return vec![name.clone()],
        };
        let mut indices: Vec<usize> = (0..count).collect();
        indices.shuffle(rng);
        indices.truncate(size);
        indices.sort_unstable();
        indices.into_iter().map(|index| nodes[index].clone()).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rand::SeedableRng;
    use rand_chacha::ChaCha8Rng;

    #[test]
    fn a_drawn_set_has_the_size_of_its_target() {
        let mut rng = ChaCha8Rng::seed_from_u64(1);
        for count in 1..=9 {
            let nodes: Vec<String> = (1..=count).map(|i| format!("n{i}")).collect();
            for _ in 0..50 {
                assert_eq!(Target::One.draw(&nodes, &mut rng).len(), 1);
                assert_eq!(Target::All.draw(&nodes, &mut rng).len(), count);
                assert!(Target::Majority.draw(&nodes, &mut rng).len() > count / 2);
                let minority = Target::Minority.draw(&nodes, &mut rng).len();
                assert!(minority == 1 || minority * 2 < count, "{minority} of {count}");
            }
        }
    }
}

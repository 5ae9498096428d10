//! Partition shapes: which directed links a partition cuts.
//!
//! Shapes that Jepsen also has use Jepsen's names. A symmetric cut consists of both directed links.

use super::process::STEADY;
use crate::role::{OTHERS, PRIMARY};
use cluster::network::CLIENT;
use history::Fault;
use history::fault::Link;
use rand::seq::SliceRandom;
use rand::{Rng, RngExt};

/// A family of partitions. Each fault draws the nodes on each side.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Shape {
    /// The first half of the node list against the second half. With an odd count, the first half is smaller.
    Halves,
    /// Two random halves.
    RandomHalves,
    /// One node against all others.
    One,
    /// Every node reaches a majority, but no two nodes reach the same majority.
    MajoritiesRing,
    /// Two halves that are connected by one node only.
    Bridge,
    /// One side cannot send to the other; the reverse direction works.
    OneWay,
    /// Less than a third of the nodes against the rest.
    MinorityThird,
    /// Several groups, each smaller than a majority.
    Shards,
    /// Cuts each directed link with probability 0.5.
    RandomLinks,
    /// The node that is the primary when the fault begins, against all others; see `role`.
    Primary,
    /// Some nodes and all clients against the other nodes.
    Clients,
    /// One node against all others, for the whole interval. If the list has other shapes, makes those shapes
    /// last the whole interval instead; see [`crate::Package::is_steady`].
    Steady,
}

impl Shape {
    /// Every shape, in documentation order, with the default shapes first.
    pub const ALL: [Shape; 12] = [
        Shape::Halves,
        Shape::RandomHalves,
        Shape::One,
        Shape::MajoritiesRing,
        Shape::Bridge,
        Shape::OneWay,
        Shape::MinorityThird,
        Shape::Shards,
        Shape::RandomLinks,
        Shape::Primary,
        Shape::Clients,
        Shape::Steady,
    ];

    /// The default shapes of `--nemesis partition`. They exclude [`Shape::Primary`] (not every system has a
    /// primary), [`Shape::Clients`] (it leaves many operations without a response), and [`Shape::Steady`].
    pub const USUAL: [Shape; 9] = *Shape::ALL.first_chunk().expect("they are the first ones");

    /// The name, as in `--nemesis partition:bridge` and in files.
    pub fn name(self) -> &'static str {
        match self {
            Shape::Halves => "halves",
            Shape::RandomHalves => "random-halves",
            Shape::One => "one",
            Shape::MajoritiesRing => "majorities-ring",
            Shape::Bridge => "bridge",
            Shape::OneWay => "one-way",
            Shape::MinorityThird => "minority-third",
            Shape::Shards => "shards",
            Shape::RandomLinks => "random-links",
            Shape::Primary => PRIMARY,
            Shape::Clients => "clients",
            Shape::Steady => STEADY,
        }
    }

    /// A one-line description.
    pub fn summary(self) -> &'static str {
        match self {
            Shape::Halves => "cuts the first half of the nodes from the second",
            Shape::RandomHalves => "cuts two random halves from each other",
            Shape::One => "cuts one node from all others",
            Shape::MajoritiesRing => "every node reaches a majority, no two the same",
            Shape::Bridge => "two halves reach each other only through one node",
            Shape::OneWay => "one side cannot send to the other; the reverse direction works",
            Shape::MinorityThird => "cuts less than a third of the nodes from the rest",
            Shape::Shards => "splits the nodes into groups without a majority",
            Shape::RandomLinks => "cuts each direction of each link with probability 0.5",
            Shape::Primary => {
                "cuts the node that is the primary when the fault begins from all others; opt-in"
            }
            Shape::Clients => {
                "cuts some nodes from the others and from all clients; a default for locks, otherwise opt-in"
            }
            Shape::Steady => {
                "keeps links cut for the whole interval; alone (one node) or with shapes; opt-in"
            }
        }
    }

    /// Whether this is a partial partition: two nodes that cannot reach each other both reach a
    /// third. Their conflicting actions then meet at that node, which a clean split prevents.
    pub fn is_partial(self) -> bool {
        matches!(
            self,
            Shape::MajoritiesRing | Shape::Bridge | Shape::OneWay | Shape::RandomLinks
        )
    }

    /// The minimum cluster size for this shape to cut a link.
    pub fn nodes_min(self) -> usize {
        match self {
            Shape::Halves
            | Shape::RandomHalves
            | Shape::One
            | Shape::OneWay
            | Shape::RandomLinks
            | Shape::Primary
            | Shape::Clients
            | Shape::Steady => 2,
            Shape::Bridge | Shape::Shards => 3,
            // With three nodes, a majorities ring cuts no link, and less than a third is zero nodes.
            Shape::MajoritiesRing | Shape::MinorityThird => 4,
        }
    }

    /// Draws a partition of this shape.
    ///
    /// # Panics
    /// If there are fewer nodes than [`Shape::nodes_min`].
    pub fn draw(self, nodes: &[String], rng: &mut impl Rng) -> Fault {
        assert!(
            nodes.len() >= self.nodes_min(),
            "{} needs {} nodes",
            self.name(),
            self.nodes_min()
        );
        let mut shuffled = nodes.to_vec();
        shuffled.shuffle(rng);
        let half = nodes.len() / 2;
        match self {
            Shape::Halves => self.split(&nodes[..half], &nodes[half..]),
            Shape::RandomHalves => self.split(&shuffled[..half], &shuffled[half..]),
            Shape::One | Shape::Steady => Shape::One.split(&shuffled[..1], &shuffled[1..]),
            Shape::Primary => self.split(&[PRIMARY.to_owned()], &[OTHERS.to_owned()]),
            Shape::Clients => {
                let (with, without) = uneven_sides(&shuffled, rng);
                let mut cut = both_ways(with, without);
                cut.extend(both_ways(&[CLIENT.to_owned()], without));
                partition(self.name(), vec![with.to_vec(), without.to_vec()], cut)
            }
            Shape::MinorityThird => {
                let third = (nodes.len() - 1) / 3;
                self.split(&shuffled[..third], &shuffled[third..])
            }
            Shape::OneWay => {
                let (from, to) = uneven_sides(&shuffled, rng);
                partition(self.name(), vec![from.to_vec(), to.to_vec()], links(from, to))
            }
            Shape::Bridge => {
                let (bridge, others) = shuffled.split_first().expect("a bridge has at least three nodes");
                let (left, right) = others.split_at(others.len() / 2);
                let sides = vec![left.to_vec(), vec![bridge.clone()], right.to_vec()];
                partition(self.name(), sides, both_ways(left, right))
            }
            Shape::Shards => {
                let size_max = (nodes.len() - 1) / 2;
                let shards: Vec<Vec<String>> = shuffled.chunks(size_max).map(<[String]>::to_vec).collect();
                let mut cut = Vec::new();
                for from in &shards {
                    for to in shards.iter().filter(|to| *to != from) {
                        cut.extend(links(from, to));
                    }
                }
                partition(self.name(), shards, cut)
            }
            Shape::RandomLinks => {
                let mut cut = all_links(nodes);
                cut.retain(|_| rng.random_bool(0.5));
                if cut.is_empty() {
                    cut = links(&shuffled[..1], &shuffled[1..]);
                }
                partition(self.name(), one_per_side(&shuffled), cut)
            }
            Shape::MajoritiesRing => partition(
                self.name(),
                one_per_side(&shuffled),
                outside_majorities(&shuffled),
            ),
        }
    }

    pub(crate) fn split(self, left: &[String], right: &[String]) -> Fault {
        let sides = vec![left.to_vec(), right.to_vec()];
        partition(self.name(), sides, both_ways(left, right))
    }
}

/// Builds a partition that does not flap. Names are sorted within each side for readability; the order of the
/// sides is significant.
pub(crate) fn partition(shape: &str, mut sides: Vec<Vec<String>>, mut cut: Vec<Link>) -> Fault {
    sides.iter_mut().for_each(|side| side.sort());
    cut.sort();
    Fault::Partition {
        shape: shape.to_owned(),
        sides,
        cut,
        flap: None,
    }
}

/// Every link between two sides, in both directions.
pub(crate) fn both_ways(left: &[String], right: &[String]) -> Vec<Link> {
    [links(left, right), links(right, left)].concat()
}

/// Every link between two different nodes.
pub(super) fn all_links(nodes: &[String]) -> Vec<Link> {
    let mut all = links(nodes, nodes);
    all.retain(|(from, to)| from != to);
    all
}

pub(super) fn links(from: &[String], to: &[String]) -> Vec<Link> {
    from.iter()
        .flat_map(|a| to.iter().map(move |b| (a.clone(), b.clone())))
        .collect()
}

/// Splits off one node, or the smaller half. Either side may come first.
fn uneven_sides<'a>(nodes: &'a [String], rng: &mut impl Rng) -> (&'a [String], &'a [String]) {
    let size = if rng.random_bool(0.5) { 1 } else { nodes.len() / 2 };
    let (small, large) = nodes.split_at(size);
    if rng.random_bool(0.5) {
        (small, large)
    } else {
        (large, small)
    }
}

fn one_per_side(nodes: &[String]) -> Vec<Vec<String>> {
    nodes.iter().map(|node| vec![node.clone()]).collect()
}

/// The links from each node of a ring to the nodes outside the majority that surrounds it.
fn outside_majorities(ring: &[String]) -> Vec<Link> {
    let count = ring.len();
    let reach = (count / 2).div_ceil(2);
    let mut cut = Vec::new();
    for (i, from) in ring.iter().enumerate() {
        for (j, to) in ring.iter().enumerate() {
            let distance = i.abs_diff(j);
            if distance.min(count - distance) > reach {
                cut.push((from.clone(), to.clone()));
            }
        }
    }
    cut
}

#[cfg(test)]
mod tests {
    use super::*;
    use rand::SeedableRng;
    use rand_chacha::ChaCha8Rng;
    use std::collections::{BTreeMap, BTreeSet};

    fn names(count: usize) -> Vec<String> {
        (1..=count).map(|i| format!("n{i}")).collect()
    }

    /// The nodes that each node can still send to, including itself.
    fn reach(nodes: &[String], cut: &[(String, String)]) -> BTreeMap<String, BTreeSet<String>> {
        let open = |a: &String, b: &String| !cut.contains(&(a.clone(), b.clone()));
        let row = |a: &String| nodes.iter().filter(|b| open(a, b)).cloned().collect();
        nodes.iter().map(|a| (a.clone(), row(a))).collect()
    }

    fn drawn(shape: Shape, count: usize, seed: u64) -> (Vec<Vec<String>>, Vec<(String, String)>) {
        let mut rng = ChaCha8Rng::seed_from_u64(seed);
        match shape.draw(&names(count), &mut rng) {
            Fault::Partition { sides, cut, .. } => (sides, cut),
            other => panic!("drew {other:?} for {shape:?}"),
        }
    }

    #[test]
    fn every_shape_cuts_a_link_but_never_a_self_link() {
        for shape in Shape::USUAL.into_iter().chain([Shape::Clients]) {
            for count in shape.nodes_min()..=9 {
                for seed in 0..50 {
                    let (sides, cut) = drawn(shape, count, seed);
                    assert!(!cut.is_empty(), "{shape:?} of {count}");
                    assert!(cut.iter().all(|(a, b)| a != b));
                    let mut seen: Vec<String> = sides.concat();
                    seen.sort();
                    assert_eq!(seen, names(count), "{shape:?}: every node is on exactly one side");
                }
            }
        }
    }

    #[test]
    fn in_a_ring_every_node_reaches_a_majority_and_no_two_the_same() {
        for count in 4..=9 {
            let (_, cut) = drawn(Shape::MajoritiesRing, count, 7);
            let views = reach(&names(count), &cut);
            assert!(views.values().all(|view| view.len() > count / 2));
            assert_eq!(views.values().collect::<BTreeSet<_>>().len(), count);
        }
    }

    #[test]
    fn a_bridge_connects_two_halves_through_one_node() {
        let (sides, cut) = drawn(Shape::Bridge, 5, 3);
        let views = reach(&names(5), &cut);
        assert_eq!(views[&sides[1][0]].len(), 5, "the bridge reaches every node");
        assert!(
            sides[0]
                .iter()
                .chain(&sides[2])
                .all(|node| views[node].len() == 3)
        );
    }

    #[test]
    fn no_shard_is_a_majority() {
        for count in 3..=9 {
            let (sides, cut) = drawn(Shape::Shards, count, 3);
            assert!(sides.iter().all(|side| side.len() * 2 < count), "{sides:?}");
            let views = reach(&names(count), &cut);
            assert!(views.values().all(|view| view.len() * 2 < count));
        }
    }

    #[test]
    fn random_links_include_some_that_are_cut_in_one_direction_only() {
        let one_way = |seed| {
            let (_, cut) = drawn(Shape::RandomLinks, 5, seed);
            cut.iter()
                .filter(|(a, b)| !cut.contains(&(b.clone(), a.clone())))
                .count()
        };
        assert!((0..20).all(|seed| one_way(seed) > 0));
    }

    #[test]
    fn a_one_way_cut_leaves_the_other_direction_open() {
        for seed in 0..50 {
            let (_, cut) = drawn(Shape::OneWay, 5, seed);
            assert!(cut.iter().all(|(a, b)| !cut.contains(&(b.clone(), a.clone()))));
        }
    }

    #[test]
    fn clients_reach_the_nodes_of_the_first_side_only() {
        for seed in 0..20 {
            let (sides, cut) = drawn(Shape::Clients, 5, seed);
            let is_cut = |node: &String| cut.contains(&("client".to_owned(), node.clone()));
            assert!(!sides[0].iter().any(is_cut) && sides[1].iter().all(is_cut));
        }
    }

    #[test]
    fn halves_leave_a_majority_on_the_second_side() {
        let (sides, _) = drawn(Shape::Halves, 5, 0);
        assert_eq!(
            sides,
            [
                vec!["n1".to_owned(), "n2".into()],
                vec!["n3".into(), "n4".into(), "n5".into()]
            ]
        );
    }
}

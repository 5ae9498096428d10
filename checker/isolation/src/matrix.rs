//! The reachability matrix of a small graph, with one bit for each pair of nodes.

/// The pairs of nodes with a path from the first to the second. Every node reaches itself.
#[derive(Default)]
pub(crate) struct Reachability {
    words: usize,
    bits: Vec<u64>,
}

impl Reachability {
    /// Computes the transitive closure. `backwards` must yield the nodes in reverse topological order.
    pub fn new<'e>(
        backwards: impl Iterator<Item = u32>,
        targets: impl Fn(u32) -> &'e [u32],
        nodes: usize,
    ) -> Self {
        let words = nodes.div_ceil(64);
        let mut reachability = Reachability {
            words,
            bits: vec![0; nodes * words],
        };
        for node in backwards {
            let index = node as usize;
            reachability.bits[index * words + index / 64] |= 1 << (index % 64);
            for target in targets(node) {
                reachability.add_row(index, *target as usize);
            }
        }
        reachability
    }

    pub fn has_path(&self, from: u32, to: u32) -> bool {
        let (from, to) = (from as usize, to as usize);
        (self.bits[from * self.words + to / 64] >> (to % 64)) & 1 == 1
    }

    /// Adds all nodes that `from` reaches to the row of `into`.
    fn add_row(&mut self, into: usize, from: usize) {
        let words = self.words;
        let (head, tail) = self.bits.split_at_mut(into.max(from) * words);
        let (low, high) = (&mut head[into.min(from) * words..][..words], &mut tail[..words]);
        let (into, from) = if into < from { (low, high) } else { (high, low) };
        for (into, from) in into.iter_mut().zip(from.iter()) {
            *into |= *from;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn paths_are_found_over_several_edges_and_words() {
        // 0 -> 1 -> ... -> 99, and 50 -> 0 is missing.
        let next: Vec<u32> = (1..100).collect();
        let targets = |node: u32| &next[node as usize..(node as usize + 1).min(99)];
        let paths = Reachability::new((0..100).rev(), targets, 100);
        assert!(paths.has_path(0, 99) && paths.has_path(63, 64) && paths.has_path(5, 5));
        assert!(!paths.has_path(50, 49) && !paths.has_path(99, 0));
    }
}

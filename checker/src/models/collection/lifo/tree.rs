//! Segment trees that find the greatest key in a range of elements, and the first uncovered cut.

/// Finds the greatest key in a range of indices. An index may have no key.
#[derive(Debug)]
pub(super) struct MaxTree {
    /// Each node holds `(key << 32 | index) + 1`, or 0 for no key. The second half of the vector holds the
    /// leaves.
    nodes: Vec<u64>,
    size: usize,
}

fn leaf(index: u32, key: Option<u32>) -> u64 {
    key.map_or(0, |key| (u64::from(key) << 32 | u64::from(index)) + 1)
}

impl MaxTree {
    pub fn new(keys: impl ExactSizeIterator<Item = Option<u32>>) -> MaxTree {
        let size = keys.len();
        let mut nodes = vec![0; 2 * size];
        for (index, key) in keys.enumerate() {
            nodes[size + index] = leaf(index as u32, key);
        }
        for node in (1..size).rev() {
            nodes[node] = nodes[2 * node].max(nodes[2 * node + 1]);
        }
        MaxTree { nodes, size }
    }

    pub fn set(&mut self, index: u32, key: Option<u32>) {
        let mut node = self.size + index as usize;
        self.nodes[node] = leaf(index, key);
        while node > 1 {
            node /= 2;
            self.nodes[node] = self.nodes[2 * node].max(self.nodes[2 * node + 1]);
        }
    }

    /// The greatest key in `from..until`, with its index.
    pub fn max(&self, from: u32, until: u32) -> Option<(u32, u32)> {
        let (mut from, mut until) = (self.size + from as usize, self.size + until as usize);
        let mut best = 0;
        while from < until {
            if from % 2 == 1 {
                best = best.max(self.nodes[from]);
                from += 1;
            }
            if until % 2 == 1 {
                until -= 1;
                best = best.max(self.nodes[until]);
            }
            (from, until) = (from / 2, until / 2);
        }
        let best = u64::checked_sub(best, 1)?;
        Some(((best >> 32) as u32, best as u32))
    }
}

/// Counts how many elements cover each cut.
#[derive(Debug)]
pub(super) struct CoverTree {
    /// For each node, the amount added to its whole range, and the minimum of its range including that
    /// amount.
    nodes: Vec<(i32, i32)>,
    /// A power of two.
    size: usize,
}

impl CoverTree {
    pub fn new(cuts: usize) -> CoverTree {
        let size = cuts.next_power_of_two();
        CoverTree {
            nodes: vec![(0, 0); 2 * size],
            size,
        }
    }

    /// Adds `change` to all cuts in `from..until`.
    pub fn add(&mut self, from: u32, until: u32, change: i32) {
        let (mut left, mut right) = (self.size + from as usize, self.size + until as usize);
        if left >= right {
            return;
        }
        let (first, last) = (left, right - 1);
        while left < right {
            if left % 2 == 1 {
                self.change(left, change);
                left += 1;
            }
            if right % 2 == 1 {
                right -= 1;
                self.change(right, change);
            }
            (left, right) = (left / 2, right / 2);
        }
        for end in [first, last] {
            let mut node = end / 2;
            while node >= 1 {
                let below = self.nodes[2 * node].1.min(self.nodes[2 * node + 1].1);
                self.nodes[node].1 = self.nodes[node].0 + below;
                node /= 2;
            }
        }
    }

    fn change(&mut self, node: usize, change: i32) {
        self.nodes[node].0 += change;
        self.nodes[node].1 += change;
    }

    /// The first uncovered cut in `from..until`.
    pub fn first_zero(&self, from: u32, until: u32) -> Option<u32> {
        let (from, until) = (from as usize, until as usize);
        // Stack of nodes to visit, with the leftmost on top: node, first cut, number of cuts, and the amount
        // added by its ancestors.
        let mut nodes = vec![(1, 0, self.size, 0)];
        while let Some((node, begin, width, above)) = nodes.pop() {
            if begin >= until || begin + width <= from || self.nodes[node].1 + above > 0 {
                continue;
            }
            if width == 1 {
                return Some(begin as u32);
            }
            let above = above + self.nodes[node].0;
            nodes.push((2 * node + 1, begin + width / 2, width / 2, above));
            nodes.push((2 * node, begin, width / 2, above));
        }
        None
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_greatest_key_of_a_range_is_found_with_its_index() {
        let mut tree = MaxTree::new([Some(3), None, Some(7), Some(7), Some(1)].into_iter());
        assert_eq!(tree.max(0, 5), Some((7, 3)));
        assert_eq!(tree.max(0, 3), Some((7, 2)));
        assert_eq!(tree.max(1, 2), None);
        tree.set(3, None);
        tree.set(1, Some(u32::MAX));
        assert_eq!(tree.max(0, 5), Some((u32::MAX, 1)));
        assert_eq!(tree.max(3, 3), None);
    }

    #[test]
    fn the_first_uncovered_cut_is_found() {
        let mut tree = CoverTree::new(6);
        tree.add(1, 4, 1);
        tree.add(3, 6, 1);
        assert_eq!(tree.first_zero(0, 6), Some(0));
        assert_eq!(tree.first_zero(1, 6), None);
        tree.add(1, 4, -1);
        assert_eq!(tree.first_zero(1, 6), Some(1));
        assert_eq!(tree.first_zero(3, 6), None);
        tree.add(3, 6, -1);
        assert_eq!(tree.first_zero(3, 6), Some(3));
    }
}

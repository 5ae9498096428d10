//! An ordered set of indices with removal and undo in constant time, like Knuth's dancing links.

/// A doubly linked list of indices in ascending order.
pub struct LinkedIndices {
    /// The next and the previous index of each index. The last entry is the sentinel for both ends.
    links: Vec<(u32, u32)>,
}

impl LinkedIndices {
    /// Creates a list with each index where `is_included` yields true.
    pub fn new(is_included: impl Iterator<Item = bool>) -> LinkedIndices {
        let is_included: Vec<bool> = is_included.collect();
        let end = is_included.len() as u32;
        let mut links = vec![(end, end); is_included.len() + 1];
        let mut last = end;
        for index in (0..end).filter(|index| is_included[*index as usize]) {
            links[last as usize].0 = index;
            links[index as usize].1 = last;
            last = index;
        }
        links[last as usize].0 = end;
        links[end as usize].1 = last;
        LinkedIndices { links }
    }

    #[inline]
    fn end(&self) -> u32 {
        self.links.len() as u32 - 1
    }

    #[inline]
    pub fn is_empty(&self) -> bool {
        self.first() == self.end()
    }

    /// The first index, or the sentinel index if the list is empty.
    #[inline]
    pub fn first(&self) -> u32 {
        self.after(self.end())
    }

    #[inline]
    pub fn after(&self, index: u32) -> u32 {
        self.links[index as usize].0
    }

    #[inline]
    pub fn remove(&mut self, index: u32) {
        let (after, before) = self.links[index as usize];
        self.links[before as usize].0 = after;
        self.links[after as usize].1 = before;
    }

    /// Undoes a removal. Removals must be undone in reverse order.
    #[inline]
    pub fn restore(&mut self, index: u32) {
        let (after, before) = self.links[index as usize];
        self.links[before as usize].0 = index;
        self.links[after as usize].1 = index;
    }
}

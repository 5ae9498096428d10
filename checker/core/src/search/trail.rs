//! A tree of the calls that led to each configuration. Branches that no configuration uses are freed.
//!
//! The caller chooses the data stored per call; the default is the call's index.

/// The root, before any call.
pub const START: u32 = u32::MAX;

/// The tree. Nodes are identified by their index, and reference counted.
#[derive(Debug)]
pub struct Trail<C = u32> {
    nodes: Vec<Node<C>>,
    free: Vec<u32>,
}

#[derive(Debug)]
struct Node<C> {
    parent: u32,
    call: C,
    references: u32,
}

impl<C> Default for Trail<C> {
    fn default() -> Self {
        Trail {
            nodes: Vec::new(),
            free: Vec::new(),
        }
    }
}

impl<C: Copy> Trail<C> {
    /// Appends a call to the path that ends at `parent`, and returns the new node. The caller keeps its
    /// reference to `parent` and gains one to the new node.
    pub fn then(&mut self, parent: u32, call: C) -> u32 {
        self.retain(parent);
        let node = Node {
            parent,
            call,
            references: 1,
        };
        match self.free.pop() {
            Some(index) => {
                self.nodes[index as usize] = node;
                index
            }
            None => {
                self.nodes.push(node);
                self.nodes.len() as u32 - 1
            }
        }
    }

    /// Appends a call to a path, and moves the caller's reference to its new end.
    #[inline]
    pub fn extend(&mut self, path: &mut u32, call: C) {
        let end = self.then(*path, call);
        self.release(*path);
        *path = end;
    }

    /// Adds a reference.
    pub fn retain(&mut self, node: u32) {
        if node != START {
            self.nodes[node as usize].references += 1;
        }
    }

    /// Removes a reference, and frees all nodes that become unreferenced.
    pub fn release(&mut self, mut node: u32) {
        while node != START {
            let released = &mut self.nodes[node as usize];
            released.references -= 1;
            if released.references > 0 {
                return;
            }
            self.free.push(node);
            node = released.parent;
        }
    }

    /// The calls on the path to a node, first to last.
    pub fn calls(&self, mut node: u32) -> Vec<C> {
        let mut calls = Vec::new();
        while node != START {
            calls.push(self.nodes[node as usize].call);
            node = self.nodes[node as usize].parent;
        }
        calls.reverse();
        calls
    }

    /// Number of nodes in use.
    pub fn len(&self) -> usize {
        self.nodes.len() - self.free.len()
    }

    /// Whether no node is in use.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Memory of the tree, in bytes.
    pub fn bytes(&self) -> usize {
        self.nodes.capacity() * size_of::<Node<C>>() + self.free.capacity() * size_of::<u32>()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nodes_without_references_are_reused() {
        let mut trail = Trail::default();
        let a = trail.then(START, 7);
        let b = trail.then(a, 8);
        let c = trail.then(a, 9);
        trail.release(a);
        trail.release(b);
        assert_eq!(trail.calls(c), [7, 9]);
        let d = trail.then(c, 10);
        assert_eq!(d, b, "the node was free");
        trail.release(c);
        assert_eq!(trail.calls(d), [7, 9, 10]);
        trail.release(d);
        assert_eq!(trail.len(), 0);
    }
}

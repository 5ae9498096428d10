//! The lists that reads returned, as a trie: a node is a list, and its parent is the list without the last
//! element.
//!
//! In a legal history, all lists of a key are prefixes of one list, so the trie has at most one node per
//! append. A new list is compared bytewise with the text of the longest list so far, and only the differing
//! suffix is parsed.

use crate::objects::elements::{Elements, array_elements};
use rangemap::RangeSet;
use rustc_hash::FxHashMap;
use std::sync::OnceLock;

pub(super) const EMPTY: u32 = 0;
/// Any list that no read returned, not even as a prefix.
pub(super) const UNSEEN: u32 = u32::MAX;

/// One trie for the lists of all keys.
#[derive(Debug)]
pub(super) struct Lists<'h> {
    nodes: Vec<Node>,
    /// Maps a list and an element to the list that results from the append.
    children: FxHashMap<(u32, u32), u32>,
    /// By key, the longest list so far.
    longest: FxHashMap<u32, Longest<'h>>,
    /// Built by the first explanation, after all lists were inserted.
    subtrees: OnceLock<Subtrees>,
}

/// The trie in depth-first order, in which the extensions of a list directly follow that list.
#[derive(Debug)]
struct Subtrees {
    positions: Vec<u32>,
    /// By element, the positions of the lists that contain it.
    containing: FxHashMap<u32, RangeSet<u32>>,
}

#[derive(Clone, Copy, Debug)]
struct Node {
    parent: u32,
    last: u32,
    length: u32,
}

#[derive(Debug)]
struct Longest<'h> {
    text: &'h str,
    /// For each element, its end offset in the text, and the list that ends with it.
    prefixes: Vec<(u32, u32)>,
}

impl<'h> Lists<'h> {
    pub fn new() -> Self {
        let root = Node {
            parent: EMPTY,
            last: u32::MAX,
            length: 0,
        };
        Lists {
            nodes: vec![root],
            children: FxHashMap::default(),
            longest: FxHashMap::default(),
            subtrees: OnceLock::new(),
        }
    }

    pub fn insert(&mut self, key: u32, text: &'h str, elements: &mut Elements) -> u32 {
        let longest = self.longest.entry(key).or_insert(Longest {
            text: "[]",
            prefixes: Vec::new(),
        });
        let common = common_bytes(longest.text.as_bytes(), text.as_bytes());
        let mut shared = longest
            .prefixes
            .partition_point(|(end, _)| *end as usize <= common);
        // "[1,12" is a prefix of both [1,12] and [1,123].
        while shared > 0
            && !matches!(
                text.as_bytes().get(longest.prefixes[shared - 1].0 as usize),
                Some(b',' | b']')
            )
        {
            shared -= 1;
        }
        let (end, mut list) = longest.prefixes[..shared].last().copied().unwrap_or((0, EMPTY));
        let mut prefixes = Vec::new();
        for (element, end) in array_elements(text, end as usize + 1) {
            let last = elements.intern_json(element);
            let next = self.nodes.len() as u32;
            let length = self.nodes[list as usize].length + 1;
            let parent = list;
            list = *self.children.entry((list, last)).or_insert(next);
            if list == next {
                self.nodes.push(Node { parent, last, length });
            }
            prefixes.push((end as u32, list));
        }
        if shared + prefixes.len() > longest.prefixes.len() {
            longest.prefixes.truncate(shared);
            longest.prefixes.extend(prefixes);
            longest.text = text;
        }
        list
    }

    /// The list after an append, or [`UNSEEN`].
    pub fn extended(&self, list: u32, element: u32) -> u32 {
        self.children.get(&(list, element)).copied().unwrap_or(UNSEEN)
    }

    pub fn contains(&self, list: u32, element: u32) -> bool {
        let Subtrees {
            positions,
            containing,
        } = self.subtrees.get_or_init(|| self.subtrees());
        containing
            .get(&element)
            .is_some_and(|lists| lists.contains(&positions[list as usize]))
    }

    fn subtrees(&self) -> Subtrees {
        // A list comes after its prefixes.
        let lists = || self.nodes.iter().enumerate().skip(1);
        let mut sizes = vec![1; self.nodes.len()];
        for (list, node) in lists().rev() {
            sizes[node.parent as usize] += sizes[list];
        }
        let (mut positions, mut next_child) = (vec![0], vec![1]);
        let mut containing: FxHashMap<u32, RangeSet<u32>> = FxHashMap::default();
        for (list, node) in lists() {
            let position = next_child[node.parent as usize];
            next_child[node.parent as usize] += sizes[list];
            positions.push(position);
            next_child.push(position + 1);
            containing
                .entry(node.last)
                .or_default()
                .insert(position..position + sizes[list]);
        }
        Subtrees {
            positions,
            containing,
        }
    }

    pub fn length(&self, list: u32) -> u32 {
        self.nodes[list as usize].length
    }

    /// The last element and the list without it; `None` for the empty list.
    pub fn split_last(&self, list: u32) -> Option<(u32, u32)> {
        let node = self.nodes[list as usize];
        (list != EMPTY).then_some((node.last, node.parent))
    }

    /// All prefixes of a list, from the list itself down to the empty list.
    pub fn prefixes(&self, list: u32) -> impl Iterator<Item = u32> {
        std::iter::successors(Some(list), |prefix| {
            self.split_last(*prefix).map(|(_, parent)| parent)
        })
    }

    pub fn elements(&self, list: u32) -> Vec<u32> {
        let mut elements: Vec<u32> = self
            .prefixes(list)
            .filter_map(|prefix| self.split_last(prefix).map(|(last, _)| last))
            .collect();
        elements.reverse();
        elements
    }

    pub fn is_prefix(&self, short: u32, long: u32) -> bool {
        let length = self.length(short);
        self.prefixes(long).find(|prefix| self.length(*prefix) <= length) == Some(short)
    }
}

/// The length in bytes of the longest common prefix.
fn common_bytes(one: &[u8], other: &[u8]) -> usize {
    const STRIDE: usize = 64;
    let chunks = std::iter::zip(one.as_chunks::<STRIDE>().0, other.as_chunks::<STRIDE>().0);
    let whole = chunks.take_while(|(a, b)| a == b).count() * STRIDE;
    let rest = one[whole..].iter().zip(&other[whole..]);
    whole + rest.take_while(|(a, b)| a == b).count()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lists_with_a_common_prefix_share_its_nodes() {
        let mut elements = Elements::default();
        let mut lists = Lists::new();
        let texts = [
            "[]",
            "[1,12]",
            "[1,123]",
            "[1,12,5]",
            "[1]",
            "[1,12,5,\"a,b\"]",
            "[2]",
        ];
        let numbers: Vec<u32> = texts
            .iter()
            .map(|text| lists.insert(0, text, &mut elements))
            .collect();
        for (text, number) in texts.iter().zip(&numbers) {
            let shown: Vec<String> = lists
                .elements(*number)
                .into_iter()
                .map(|element| elements.show(element))
                .collect();
            assert_eq!(format!("[{}]", shown.join(",")), **text);
            assert_eq!(lists.insert(0, text, &mut elements), *number);
        }
        assert!(lists.is_prefix(numbers[1], numbers[3]) && lists.is_prefix(numbers[0], numbers[6]));
        assert!(!lists.is_prefix(numbers[2], numbers[3]) && !lists.is_prefix(numbers[3], numbers[1]));
        assert_eq!(
            lists.nodes.len(),
            7,
            "1; 1,12; 1,123; 1,12,5; …,a,b; 2; and the empty one"
        );
    }
}

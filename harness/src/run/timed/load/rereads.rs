//! Reads of older keys after each upgrade: data that was acknowledged before a node changed its version must
//! be readable afterwards, through every node.
//!
//! The keys come from the latest acknowledged updates, which a node may not have saved in time, and from a
//! sample of older updates. The final reads cover every key.

use super::updates::RecentUpdates;
use crate::process::mutex::lock;
use std::collections::{BTreeMap, VecDeque};
use std::sync::Mutex;
use tokio::sync::watch;

/// Maximum number of attempts to read a key from a node.
const ATTEMPTS_MAX: u8 = 3;

pub struct Rereads {
    upgrades: watch::Receiver<u64>,
    due: Mutex<Due>,
}

#[derive(Default)]
struct Due {
    /// The number of upgrades at the time when `keys` were chosen.
    upgrades: u64,
    keys: Vec<u64>,
    /// For each node, the position of its next key, and the keys to retry.
    nodes: BTreeMap<String, Node>,
}

#[derive(Default)]
struct Node {
    position: usize,
    again: VecDeque<Reread>,
}

/// A key to read, and the number of attempts so far.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Reread {
    pub key: u64,
    attempts: u8,
}

impl Rereads {
    pub fn new(upgrades: watch::Receiver<u64>) -> Rereads {
        Rereads {
            upgrades,
            due: Mutex::default(),
        }
    }

    /// The next key to read through a node, if any.
    pub fn next(&self, node: &str, updates: &RecentUpdates) -> Option<Reread> {
        let upgrades = *self.upgrades.borrow();
        if upgrades == 0 {
            return None;
        }
        let mut due = lock(&self.due);
        if due.upgrades != upgrades {
            *due = Due {
                upgrades,
                keys: [updates.all(), updates.older()].concat(),
                nodes: BTreeMap::new(),
            };
        }
        let Due { keys, nodes, .. } = &mut *due;
        if !nodes.contains_key(node) {
            nodes.insert(node.to_owned(), Node::default());
        }
        let node = nodes.get_mut(node)?;
        match keys.get(node.position) {
            Some(key) => {
                node.position += 1;
                Some(Reread {
                    key: *key,
                    attempts: 0,
                })
            }
            None => node.again.pop_front(),
        }
    }

    /// Queues a retry for a key that the node did not return.
    pub fn failed(&self, node: &str, reread: Reread) {
        let attempts = reread.attempts + 1;
        if attempts < ATTEMPTS_MAX
            && let Some(node) = lock(&self.due).nodes.get_mut(node)
        {
            node.again.push_back(Reread { attempts, ..reread });
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn after_an_upgrade_every_node_is_asked_for_the_same_keys() {
        let (upgrades, receiver) = watch::channel(0);
        let (rereads, updates) = (Rereads::new(receiver), RecentUpdates::default());
        for key in 0..100 {
            updates.add(key);
        }
        assert_eq!(rereads.next("n1", &updates), None, "no node was upgraded");
        upgrades.send_replace(1);
        let all = |node: &str| -> Vec<u64> {
            std::iter::from_fn(|| rereads.next(node, &updates))
                .map(|reread| reread.key)
                .collect()
        };
        let keys = all("n1");
        assert!(keys.len() > 30 && keys[0] == 99, "{keys:?}");
        assert_eq!(all("n2"), keys);
        assert_eq!(all("n1"), [0; 0]);
        upgrades.send_replace(2);
        assert_eq!(all("n1"), keys, "again after the next one");
    }

    #[test]
    fn a_key_without_a_response_is_retried_a_few_times() {
        let (_upgrades, receiver) = watch::channel(1);
        let (rereads, updates) = (Rereads::new(receiver), RecentUpdates::default());
        updates.add(7);
        let mut attempts = 0;
        while let Some(reread) = rereads.next("n1", &updates) {
            assert_eq!(reread.key, 7);
            attempts += 1;
            rereads.failed("n1", reread);
        }
        assert_eq!(attempts, ATTEMPTS_MAX);
    }
}
